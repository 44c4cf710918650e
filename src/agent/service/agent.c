// skein agent: follows the list of services, and keeps a supervisor process for each that this machine can run.
// For a placed service it does so only while a copy belongs here (placement/placer.h).
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/hash.h"
#include "agent/service/board.h"
#include "agent/service/machine.h"
#include "agent/service/supervisor.h"
#include "kit/service_log.h"

enum { SUPERVISORS_MAX = 256 };

static const sk_ns list_pause = 1 * SK_S, pause_min = 50 * SK_MS, call_timeout = 3 * SK_S;
// From its first offer until it takes a placed service: the other agents may be making theirs just now.
static const sk_ns settling = 2500 * SK_MS;

typedef struct supervisor_process {
    pid_t pid;
    uint64_t name, definition; // hashes; definition 0: it runs alone
    bool wanted, stopping;
    sk_shift *shift;
    sk_copy_use use; // of a placed service
} supervisor_process;

typedef struct service_agent {
    sk_agent_setup setup;
    sk_lock_lease link; // only its connection is used
    DIR *state;         // NULL: none
    sk_arena arena;     // of one round
    supervisor_process list[SUPERVISORS_MAX];
    size_t count;
    sk_child signals;                // it runs no program itself
    uint64_t said[SK_ADDRESSES_MAX]; // the hash of the problem last logged about each node; 0: none
    bool failing;
    sk_shift *shifts; // SUPERVISORS_MAX, shared
    sk_own_machine machine;
    sk_survey survey;
    sk_placer placer;
    sk_board board;
    sk_ns places_from; // 0: it offers nothing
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

static char verdict_on(service_agent *agent, const sk_service *service)
{
    return sk_service_verdict(service, agent->setup.programs, (const char *)agent->machine.labels.data, &agent->arena);
}

// A placed service finds its count of failures again, so that its back-off grows.
static sk_shift *free_shift(service_agent *agent, const sk_service *service)
{
    bool used[SUPERVISORS_MAX] = {0};
    for (size_t i = 0; i < agent->count; i++) used[agent->list[i].shift - agent->shifts] = true;
    sk_shift *found = NULL;
    for (sk_shift *one = agent->shifts; one < agent->shifts + SUPERVISORS_MAX; one++) {
        if (used[one - agent->shifts]) continue;
        if (service->placed && one->revision == service->demand.revision) return one;
        if (!found || one->revision < found->revision) found = one;
    }
    SK_ASSERT(found);
    found->revision = service->demand.revision;
    found->failures = 0;
    return found;
}

// A supervisor with another definition is left unwanted, and its successor starts once it has gone.
static void want(service_agent *agent, const sk_service *service, bool alone)
{
    if (*service->failed || *service->done || verdict_on(agent, service) != SK_VERDICT_ABLE) return;
    uint64_t definition = alone ? 0 : hash_of(service->encoded);
    supervisor_process *known = find(agent, service->name);
    if (known) known->wanted = known->definition == definition;
    if (known || agent->count == SUPERVISORS_MAX) return;
    sk_shift *shift = free_shift(agent, service);
    shift->rests = false;
    pid_t parent = getpid(), pid = fork();
    if (pid == 0) {
        if (agent->link.remote.socket >= 0) close(agent->link.remote.socket);
        if (agent->machine.node.remote.socket >= 0) close(agent->machine.node.remote.socket);
        if (!prctl(PR_SET_PDEATHSIG, SIGTERM) && getppid() == parent)
            sk_supervise(&agent->setup, service, alone, shift);
        _exit(SK_EXIT_OK);
    }
    if (pid < 0) perror("skein agent: fork");
    else
        agent->list[agent->count++] = (supervisor_process){pid, hash_of(sk_slice_text(service->name)), definition,
                                                           .wanted = true, .shift = shift};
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

// Completes the site with what only this agent knows. A supervisor counts as a copy from before it asks for the lock,
// so this machine is never promised twice. `self` is SK_NO_MACHINE if the site has not been read.
static void judge(service_agent *agent, int self)
{
    sk_site *site = &agent->survey.site;
    sk_offer *offer = &agent->machine.offer;
    memset(offer->verdicts, 0, sizeof offer->verdicts);
    offer->list = site->list;
    for (int i = 0; i < site->service_count; i++) {
        const sk_service *service = &agent->survey.services[i];
        offer->verdicts[i] = verdict_on(agent, service);
        if (offer->verdicts[i] != SK_VERDICT_ABLE || !service->demand.replicas || self == SK_NO_MACHINE) continue;
        const supervisor_process *known = find(agent, service->name);
        bool ours = known && known->wanted && !known->stopping, rests = ours && known->shift->rests;
        int verdict = ours && sk_site_has(site->services[i].on, self) ? SK_VERDICT_RUNS : SK_VERDICT_ABLE;
        verdict += (int)sk_own_machine_reach(&agent->machine, service->data);
        offer->verdicts[i] = (char)(rests                               ? SK_VERDICT_RESTS
                                    : site->services[i].demand.replicas ? verdict
                                                                        : SK_VERDICT_NO_LOCK);
        if (ours && !rests) sk_site_add_copy(site, i, self);
        if (ours && !rests) site->services[i].extra = known->use.extra;
    }
    if (self != SK_NO_MACHINE) site->machines[self].offer = *offer;
}

static void place(service_agent *agent, int self)
{
    sk_survey *survey = &agent->survey;
    sk_move move = sk_placer_step(&agent->placer, &survey->site, self, sk_client_now());
    for (int i = 0; i < survey->site.service_count; i++) {
        if (sk_site_has(survey->site.services[i].planned, self)) want(agent, &survey->services[i], false);
    }
    if (move.service == SK_NO_SERVICE || !sk_board_claim_move(&agent->link, survey, &agent->placer, move, self)) return;
    const char *name = survey->services[move.service].name;
    fprintf(stderr, "skein agent: %s: moves to %s\n", name, survey->site.machines[move.to].offer.name);
    supervisor_process *leaving = find(agent, name);
    SK_ASSERT(leaving);
    leaving->wanted = false;
    agent->machine.offer.verdicts[move.service] -= SK_DATA_REACHES; // or the others would take us for dead
}

// An agent without services writes nothing. Returns when to look again.
static sk_ns offer_and_place(service_agent *agent)
{
    sk_survey *survey = &agent->survey;
    sk_ns lease = SK_NEVER;
    bool any_placed = false;
    for (const sk_service *one = survey->services; one < survey->services + survey->site.service_count; one++) {
        any_placed |= one->demand.replicas > 0;
        if (!*one->failed && !*one->done && one->lease_ms * SK_MS < lease) lease = one->lease_ms * SK_MS;
    }
    if (lease == SK_NEVER) {
        sk_board_withdraw(&agent->board, &agent->link);
        agent->places_from = 0;
        return list_pause;
    }
    if (any_placed && !sk_survey_read(survey, &agent->link.remote, &agent->machine.offer)) return list_pause;
    int self = sk_site_find(&survey->site, agent->machine.offer.name);
    judge(agent, self);
    if (!agent->places_from) agent->places_from = sk_client_now() + settling;
    if (any_placed && sk_client_now() >= agent->places_from) place(agent, self);
    sk_board_post(&agent->board, &agent->link, &agent->machine.offer, lease);
    if (!any_placed) return list_pause;
    sk_own_machine_keep_forecast(&agent->machine);
    return survey->soonest < list_pause ? survey->soonest + pause_min : list_pause;
}

static void look_at_machine(service_agent *agent)
{
    sk_copy_use *copies[SK_SITE_SERVICES_MAX];
    size_t count = 0;
    for (const sk_service *one = agent->survey.services;
         one < agent->survey.services + agent->survey.site.service_count; one++) {
        supervisor_process *known = one->placed ? find(agent, one->name) : NULL;
        if (!known) continue;
        known->use.supervisor = known->pid;
        known->use.weight = sk_demand_weight(&one->demand);
        copies[count++] = &known->use;
    }
    sk_own_machine_look(&agent->machine, &agent->setup.nodes, copies, count);
}

static sk_ns follow(service_agent *agent, const sk_resp_value *services)
{
    sk_survey *survey = &agent->survey;
    sk_survey_list(survey, services, &agent->arena);
    look_at_machine(agent);
    want_none(agent);
    for (const sk_service *one = survey->services; one < survey->services + survey->site.service_count; one++) {
        if (!one->placed || find(agent, one->name)) want(agent, one, false);
    }
    stop_unwanted(agent);
    visit_saved(agent, false);
    sk_ns pause = offer_and_place(agent);
    stop_unwanted(agent);
    return pause;
}

static void log_answer(service_agent *agent, size_t node, bool answered)
{
    uint64_t problem = answered ? 0 : hash_of(sk_slice_text(agent->link.problem));
    if (answered && agent->failing) fputs("skein agent: the cluster answers\n", stderr);
    if (!answered && problem != agent->said[node])
        fprintf(stderr, "skein agent: %s%s\n", agent->link.problem,
                sk_cli_exit_code(sk_slice_text(agent->link.problem)) == SK_EXIT_NO_PERMISSION
                    ? " (it needs a user with an agent's rights, in SKEIN_USER and SKEIN_PASS; skein-setup --agent "
                      "puts one "
                      "into /etc/skein/agent.env)"
                    : "");
    agent->said[node] = problem;
    agent->failing = !answered;
}

// False: it is time to end. Away from a terminal SIGHUP means "reload", and each new connection does that anyway.
static bool rest(service_agent *agent, sk_ns pause)
{
    sk_child_wait(&agent->signals, sk_client_now() + pause);
    if (agent->signals.interrupted == SIGHUP && !isatty(STDIN_FILENO)) {
        agent->signals.interrupted = 0;
        sk_remote_close(&agent->link.remote);
        sk_remote_close(&agent->machine.node.remote);
    }
    return !agent->signals.interrupted;
}

static void serve(service_agent *agent, sk_ns alone_at)
{
    sk_child_init(&agent->signals);
    sk_ns pause;
    do {
        pause = list_pause;
        const char *words[] = {"SERVICE", "LIST", NULL};
        size_t node = agent->link.node_index;
        enum sk_answer answer = sk_lease_ask(&agent->link, words, sk_client_now() + call_timeout);
        bool answered = answer == SK_ANSWER_NO;
        log_answer(agent, node, answered);
        reap(agent, WNOHANG);
        if (answered) {
            alone_at = SK_NEVER;
            pause = follow(agent, agent->link.reply);
        } else if (answer == SK_ANSWER_NONE && sk_client_now() >= alone_at) {
            visit_saved(agent, true);
        }
        sk_arena_reset(&agent->arena);
    } while (rest(agent, pause));
    want_none(agent);
    stop_unwanted(agent);
    sk_board_withdraw(&agent->board, &agent->link);
    reap(agent, 0);
}

static int run_agent(service_agent *agent, const sk_arguments *arguments)
{
    const char *state = sk_cli_value(arguments, "--state");
    const char *programs = sk_cli_value(arguments, "--programs");
    agent->setup = (sk_agent_setup){sk_cli_value(arguments, "--name"), programs, .state = -1};
    unsigned long alone_s = 30;
    struct stat facts;
    if (arguments->count || !programs) return sk_cli_usage(arguments->verb, "--programs is wanted, and no other words");
    if (stat(programs, &facts) || !S_ISDIR(facts.st_mode) || facts.st_mode & S_IWOTH)
        return sk_cli_usage(arguments->verb, "%s must be a directory that not everybody may write to", programs);
    int code = sk_cli_number_flag(arguments, "--alone-after", 0, 86400, &alone_s);
    if (code) return code;
    if (state && !(agent->state = opendir(state)))
        return sk_cli_usage(arguments->verb, "%s: %s", state, strerror(errno));
    if (state) agent->setup.state = dirfd(agent->state);
    code = sk_own_machine_init(&agent->machine, arguments, agent->setup.state);
    if (code) return code;
    sk_lease_init(&agent->setup.nodes, arguments);
    agent->link = agent->setup.nodes;
    sk_service_log_start();
    serve(agent, sk_client_now() + alone_s * SK_S);
    sk_remote_deinit(&agent->link.remote);
    sk_own_machine_deinit(&agent->machine);
    return SK_EXIT_OK;
}

static int run(const sk_arguments *arguments)
{
    const size_t size = SUPERVISORS_MAX * sizeof(sk_shift);
    sk_shift *shifts = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shifts == MAP_FAILED) {
        perror("skein agent: mmap");
        return SK_EXIT_FAILED;
    }
    service_agent *agent = sk_alloc_zeroed(sizeof *agent);
    agent->shifts = shifts;
    int code = run_agent(agent, arguments);
    sk_arena_deinit(&agent->arena);
    if (agent->state) closedir(agent->state);
    sk_free(agent);
    munmap(shifts, size);
    return code;
}

static const sk_flag flags[] = {
    SK_FLAGS_SERVER,
    {"--programs", NULL, "DIR", "the only programs that it will start"},
    {"--labels", NULL, "A,B", "what this machine has, besides the labels and type of a node on it"},
    {"--resources", NULL, "cpu=N,memory=SIZE", "what services may reserve (default: all cores and memory)"},
    {"--location", NULL, "LAT,LON", "where it is (default: where a node on it says)"},
    {"--name", NULL, "NAME", "unique; shown by skein service list (default: the host's name)"},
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
