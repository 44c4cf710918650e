// skein connector run: the one unit of each machine. It keeps a CONNECTOR SYNC open to its node
// (server/command/runner.h), and a keeper running for each definition. With none, it sleeps until the node speaks.
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "connectors/runner/actions.h"
#include "connectors/runner/keepers.h"
#include "client/text_file.h"
#include "kit/errors.h"
#include "kit/service_log.h"

enum { LOGIN_SIZE_MAX = 1024, TICK_MS = 1000, SYNC_HEAD = 7 };

static const sk_ns dial_pause = 500 * SK_MS, probe_patience = 90 * SK_S;

typedef struct runner {
    const char *folder; // NULL: it keeps nothing
    char key[2 * SK_CONNECTOR_KEY_SIZE + 1], address[SK_HOST_SIZE_MAX + 16];
    sk_endpoint endpoint;
    sk_remote node;
    sk_ns dial_at;
    bool troubled;
    bool is_retired; // its node is, so no connector runs
    int64_t version; // that the node has told on this connection; -1: none
    sk_known known;
    sk_keepers keepers;
    struct {
        sk_connector_child child;
        int64_t id;
        char name[SK_CONNECTOR_NAME_MAX + 1];
        sk_ns deadline;
        bool answered, passed;
        char answer[SK_CONNECTOR_WORDS_SIZE];
    } probe;
    int code; // not 0: it ends
} runner;

// ---- Tests ----

static void end_probe(runner *job, bool passed, const char *answer)
{
    (void)snprintf(job->probe.answer, sizeof job->probe.answer, "%.*s", SK_CONNECTOR_WORDS_SIZE - 1, answer);
    job->probe.passed = passed;
    job->probe.answered = true;
    sk_connector_child_close(&job->probe.child);
}

static void begin_probe(runner *job, int64_t id, sk_slice name)
{
    sk_connector_child *child = &job->probe.child;
    sk_connector_child_close(child); // whoever asked for it has gone
    job->probe.id = id;
    job->probe.answered = false;
    job->probe.deadline = sk_client_now() + probe_patience;
    const sk_keeper_slot *slot = sk_keepers_find(&job->keepers, name);
    (void)snprintf(job->probe.name, sizeof job->probe.name, "%.*s", SK_CONNECTOR_NAME_MAX, slot ? slot->name : "");
    if (!slot) end_probe(job, false, "this machine knows no connector of that name");
    else if (!sk_connector_child_open(child, &job->keepers.machine, sk_buffer_slice(&slot->definition)) ||
             !sk_connector_child_start(child, "tester", slot->name, job->address))
        end_probe(job, false, strerror(errno));
}

static void tell_worker(const runner *job)
{
    const sk_connector_handover *tester = job->probe.child.shared;
    const sk_keeper_slot *slot = sk_keepers_find(&job->keepers, sk_slice_text(job->probe.name));
    sk_connector_status *status = slot && slot->child.shared ? &slot->child.shared->status : NULL;
    if (!status || !status->holds) return;
    if (tester->status.outcome == SK_PROBE_FAILED) {
        memcpy(status->probe_words, tester->status.words, sizeof status->probe_words);
        status->outcome = SK_PROBE_FAILED;
    } else if (tester->status.outcome == SK_PROBE_PASSED && status->outcome == SK_PROBE_FAILED) {
        status->outcome = SK_PROBE_PASSED;
    }
}

static void watch_probe(runner *job)
{
    sk_connector_child *child = &job->probe.child;
    int how;
    if (!child->pid) return;
    if (waitpid(child->pid, &how, WNOHANG) == child->pid) {
        child->pid = 0;
        tell_worker(job);
        end_probe(job, how == 0, WIFSIGNALED(how) ? "the test has crashed" : child->shared->status.words);
    } else if (sk_client_now() >= job->probe.deadline) {
        end_probe(job, false, "no answer within 90 s");
    }
}

// ---- The node ----

