// skein agent: follows the list of services, and keeps a supervisor process for each that this machine can run.
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/hash.h"
#include "cli/service/supervisor.h"

enum { SUPERVISORS_MAX = 256 };

static const sk_ns list_pause = 1 * SK_S, call_timeout = 3 * SK_S;

typedef struct supervisor_process {
    pid_t pid;
    uint64_t name, definition; // hashes; definition 0: it runs alone
    bool wanted, stopping;
} supervisor_process;

typedef struct service_agent {
    sk_agent_setup setup;
    sk_lock_lease link; // only its connection is used
    DIR *state;         // NULL: none
    sk_arena arena;     // of one round
    supervisor_process list[SUPERVISORS_MAX];
    size_t count;
    sk_child signals;                  // it runs no program itself
    uint64_t said[SK_LEASE_NODES_MAX]; // the hash of the problem last logged about each node; 0: none
    bool failing;
} service_agent;

static uint64_t hash_of(sk_slice bytes)
{
    return sk_hash64(0, bytes.data, bytes.size);
}

static supervisor_process *find(service_agent *agent, const char *name)
{
    for (size_t i = 0; i < agent->count; i++) {
        if (agent->list[i].name == hash_of(sk_slice_text(name))) return &agent->list[i];
    }
    return NULL;
}

// A supervisor with another definition is left unwanted, and its successor starts once it has gone.
static void want(service_agent *agent, const sk_service *service, bool alone)
{
    if (*service->failed || !sk_service_suits(service, agent->setup.programs, agent->setup.labels, &agent->arena))
        return;
    uint64_t definition = alone ? 0 : hash_of(service->encoded);
    supervisor_process *known = find(agent, service->name);
    if (known) known->wanted = known->definition == definition;
    if (known || agent->count == SUPERVISORS_MAX) return;
    pid_t parent = getpid(), pid = fork();
    if (pid == 0) {
        if (agent->link.remote.socket >= 0) close(agent->link.remote.socket);
        if (!prctl(PR_SET_PDEATHSIG, SIGTERM) && getppid() == parent) sk_supervise(&agent->setup, service, alone);
        _exit(SK_EXIT_OK);
    }
    if (pid < 0) perror("skein agent: fork");
    else
        agent->list[agent->count++] =
            (supervisor_process){pid, hash_of(sk_slice_text(service->name)), definition, .wanted = true};
}

static void stop_unwanted(service_agent *agent)
{
    for (supervisor_process *one = agent->list; one < agent->list + agent->count; one++) {
        if (!one->wanted && !one->stopping) one->stopping = !kill(one->pid, SIGTERM);
    }
}

static void want_none(service_agent *agent)
{
    for (size_t i = 0; i < agent->count; i++) agent->list[i].wanted = false;
}

// What a killed supervisor leaves has become ours, and must be gone before its successor starts.
static void reap(service_agent *agent, int flags)
{
    bool killed = false;
    for (size_t i = agent->count; i-- > 0;) {
        int status;
        if (waitpid(agent->list[i].pid, &status, flags) <= 0) continue;
        agent->list[i] = agent->list[--agent->count];
        killed |= status != 0;
    }
    if (!killed) return;
    sk_spared spared = agent->signals.others;
    if (spared.count + agent->count > SK_SPARED_MAX) spared.count = SK_SPARED_MAX - agent->count;
    for (size_t i = 0; i < agent->count; i++) spared.list[spared.count++] = agent->list[i].pid;
    sk_descendants_kill(&spared);
    for (pid_t pid; (pid = waitpid(-1, NULL, WNOHANG)) > 0;) {
        for (size_t i = agent->count; i-- > 0;) {
            if (agent->list[i].pid == pid) agent->list[i] = agent->list[--agent->count];
        }
    }
}

// Without the cluster, starts what ran here. With it, forgets what has been changed or removed since.
static void visit_saved(service_agent *agent, bool alone)
{
    if (!agent->state) return;
    rewinddir(agent->state);
    for (const struct dirent *entry; (entry = readdir(agent->state));) {
        sk_service service;
        if (!sk_service_load(agent->setup.state, entry->d_name, &agent->arena, &service)) continue;
        const supervisor_process *known = find(agent, service.name);
        if (alone) want(agent, &service, true);
        else if (!known || !known->wanted || known->definition != hash_of(service.encoded))
            sk_service_forget(agent->setup.state, service.name);
    }
}

static void follow(service_agent *agent, const sk_resp_value *services)
{
    want_none(agent);
    for (size_t i = 0; i < services->count; i++) {
        sk_service service;
        if (sk_service_read(&services->items[i], &agent->arena, &service)) want(agent, &service, false);
    }
    stop_unwanted(agent);
    visit_saved(agent, false);
}

