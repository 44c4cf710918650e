#include "connectors/address/interface.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <linux/capability.h>
#include <linux/if_addr.h>
#include <linux/rtnetlink.h>
#include <net/ethernet.h>
#include <net/if_arp.h>
#include <netinet/icmp6.h>
#include <netpacket/packet.h>
#include <poll.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

static size_t size_of(const sk_floating *address)
{
    return address->family == AF_INET ? 4 : 16;
}

static const uint8_t *bytes_of(const struct sockaddr *address)
{
    size_t at = address->sa_family == AF_INET ? offsetof(struct sockaddr_in, sin_addr)
                                              : offsetof(struct sockaddr_in6, sin6_addr);
    return (const uint8_t *)address + at;
}

static int close_with(int fd, int result)
{
    int error = errno;
    close(fd);
    errno = error;
    return result;
}

bool sk_floating_parse(sk_floating *address, const char *text)
{
    address->family = strchr(text, ':') ? AF_INET6 : AF_INET;
    return inet_pton(address->family, text, address->bytes) == 1;
}

// Looks for the address itself, or for another in whose subnet it lies.
static bool find(const sk_floating *address, bool itself, char device[IF_NAMESIZE])
{
    struct ifaddrs *all;
    if (getifaddrs(&all)) return false;
    bool found = false;
    for (const struct ifaddrs *one = all; one && !found; one = one->ifa_next) {
        if (!one->ifa_addr || !one->ifa_netmask || one->ifa_addr->sa_family != address->family) continue;
        const uint8_t *own = bytes_of(one->ifa_addr), *mask = bytes_of(one->ifa_netmask);
        found = (memcmp(own, address->bytes, size_of(address)) == 0) == itself;
        for (size_t i = 0; i < size_of(address); i++) found &= !((own[i] ^ address->bytes[i]) & mask[i]);
        if (found) (void)snprintf(device, IF_NAMESIZE, "%.*s", (int)strcspn(one->ifa_name, ":"), one->ifa_name);
    }
    freeifaddrs(all);
    return found;
}

bool sk_floating_is_here(const sk_floating *address)
{
    char device[IF_NAMESIZE];
    return find(address, true, device);
}

bool sk_floating_is_permitted(void)
{
    const uint32_t needed = 1u << CAP_NET_ADMIN | 1u << CAP_NET_RAW;
    struct __user_cap_header_struct head = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {0};
    return syscall(SYS_capget, &head, sets) || (sets[0].effective & needed) == needed;
}

int sk_floating_find_device(sk_floating *address)
{
    if (*address->device ? if_nametoindex(address->device) != 0 : find(address, false, address->device)) return 0;
    errno = ENODEV;
    return -1;
}

bool sk_floating_has_carrier(const sk_floating *address)
{
    struct ifreq device = {0};
    memcpy(device.ifr_name, address->device, IF_NAMESIZE);
    int fd = socket(address->family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    return fd >= 0 && !close_with(fd, ioctl(fd, SIOCGIFFLAGS, &device)) && (device.ifr_flags & IFF_RUNNING);
}

// ---- Netlink ----

typedef struct request {
    struct nlmsghdr header;
    struct ifaddrmsg body;
    uint8_t attributes[64];
} request;

static void add_attribute(request *to, unsigned short type, const void *data, size_t size)
{
    struct rtattr attribute = {.rta_len = (unsigned short)RTA_LENGTH(size), .rta_type = type};
    uint8_t *at = to->attributes + (to->header.nlmsg_len - offsetof(request, attributes));
    memcpy(at, &attribute, sizeof attribute);
    memcpy(at + sizeof attribute, data, size);
    to->header.nlmsg_len += (uint32_t)RTA_SPACE(size);
}

// It is a subnet of its own and not preferred, so it adds no route, and outgoing connections do not take it.
static int change(const sk_floating *address, uint16_t type, uint16_t flags, uint32_t seconds)
{
    bool six = address->family == AF_INET6;
    request asked = {.header = {.nlmsg_len = offsetof(request, attributes),
                                .nlmsg_type = type,
                                .nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK | flags},
                     .body = {.ifa_family = (uint8_t)address->family,
                              .ifa_prefixlen = (uint8_t)(8 * size_of(address)),
                              .ifa_flags = six ? IFA_F_NODAD : 0,
                              .ifa_index = if_nametoindex(address->device)}};
    if (!asked.body.ifa_index) return -1;
    add_attribute(&asked, IFA_LOCAL, address->bytes, size_of(address));
    struct ifa_cacheinfo life = {.ifa_prefered = six ? 0 : seconds, .ifa_valid = seconds};
    if (seconds) add_attribute(&asked, IFA_CACHEINFO, &life, sizeof life);
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    if (fd < 0) return -1;
    struct {
        struct nlmsghdr header;
        struct nlmsgerr verdict;
    } answer = {0};
    if (send(fd, &asked, asked.header.nlmsg_len, 0) < 0 || recv(fd, &answer, sizeof answer, 0) < 0)
        return close_with(fd, -1);
    errno = -answer.verdict.error;
    return close_with(fd, answer.verdict.error ? -1 : 0);
}

int sk_floating_add(const sk_floating *address, uint32_t seconds)
{
    return change(address, RTM_NEWADDR, NLM_F_CREATE | NLM_F_REPLACE, seconds);
}

int sk_floating_remove(sk_floating *address)
{
    address->renewals = 0;
    return change(address, RTM_DELADDR, 0, 0) && errno != EADDRNOTAVAIL && errno != ENODEV ? -1 : 0;
}

// ---- Neighbours ----

static bool is_neighbour(int fd, const sk_floating *address, const char *device)
{
    struct arpreq entry = {0};
    struct sockaddr_in host = {.sin_family = AF_INET};
    memcpy(&host.sin_addr, address->bytes, sizeof host.sin_addr);
    memcpy(&entry.arp_pa, &host, sizeof host);
    memcpy(entry.arp_dev, device, sizeof entry.arp_dev);
    return address->family == AF_INET && !ioctl(fd, SIOCGARP, &entry) && (entry.arp_flags & ATF_COM);
}

// A host accepts or refuses a connection. One whose firewall drops it still answers ARP; but an entry that the kernel had
// before may be of a host that has gone.
bool sk_floating_is_taken(const sk_floating *address)
{
    enum { DISCARD_PORT = 9, PATIENCE_MS = 500 };
    char device[IF_NAMESIZE] = "";
    if (sk_floating_is_here(address) || !find(address, false, device)) return false;
    struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = htons(DISCARD_PORT)};
    struct sockaddr_in6 six = {
        .sin6_family = AF_INET6, .sin6_port = four.sin_port, .sin6_scope_id = if_nametoindex(device)};
    memcpy(&four.sin_addr, address->bytes, sizeof four.sin_addr);
    memcpy(&six.sin6_addr, address->bytes, sizeof six.sin6_addr);
    int fd = socket(address->family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), error = ETIMEDOUT;
    if (fd < 0) return false;
    bool was_known = is_neighbour(fd, address, device);
    if (!(address->family == AF_INET ? connect(fd, (const struct sockaddr *)&four, sizeof four)
                                     : connect(fd, (const struct sockaddr *)&six, sizeof six)))
        error = 0;
    else if (errno != EINPROGRESS) error = errno;
    else if (poll(&(struct pollfd){.fd = fd, .events = POLLOUT}, 1, PATIENCE_MS) > 0)
        (void)getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof error});
    return close_with(fd, !error || error == ECONNREFUSED || (!was_known && is_neighbour(fd, address, device)));
}