static void send_sync(runner *job)
{
    sk_arena arena = {0};
    size_t argc = SYNC_HEAD + job->keepers.count * SK_KEEPER_STATE_WORDS;
    sk_slice *argv = sk_arena_take(&arena, argc * sizeof *argv);
    char version[24], probe[24];
    (void)snprintf(version, sizeof version, "%" PRId64, job->version);
    (void)snprintf(probe, sizeof probe, "%" PRId64, job->probe.answered ? job->probe.id : -1);
    const char *head[SYNC_HEAD] = {"CONNECTOR",
                                   "SYNC",
                                   job->key,
                                   version,
                                   probe,
                                   job->probe.passed ? "1" : "0",
                                   job->probe.answered ? job->probe.answer : ""};
    for (size_t i = 0; i < SYNC_HEAD; i++) argv[i] = sk_slice_text(head[i]);
    // Before the key has been seen, a connection may send only little.
    if (job->version < 0) argc = SYNC_HEAD;
    for (size_t at = SYNC_HEAD, i = 0; at < argc; at += SK_KEEPER_STATE_WORDS)
        sk_keeper_describe(&job->keepers.slots[i++], &arena, argv + at);
    sk_remote_request(&job->node, argc, argv);
    job->probe.answered = false;
    sk_arena_deinit(&arena);
}

static void lose_node(runner *job, sk_slice why)
{
    if (!job->troubled)
        (void)fprintf(stderr, "skein connector: the node: %.*s; still trying\n", (int)why.size, (const char *)why.data);
    job->troubled = true;
    sk_remote_close(&job->node);
    sk_connector_child_close(&job->probe.child); // a node that starts again counts its tests anew
    job->probe.answered = false;
    job->dial_at = sk_client_now() + dial_pause;
}

static void on_reply(runner *job, const sk_resp_value *reply)
{
    if (reply->type == SK_RESP_FAILURE) {
        if (sk_reply_failed_with(reply, SK_ERROR_WRONG_LOGIN)) {
            (void)fputs("skein connector: the node has another key; this must start again to read it\n", stderr);
            job->code = SK_EXIT_NO_PERMISSION;
        } else {
            lose_node(job, reply->text);
        }
        return;
    }
    if (job->troubled) (void)fputs("skein connector: the node answers\n", stderr);
    job->troubled = false;
    job->version = sk_resp_field(reply, "version")->integer;
    sk_keepers_tell_dashboard(&job->keepers, sk_resp_field(reply, "dashboard")->text);
    bool changed = sk_known_learn(&job->known, reply);
    bool is_retired = sk_resp_field(reply, "retired")->integer != 0;
    bool successor_ran = job->keepers.successor_runs;
    job->keepers.successor_runs = sk_resp_field(reply, "replaced")->integer && sk_resp_field(reply, "rival")->integer;
    if (changed || is_retired != job->is_retired || successor_ran != job->keepers.successor_runs)
        sk_keepers_follow(&job->keepers, is_retired ? NULL : &job->known);
    job->is_retired = is_retired;
    job->keepers.leaving = (uint64_t)sk_resp_field(reply, "leave")->integer;
    job->keepers.is_replaced = sk_resp_field(reply, "replaced")->integer != 0;
    sk_keepers_tend(&job->keepers);
    sk_slice tested = sk_resp_field(reply, "tested")->text;
    if (tested.size) begin_probe(job, sk_resp_field(reply, "test")->integer, tested);
    const char *why = changed && job->folder ? sk_known_save(&job->known, job->folder, sk_slice_text(job->key)) : NULL;
    if (why) (void)fprintf(stderr, "skein connector: cannot keep the definitions in %s: %s\n", job->folder, why);
    send_sync(job);
}

static void serve_node(runner *job, short events)
{
    const sk_resp_value *reply;
    if (job->node.state == SK_REMOTE_CLOSED) {
        if (sk_client_now() < job->dial_at) return;
        job->version = -1;
        if (!sk_remote_start(&job->node, &job->endpoint)) send_sync(job);
    } else if (events && !sk_remote_ready(&job->node, events) && sk_remote_next(&job->node, &reply) > 0) {
        on_reply(job, reply);
        return;
    }
    if (job->node.state == SK_REMOTE_CLOSED) lose_node(job, sk_slice_text(job->node.problem));
}

static void serve(runner *job, int signals)
{
    for (short events = 0; !job->code;) {
        sk_keepers_tend(&job->keepers);
        watch_probe(job);
        serve_node(job, events);
        bool closed = job->node.state == SK_REMOTE_CLOSED, busy = job->keepers.count || job->probe.child.pid;
        struct pollfd items[] = {{.fd = signals, .events = POLLIN},
                                 {.fd = job->node.socket, .events = sk_remote_events(&job->node)}};
        if (!job->code) poll(items, 2, closed ? (int)(dial_pause / SK_MS) : busy ? TICK_MS : -1);
        if (items[0].revents) return;
        events = items[1].revents;
    }
}

