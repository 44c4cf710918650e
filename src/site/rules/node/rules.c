#include "site/rules/node/rules.h"

#include "base/alloc.h"
#include "base/numbers.h"
#include "site/rules/step/orders.h"
#include "resp/number.h"
#include "site/rules/state/alarm.h"
#include "site/rules/state/index.h"
#include "site/rules/state/room.h"
#include "site/rules/step/rights.h"
#include "site/rules/step/wishes.h"

enum { PAUSE_MIN_MS = 10, PAUSE_MAX_MS = 5000, SLEEP_MAX_MS = 24 * 60 * 60 * 1000 };
// A space's jobs take turns: these, and then a step of each rule, by its index. Telling of an outage comes before all.
enum { JOB_OUTAGE, JOB_SWEEP, JOB_SENT, JOB_GONE, JOB_FIRST_RULE };

enum { ROOM_POLL_MS = 10 * 1000 }; // room that comes free changes no stamp
enum { HEALTH_POLL_MS = 100 };     // nor does a look that finds nothing new

// So long a new leader's rules on HEALTH wait for their first look. One that cannot look must not silence them for ever.
static const sk_ns health_patience = 10 * SK_S;

typedef struct order_pause {
    sk_ns until;
    uint64_t ms;
} order_pause;

// What the last look at a rule has found. A time of 0: it is to be looked at again.
typedef struct known_rule {
    uint64_t id;
    sk_ns due;
    bool of_stream;
} known_rule;

typedef struct rule_runner {
    sk_list link;
    uint32_t space;
    uint64_t applied; // when `due` was calculated
    sk_ns due;
    unsigned level; // likewise, as are the next two
    uint64_t users_version, catalogue_version;
    sk_future work, delivery, report;
    bool working, delivering, reporting;
    sk_rule_watcher watcher;
    size_t job;        // the last that was ordered
    uint64_t stepped;  // the id of its rule, if it is a step
    sk_buffer receipt; // of a delivery, until the outbox knows
    sk_buffer pauses;  // of order_pause, by job; only as far as the last one that has failed
    order_pause delivery_pause;
    uint64_t outage_ms; // of which it is telling
    sk_ns took_over_at; // when it had replayed the log and told of the outage

    // From the last look at all rules. While these are the same, only the rules on streams can have got work.
    uint64_t stamp; // 0: nothing is known
    int64_t offset_ms;
    sk_buffer known; // of known_rule, by index
    sk_ns work_due;
    size_t stream_count;
    uint16_t stream_jobs[SK_STREAM_RULES_MAX];
} rule_runner;

// NULL: its rules do not run here now.
static const sk_keyspace *led(const sk_space *space)
{
    if (!space || space->closing || space->status.role != SK_ROLE_LEADER || space->env->stopping) return NULL;
    const sk_keyspace *keyspace = sk_keyspace_of(space->machine);
    return keyspace && sk_rule_table(keyspace)->count && sk_protocol_trusts_leader(space->protocol) ? keyspace : NULL;
}

// ---- Orders and their replies ----

static void give(sk_space *space, sk_future *future, uint32_t user, enum sk_rule_order kind, sk_slice argument)
{
    sk_buffer order = {0};
    sk_rule_order_write(&order, kind, argument);
    sk_buffer_clear(&future->reply);
    future->caller = (sk_caller){user, space->all->users->table.version};
    sk_engine_submit_future(sk_engine_of(space), future, 2, sk_buffer_slice(&order));
    sk_buffer_deinit(&order);
}

static void note_outcome(order_pause *pause, bool good, sk_ns now)
{
    pause->ms = good ? 0 : !pause->ms ? PAUSE_MIN_MS : 2 * pause->ms < PAUSE_MAX_MS ? 2 * pause->ms : PAUSE_MAX_MS;
    pause->until = now + (sk_ns)pause->ms * SK_MS;
}

static sk_ns paused_until(const rule_runner *runner, size_t job)
{
    const order_pause *pauses = (const order_pause *)(const void *)runner->pauses.data;
    return job < runner->pauses.size / sizeof *pauses ? pauses[job].until : 0;
}

static void note_outcome_of_job(rule_runner *runner, bool good, sk_ns now)
{
    while (!good && runner->pauses.size <= runner->job * sizeof(order_pause))
        sk_buffer_append(&runner->pauses, &(order_pause){0}, sizeof(order_pause));
    if (runner->job < runner->pauses.size / sizeof(order_pause))
        note_outcome((order_pause *)(void *)runner->pauses.data + runner->job, good, now);
}

