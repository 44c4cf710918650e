#include "agent/service/supervisor.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "agent/service/machine.h"
#include "agent/service/results.h"

// A program that has run for `healthy_after` begins again with its first attempt.
static const sk_ns healthy_after = 60 * SK_S, backoff_max = 60 * SK_S, notice_ttl = 300 * SK_S;
static const sk_ns look_pause = 1 * SK_S, call_timeout = 3 * SK_S, handicap_step = 100 * SK_MS;

typedef struct supervisor {
    const sk_agent_setup *setup;
    const sk_service *service;
    bool alone;
    sk_lock_lease lease;
    sk_child child;
    sk_shift *shift;
    char machine[SK_MACHINE_NAME_MAX + 1]; // fit to print, and for SERVICE FAIL
    char notice[24];                       // the token of ours on the service's notice board; empty: none
    unsigned exits;                        // that it has posted
    int output;                            // of a task's part while it runs; else 0
} supervisor;

enum tenure_end { TENURE_OVER, TENURE_HAND_OVER, TENURE_RETIRE, TENURE_FAIL, TENURE_DONE };

#define SAY(self, format, ...) fprintf(stderr, "skein agent: %s: " format "\n", (self)->service->name, __VA_ARGS__)

static bool has_strategy(const supervisor *self, const char *name)
{
    return !strcmp(self->service->strategy, name);
}

static void pause_for(supervisor *self, sk_ns time)
{
    if (!self->child.interrupted) sk_child_wait(&self->child, time == SK_NEVER ? time : sk_client_now() + time);
}

static sk_ns backoff(const supervisor *self)
{
    sk_ns time = self->service->backoff_ms * SK_MS;
    for (unsigned long i = 1; i < self->shift->failures && time < backoff_max; i++) time *= 2;
    return time;
}

// ---- Notices, for skein service list (definition.h) ----

static void withdraw_notice(supervisor *self)
{
    char key[SK_SERVICE_KEY_MAX];
    sk_service_key(self->service, ":ended", key);
    const char *words[] = {"UNLOCK", key, self->notice, NULL};
    if (*self->notice) sk_lease_ask(&self->lease, words, sk_client_now() + call_timeout);
    *self->notice = 0;
}

static void post_notice(supervisor *self, const char *outlook, sk_ns ttl)
{
    char key[SK_SERVICE_KEY_MAX], text[128], ttl_ms[24];
    sk_service_key(self->service, ":ended", key);
    snprintf(text, sizeof text, "%.20s status %d on %s, %s", self->service->revision, self->child.code, self->machine,
             outlook);
    snprintf(ttl_ms, sizeof ttl_ms, "%llu", (unsigned long long)(ttl / SK_MS));
    withdraw_notice(self);
    const char *words[] = {"LOCK", key, ttl_ms, "OWNER", text, "LIMIT", "64", NULL};
    if (sk_lease_ask(&self->lease, words, sk_client_now() + call_timeout) == SK_ANSWER_YES)
        snprintf(self->notice, sizeof self->notice, "%lld", (long long)self->lease.reply->integer);
}

// Two holders take turns, so that a fast loop does not fill the lock.
static void post_exit(supervisor *self)
{
    char key[SK_SERVICE_KEY_MAX], text[sizeof self->lease.owner + 40], ttl_ms[24];
    sk_service_key(self->service, ":exits", key);
    snprintf(text, sizeof text, "%.20s %s/%u", self->service->revision, self->lease.owner, self->exits++ % 2);
    snprintf(ttl_ms, sizeof ttl_ms, "%llu", (unsigned long long)(notice_ttl / SK_MS));
    const char *words[] = {"LOCK", key, ttl_ms, "OWNER", text, "LIMIT", "256", NULL};
    (void)sk_lease_ask(&self->lease, words,
                       sk_client_now() + self->lease.ttl / 4); // the lease must not run out meanwhile
}

// ---- Running ----

// Waits for the program's end, a signal, or that time. False: the lease is lost.
static bool keep(supervisor *self, sk_ns until)
{
    if (!self->alone) return sk_child_keep(&self->child, &self->lease, until);
    sk_child_wait(&self->child, until);
    return true;
}

