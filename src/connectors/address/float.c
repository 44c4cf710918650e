// skein float: keeps an IP address on one machine whose node works.
#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>

#include "connectors/address/tenure.h"
#include "kit/claim.h"
#include "kit/service_log.h"

enum { LEFTOVER_LOOKS = 50, CARRIER_LOOK_MS = 500 };

typedef struct address_keeper {
    sk_floating address;
    char text[INET6_ADDRSTRLEN];
    sk_claim claim;
    sk_floating_tenure tenure;
    bool holding;
} address_keeper;

static int complain(const address_keeper *job, const char *what)
{
    int error = errno;
    (void)fprintf(stderr, "skein float: cannot %s %s on %s: %s%s\n", what, job->text, job->address.device,
                  strerror(error), error == EPERM ? "; it needs CAP_NET_ADMIN and CAP_NET_RAW" : "");
    return error == EPERM ? SK_EXIT_NO_PERMISSION : SK_EXIT_FAILED;
}

static int let_go(address_keeper *job)
{
    job->tenure = (sk_floating_tenure){0};
    if (!job->holding) return 0;
    job->holding = false;
    if (sk_floating_remove(&job->address)) return complain(job, "remove");
    (void)fprintf(stderr, "skein float: gave up %s\n", job->text);
    return 0;
}

static int hold(address_keeper *job)
{
    int result = sk_floating_renew(&job->tenure, &job->address, job->claim.state.until);
    if (result <= 0) return result ? complain(job, "add") : 0;
    if (!job->holding) {
        (void)fprintf(stderr, "skein float: took %s on %s\n", job->text, job->address.device);
        job->holding = true;
    }
    return sk_floating_announce(&job->address) && errno == EPERM ? complain(job, "announce") : 0;
}

// Its node may well be reached by another interface, but devices come by this one.
static int await_carrier(address_keeper *job)
{
    (void)fprintf(stderr, "skein float: %s has no carrier; leaving %s to the others\n", job->address.device, job->text);
    int code = let_go(job);
    if (!code) sk_claim_release(&job->claim);
    while (!code && !sk_claim_should_stop() && !sk_floating_has_carrier(&job->address)) poll(NULL, 0, CARRIER_LOOK_MS);
    return code;
}

static int follow(address_keeper *job)
{
    int code = 0;
    while (!code && !sk_claim_should_stop()) {
        if (!sk_floating_has_carrier(&job->address)) {
            code = await_carrier(job);
            continue;
        }
        code = sk_claim_step_aloud(&job->claim, &sk_verb_float);
        if (code) break;
        code = sk_claim_is_held(&job->claim) ? hold(job) : let_go(job);
    }
    int last = let_go(job);
    return code ? code : last;
}

// What a killed run has left expires. Any other address is the machine's own, and must not be taken from it.
static bool stays_here(const sk_floating *address)
{
    for (int i = 0; i < LEFTOVER_LOOKS; i++) {
        if (!sk_floating_is_here(address)) return false;
        poll(NULL, 0, 100);
    }
    return true;
}

static int run(const sk_arguments *arguments)
{
    address_keeper job = {0};
    const char *device = sk_cli_value(arguments, "--dev");
    if (arguments->count != 1 || !sk_floating_parse(&job.address, arguments->list[0]))
        return sk_cli_usage(arguments->verb, "one IP address is wanted, such as 192.168.1.5, without a prefix length");
    inet_ntop(job.address.family, job.address.bytes, job.text, sizeof job.text);
    (void)snprintf(job.address.device, sizeof job.address.device, "%s", device ? device : "");
    if (stays_here(&job.address))
        return sk_cli_usage(arguments->verb, "this machine has %s already; choose an address that nobody has",
                            job.text);
    if (sk_floating_find_device(&job.address)) {
        if (device) (void)fprintf(stderr, "skein float: there is no interface %s\n", device);
        else (void)fprintf(stderr, "skein float: no interface is in the subnet of %s; name one with --dev\n", job.text);
        return SK_EXIT_UNAVAILABLE;
    }
    char key[sizeof "float:" + sizeof job.text];
    (void)snprintf(key, sizeof key, "float:%s", job.text);
    int code = sk_claim_init(&job.claim, arguments, key, &sk_claim_quick);
    sk_service_log_start();
    sk_claim_catch_signals();
    if (!code) code = follow(&job);
    sk_claim_deinit(&job.claim);
    return code;
}

static const sk_flag flags[] = {
    SK_FLAGS_SERVER,
    {"--dev", NULL, "NAME", "the network interface (default: the one in the address's subnet)"},
};

const sk_verb sk_verb_float = {
    .name = "float",
    .usage = "ADDRESS [--dev NAME] [flags]",
    .summary = "keeps an IP address on a machine whose node works",
    .help = "Run it on each machine, with that machine's node as --addr. One of them adds the address and tells its\n"
            "neighbours. Another takes over when that one dies, its interface loses its carrier, or its node\n"
            "stops or loses its majority. It needs CAP_NET_ADMIN and CAP_NET_RAW.\n",
    .flags = flags,
    .flag_count = sizeof flags / sizeof *flags,
    .run = run,
};