// A future is in the list `resolved` from its reply until this.
static bool take_reply(sk_future *future, bool *asking)
{
    if (!*asking || sk_list_empty(&future->link)) return false;
    sk_list_remove(&future->link);
    sk_list_init(&future->link);
    *asking = false;
    return true;
}

static bool has_succeeded(const sk_future *order)
{
    return sk_slice_equal(sk_buffer_slice(&order->reply), sk_slice_text(":1\r\n"));
}

static void take_replies(sk_rules *rules, rule_runner *runner, sk_ns now)
{
    if (take_reply(&runner->work, &runner->working)) {
        bool good = has_succeeded(&runner->work);
        note_outcome_of_job(runner, good, now);
        if (runner->job >= JOB_FIRST_RULE) sk_rule_watcher_follow_step(&runner->watcher, runner->stepped, now);
        if (good && runner->job == JOB_OUTAGE) sk_outage_told(&rules->outages, runner->space, runner->outage_ms);
        if (good && runner->job == JOB_SENT) sk_buffer_clear(&runner->receipt);
        runner->due = runner->work_due = 0;
    }
    if (take_reply(&runner->report, &runner->reporting) && !has_succeeded(&runner->report))
        sk_rule_watcher_retry(&runner->watcher, now);
    if (take_reply(&runner->delivery, &runner->delivering)) {
        sk_resp_value value;
        bool good = sk_resp_value_parse(sk_buffer_slice(&runner->delivery.reply), &value, &(size_t){0}) == 1 &&
                    value.type == SK_RESP_BULK;
        if (good) sk_buffer_append_slice(&runner->receipt, value.text);
        sk_resp_value_deinit(&value);
        note_outcome(&runner->delivery_pause, good, now);
        runner->due = runner->work_due = 0;
    }
}

// ---- What is due. These return when to look again ----

// `offset_ms` is what the time's clock is ahead of the space's.
static sk_ns time_of(const sk_space *space, uint64_t due_ms, int64_t offset_ms)
{
    if (due_ms == SK_RULE_NEVER) return SK_NEVER;
    int64_t wall_ms = (int64_t)sk_space_clock_now(&space->clock) + offset_ms;
    uint64_t now_ms = wall_ms > 0 ? (uint64_t)wall_ms : 0, left_ms = due_ms > now_ms ? due_ms - now_ms : 0;
    return space->env->now + (sk_ns)(left_ms < SLEEP_MAX_MS ? left_ms : SLEEP_MAX_MS) * SK_MS;
}

static sk_ns order_outage(rule_runner *runner, sk_space *space, uint64_t end_ms)
{
    uint8_t digits[SK_NUMBER_SIZE_MAX];
    if (paused_until(runner, JOB_OUTAGE) > space->env->now) return paused_until(runner, JOB_OUTAGE);
    runner->job = JOB_OUTAGE;
    runner->working = true;
    runner->outage_ms = end_ms;
    give(space, &runner->work, SK_USER_NODE, SK_RULE_ORDER_HEARD,
         sk_slice_make(digits, sk_number_format(digits, (int64_t)end_ms)));
    return SK_NEVER;
}

static sk_ns step_due(const sk_space *space, const sk_keyspace *keyspace, const sk_rule *rule)
{
    if (sk_wishes_are_due(keyspace, rule, space->env->level, space->all->users->table.version)) return 0;
    if (rule->paused) return SK_NEVER;
    if (sk_rule_should_scan_again(keyspace, rule)) return 0;
    uint64_t timer_ms = sk_rule_timer_first(keyspace, rule->id, &(sk_slice){0});
    if (sk_rule_is_short(keyspace, rule)) timer_ms = sk_min(timer_ms, sk_space_clock_now(&space->clock) + ROOM_POLL_MS);
    if (rule->severity) timer_ms = sk_min(timer_ms, sk_alarm_timer_first(keyspace, rule->id));
    return sk_earlier(time_of(space, sk_rule_due(keyspace, rule), space->clock.offset.ms), time_of(space, timer_ms, 0));
}