// The lock stays ours until the restart, so the nodes are told that no program runs under it. False: the lease is lost.
static bool back_off(supervisor *self)
{
    sk_lock_lease *lease = &self->lease;
    char key[SK_SERVICE_KEY_MAX], ttl_ms[24];
    const char *token = *lease->second_token ? lease->second_token : lease->token;
    const char *words[] = {"LOCK", key, ttl_ms, "OWNER", token, "LIMIT", "256", NULL};
    sk_service_key(self->service, ":paused", key);
    sk_ns now = sk_client_now(), end = now + backoff(self);
    for (; !self->alone && !self->child.interrupted && now + look_pause < end; now = sk_client_now()) {
        snprintf(ttl_ms, sizeof ttl_ms, "%llu", (unsigned long long)((end - now) / SK_MS));
        if (sk_lease_ask(lease, words, now + lease->ttl / 4) != SK_ANSWER_NONE) break;
        if (!keep(self, now + look_pause)) return false;
    }
    return self->child.interrupted || keep(self, end);
}

static char *variable(sk_arena *arena, const char *name, const char *value)
{
    char *text = sk_arena_take(arena, strlen(name) + strlen(value) + 1);
    strcpy(stpcpy(text, name), value);
    return text;
}

// The agent's own environment may hold its password, so the program gets none of it but PATH.
static void start(supervisor *self, const char *line)
{
    sk_arena arena = {0};
    char **command = sk_service_command(self->setup->programs, line, &arena);
    const char *path = getenv("PATH");
    char *environment[] = {variable(&arena, "PATH=", path ? path : "/usr/bin:/bin"),
                           variable(&arena, "SKEIN_SERVICE=", self->service->name),
                           variable(&arena, "SKEIN_LOCK=", self->service->lock),
                           variable(&arena, "SKEIN_LOCK_TOKEN=", self->lease.token),
                           *self->service->part ? variable(&arena, "SKEIN_PART=", self->service->part) : NULL,
                           variable(&arena, "SKEIN_PARTS=", self->service->parts),
                           NULL};
    if (self->output > 0) close(self->output);
    self->output = *self->service->part ? sk_result_open() : 0;
    self->child.code = SK_EXIT_FAILED;
    sk_program program = {command, environment, .own_group = true, .output = self->output};
    if (command && self->output >= 0 && sk_child_start(&self->child, &program, self->alone ? NULL : &self->lease))
        SAY(self, "started %s with token %s", command[0], self->lease.token);
    else SAY(self, "cannot start %s", line);
    sk_arena_deinit(&arena);
}

// Runs a command and leaves no process of it. False: the lease is lost, or we are to stop.
static bool run_once(supervisor *self, const char *line)
{
    sk_child *child = &self->child;
    bool kept = keep(self, 0);
    if (!kept || child->interrupted) return false;
    start(self, line);
    if (child->pid) kept = keep(self, SK_NEVER);
    sk_ns grace_end = sk_client_now() + SK_GUARD_GRACE; // it has been passed our signal
    while (kept && child->pid && sk_client_now() < grace_end) kept = keep(self, grace_end);
    sk_child_stop(child, kept ? 0 : sk_lease_at(&self->lease, SK_LEASE_KILL_PERCENT));
    SAY(self, "%s with status %d", kept ? "ended" : "lost its lease and was stopped", child->code);
    return kept && !child->interrupted;
}

// Its status then says nothing, since its output was cut off. Another try would write as much.
static bool wrote_too_much(const supervisor *self)
{
    return self->output > 0 && sk_result_is_too_long(self->output);
}

static enum tenure_end run_tenure(supervisor *self)
{
    for (bool restored = false;;) {
        sk_ns began = sk_client_now();
        if (!run_once(self, self->service->command)) return TENURE_OVER;
        if (has_strategy(self, "once") && (!self->child.code || wrote_too_much(self))) return TENURE_DONE;
        if (sk_client_now() - began >= healthy_after && !has_strategy(self, "once")) {
            self->shift->failures = 0;
            restored = false;
        }
        self->shift->failures++;
        if (!self->alone && !has_strategy(self, "once")) post_exit(self);
        if (has_strategy(self, "failover")) return TENURE_HAND_OVER;
        if (self->shift->failures <= self->service->attempts) {
            if (!back_off(self)) return TENURE_OVER;
            continue;
        }
        if (has_strategy(self, "replace")) return TENURE_RETIRE;
        if (!has_strategy(self, "restore") || restored) return TENURE_FAIL;
        if (!run_once(self, self->service->restore)) return TENURE_OVER;
        if (self->child.code) return TENURE_FAIL;
        restored = true;
        self->shift->failures = 0;
    }
}

