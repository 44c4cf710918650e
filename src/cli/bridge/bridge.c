// skein bridge: runs the `connection` sections of a file, each on one machine of the cluster.
//
//     skein bridge --> a keeper for each section (cli/connect/claim.h) --> while it holds the claim, a relay (relay.h)
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/alloc.h"
#include "cli/bridge/relay.h"
#include "cli/connect/claim.h"
#include "client/text_file.h"

enum { TEXT_MAX = 16 * 1024 * 1024, PLAIN_PORT = 1883, TLS_PORT = 8883 };

typedef struct keeper {
    const sk_bridge *bridge;
    sk_credentials logins[2];
    char *texts[8]; // owned: the strings that those and `key` point to
    size_t text_count;
    const char *key;
    pid_t pid;
} keeper;

static const char *keep(keeper *job, const char *head, sk_slice text)
{
    if (text.size == 0) return NULL;
    size_t size = strlen(head) + text.size + 1;
    char *copy = job->texts[job->text_count++] = sk_alloc(size);
    (void)snprintf(copy, size, "%s%.*s", head, (int)text.size, (const char *)text.data);
    return copy;
}

static int prepare(keeper *job, const sk_arguments *arguments)
{
    const sk_bridge *bridge = job->bridge;
    job->key = keep(job, "bridge:", bridge->name);
    job->logins[SK_BRIDGE_LOCAL] = arguments->credentials;
    for (int side = 0; side < 2; side++) {
        if (bridge->logins[side].user.size == 0) continue;
        job->logins[side].user = keep(job, "", bridge->logins[side].user);
        job->logins[side].password = keep(job, "", bridge->logins[side].password);
    }
    sk_tls_config tls = {.authorities = keep(job, "", bridge->authorities),
                         .certificate = keep(job, "", bridge->certificate),
                         .key = keep(job, "", bridge->key),
                         .allow_1_2 = !bridge->only_1_3};
    if (!tls.authorities && !tls.certificate && !bridge->system_authorities) return 0;
    sk_tls_problem problem;
    job->logins[SK_BRIDGE_REMOTE].tls = sk_tls_open(&tls, &problem);
    if (job->logins[SK_BRIDGE_REMOTE].tls) return 0;
    (void)fprintf(stderr, "skein bridge: %s:%zu: %s\n", bridge->place.file, bridge->place.line, problem.text);
    return SK_EXIT_FAILED;
}

// A child that gets this signal when we end. Returns as fork does.
static pid_t fork_bound(int signal_number)
{
    pid_t parent = getpid(), pid = fork();
    if (pid < 0) perror("skein bridge: fork");
    if (pid == 0 && (prctl(PR_SET_PDEATHSIG, signal_number) || getppid() != parent)) _exit(SK_EXIT_SOFTWARE);
    return pid;
}

// It keeps nothing, so it may die at any moment.
static pid_t end_relay(pid_t pid)
{
    if (pid <= 0) return 0;
    kill(pid, SIGKILL);
    while (waitpid(pid, NULL, 0) < 0 && errno == EINTR) continue;
    return 0;
}

static int run_keeper(const keeper *job, const sk_arguments *arguments, unsigned long port)
{
    sk_claim claim;
    int code = sk_claim_init(&claim, arguments, job->key);
    const char *problem = claim.asker.problem;
    pid_t relay = 0;
    for (bool troubled = false; !code && !sk_claim_should_stop(); troubled = *problem) {
        if (!sk_claim_step(&claim)) code = sk_cli_exit_code(sk_slice_text(problem));
        if (*problem && (code || !troubled)) (void)fprintf(stderr, "skein bridge: %s\n", problem);
        if (relay > 0 && waitpid(relay, NULL, WNOHANG) == relay) relay = 0;
        if (code || !sk_claim_is_held(&claim)) relay = end_relay(relay);
        else if (relay <= 0 && (relay = fork_bound(SIGKILL)) == 0) {
            sk_endpoint local = claim.asker.nodes[claim.asker.node_index];
            local.credentials = job->logins[SK_BRIDGE_LOCAL];
            (void)snprintf(local.port, sizeof local.port, "%u", (unsigned)(uint16_t)port);
            sk_relay_run(job->bridge, &local, job->logins[SK_BRIDGE_REMOTE]);
        }
    }
    end_relay(relay);
    sk_claim_deinit(&claim);
    return code;
}

