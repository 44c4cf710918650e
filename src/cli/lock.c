// skein lock: runs a command while holding a lock.
//
// The lease is counted from when the last successful RENEW was sent, not from its answer:
//
//     sent ---- 25%: renew, again and again ---- 75%: SIGTERM ---- 90%: SIGKILL ---- 100%: the cluster may grant it anew
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "cli/cli.h"

static const sk_flag flags[] = {
    SK_FLAGS_SERVER,
    {"--ttl", NULL, "SECONDS", "how long the lock outlives this program (default 10)"},
    {"--wait", NULL, "SECONDS", "give up after so long; 0: try once (default: wait for ever)"},
    {"--limit", NULL, "N", "how many may hold it at a time (default 1)"},
};

enum { NODES_MAX = 16, WORDS_MAX = 10, RENEW_PERCENT = 25, TERM_PERCENT = 75, KILL_PERCENT = 90 };
enum { EXIT_CANNOT_RUN = 126, EXIT_NOT_FOUND = 127, EXIT_SIGNAL = 128 }; // as shells have them

static const sk_ns retry_pause = 100 * SK_MS, call_timeout = 5 * SK_S;

typedef struct lock_lease {
    sk_endpoint nodes[NODES_MAX];
    size_t node_count, node_index;
    sk_remote remote;
    const char *name, *limit;
    char owner[128], ttl_ms[24], token[24];
    sk_ns ttl, renewed_at, give_up_at;
    char problem[256]; // of the last request that failed
} lock_lease;

enum answer { YES, NO, NO_ANSWER, REFUSED };

static sk_ns earlier(sk_ns a, sk_ns b)
{
    return a < b ? a : b;
}

static sk_ns lease_at(const lock_lease *held, unsigned percent)
{
    return held->renewed_at + held->ttl / 100 * percent;
}

// ---- Requests ----

static bool may_pass(const char *error)
{
    static const char *const words[] = {"CLUSTERDOWN ", "UNKNOWN ", "TRYAGAIN ", "LOADING "};
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        if (!strncmp(error, words[i], strlen(words[i]))) return true;
    }
    return false;
}

// `words` ends with NULL. After NO_ANSWER the next request goes to the next node.
static enum answer ask(lock_lease *held, const char *const *words, sk_ns deadline, int64_t *number)
{
    sk_slice argv[WORDS_MAX];
    size_t argc = 0;
    for (; words[argc]; argc++) argv[argc] = sk_slice_text(words[argc]);
    const sk_resp_value *reply = NULL;
    sk_remote *remote = &held->remote;
    int error =
        remote->state == SK_REMOTE_CLOSED ? sk_remote_open(remote, &held->nodes[held->node_index], deadline) : 0;
    if (!error) error = sk_remote_call(remote, argc, argv, deadline, &reply);
    if (!error && reply->type != SK_RESP_FAILURE) {
        *number = reply->type == SK_RESP_INTEGER ? reply->integer : 0;
        return *number > 0 ? YES : NO;
    }
    sk_slice why = error ? sk_slice_text(remote->problem) : reply->text;
    snprintf(held->problem, sizeof held->problem, "%.*s", (int)why.size, (const char *)why.data);
    if (!error && !may_pass(held->problem)) return REFUSED;
    sk_remote_close(remote);
    held->node_index = (held->node_index + 1) % held->node_count;
    return NO_ANSWER;
}

static enum answer renew(lock_lease *held, sk_ns deadline)
{
    sk_ns sent = sk_client_now();
    const char *words[] = {"RENEW", held->name, held->token, held->ttl_ms, NULL};
    enum answer answer = ask(held, words, deadline, &(int64_t){0});
    if (answer == YES) held->renewed_at = sent;
    return answer;
}

// If no node answers, the lock expires.
static void release(lock_lease *held)
{
    const char *words[] = {"UNLOCK", held->name, held->token, NULL};
    for (size_t i = 0; i < held->node_count; i++) {
        if (ask(held, words, sk_client_now() + call_timeout, &(int64_t){0}) != NO_ANSWER) return;
    }
}