// ---- The lock ----

// The least loaded machine asks first, and one whose node is low on energy or at risk only when all others have had their chance.
static sk_ns handicap(supervisor *self)
{
    const char *words[] = {"NODE", "PROFILE", NULL};
    if (sk_lease_ask(&self->lease, words, sk_client_now() + call_timeout) == SK_ANSWER_NO) {
        enum sk_supply supply = sk_profile_supply(self->lease.reply);
        if (supply == SK_SUPPLY_CRITICAL || sk_profile_is_at_risk(self->lease.reply)) return 6 * look_pause;
        if (supply == SK_SUPPLY_LOW) return 3 * look_pause;
    }
    double load = 0;
    (void)getloadavg(&load, 1);
    return (sk_ns)((double)handicap_step * load / (load + (double)sysconf(_SC_NPROCESSORS_ONLN)));
}

// Does the cluster still want this very registration to run? The agent's list may be a second old.
static bool is_wanted(supervisor *self)
{
    const char *words[] = {"SERVICE", "LIST", NULL};
    if (sk_lease_ask(&self->lease, words, sk_client_now() + call_timeout) != SK_ANSWER_NO) return false;
    for (size_t i = 0; i < self->lease.reply->count; i++) {
        const sk_resp_value *item = &self->lease.reply->items[i];
        if (sk_slice_equal(sk_resp_field(item, "revision")->text, sk_slice_text(self->service->revision)))
            return !sk_resp_field(item, "failed")->text.size && !sk_resp_field(item, "done")->text.size;
    }
    return false;
}

// How long another will hold the lock that HOLDERS was just asked about, up to look_pause; 0: nobody else does.
static sk_ns held_by_another(const sk_lock_lease *lease)
{
    const sk_resp_value *holder = sk_resp_item(lease->reply, 0);
    int64_t left_ms = sk_resp_item(holder, 2)->integer;
    if (left_ms <= 0 || sk_slice_equal(sk_resp_item(holder, 1)->text, sk_slice_text(lease->owner))) return 0;
    return (sk_ns)left_ms < look_pause / SK_MS ? (sk_ns)left_ms * SK_MS : look_pause;
}

// Looks at the lock, and takes it if it is free. Returns 0 if we hold it, else when to look again.
static sk_ns try_to_take(supervisor *self)
{
    sk_lock_lease *lease = &self->lease;
    const char *words[] = {"HOLDERS", lease->name, NULL}, *second[] = {"HOLDERS", lease->second, NULL};
    enum sk_answer answer = sk_lease_ask(lease, words, sk_client_now() + call_timeout);
    if (answer == SK_ANSWER_NO) {
        sk_ns taken = held_by_another(lease);
        if (!taken && lease->second && sk_lease_ask(lease, second, sk_client_now() + call_timeout) == SK_ANSWER_NO)
            taken = held_by_another(lease);
        if (taken) {
            sk_service_forget(self->setup->state, self->service->name);
            return taken;
        }
        pause_for(self, handicap(self));
        answer = sk_lease_try_lock(lease);
    }
    if (answer == SK_ANSWER_REFUSED) {
        SAY(self, "cannot use the lock %s: %s", lease->name, lease->problem);
        return 10 * look_pause;
    }
    if (answer != SK_ANSWER_YES) return SK_LEASE_RETRY;
    if (is_wanted(self)) return 0;
    sk_lease_release(lease);
    return look_pause;
}

// The plan has put a copy here. False: another was quicker, or it cannot be.
static bool take_planned(supervisor *self)
{
    sk_lock_lease *lease = &self->lease;
    enum sk_answer answer;
    while ((answer = sk_lease_try_lock(lease)) == SK_ANSWER_NONE && !self->child.interrupted) // it may be ours
        pause_for(self, SK_LEASE_RETRY);
    if (answer == SK_ANSWER_REFUSED && !sk_lease_met_other_limit(lease)) {
        SAY(self, "cannot use the lock %s: %s", lease->name, lease->problem);
        self->shift->rests = true;
        pause_for(self, 10 * look_pause);
    }
    if (answer != SK_ANSWER_YES) return false;
    if (is_wanted(self)) return true;
    sk_lease_release(lease);
    return false;
}