// One that has been dropped, and whose rules have left wishes here. 0: there is none.
static uint32_t find_gone_space(const sk_space *space)
{
    const sk_catalogue *known = &space->all->cache.known;
    uint32_t id;
    for (uint64_t i = 0; (id = sk_rule_outbox_wisher_at(sk_keyspace_of(space->machine), i)); i++) {
        const sk_space_record *record = sk_catalogue_by_id(known, id);
        if (record ? record->phase == SK_PHASE_UNHEARD : id < known->next_id) return id;
    }
    return 0;
}

static void order_forgetting(rule_runner *runner, sk_space *space)
{
    uint8_t digits[SK_NUMBER_SIZE_MAX];
    give(space, &runner->work, SK_USER_NODE, SK_RULE_ORDER_GONE,
         sk_slice_make(digits, sk_number_format(digits, find_gone_space(space))));
}

// The findings from before a power cut may be long over, and an alarm that was waiting then would fire on them.
static bool awaits_health(const rule_runner *runner, const sk_space *space, const sk_rule *rule)
{
    return rule->watches == SK_RULE_HEALTH && !rule->paused &&
           space->env->now < runner->took_over_at + health_patience &&
           !sk_rule_watcher_has_told_health(&runner->watcher, rule->id) &&
           !sk_rule_row_exists(sk_keyspace_of(space->machine), SK_RULE_ROW(REVIEW, .id = rule->id)); // the look waits
}

// Fills `rule` for a step.
static sk_ns job_due(const rule_runner *runner, const sk_space *space, size_t job, sk_rule *rule)
{
    const sk_keyspace *keyspace = sk_keyspace_of(space->machine);
    sk_ns at = SK_NEVER;
    rule->of_stream = false;
    if (job == JOB_SWEEP && sk_rule_row_count(keyspace, SK_RULE_ROW(GARBAGE, .id = 0))) at = 0;
    if (job == JOB_SENT && runner->receipt.size) at = 0;
    if (job == JOB_GONE && find_gone_space(space)) at = 0;
    if (job >= JOB_FIRST_RULE && sk_rule_at(keyspace, job - JOB_FIRST_RULE, rule)) {
        at = step_due(space, keyspace, rule);
        if (at <= space->env->now && awaits_health(runner, space, rule)) at = space->env->now + HEALTH_POLL_MS * SK_MS;
    }
    return at < paused_until(runner, job) ? paused_until(runner, job) : at;
}

// So that a write costs the leader the same, however many rules there are (site/rules/state/index.h).
static bool has_no_new_work(const rule_runner *runner, const sk_space *space, const sk_keyspace *keyspace)
{
    sk_rule rule;
    if (!runner->stamp || runner->stamp != sk_rule_stamp(keyspace) || runner->work_due <= space->env->now ||
        runner->offset_ms != space->clock.offset.ms)
        return false;
    for (size_t i = 0; i < runner->stream_count; i++) {
        if (job_due(runner, space, runner->stream_jobs[i], &rule) < runner->work_due) return false;
    }
    return true;
}

// Returns what is still known of each rule, so that an alarm costs no look at the others.
static known_rule *forget_changed(rule_runner *runner, const sk_space *space, const sk_keyspace *keyspace, size_t count)
{
    sk_stamped_rules changed;
    if (!sk_rule_stamped_since(keyspace, runner->stamp, &changed) || runner->offset_ms != space->clock.offset.ms ||
        runner->known.size != count * sizeof(known_rule)) {
        changed.count = 0;
        sk_buffer_clear(&runner->known);
        for (size_t i = 0; i < count; i++) sk_buffer_append(&runner->known, &(known_rule){0}, sizeof(known_rule));
    }
    known_rule *known = (known_rule *)(void *)runner->known.data;
    for (size_t at = 0; at < changed.count; at++) {
        for (size_t i = 0; i < count; i++) {
            if (known[i].id == changed.ids[at]) known[i].due = 0;
        }
    }
    return known;
}

