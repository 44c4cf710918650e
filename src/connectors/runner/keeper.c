// A keeper: one connector on one machine.
//
//     standby --(has the claim, or is pinned)--> holding --(loses it)--> standby
//                                                   '--(cannot serve, or cannot reach the far side)--> releases it
//
// If no machine reaches the far side, they take turns. Each takeover is a write, so the turns grow longer.
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "kit/claim.h"
#include "connectors/runner/actions.h"
#include "connectors/runner/balance.h"
#include "connectors/runner/handover.h"
#include "kit/process.h"

enum { LOOK_MS = 500, REFUSED_LOOKS = 10 };

static const sk_ns patience_min = 3 * SK_S, patience_max = 300 * SK_S;
// After a yield, a machine that has not failed comes first. Among those that have, chance decides, or two could pass it
// back and forth for ever.
static const sk_ns handicap_own = 3 * SK_S, handicap_min = SK_S, handicap_spread = 1500 * SK_MS;
static const sk_ns forgotten_after = 1800 * SK_S;

typedef struct keeper {
    sk_connector *connector;
    sk_connector_status *status;
    bool pinned;
    sk_claim claim;
    sk_balance *balance; // NULL: its kind does not spread
    sk_ns held_since, renewed_for;
    sk_ns patience, yielded_at;
    pid_t worker;
    sk_ns worker_at, worker_pause; // when it was started, or is to be
    pid_t watcher;
} keeper;

static void set_state(const keeper *job, const char *state)
{
    (void)snprintf(job->status->state, sizeof job->status->state, "%s", state);
}

// ---- The worker ----

// The claim's connections stay the keeper's.
static void run_child(const keeper *job, void (*work)(sk_connector *connector))
{
    if (job->claim.asker.remote.socket >= 0) close(job->claim.asker.remote.socket);
    if (job->claim.listener.socket >= 0) close(job->claim.listener.socket);
    work(job->connector);
    _exit(SK_EXIT_FAILED);
}

static void start_worker(keeper *job)
{
    job->worker_at = sk_client_now();
    job->worker = sk_fork_bound(SIGKILL);
    if (job->worker > 0) return;
    if (job->worker < 0) {
        sk_connector_cannot_reach(job->connector, "cannot start a process: %s", strerror(errno));
        job->worker = 0;
        return;
    }
    job->connector->holder = job->pinned ? NULL : job->claim.state.name;
    run_child(job, job->connector->kind->run);
}

// It ends with the keeper.
static void keep_watcher(keeper *job)
{
    if (!job->connector->kind->watch || (job->watcher > 0 && !waitpid(job->watcher, NULL, WNOHANG))) return;
    job->watcher = sk_fork_bound(SIGKILL);
    if (!job->watcher) run_child(job, job->connector->kind->watch);
}

static void watch_worker(keeper *job)
{
    int how;
    sk_ns now = sk_client_now();
    if (job->status->outcome == SK_PROBE_PASSED) {
        sk_process_kill(&job->worker);
        sk_connector_set_outcome(job->connector, SK_PROBE_SETTLED);
    }
    if (job->worker && waitpid(job->worker, &how, WNOHANG) == job->worker) {
        if (WIFSIGNALED(how)) sk_connector_cannot_reach(job->connector, "it has crashed: %s", strsignal(WTERMSIG(how)));
        else if (!job->status->failing_since) sk_connector_fails(job->connector, "it has ended by itself");
        job->worker_pause = sk_restart_pause(job->worker_pause, job->worker_at);
        job->worker_at = now + job->worker_pause;
        job->worker = 0;
    }
    if (!job->worker && now >= job->worker_at) start_worker(job);
}

// ---- Holding ----

static void act(keeper *job)
{
    sk_connector *connector = job->connector;
    if (!job->status->holds) {
        job->held_since = sk_client_now();
        job->worker_at = job->renewed_for = job->claim.handicap = 0;
        set_state(job, job->status->failing_since ? "failing" : "starting");
        job->status->holds = true;
        sk_connector_log(connector, "it runs on this machine");
    }
    if (!connector->kind->hold) watch_worker(job);
    else if (job->renewed_for != job->claim.state.until &&
             !connector->kind->hold(connector, job->claim.state.until, &job->claim.to_tell))
        sk_connector_cannot_reach(connector, "%s", connector->said);
    job->renewed_for = job->claim.state.until;
}

static void stop_acting(keeper *job)
{
    if (!job->status->holds) return;
    sk_process_kill(&job->worker);
    if (job->connector->kind->let_go) job->connector->kind->let_go(job->connector);
    job->status->holds = false;
    job->status->due_at = job->status->waiting = 0;
    sk_connector_set_outcome(job->connector, SK_PROBE_SETTLED);
    set_state(job, "standby");
    sk_connector_log(job->connector, "it has stopped on this machine");
}

// Hands the claim to another machine if the far side has long been out of reach. That happens only just after a
// failure, so that no attempt that is going well is cut short.
static void consider_yielding(keeper *job)
{
    const sk_connector_status *status = job->status;
    if (!status->failing_since) job->patience = patience_min;
    sk_ns since = status->failing_since > job->held_since ? status->failing_since : job->held_since;
    if (job->pinned || !status->failing_since || status->unreachable_at < since + job->patience) return;
    stop_acting(job);
    sk_claim_release(&job->claim);
    job->patience = sk_earlier(2 * job->patience, patience_max);
    job->yielded_at = sk_client_now();
}