static void log_answer(service_agent *agent, size_t node, bool answered)
{
    uint64_t problem = answered ? 0 : hash_of(sk_slice_text(agent->link.problem));
    if (answered && agent->failing) fputs("skein agent: the cluster answers\n", stderr);
    if (!answered && problem != agent->said[node])
        fprintf(stderr, "skein agent: %s%s\n", agent->link.problem,
                sk_cli_exit_code(sk_slice_text(agent->link.problem)) == SK_EXIT_NO_PERMISSION
                    ? " (it needs a user with an agent's rights, in SKEIN_USER and SKEIN_PASS; the package reads them "
                      "from /etc/skein/agent.env)"
                    : "");
    agent->said[node] = problem;
    agent->failing = !answered;
}

// False: it is time to end. Away from a terminal SIGHUP means "reload", and each new connection does that anyway.
static bool rest(service_agent *agent)
{
    sk_child_wait(&agent->signals, sk_client_now() + list_pause);
    if (agent->signals.interrupted == SIGHUP && !isatty(STDIN_FILENO)) {
        agent->signals.interrupted = 0;
        sk_remote_close(&agent->link.remote);
    }
    return !agent->signals.interrupted;
}

static void serve(service_agent *agent, sk_ns alone_at)
{
    sk_child_init(&agent->signals);
    do {
        const char *words[] = {"SERVICE", "LIST", NULL};
        size_t node = agent->link.node_index;
        enum sk_answer answer = sk_lease_ask(&agent->link, words, sk_client_now() + call_timeout);
        bool answered = answer == SK_ANSWER_NO;
        log_answer(agent, node, answered);
        reap(agent, WNOHANG);
        if (answered) {
            alone_at = SK_NEVER;
            follow(agent, agent->link.reply);
        } else if (answer == SK_ANSWER_NONE && sk_client_now() >= alone_at) {
            visit_saved(agent, true);
        }
        sk_arena_reset(&agent->arena);
    } while (rest(agent));
    want_none(agent);
    stop_unwanted(agent);
    reap(agent, 0);
}

static int run(const sk_arguments *arguments)
{
    const char *labels = sk_cli_value(arguments, "--labels"), *state = sk_cli_value(arguments, "--state");
    const char *programs = sk_cli_value(arguments, "--programs"), *alone = sk_cli_value(arguments, "--alone-after");
    service_agent agent = {.setup = {sk_cli_value(arguments, "--name"), programs, labels ? labels : "", .state = -1}};
    unsigned long alone_s = 30;
    struct stat facts;
    if (arguments->count || !programs) return sk_cli_usage(arguments->verb, "--programs is wanted, and no other words");
    if (stat(programs, &facts) || !S_ISDIR(facts.st_mode) || facts.st_mode & S_IWOTH)
        return sk_cli_usage(arguments->verb, "%s must be a directory that not everybody may write to", programs);
    if (alone && sk_cli_number(alone, 0, 86400, &alone_s))
        return sk_cli_usage(arguments->verb, "--alone-after takes 0 to 86400");
    int code = sk_lease_read_nodes(arguments, &agent.setup.nodes);
    if (code) return code;
    if (state && !(agent.state = opendir(state)))
        return sk_cli_usage(arguments->verb, "%s: %s", state, strerror(errno));
    if (state) agent.setup.state = dirfd(agent.state);
    sk_remote_init(&agent.setup.nodes.remote);
    agent.link = agent.setup.nodes;
    serve(&agent, sk_client_now() + alone_s * SK_S);
    sk_remote_deinit(&agent.link.remote);
    sk_arena_deinit(&agent.arena);
    if (state) closedir(agent.state);
    return SK_EXIT_OK;
}

static const sk_flag flags[] = {
    SK_FLAGS_SERVER,
    {"--programs", NULL, "DIR", "the only programs that it will start"},
    {"--labels", NULL, "A,B", "what this machine has, or where it is"},
    {"--name", NULL, "NAME", "shown by skein service list (default: the host's name)"},
    {"--state", NULL, "DIR", "a directory of its own, to remember services with ALONE yes over a reboot"},
    {"--alone-after", NULL, "SECONDS", "start those if the cluster has not answered for so long (default 30)"},
};

const sk_verb sk_verb_agent = {
    .name = "agent",
    .usage = "--programs DIR [--labels A,B] [--addr HOST:PORT,...]",
    .summary = "offers this machine for running services",
    .help =
        "Competes with the other agents for each registered service whose program and labels this machine has, and\n"
        "runs it while it holds the service's lock. Whoever may register services can run the programs in DIR with\n"
        "any arguments, as this user: put no shell or interpreter there.\n",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .run = run,
};