static sk_ns order_work(rule_runner *runner, sk_space *space, const sk_keyspace *keyspace)
{
    if (has_no_new_work(runner, space, keyspace)) return runner->work_due;
    size_t jobs = JOB_FIRST_RULE + (size_t)sk_rule_row_count(keyspace, SK_RULE_ROW(RULE, .id = 0));
    known_rule *known = forget_changed(runner, space, keyspace, jobs - JOB_FIRST_RULE);
    sk_rule rule;
    rule.name = (sk_slice){0};
    rule.user = SK_USER_NODE;
    rule.id = 0;
    runner->stamp = sk_rule_stamp(keyspace);
    runner->offset_ms = space->clock.offset.ms;
    runner->work_due = SK_NEVER;
    runner->stream_count = 0;
    for (size_t i = 1; i <= jobs; i++) {
        size_t job = (runner->job + i) % jobs;
        known_rule *last = job < JOB_FIRST_RULE ? NULL : &known[job - JOB_FIRST_RULE];
        if (last && !last->of_stream && last->due > space->env->now) {
            runner->work_due = sk_earlier(runner->work_due, last->due);
            continue;
        }
        sk_ns at = job_due(runner, space, job, &rule);
        if (last) *last = (known_rule){rule.id, at, rule.of_stream};
        if (rule.of_stream && runner->stream_count < SK_STREAM_RULES_MAX)
            runner->stream_jobs[runner->stream_count++] = (uint16_t)job;
        runner->work_due = sk_earlier(runner->work_due, at);
        if (at > space->env->now) continue;
        runner->job = job;
        runner->stepped = rule.id;
        runner->working = true;
        if (job == JOB_SWEEP) give(space, &runner->work, SK_USER_NODE, SK_RULE_ORDER_SWEEP, (sk_slice){0});
        else if (job == JOB_GONE) order_forgetting(runner, space);
        else if (job == JOB_SENT)
            give(space, &runner->work, SK_USER_NODE, SK_RULE_ORDER_SENT, sk_buffer_slice(&runner->receipt));
        else give(space, &runner->work, rule.user, SK_RULE_ORDER_STEP, rule.name);
        return SK_NEVER;
    }
    return runner->work_due;
}

static sk_ns order_delivery(rule_runner *runner, sk_space *space, const sk_keyspace *keyspace)
{
    if (runner->delivery_pause.until > space->env->now) return runner->delivery_pause.until;
    sk_buffer batch = {0};
    uint32_t user;
    runner->delivering = sk_rule_outbox_batch(keyspace, space->id, &batch, &user);
    if (runner->delivering)
        give(space->all->list[SK_SPACE_DEFAULT], &runner->delivery, user, SK_RULE_ORDER_DELIVER,
             sk_buffer_slice(&batch));
    sk_buffer_deinit(&batch);
    return SK_NEVER;
}

static void run(const sk_rules *rules, rule_runner *runner, sk_space *space, const sk_keyspace *keyspace)
{
    uint64_t outage_ms = sk_outage_untold(&rules->outages, space->id);
    uint64_t users_version = space->all->users->table.version, catalogue_version = space->all->cache.known.version;
    if (runner->level != space->env->level || runner->users_version != users_version ||
        runner->catalogue_version != catalogue_version)
        runner->due = runner->stamp = 0;
    runner->users_version = users_version;
    runner->catalogue_version = catalogue_version;
    runner->level = space->env->level;
    if (outage_ms || space->applied_epoch != space->status.epoch) runner->took_over_at = space->env->now;
    if (runner->applied == space->applied && runner->due > space->env->now && !outage_ms) return;
    runner->applied = space->applied;
    runner->due = SK_NEVER;
    if (!space->all->users->known) { // a rule has its user's rights
        runner->due = space->env->now + SK_S;
        return;
    }
    if (!runner->working)
        runner->due = outage_ms ? order_outage(runner, space, outage_ms) : order_work(runner, space, keyspace);
    if (!runner->delivering && !runner->receipt.size)
        runner->due = sk_earlier(runner->due, order_delivery(runner, space, keyspace));
}

// An outage's entry goes before all that waits. Findings from before it would take the outage for the sensors' silence.
static bool may_watch(const sk_rules *rules, const rule_runner *runner, const sk_space *space)
{
    return !runner->reporting && !space->clock.keeper.pauses && !sk_outage_untold(&rules->outages, space->id);
}

static void watch(sk_rules *rules, rule_runner *runner, sk_space *space)
{
    sk_buffer findings = {0};
    uint32_t user;
    sk_rule_watcher_listen(&runner->watcher, space);
    if (!may_watch(rules, runner, space)) return;
    runner->reporting = sk_rule_watcher_work(&runner->watcher, space, &rules->health, &findings, &user);
    if (runner->reporting) give(space, &runner->report, user, SK_RULE_ORDER_FOUND, sk_buffer_slice(&findings));
    sk_buffer_deinit(&findings);
}

// ---- All spaces ----