// All end when one does.
static int run_keepers(keeper *jobs, size_t count, const sk_arguments *arguments, unsigned long port)
{
    sigset_t ends;
    sigemptyset(&ends);
    sigaddset(&ends, SIGTERM);
    sigaddset(&ends, SIGINT);
    sigaddset(&ends, SIGCHLD);
    sigprocmask(SIG_BLOCK, &ends, NULL); // the keepers too, for sk_claim_should_stop
    int code = 0, status;
    for (size_t i = 0; !code && i < count; i++) {
        jobs[i].pid = fork_bound(SIGTERM);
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

static int run_all(const sk_ring *bridges, const sk_arguments *arguments, unsigned long port)
{
    keeper *jobs = sk_alloc_zeroed(bridges->count * sizeof *jobs);
    int code = 0;
    for (size_t i = 0; !code && i < bridges->count; i++) {
        jobs[i].bridge = sk_ring_at(bridges, i);
        code = prepare(&jobs[i], arguments);
    }
    if (!code) code = run_keepers(jobs, bridges->count, arguments, port);
    for (size_t i = 0; i < bridges->count; i++) {
        sk_tls_close(jobs[i].logins[SK_BRIDGE_REMOTE].tls);
        while (jobs[i].text_count > 0) sk_free(jobs[i].texts[--jobs[i].text_count]);
    }
    sk_free(jobs);
    return code;
}

static int run(const sk_arguments *arguments)
{
    const char *given = sk_cli_value(arguments, "--mqtt-port");
    unsigned long port = arguments->credentials.tls ? TLS_PORT : PLAIN_PORT;
    if (arguments->count != 1) return sk_cli_usage(arguments->verb, "one file is wanted");
    if (given && sk_cli_number(given, 1, UINT16_MAX, &port))
        return sk_cli_usage(arguments->verb, "--mqtt-port takes a port");
    sk_place place = {.file = arguments->list[0]};
    sk_buffer bytes = {0};
    sk_remarks remarks = {0};
    sk_ring bridges;
    sk_ring_init(&bridges, sizeof(sk_bridge));
    const char *why = sk_text_file_read(place.file, TEXT_MAX, &bytes);
    if (why) sk_remark(&remarks, SK_REMARK_FATAL, place, (sk_slice){0}, why);
    for (sk_slice text = sk_buffer_slice(&bytes), rest, key;
         !remarks.fatal && sk_text_next_line(&text, &rest, &place.line);) {
        if (!sk_text_next_field(&rest, &key) || key.data[0] == '#') continue;
        if (rest.size == 0) sk_remark(&remarks, SK_REMARK_FATAL, place, (sk_slice){0}, "not a key with a value");
        else if (!sk_bridges_read(&bridges, key, rest, place, &remarks))
            sk_remark(&remarks, SK_REMARK_NOT_TAKEN, place, key, "it is no setting of a bridge");
    }
    sk_bridges_finish(&bridges, &remarks);
    if (bridges.count == 0)
        sk_remark(&remarks, SK_REMARK_FATAL, (sk_place){.file = place.file}, (sk_slice){0},
                  "it has no `connection` section");
    if (remarks.text.size > 0) (void)fwrite(remarks.text.data, 1, remarks.text.size, stderr);
    int code = remarks.losses > 0 ? SK_EXIT_USAGE : run_all(&bridges, arguments, port);
    sk_bridges_deinit(&bridges);
    sk_buffer_deinit(&remarks.text);
    sk_buffer_deinit(&bytes);
    return code;
}

static const sk_flag flags[] = {
    SK_FLAGS_SERVER,
    {"--mqtt-port", NULL, "PORT", "that node's MQTT port (default 1883, or 8883 with TLS)"},
};

const sk_verb sk_verb_bridge = {
    .name = "bridge",
    .usage = "FILE [flags]",
    .summary = "carries MQTT messages to and from other brokers",
    .help = "FILE has `connection` sections as in mosquitto.conf. Run it on each machine, with that machine's node as\n"
            "--addr: one of them runs each bridge, and another takes over when that one dies or loses its majority.\n"
            "A line that it cannot honour is named, and then it does not start.\n",
    .flags = flags,
    .flag_count = sizeof flags / sizeof *flags,
    .run = run,
};