// ---- Starting ----

static int read_login(runner *job, const sk_arguments *arguments)
{
    const char *path = arguments->list[1];
    sk_buffer text = {0};
    const char *why = strcmp(path, "-") != 0 ? sk_text_file_read(path, LOGIN_SIZE_MAX, &text)
                                             : sk_text_file_read_from(STDIN_FILENO, LOGIN_SIZE_MAX, &text);
    sk_slice rest = sk_buffer_slice(&text), key, address;
    if (!why && sk_text_next_line(&rest, &key, &(size_t){0}) && sk_text_next_line(&rest, &address, &(size_t){0})) {
        (void)snprintf(job->key, sizeof job->key, "%.*s", (int)key.size, (const char *)key.data);
        (void)snprintf(job->address, sizeof job->address, "%.*s", (int)address.size, (const char *)address.data);
    }
    sk_buffer_deinit(&text);
    if (!why && sk_endpoint_parse(job->address, 0, &job->endpoint)) why = "it is not a node's " SK_CONNECTOR_LOGIN_FILE;
    if (why) return sk_cli_usage(arguments->verb, "%s: %s", path, why);
    // The connectors must not inherit the way to the key.
    return freopen("/dev/null", "r", stdin) ? 0 : SK_EXIT_SOFTWARE;
}

// A saved login may be an administrator's. The children get only the files for TLS, and by name.
static void pass_on_tls(runner *job, const sk_arguments *arguments)
{
    const sk_tls_config *files = &arguments->tls_files.config;
    const char *const names[] = {"SKEIN_CACERT", "SKEIN_CERT", "SKEIN_KEY"};
    const char *const values[] = {files->authorities, files->certificate, files->key};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (values[i]) setenv(names[i], values[i], 1);
    }
    unsetenv("SKEIN_USER");
    unsetenv("SKEIN_PASS");
    job->endpoint.credentials =
        (sk_credentials){.tls = arguments->credentials.tls, .files = arguments->credentials.files};
}

// Two runners would both run a pinned connector. The lock lasts as long as the process.
static int open_folder(runner *job)
{
    (void)mkdir(job->folder, S_IRWXU); // if it fails, open says why
    int folder = open(job->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder < 0 || flock(folder, LOCK_EX | LOCK_NB)) {
        (void)fprintf(stderr, "skein connector: %s: %s\n", job->folder,
                      errno == EWOULDBLOCK ? "another skein connector run uses it" : strerror(errno));
        return SK_EXIT_CANNOT_CREATE;
    }
    const char *why = sk_known_load(&job->known, job->folder, sk_slice_text(job->key));
    if (why) (void)fprintf(stderr, "skein connector: passing over the definitions in %s: %s\n", job->folder, why);
    sk_keepers_follow(&job->keepers, &job->known);
    return 0;
}

int sk_connector_run(const sk_arguments *arguments)
{
    prctl(PR_SET_DUMPABLE, 0); // the connectors run as the same user, and must not read its memory
    signal(SIGPIPE, SIG_IGN);
    sk_service_log_start();
    runner job = {.folder = sk_cli_value(arguments, "--state")};
    const char *files = sk_cli_value(arguments, "--files");
    sk_connector_machine *machine = &job.keepers.machine;
    if (snprintf(machine->files, sizeof machine->files, "%s", files ? files : SK_CONNECTOR_LOCAL_FILES) >=
        (int)sizeof machine->files)
        return sk_cli_usage(arguments->verb, "the path of --files is too long");
    job.keepers.address = job.address;
    sk_remote_init(&job.node);
    job.code = read_login(&job, arguments);
    pass_on_tls(&job, arguments);
    if (!job.code && job.folder) job.code = open_folder(&job);
    sigset_t ends;
    sigemptyset(&ends);
    sigaddset(&ends, SIGTERM);
    sigaddset(&ends, SIGINT);
    sigprocmask(SIG_BLOCK, &ends, NULL);
    int signals = signalfd(-1, &ends, SFD_CLOEXEC);
    if (signals < 0) job.code = SK_EXIT_SOFTWARE;
    serve(&job, signals);
    sk_connector_child_close(&job.probe.child);
    sk_keepers_follow(&job.keepers, NULL);
    sk_buffer_deinit(&job.known.bytes);
    sk_remote_deinit(&job.node);
    return job.code;
}
