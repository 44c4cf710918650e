#include "site/rules/node/watcher.h"

#include <stdlib.h>
#include "base/hash.h"
#include "base/numbers.h"

enum { TURNS_OF_CALL = 16, SLEEP_MAX_MS = 24 * 60 * 60 * 1000 };
static const sk_ns health_pause = 1 * SK_S, look_pause = 5 * SK_S, retry_pause = 1 * SK_S;
static const sk_ns disk_pause = 2 * SK_MS, loading_pause = 100 * SK_MS;

// ---- The list of turns ----

static size_t turn_count(const sk_buffer *turns)
{
    return turns->size / sizeof(sk_rule_turn);
}

static sk_rule_turn *turn_at(const sk_buffer *turns, size_t index)
{
    return (sk_rule_turn *)(void *)turns->data + index;
}

static int compare_turns(const void *one, const void *other)
{
    uint64_t a = ((const sk_rule_turn *)one)->rule, b = ((const sk_rule_turn *)other)->rule;
    return (a > b) - (a < b);
}

static sk_rule_turn *turn_of(const sk_rule_watcher *self, uint64_t rule)
{
    sk_rule_turn key = {.rule = rule};
    return self->turns.size ? bsearch(&key, self->turns.data, turn_count(&self->turns), sizeof key, compare_turns)
                            : NULL;
}

static bool is_plain(const sk_rule_turn *turn)
{
    return turn->watches == SK_RULE_SERIES || turn->watches == SK_RULE_DEVICES;
}

// Returns the rule that has waited longest.
static uint64_t find_earliest(sk_rule_watcher *self)
{
    uint64_t first = 0;
    self->due = self->wakes = SK_NEVER;
    for (size_t i = 0; i < turn_count(&self->turns); i++) {
        const sk_rule_turn *turn = turn_at(&self->turns, i);
        if (turn->due < self->due) first = turn->rule;
        self->due = sk_earlier(self->due, turn->due);
        if (turn->watches != SK_RULE_HEALTH) self->wakes = sk_earlier(self->wakes, turn->due);
    }
    return first;
}

static void forget_turn(sk_rule_watcher *self)
{
    if (self->query) sk_rule_query_close(self->query);
    sk_look_deinit(&self->look);
    sk_findings_clear(&self->findings);
    sk_buffer_deinit(&self->error);
    self->query = NULL;
    self->rule = self->resumes = 0;
}

static void free_turns(sk_buffer *turns)
{
    for (size_t i = 0; i < turn_count(turns); i++) sk_buffer_deinit(&turn_at(turns, i)->memory.series);
    sk_buffer_deinit(turns);
}

// Each rule that is created or changed takes a serial number.
static uint64_t serial_of(const sk_keyspace *keyspace)
{
    return sk_rule_row_number(keyspace, SK_RULE_ROW(SERIAL, .id = 0));
}

static sk_rule_turn new_turn(const sk_keyspace *keyspace, const sk_rule *rule)
{
    sk_rule_turn turn = {.rule = rule->id, .name_size = rule->name.size, .watches = rule->watches};
    sk_value row;
    (void)sk_rule_row_get(keyspace, SK_RULE_ROW(RULE, .name = rule->name), &row);
    turn.digest = sk_hash64(0, row.bytes.data, row.bytes.size);
    memcpy(turn.name, rule->name.data, rule->name.size);
    return turn;
}

static void list_turns(sk_rule_watcher *self, const sk_keyspace *keyspace)
{
    sk_buffer turns = {0};
    sk_rule rule;
    bool keeps_present = false;
    self->has_plain_looks = false;
    for (size_t i = 0; sk_rule_at(keyspace, i, &rule); i++) {
        if (!sk_rule_is_found_by_leader(&rule)) continue;
        sk_rule_turn turn = new_turn(keyspace, &rule), *old = turn_of(self, rule.id);
        if (old && old->digest == turn.digest) {
            turn = *old;
            old->memory.series = (sk_buffer){0};
            keeps_present |= turn.rule == self->rule;
        }
        self->has_plain_looks |= is_plain(&turn);
        sk_buffer_append(&turns, &turn, sizeof turn);
    }
    if (!keeps_present) forget_turn(self);
    if (turns.size) qsort(turns.data, turn_count(&turns), sizeof(sk_rule_turn), compare_turns);
    free_turns(&self->turns);
    self->turns = turns;
    self->serial = serial_of(keyspace);
    (void)find_earliest(self);
}