// Before the lock is released, so that the next holder sees it. A task must not run again for a lost reply.
static void report_end(supervisor *self)
{
    char why[200];
    snprintf(why, sizeof why, "status %d on %s", self->child.code, self->machine);
    bool has_result = (self->output > 0 && !self->child.code) || wrote_too_much(self);
    sk_buffer result = {0};
    if (has_result && !sk_result_take(self->output, &result))
        snprintf(why, sizeof why, "its output on %s had more than %d bytes", self->machine, SK_SERVICE_RESULT_MAX);
    const sk_slice argv[] = {sk_slice_text("SERVICE"),
                             sk_slice_text("FAIL"),
                             sk_slice_text(self->service->name),
                             sk_slice_text(self->service->revision),
                             sk_slice_text(why),
                             sk_buffer_slice(&result)};
    enum sk_answer answer;
    while ((answer = sk_lease_call(&self->lease, has_result ? 6 : 5, argv, sk_client_now() + call_timeout)) ==
               SK_ANSWER_NONE &&
           has_strategy(self, "once") && !self->child.interrupted)
        pause_for(self, SK_LEASE_RETRY);
    if (answer != SK_ANSWER_NO)
        SAY(self, "could not mark it as %s: %s", self->child.code ? "failed" : "ended", self->lease.problem);
    sk_buffer_deinit(&result);
}

// Runs it here for as long as that goes. Returns how long to leave it to the others afterwards.
static sk_ns hold(supervisor *self)
{
    int state = self->setup->state;
    if (!self->alone && self->service->alone && state >= 0 && !sk_service_save(state, self->service))
        SAY(self, "cannot note that it runs here: %s", strerror(errno));
    enum tenure_end end = run_tenure(self);
    self->shift->rests = end != TENURE_OVER;
    sk_ns rest = 2 * look_pause + backoff(self);
    if (!self->alone) {
        if (end != TENURE_OVER) sk_service_forget(state, self->service->name);
        if (end == TENURE_FAIL || end == TENURE_DONE) report_end(self);
        if (end == TENURE_HAND_OVER) post_notice(self, "which will try again", rest + 10 * look_pause);
        sk_lease_release(&self->lease);
    }
    if (end == TENURE_OVER) return SK_LEASE_RETRY;
    if (end == TENURE_HAND_OVER) return rest;
    if (end == TENURE_DONE) return SK_NEVER;
    SAY(self, "given up %s, until it is registered again", end == TENURE_FAIL ? "everywhere" : "here");
    while (end == TENURE_RETIRE && !self->alone && !self->child.interrupted) {
        post_notice(self, "which has given it up", notice_ttl);
        pause_for(self, *self->notice ? notice_ttl / 2 : 10 * look_pause);
    }
    return SK_NEVER;
}

void sk_supervise(const sk_agent_setup *setup, const sk_service *service, bool alone, sk_shift *shift)
{
    supervisor self = {.setup = setup, .service = service, .alone = alone, .lease = setup->nodes, .shift = shift};
    sk_lock_lease *lease = &self.lease;
    lease->name = service->lock;
    char own_key[SK_SERVICE_KEY_MAX], limit[12];
    sk_service_key(service, "", own_key);
    lease->second = sk_service_has_own_lock(service) ? own_key : NULL;
    snprintf(limit, sizeof limit, "%u", service->placed ? service->demand.replicas : 1);
    lease->limit = limit;
    lease->ttl = service->lease_ms * SK_MS;
    snprintf(lease->ttl_ms, sizeof lease->ttl_ms, "%lu", service->lease_ms);
    strcpy(lease->token, "0");
    sk_lease_choose_owner(lease, setup->name);
    sk_machine_name(sk_slice_text(lease->owner), self.machine);
    sk_child_init(&self.child);
    bool planned = service->placed && !alone;
    if (planned && take_planned(&self)) pause_for(&self, hold(&self));
    while (!planned && !self.child.interrupted) {
        sk_ns pause = alone ? 0 : try_to_take(&self);
        pause_for(&self, pause ? pause : hold(&self));
    }
    if (self.child.interrupted) withdraw_notice(&self);
    sk_remote_deinit(&lease->remote);
}