// RFC 5227, section 3: a request whose sender and target are both the address.
static int send_arp(int fd, const sk_floating *address, unsigned index, const uint8_t *hardware)
{
    uint8_t packet[28] = {0, ARPHRD_ETHER, ETHERTYPE_IP >> 8, ETHERTYPE_IP & 0xff, ETH_ALEN, 4, 0, ARPOP_REQUEST};
    memcpy(packet + 8, hardware, ETH_ALEN);
    memcpy(packet + 14, address->bytes, 4);
    memcpy(packet + 24, address->bytes, 4);
    struct sockaddr_ll to = {.sll_family = AF_PACKET,
                             .sll_protocol = htons(ETHERTYPE_ARP),
                             .sll_ifindex = (int)index,
                             .sll_halen = ETH_ALEN};
    memset(to.sll_addr, 0xff, ETH_ALEN);
    return sendto(fd, packet, sizeof packet, 0, (const struct sockaddr *)&to, sizeof to) < 0 ? -1 : 0;
}

// RFC 4861, section 7.2.6: to all nodes, with the flag Override. The kernel adds the checksum.
static int send_advertisement(int fd, const sk_floating *address, unsigned index, const uint8_t *hardware)
{
    enum { OVERRIDE = 0x20 };
    uint8_t packet[32] = {ND_NEIGHBOR_ADVERT, [4] = OVERRIDE, [24] = ND_OPT_TARGET_LINKADDR, 1};
    memcpy(packet + 8, address->bytes, 16);
    memcpy(packet + 26, hardware, ETH_ALEN);
    struct sockaddr_in6 to = {
        .sin6_family = AF_INET6, .sin6_addr.s6_addr = {0xff, 2, [15] = 1}, .sin6_scope_id = index};
    int hops = 255;
    if (setsockopt(fd, IPPROTO_IPV6, IPV6_MULTICAST_HOPS, &hops, sizeof hops)) return -1;
    return sendto(fd, packet, sizeof packet, 0, (const struct sockaddr *)&to, sizeof to) < 0 ? -1 : 0;
}

static int announce(const sk_floating *address)
{
    bool six = address->family == AF_INET6;
    int fd = six ? socket(AF_INET6, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_ICMPV6)
                 : socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0) return -1;
    struct ifreq device = {0};
    memcpy(device.ifr_name, address->device, IF_NAMESIZE);
    if (ioctl(fd, SIOCGIFHWADDR, &device)) return close_with(fd, -1);
    if (device.ifr_hwaddr.sa_family != ARPHRD_ETHER) return close_with(fd, 0);
    const uint8_t *hardware = (const uint8_t *)device.ifr_hwaddr.sa_data;
    return close_with(fd,
                      (six ? send_advertisement : send_arp)(fd, address, if_nametoindex(address->device), hardware));
}

// Broadcasts get lost, so it announces the address several times, and then once a minute.
int sk_floating_announce(sk_floating *address)
{
    enum { FIRST = 4, THEN_EVERY = 150 };
    bool due = address->renewals < FIRST || address->renewals % THEN_EVERY == 0;
    if (due && announce(address)) return -1;
    address->renewals++;
    return 0;
}