// The owner makes it safe to ask again. The grant may have come at any time of the wait, so a RENEW begins the lease.
static enum answer try_lock(lock_lease *held)
{
    sk_ns now = sk_client_now();
    sk_ns wait = held->give_up_at > now ? earlier(held->give_up_at - now, 60 * SK_S) : 0;
    char wait_ms[24];
    snprintf(wait_ms, sizeof wait_ms, "%llu", (unsigned long long)(wait / SK_MS + 1));
    const char *words[] = {"LOCK",  held->name,  held->ttl_ms,         "OWNER", held->owner,
                           "LIMIT", held->limit, wait ? "WAIT" : NULL, wait_ms, NULL};
    int64_t token;
    enum answer answer = ask(held, words, now + wait + call_timeout, &token);
    if (answer != YES) return answer;
    snprintf(held->token, sizeof held->token, "%lld", (long long)token);
    return renew(held, sk_client_now() + held->ttl / 2);
}

static int acquire(lock_lease *held)
{
    for (size_t failures = 0;;) {
        enum answer answer = try_lock(held);
        if (answer == YES) return SK_EXIT_OK;
        failures = answer == NO_ANSWER ? failures + 1 : 0;
        bool over = sk_client_now() >= held->give_up_at && (answer == NO || failures >= held->node_count);
        if (answer == REFUSED || over) {
            fprintf(stderr, "skein lock: %s\n", answer == NO ? "somebody else holds it" : held->problem);
            return answer == REFUSED ? SK_EXIT_FAILED : answer == NO ? SK_EXIT_TRY_LATER : SK_EXIT_UNAVAILABLE;
        }
        if (failures == held->node_count) fprintf(stderr, "skein lock: %s; still trying\n", held->problem);
        nanosleep(&(struct timespec){.tv_nsec = (long)retry_pause}, NULL);
    }
}

// ---- The command ----

typedef struct child {
    pid_t pid;
    pid_t target;     // of signals: its process group, if it has one of its own
    sigset_t signals; // blocked here, and waited for
    int status;
    bool ended;
} child;

// At a terminal it stays in our process group, or it could not read from there.
static bool start(child *out, char **command, const char *token)
{
    static const int waited[] = {SIGCHLD, SIGINT, SIGTERM, SIGHUP};
    sigset_t before;
    sigemptyset(&out->signals);
    for (size_t i = 0; i < sizeof waited / sizeof *waited; i++) sigaddset(&out->signals, waited[i]);
    signal(SIGCHLD, SIG_DFL);
    sigprocmask(SIG_BLOCK, &out->signals, &before);
    bool own_group = !isatty(STDIN_FILENO);
    pid_t parent = getpid();
    out->pid = fork();
    if (out->pid < 0) return false;
    if (own_group) setpgid(out->pid, out->pid); // in both processes, whichever comes first
    out->target = own_group ? -out->pid : out->pid;
    if (out->pid) return true;
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) || getppid() != parent) _exit(SK_EXIT_SOFTWARE);
    sigprocmask(SIG_SETMASK, &before, NULL);
    setenv("SKEIN_LOCK_TOKEN", token, 1);
    execvp(command[0], command);
    int error = errno;
    fprintf(stderr, "skein lock: %s: %s\n", command[0], strerror(error));
    _exit(error == ENOENT ? EXIT_NOT_FOUND : EXIT_CANNOT_RUN);
}

// Passes signals on meanwhile. Sleeps in short pieces, since a sleep stands still while the machine is suspended.
static void await(child *running, sk_ns until)
{
    while (!(running->ended = waitpid(running->pid, &running->status, WNOHANG) == running->pid)) {
        sk_ns now = sk_client_now();
        if (now >= until) return;
        struct timespec pause = {.tv_nsec = (long)earlier(until - now, SK_S / 2)};
        int number = sigtimedwait(&running->signals, NULL, &pause);
        if (number > 0 && number != SIGCHLD) kill(running->target, number);
    }
}

// Renews the lease until the command has ended. False: the lease was lost before that was seen.
static bool keep(lock_lease *held, child *running)
{
    for (sk_ns next = lease_at(held, RENEW_PERCENT);;) {
        sk_ns lost_at = lease_at(held, TERM_PERCENT);
        await(running, earlier(next, lost_at));
        if (sk_client_now() >= lost_at) return false;
        if (running->ended) return true;
        enum answer answer = renew(held, earlier(sk_client_now() + held->ttl / 5, lost_at));
        if (answer == NO || answer == REFUSED) return false;
        next = answer == YES ? lease_at(held, RENEW_PERCENT) : sk_client_now() + retry_pause;
    }
}