void sk_rules_init(sk_rules *rules, sk_engines *engines, sk_health_finder health)
{
    rules->health = health;
    rules->engines = engines;
    engines->spaces->eval_users = &sk_rule_node_users;
    sk_list_init(&rules->runners);
    sk_list_init(&rules->resolved);
}

void sk_rules_stop(sk_rules *rules)
{
    for (sk_list *at = rules->runners.next; at != &rules->runners; at = at->next)
        sk_rule_watcher_stop(&SK_CONTAINER(at, rule_runner, link)->watcher);
}

// All runners have the same, and the last closes it.
static sk_rule_budget *budget_of(const sk_rules *rules, const sk_space *space)
{
    if (sk_list_empty(&rules->runners)) return sk_rule_budget_open(space->env->config.rules_memory);
    return SK_CONTAINER(rules->runners.next, rule_runner, link)->watcher.budget;
}

static void close_runner(const sk_rules *rules, rule_runner *runner)
{
    sk_list_remove(&runner->link);
    if (sk_list_empty(&rules->runners)) sk_rule_budget_close(runner->watcher.budget);
    sk_buffer_deinit(&runner->work.reply);
    sk_buffer_deinit(&runner->delivery.reply);
    sk_buffer_deinit(&runner->report.reply);
    sk_buffer_deinit(&runner->receipt);
    sk_buffer_deinit(&runner->pauses);
    sk_buffer_deinit(&runner->known);
    sk_free(runner);
}

void sk_rules_deinit(sk_rules *rules)
{
    sk_outages_deinit(&rules->outages);
    for (sk_list *at = rules->runners.next, *next; at != &rules->runners; at = next) {
        next = at->next;
        close_runner(rules, SK_CONTAINER(at, rule_runner, link));
    }
}

// Only a space that takes part in this turn can have got rules or a leader.
static const sk_space *find_unserved(const sk_rules *rules)
{
    for (size_t i = 0; i < rules->engines->active_count; i++) {
        const sk_space *space = rules->engines->active[i];
        bool served = !led(space);
        for (sk_list *at = rules->runners.next; !served && at != &rules->runners; at = at->next)
            served = SK_CONTAINER(at, rule_runner, link)->space == space->id;
        if (!served) return space;
    }
    return NULL;
}

void sk_rules_turn(sk_rules *rules)
{
    sk_outages_follow(&rules->outages, rules->engines);
    for (const sk_space *space; (space = find_unserved(rules));) {
        rule_runner *runner = sk_alloc_zeroed(sizeof *runner);
        runner->space = space->id;
        runner->took_over_at = space->env->now;
        runner->watcher.budget = budget_of(rules, space);
        runner->work = (sk_future){.resolved = &rules->resolved, .expires = true};
        runner->delivery = (sk_future){.resolved = &rules->resolved, .expires = true, .remote = true};
        runner->report = runner->work;
        sk_list_init(&runner->report.link);
        sk_list_init(&runner->work.link);
        sk_list_init(&runner->delivery.link);
        sk_list_push_back(&rules->runners, &runner->link);
    }
    for (sk_list *at = rules->runners.next, *next; at != &rules->runners; at = next) {
        rule_runner *runner = SK_CONTAINER(at, rule_runner, link);
        sk_space *space = sk_spaces_find(rules->engines->spaces, runner->space);
        const sk_keyspace *keyspace = led(space);
        next = at->next;
        take_replies(rules, runner, rules->engines->env->now);
        if (keyspace) {
            run(rules, runner, space, keyspace);
            watch(rules, runner, space);
            continue;
        }
        sk_rule_watcher_stop(&runner->watcher); // a space that closes is freed in a later turn
        runner->stamp = 0;
        if (!runner->working && !runner->delivering && !runner->reporting) close_runner(rules, runner);
    }
}

sk_ns sk_rules_deadline(const sk_rules *rules)
{
    sk_ns first = SK_NEVER;
    if (!sk_list_empty(&rules->resolved)) return 0;
    for (const sk_list *at = rules->runners.next; at != &rules->runners; at = at->next) {
        const rule_runner *runner = SK_CONTAINER(at, rule_runner, link);
        const sk_space *space = sk_spaces_find(rules->engines->spaces, runner->space);
        if (!led(space)) continue;
        first = sk_earlier(first, runner->applied == space->applied ? runner->due : 0);
        if (may_watch(rules, runner, space))
            first = sk_earlier(first, sk_rule_watcher_deadline(&runner->watcher, space));
    }
    return first;
}