static sk_ns poll_due(const sk_rule_watcher *self, const sk_space *space)
{
    return self->has_plain_looks && self->applied != space->applied ? self->polled_at + look_pause : SK_NEVER;
}

static void poll_plain_looks(sk_rule_watcher *self, const sk_space *space)
{
    self->applied = space->applied;
    self->polled_at = space->env->now;
    for (size_t i = 0; i < turn_count(&self->turns); i++) {
        sk_rule_turn *turn = turn_at(&self->turns, i);
        if (is_plain(turn)) turn->due = sk_earlier(turn->due, space->env->now);
    }
    (void)find_earliest(self);
}

// A new leader's state may lack what the last one has written.
static bool can_look(const sk_space *space)
{
    return space->applied_epoch == space->status.epoch && space->all->users->known && !sk_space_is_loading(space);
}

// ---- One rule's turn ----

static sk_ns pause_of(const sk_rule *rule)
{
    return rule->watches == SK_RULE_QUERY    ? (sk_ns)rule->every_ms * SK_MS
           : rule->watches == SK_RULE_HEALTH ? health_pause
                                             : look_pause;
}

static void end_turn_until(sk_rule_watcher *self, sk_ns due)
{
    turn_of(self, self->rule)->due = due;
    forget_turn(self);
    (void)find_earliest(self);
}

// A slow query rests for as long as it took. Series and devices need no look before something is written or overdue.
static void end_turn(sk_rule_watcher *self, const sk_rule *rule, sk_ns now, bool tells)
{
    sk_ns rested = now + (now - self->began), planned = self->began + pause_of(rule);
    if (is_plain(turn_of(self, self->rule))) {
        uint64_t left_ms = sk_minus(self->look.next_ms, self->look.now.wall_ms);
        planned = rule->paused || self->look.next_ms == SK_RULE_NEVER
                      ? SK_NEVER
                      : self->began + sk_min(left_ms, SLEEP_MAX_MS) * SK_MS;
        if (tells) planned = sk_earlier(planned, now + retry_pause);
    }
    end_turn_until(self, self->findings.has_more || rested > planned ? rested : planned);
}

// True: it has ended.
static bool evaluate(sk_rule_watcher *self, sk_space *space, const sk_rule *rule)
{
    sk_look *look = sk_rule_tells_unknown(rule) ? &self->look : NULL;
    if (!self->query) self->query = sk_rule_query_open(space, rule, look, &self->findings, &self->error);
    enum sk_rule_query_state state =
        self->query ? sk_rule_query_slice(self->query, rule, &self->error) : SK_QUERY_FAILED;
    self->resumes = state == SK_QUERY_WAITS ? space->env->now + disk_pause : 0;
    if (state == SK_QUERY_GOES_ON || state == SK_QUERY_WAITS) return false;
    if (state == SK_QUERY_FAILED) sk_findings_clear(&self->findings); // its alarms stay as they are
    if (look && state == SK_QUERY_ENDED) sk_look_end(look, rule, &turn_of(self, rule->id)->memory);
    else if (look)
        sk_look_complain(&self->findings, space, rule, SK_SUBJECT_RULE,
                         "cannot be judged, since its query fails: ", sk_buffer_slice(&self->error));
    return true;
}

// True: it has ended.
static bool look_at_subjects(sk_rule_watcher *self, const sk_rule *rule)
{
    if (!sk_look_slice(&self->look, rule)) return false;
    sk_look_end(&self->look, rule, &turn_of(self, rule->id)->memory);
    return true;
}