static int supervise(lock_lease *held, char **command)
{
    child running = {0};
    if (!start(&running, command, held->token)) {
        perror("skein lock: fork");
        release(held);
        return SK_EXIT_SOFTWARE;
    }
    if (keep(held, &running)) {
        release(held);
        return WIFEXITED(running.status) ? WEXITSTATUS(running.status) : EXIT_SIGNAL + WTERMSIG(running.status);
    }
    if (!running.ended) {
        kill(running.target, SIGTERM);
        await(&running, lease_at(held, KILL_PERCENT));
    }
    if (!running.ended || running.target < 0) kill(running.target, SIGKILL);
    if (!running.ended) await(&running, SK_NEVER);
    fputs("skein lock: the lock was lost, and the command was stopped\n", stderr);
    return SK_EXIT_UNAVAILABLE;
}

// ---- Arguments ----

static int read_nodes(const sk_arguments *arguments, lock_lease *out)
{
    const char *list = sk_cli_value(arguments, "--addr");
    if (!list || !strchr(list, ',')) return sk_cli_endpoint(arguments, &out->nodes[out->node_count++]);
    while (*list) {
        char address[SK_HOST_SIZE_MAX + 16];
        size_t size = strcspn(list, ",");
        snprintf(address, sizeof address, "%.*s", (int)size, list);
        if (out->node_count == NODES_MAX || sk_endpoint_parse(address, SK_DEFAULT_PORT, &out->nodes[out->node_count++]))
            return sk_cli_usage(arguments->verb, "--addr takes up to %d addresses such as 192.168.1.10:7379",
                                NODES_MAX);
        out->nodes[out->node_count - 1].credentials = arguments->credentials;
        list += size + (list[size] == ',');
    }
    return 0;
}

static int read_lease(const sk_arguments *arguments, lock_lease *out)
{
    const char *ttl = sk_cli_value(arguments, "--ttl"), *wait = sk_cli_value(arguments, "--wait");
    const char *limit = sk_cli_value(arguments, "--limit");
    unsigned long ttl_s = 10, wait_s = 0;
    if (arguments->count < 2) return sk_cli_usage(arguments->verb, "a name and a command are wanted");
    if (ttl && sk_cli_number(ttl, 1, 86400, &ttl_s)) return sk_cli_usage(arguments->verb, "--ttl takes 1 to 86400");
    if (wait && sk_cli_number(wait, 0, INT32_MAX, &wait_s))
        return sk_cli_usage(arguments->verb, "--wait takes whole seconds");
    out->name = arguments->list[0];
    out->limit = limit ? limit : "1";
    out->ttl = (sk_ns)ttl_s * SK_S;
    out->give_up_at = wait ? sk_client_now() + (sk_ns)wait_s * SK_S : SK_NEVER;
    snprintf(out->ttl_ms, sizeof out->ttl_ms, "%lu", ttl_s * 1000);
    return read_nodes(arguments, out);
}

static int run(const sk_arguments *arguments)
{
    lock_lease held = {0};
    int code = read_lease(arguments, &held);
    if (code) return code;
    char host[65] = "";
    unsigned long long unique;
    if (gethostname(host, sizeof host) || getrandom(&unique, sizeof unique, 0) != sizeof unique) {
        perror("skein lock");
        return SK_EXIT_SOFTWARE;
    }
    snprintf(held.owner, sizeof held.owner, "%s:%d:%016llx", host, (int)getpid(), unique);
    sk_remote_init(&held.remote);
    code = acquire(&held);
    if (!code) code = supervise(&held, arguments->list + 1); // the list ends with NULL
    sk_remote_deinit(&held.remote);
    return code;
}

const sk_verb sk_verb_lock = {
    .name = "lock",
    .usage = "NAME [--ttl SECONDS] [--wait SECONDS] [--addr HOST:PORT,...] -- COMMAND...",
    .summary = "runs a command while holding a lock",
    .help = "Waits for the lock, runs the command with the fencing token in $SKEIN_LOCK_TOKEN, renews the lock\n"
            "meanwhile and releases it at the end. If it cannot be renewed, the command gets SIGTERM and then\n"
            "SIGKILL before the lock expires. --addr may name several nodes, with commas.\n"
            "Exit code: the command's; 75 if the lock stayed taken; 69 if it was lost or no node answered.\n",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .run = run,
};
