// What a set-up finds out about its machine: addresses, ports in use, and the kind of disk.
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>

#include "base/text.h"
#include "cli/setup/settings.h"
#include "cli/setup/steps.h"

// The addresses that other machines can dial, each followed by a blank.
static const char *own_addresses(const sk_setup_job *job)
{
    struct ifaddrs *all;
    const char *list = "";
    if (getifaddrs(&all)) return list;
    for (const struct ifaddrs *one = all; one; one = one->ifa_next) {
        char host[NI_MAXHOST];
        if (!one->ifa_addr || (one->ifa_flags & IFF_LOOPBACK) || !(one->ifa_flags & IFF_UP)) continue;
        socklen_t size = one->ifa_addr->sa_family == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6);
        if (!getnameinfo(one->ifa_addr, size, host, sizeof host, NULL, 0, NI_NUMERICHOST) && !strchr(host, '%'))
            list = sk_setup_format(job->arena, "%s%s ", list, host);
    }
    freeifaddrs(all);
    return list;
}

bool sk_setup_has_address(const sk_setup_job *job, const char *address)
{
    return sk_text_is_among(sk_slice_text(address), own_addresses(job));
}

void sk_setup_note_address(sk_setup_job *job)
{
    sk_setup_note(job, "address", sk_setup_has_address(job, job->address) ? job->address : NULL);
}

// The node announces another address than its settings say, once it has followed its machine.
static const char *present_address(sk_setup_job *job)
{
    const char *configured = sk_setup_host_of(job->arena, sk_setup_setting(job, "advertise"));
    sk_slice moved = sk_text_trim(sk_slice_text(sk_setup_read_data(job, "moved"))), old;
    bool has_moved = sk_text_next_field(&moved, &old) && sk_slice_equal(old, sk_slice_text(configured));
    return has_moved && !sk_setup_has_address(job, configured) ? sk_setup_keep(job->arena, moved) : configured;
}

// Certificates and other machines get this address, so a typing error is caught here. Behind NAT, a foreign one is right.
static void check_address(sk_setup_job *job, const char *address)
{
    if (!sk_setup_matches(address, "^[0-9.]+$") || !strncmp(address, "127.", 4) || sk_setup_has_address(job, address))
        return;
    const char *own = own_addresses(job);
    sk_setup_warn(job, "this machine has %sbut not %s. That is right only if a router forwards %s to it.",
                  *own ? own : "no address ", address, address);
    if (isatty(STDIN_FILENO)) sk_setup_confirm(job);
}

void sk_setup_check(sk_setup_job *job)
{
    const sk_setup_request *asked = &job->asked;
    if (asked->address) check_address(job, asked->address);
    sk_setup_check_options(job);
    job->address = asked->address ? asked->address : present_address(job);
    if (!asked->virtual_ip) return;
    const char *others = sk_setup_replace(job->arena, asked->moved ? asked->moved : "", ",", " ");
    if (!strcmp(asked->virtual_ip, job->address) || sk_text_is_among(sk_slice_text(asked->virtual_ip), others))
        sk_setup_fail(job, "--virtual-ip takes an address that no machine has");
    if (strchr(asked->virtual_ip, ':') && !strchr(job->address, ':'))
        sk_setup_fail(job, "an IPv6 address for --virtual-ip needs one for this machine too");
}

static void check_port(sk_setup_job *job, const char *port, const char *remedy)
{
    sk_endpoint endpoint;
    sk_remote remote;
    if (!port || sk_endpoint_parse(sk_setup_address(job->arena, "127.0.0.1", port), 0, &endpoint)) return;
    sk_remote_init(&remote);
    if (!sk_remote_open(&remote, &endpoint, sk_setup_deadline(2)))
        sk_setup_fail(job, "another program has port %s: stop it, or %s", port, remedy);
    sk_remote_deinit(&remote);
}

// Beside a Mosquitto, for example, the node would make its directory and then fail to start.
void sk_setup_check_ports(sk_setup_job *job)
{
    check_port(job, job->port, "set port in " SK_SETUP_CONFIG);
    check_port(job, sk_setup_setting(job, "peer-port"), "set peer-port in " SK_SETUP_CONFIG);
    check_port(job, sk_setup_new_mqtt_port(job), "set mqtt-port in " SK_SETUP_CONFIG);
    check_port(job, job->asked.plain_port, "choose another --plain-port");
}

// Linux calls both SD cards and eMMC mmcblk. The file system may lie on a volume above one.
bool sk_setup_is_on_card(sk_setup_job *job)
{
    sk_word_list find_source = sk_setup_words(job, SK_WORDS("findmnt", "-nvo", "SOURCE", "-T", job->dir));
    const char *source = sk_setup_run(job, SK_SETUP_TAKE_ALL, find_source).output;
    sk_word_list list_below = sk_setup_words(job, SK_WORDS("lsblk", "-nso", "NAME", source));
    return strstr(source, "mmcblk") || strstr(sk_setup_run(job, SK_SETUP_TAKE_ALL, list_below).output, "mmcblk");
}