// True: it has ended, and there is something to tell.
static bool take_turn(sk_rule_watcher *self, sk_space *space, const sk_rule *rule, sk_health_finder *health,
                      sk_buffer *argument)
{
    const sk_keyspace *keyspace = sk_keyspace_of(space->machine);
    bool is_query = rule->watches == SK_RULE_QUERY, is_health = rule->watches == SK_RULE_HEALTH;
    self->findings.rule = rule->id;
    self->findings.next_ms = sk_space_clock_now(&space->clock) + pause_of(rule) / SK_MS;
    if (rule->paused || (is_health && !health->find(health, keyspace, &self->findings))) {
        end_turn(self, rule, space->env->now, false);
        return false;
    }
    bool is_reviewed = sk_rule_row_exists(keyspace, SK_RULE_ROW(REVIEW, .id = rule->id));
    is_reviewed |=
        sk_rule_keeps_truth(rule, space->env->level) && sk_rule_row_exists(keyspace, SK_RULE_ROW(SCAN, .id = rule->id));
    if (is_reviewed || (is_query && !self->query && !sk_rule_query_can_open(space))) {
        end_turn_until(self, space->env->now + loading_pause);
        return false;
    }
    if (sk_rule_tells_unknown(rule) && !self->look.space)
        sk_look_begin(&self->look, space, rule, &turn_of(self, rule->id)->memory, &self->findings);
    if (is_health) sk_findings_end_conditions(&self->findings, keyspace, NULL);
    else if (is_query ? !evaluate(self, space, rule) : !look_at_subjects(self, rule)) return false;
    if (sk_rule_keeps_truth(rule, space->env->level) && !self->error.size)
        (void)sk_findings_add(&self->findings, keyspace, &(sk_finding){.holds = true, .kind = SK_FOUND_JUDGED});
    bool tells = sk_findings_write(&self->findings, keyspace, rule->name, sk_buffer_slice(&self->error), argument);
    end_turn(self, rule, space->env->now, tells);
    return tells;
}

bool sk_rule_watcher_work(sk_rule_watcher *self, sk_space *space, sk_health_finder *health, sk_buffer *argument,
                          uint32_t *user)
{
    const sk_keyspace *keyspace = sk_keyspace_of(space->machine);
    sk_ns now = space->env->now;
    sk_rule rule;
    if (self->serial != serial_of(keyspace)) list_turns(self, keyspace);
    if (!can_look(space) || (self->query && sk_rule_query_loses_space(self->query))) forget_turn(self);
    if (!can_look(space) || self->resumes > now) return false;
    if (!self->rule && poll_due(self, space) <= now) poll_plain_looks(self, space);
    for (size_t i = 0; i < TURNS_OF_CALL && (self->rule || self->due <= now); i++) {
        if (!self->rule) self->began = now;
        if (!self->rule) self->rule = find_earliest(self);
        const sk_rule_turn *turn = turn_of(self, self->rule);
        if (!turn || !sk_rule_get(keyspace, sk_slice_make(turn->name, turn->name_size), &rule) ||
            rule.id != turn->rule) {
            list_turns(self, keyspace);
            return false;
        }
        *user = rule.user;
        if (take_turn(self, space, &rule, health, argument)) return true;
        if (self->rule || rule.watches != SK_RULE_SERIES) break; // most looks at series take only a moment
    }
    return false;
}

sk_ns sk_rule_watcher_deadline(const sk_rule_watcher *self, const sk_space *space)
{
    if (self->rule) return self->resumes;
    return can_look(space) && self->turns.size ? sk_earlier(self->wakes, poll_due(self, space)) : SK_NEVER;
}

void sk_rule_watcher_stop(sk_rule_watcher *self)
{
    forget_turn(self);
    free_turns(&self->turns);
    *self = (sk_rule_watcher){0};
}