static void stand_by(keeper *job, bool was_barred)
{
    sk_connector_status *status = job->status;
    sk_ns now = sk_client_now();
    if (was_barred || (status->failing_since && now > job->yielded_at + forgotten_after)) {
        *status->words = 0;
        status->failing_since = status->unreachable_at = job->yielded_at = 0;
    }
    set_state(job, !job->pinned && *job->claim.asker.problem ? "cut off" : "standby");
}

static sk_ns handicap_of(const keeper *job)
{
    if (!job->yielded_at || !job->status->failing_since) return 0;
    sk_ns now = sk_client_now();
    return now < job->yielded_at + handicap_own ? handicap_own : handicap_min + now / SK_US * SK_MS % handicap_spread;
}

// Unlike a failure, this raises no alert.
static void leave_to_others(keeper *job)
{
    stop_acting(job);
    sk_claim_release(&job->claim);
    sk_balance_pause(job->balance);
    *job->claim.asker.problem = 0; // It asks nothing meanwhile.
    stand_by(job, true);
    poll(NULL, 0, LOOK_MS);
}

// Blocks for a moment. NULL, or why this machine cannot run it.
static const char *step(keeper *job)
{
    sk_connector *connector = job->connector;
    if (connector->kind->can_serve && !connector->kind->can_serve(connector)) return connector->said;
    if (job->pinned) {
        poll(NULL, 0, job->status->holds ? LOOK_MS : 0);
        return NULL;
    }
    job->claim.handicap = handicap_of(job);
    if (!sk_claim_step(&job->claim)) return job->claim.asker.problem;
    if (connector->kind->hear) connector->kind->hear(connector, sk_buffer_slice(&job->claim.heard));
    return NULL;
}

static void keep(keeper *job)
{
    for (bool barred = false;;) {
        while (sk_handover_leaves(job->connector) && !sk_claim_should_stop()) leave_to_others(job);
        keep_watcher(job);
        const char *why = step(job);
        if (sk_claim_should_stop()) break; // its user may have gone with its definition
        if (why) {
            stop_acting(job);
            sk_connector_fails(job->connector, "%s", why);
            sk_claim_release(&job->claim);
            // A refused login stays with its connection, and the node may only have been behind with its users.
            sk_remote_close(&job->claim.asker.remote);
            int looks = why == job->connector->said ? 1 : REFUSED_LOOKS;
            while (looks-- && !sk_claim_should_stop()) poll(NULL, 0, LOOK_MS);
        } else if (job->pinned || sk_claim_is_held(&job->claim)) {
            if (barred) stand_by(job, true);
            act(job);
            consider_yielding(job);
        } else {
            stop_acting(job);
            stand_by(job, barred);
        }
        barred = why;
        bool could_serve = !why && !job->claim.state.named && !*job->claim.asker.problem && !job->status->failing_since;
        if (job->balance && could_serve) sk_balance_step(job->balance, &job->claim);
        else sk_balance_pause(job->balance);
    }
    stop_acting(job);
}

// It stays, so that its words tell why the connector runs nowhere, if it does.
static void stay_out(const keeper *job)
{
    memcpy(job->status->words, job->connector->said, sizeof job->status->words);
    set_state(job, "elsewhere");
    while (!sk_claim_should_stop()) poll(NULL, 0, LOOK_MS);
}

int sk_connector_run_keeper(const sk_arguments *arguments)
{
    sk_connector connector;
    sk_connector_init(&connector);
    sk_claim_catch_signals();
    bool good = sk_handover_take(&connector, arguments);
    const char *key = sk_connector_setting(&connector, "claim");
    if (good && !key) good = sk_connector_refuse(&connector, "its definition has no claim");
    if (good) {
        keeper job = {.connector = &connector,
                      .status = connector.status,
                      .pinned = sk_connector_setting(&connector, "node") && !connector.kind->hold,
                      .patience = patience_min};
        *job.status = (sk_connector_status){.success_at = job.status->success_at};
        good =
            !sk_claim_init(&job.claim, arguments, key, connector.kind->pace ? connector.kind->pace : &sk_claim_steady);
        job.claim.asker.nodes[0] = connector.node;
        const char *spread = connector.kind->spread_claims;
        if (spread) job.balance = sk_balance_open(&job.claim, spread, connector.node_id);
        if (good && connector.kind->is_candidate && !connector.kind->is_candidate(&connector)) stay_out(&job);
        else if (good) keep(&job);
        sk_balance_close(job.balance);
        sk_claim_deinit(&job.claim);
    } else if (connector.status) {
        sk_connector_fails(&connector, "%s", connector.said);
    } else {
        sk_cli_usage(arguments->verb, "%s", connector.said);
    }
    sk_connector_deinit(&connector);
    return good ? SK_EXIT_OK : SK_EXIT_FAILED;
}

int sk_connector_run_probe(const sk_arguments *arguments)
{
    sk_connector connector;
    sk_connector_init(&connector);
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    bool passed = sk_handover_take(&connector, arguments) && connector.kind->probe(&connector);
    if (connector.status) memcpy(connector.status->words, connector.said, sizeof connector.said);
    else sk_cli_usage(arguments->verb, "%s", connector.said);
    sk_connector_deinit(&connector);
    return passed ? SK_EXIT_OK : SK_EXIT_FAILED;
}
