// skein bridge: runs the `connection` sections of a file, each on one machine of the cluster.
//
//     skein bridge --> a keeper for each section (kit/claim.h) --> while it holds the claim, a relay (relay.h)
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/alloc.h"
#include "connectors/bridge/rejected.h"
#include "connectors/bridge/sections.h"
#include "kit/claim.h"
#include "kit/process.h"
#include "kit/service_log.h"

enum { PLAIN_PORT = 1883, TLS_PORT = 8883 };

typedef struct bridge_keeper {
    sk_sections *sections;
    sk_relay_setup setup;
    char key[SK_BRIDGE_NAME_MAX + 8];
    pid_t pid;
} bridge_keeper;

static int prepare(bridge_keeper *job, sk_sections *sections, const sk_bridge *bridge)
{
    sk_tls_problem problem;
    job->sections = sections;
    (void)snprintf(job->key, sizeof job->key, "bridge:%.*s", (int)bridge->name.size, (const char *)bridge->name.data);
    if (sk_sections_prepare(sections, bridge, &job->setup, &problem)) return 0;
    (void)fprintf(stderr, "skein bridge: %s:%zu: %s\n", bridge->place.file, bridge->place.line, problem.text);
    return SK_EXIT_FAILED;
}

static int run_keeper(bridge_keeper *job, const sk_arguments *arguments, unsigned long port)
{
    sk_claim claim;
    int code = sk_claim_init(&claim, arguments, job->key, &sk_claim_steady);
    pid_t relay = 0; // it keeps nothing, so it may be killed at any moment
    while (!code && !sk_claim_should_stop()) {
        code = sk_claim_step_aloud(&claim, arguments->verb);
        if (relay > 0 && waitpid(relay, NULL, WNOHANG) == relay) relay = 0;
        if (code || !sk_claim_is_held(&claim)) sk_process_kill(&relay);
        else if (relay <= 0 && (relay = sk_fork_bound(SIGKILL)) == 0) {
            sk_relay_setup *setup = &job->setup;
            setup->node = setup->local = claim.asker.nodes[claim.asker.node_index];
            (void)snprintf(setup->local.port, sizeof setup->local.port, "%u", (unsigned)(uint16_t)port);
            sk_sections_log_in(job->sections, setup);
            sk_relay_run(setup);
        }
        if (relay < 0) perror("skein bridge: fork");
    }
    sk_process_kill(&relay);
    sk_claim_deinit(&claim);
    return code;
}

// All end when one does.
static int run_keepers(bridge_keeper *jobs, size_t count, const sk_arguments *arguments, unsigned long port)
{
    sk_service_log_start();
    sigset_t ends;
    sigemptyset(&ends);
    sigaddset(&ends, SIGTERM);
    sigaddset(&ends, SIGINT);
    sigaddset(&ends, SIGCHLD);
    sigprocmask(SIG_BLOCK, &ends, NULL); // the keepers too, for sk_claim_should_stop
    int code = 0, status;
    for (size_t i = 0; !code && i < count; i++) {
        jobs[i].pid = sk_fork_bound(SIGTERM);
        if (jobs[i].pid < 0) perror("skein bridge: fork");
        if (jobs[i].pid < 0) code = SK_EXIT_SOFTWARE;
        if (jobs[i].pid == 0) _exit(run_keeper(&jobs[i], arguments, port));
    }
    struct sigaction only_ends = {.sa_handler = SIG_DFL, .sa_flags = SA_NOCLDSTOP};
    sigaction(SIGCHLD, &only_ends, NULL);
    while (!code && sigwaitinfo(&ends, NULL) < 0) continue;
    for (size_t i = 0; i < count && jobs[i].pid > 0; i++) kill(jobs[i].pid, SIGTERM);
    while (wait(&status) > 0) {
        if (!code) code = WIFEXITED(status) ? WEXITSTATUS(status) : SK_EXIT_SOFTWARE;
    }
    return code;
}

static int run_all(sk_sections *sections, const sk_arguments *arguments, unsigned long port)
{
    size_t count = sections->bridges.count;
    bridge_keeper *jobs = sk_alloc_zeroed(count * sizeof *jobs);
    int code = 0;
    for (size_t i = 0; !code && i < count; i++) code = prepare(&jobs[i], sections, sk_ring_at(&sections->bridges, i));
    if (!code) code = run_keepers(jobs, count, arguments, port);
    for (size_t i = 0; i < count; i++) sk_tls_close(jobs[i].setup.far.tls);
    sk_free(jobs);
    return code;
}

static int run(const sk_arguments *arguments)
{
    const char *given = sk_cli_value(arguments, "--mqtt-port");
    unsigned long port = arguments->credentials.tls ? TLS_PORT : PLAIN_PORT;
    if (arguments->count == 2) return sk_bridge_run_rejected(arguments);
    if (arguments->count != 1) return sk_cli_usage(arguments->verb, "one file is wanted");
    if (given && sk_cli_number(given, 1, UINT16_MAX, &port))
        return sk_cli_usage(arguments->verb, "--mqtt-port takes a port");
    sk_sections sections;
    sk_sections_read(&sections, arguments->list[0], arguments->list[0]);
    const sk_remarks *remarks = &sections.remarks;
    if (remarks->text.size > 0) (void)fwrite(remarks->text.data, 1, remarks->text.size, stderr);
    int code = remarks->losses > 0 ? SK_EXIT_USAGE : run_all(&sections, arguments, port);
    sk_sections_deinit(&sections);
    return code;
}

static const sk_flag flags[] = {
    SK_FLAGS_SERVER,
    {"--mqtt-port", NULL, "PORT", "that node's MQTT port (default 1883, or 8883 with TLS)"},
};

const sk_verb sk_verb_bridge = {
    .name = "bridge",
    .usage = "FILE [flags] | rejected NAME | retry NAME | forget NAME",
    .summary = "carries MQTT messages to and from other brokers",
    .help =
        "FILE has `connection` sections as in mosquitto.conf. Run it on each machine, with that machine's node as\n"
        "--addr: one of them runs each bridge, and another takes over when that one dies or loses its majority.\n"
        "A line that it cannot honour is named, and then it does not start.\n"
        "`rejected` lists the messages that a bridge has set aside, also one that runs as a connector. `retry` sends\n"
        "them again, and `forget` gives them up.\n",
    .flags = flags,
    .flag_count = sizeof flags / sizeof *flags,
    .run = run,
};
