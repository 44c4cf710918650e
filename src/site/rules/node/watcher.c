#include "site/rules/node/watcher.h"

#include <math.h>

#include "acl/check.h"
#include "base/alloc.h"
#include "base/hash.h"
#include "base/numbers.h"
#include "redis/keyspace/site_time.h"
#include "site/rules/node/left_alarms.h"
#include "site/rules/node/stamping.h"
#include "site/rules/node/survey.h"
#include "site/rules/state/index.h"

enum { TURNS_OF_CALL = 16, MARKS_HASHED_MAX = 256, SLEEP_MAX_MS = 24 * 60 * 60 * 1000 };
static const sk_ns health_pause = 1 * SK_S, look_pause = 5 * SK_S, retry_pause = 1 * SK_S, urgent_pause = 1 * SK_S;
static const sk_ns disk_pause = 2 * SK_MS, loading_pause = 100 * SK_MS;
static const sk_ns packed_pause = 10 * SK_S, refused_pause = 60 * SK_S;
static const sk_ns health_delay_max = 60 * SK_S; // a node without peers may have no busy moment
enum { NEWS_MAX = 64 * 1024 };
enum { PACKED_BYTES = 96 }; // of an input, until that is known. It is ample, so that a new rule displaces no equal one

struct sk_watched_rule {
    uint64_t id, digest; // the second is a hash of its definition
    uint8_t name[SK_RULE_NAME_MAX];
    size_t name_size;
    enum sk_rule_subjects watches;
    sk_rule_inputs inputs;
    sk_rule_query *query; // NULL: it is none
    sk_buffer error;      // of its last survey

    sk_ns pause;                  // from one survey to the next
    sk_ns surveyed_at, survey_at; // the last and the next. Of a polled query, any look counts as the last
    sk_ns rests_until;
    sk_ns due;       // as it is on the agenda
    bool has_inputs; // a survey has found them, so they can be judged singly

    bool has_found_health, has_told_health; // this leader has; the second: the state has those findings

    // See budget.h.
    sk_rule_watcher *watcher;
    sk_rule_share shares[SK_RULE_POOLS];
    uint64_t packed_bytes; // of one input
    uint64_t news_count;   // the watcher's, when it was packed
    sk_ns unpacks_at;
    enum { HAS_ROOM, LACKS_ROOM, ASKS_FOR_ROOM } room;
    sk_ns asks_at;
};

// ---- The agenda ----

// Moves `at` behind it. NULL: there is none.
static sk_watched_rule *next_rule(const sk_ordered *map, sk_ordered_key *at)
{
    sk_watched_rule *rule;
    if (!sk_ordered_from(map, at, &rule, sizeof(sk_watched_rule *))) return NULL;
    *at = sk_ordered_after(*at);
    return rule;
}

static sk_watched_rule *find_rule(const sk_rule_watcher *self, uint64_t id)
{
    sk_watched_rule *rule = next_rule(&self->rules, &SK_ORDERED_KEY(id, 0, 0));
    return rule && rule->id == id ? rule : NULL;
}

// Returns the rule that has waited longest.
static sk_watched_rule *find_earliest(sk_rule_watcher *self)
{
    sk_watched_rule *first = next_rule(&self->agenda, &SK_ORDERED_KEY(0, 0, 0));
    sk_watched_rule *health = next_rule(&self->agenda, &SK_ORDERED_KEY(1, 0, 0));
    self->wakes = first && first != health ? first->due : SK_NEVER;
    if (health && health->due < self->wakes) first = health;
    if (health) self->wakes = sk_earlier(self->wakes, health->due + health_delay_max);
    self->due = first ? first->due : SK_NEVER;
    return first;
}

static void set_due(sk_rule_watcher *self, sk_watched_rule *rule, sk_ns due)
{
    bool is_health = rule->watches == SK_RULE_HEALTH;
    if (due == rule->due) return;
    if (due != SK_NEVER)
        sk_ordered_put(&self->agenda, SK_ORDERED_KEY(is_health, due, rule->id), &rule, sizeof(sk_watched_rule *));
    sk_ordered_remove(&self->agenda, SK_ORDERED_KEY(is_health, rule->due, rule->id));
    rule->due = due;
    (void)find_earliest(self);
}

static bool is_polled(const sk_watched_rule *rule)
{
    return rule->query && !sk_rule_query_is_woken(rule->query);
}

static void plan(sk_rule_watcher *self, sk_watched_rule *rule)
{
    const sk_watched_input *input = rule->has_inputs ? sk_inputs_earliest(&rule->inputs) : NULL;
    sk_ns due = sk_earlier(rule->survey_at, input ? input->due : SK_NEVER);
    if (rule->has_inputs && rule->query && sk_rule_query_has_work(rule->query)) due = 0;
    if (rule->has_inputs && is_polled(rule)) due = sk_earlier(rule->survey_at, rule->surveyed_at + rule->pause);
    if (rule->inputs.packed.size)
        due = self->news_count - rule->news_count >= NEWS_MAX / 4 ? 0 : sk_earlier(due, rule->unpacks_at);
    set_due(self, rule, sk_rule_later(due, rule->rests_until));
}

static void want_survey(sk_watched_rule *rule, enum sk_survey_need need)
{
    sk_ns pause = need == SK_SURVEY_NOW ? sk_earlier(rule->pause, urgent_pause) : rule->pause;
    if (need) rule->survey_at = sk_earlier(rule->survey_at, rule->surveyed_at + pause);
}

static void set_share(sk_watched_rule *rule, enum sk_rule_pool pool, uint64_t bytes)
{
    sk_rule_shares_set(&rule->watcher->budget->pools[pool], &rule->shares[pool], bytes);
}

static void end_turn(sk_rule_watcher *self)
{
    set_share(self->turn, SK_POOL_LOOKING, 0);
    set_share(self->turn, SK_POOL_READY, sk_inputs_bytes(&self->turn->inputs));
    sk_look_deinit(&self->look);
    sk_findings_clear(&self->findings);
    plan(self, self->turn);
    self->turn = NULL;
    self->is_telling = false;
    self->resumes = 0;
}

// The rule begins again with a survey.
static void give_up_turn(sk_rule_watcher *self, sk_ns until)
{
    if (!self->turn) return;
    if (self->turn->query) sk_rule_query_give_up(self->turn->query);
    self->turn->has_inputs = false;
    self->turn->survey_at = self->turn->rests_until = until;
    end_turn(self);
}

void sk_rule_watcher_retry(sk_rule_watcher *self, sk_ns now)
{
    give_up_turn(self, now + retry_pause);
}

// ---- The list of rules ----

static sk_slice name_of(const sk_watched_rule *rule)
{
    return sk_slice_make(rule->name, rule->name_size);
}

// It also changes with the rule's id, its user, and a pause.
static uint64_t digest_of(const sk_keyspace *keyspace, sk_slice name)
{
    sk_value row;
    return sk_rule_row_get(keyspace, SK_RULE_ROW(RULE, .name = name), &row)
               ? sk_hash64(row.meta, row.bytes.data, row.bytes.size)
               : 0;
}

static void add_rule(sk_rule_watcher *self, const sk_keyspace *keyspace, const sk_rule *rule)
{
    sk_watched_rule *added = sk_alloc(sizeof *added);
    *added = (sk_watched_rule){rule->id,
                               digest_of(keyspace, rule->name),
                               .name_size = rule->name.size,
                               .watches = rule->watches,
                               .inputs = {rule->id, .readers = &self->readers, .texts = &self->budget->texts},
                               .pause = look_pause,
                               .due = SK_NEVER,
                               .watcher = self,
                               .packed_bytes = PACKED_BYTES};
    memcpy(added->name, rule->name.data, rule->name.size);
    if (rule->watches == SK_RULE_HEALTH) added->pause = health_pause;
    if (rule->watches == SK_RULE_QUERY) {
        added->query = sk_rule_query_open(rule, &added->inputs, self->level);
        added->pause = sk_rule_query_period_ms(added->query) * SK_MS;
    }
    sk_ordered_put(&self->rules, SK_ORDERED_KEY(rule->id, 0, 0), &added, sizeof(sk_watched_rule *));
    plan(self, added);
}

static void clear_inputs(sk_watched_rule *rule)
{
    rule->watcher->packed_count -= rule->inputs.packed.size != 0;
    rule->has_inputs = false;
    sk_inputs_clear(&rule->inputs);
    for (enum sk_rule_pool pool = 0; pool < SK_RULE_POOLS; pool++) set_share(rule, pool, 0);
}

static void remove_rule(sk_rule_watcher *self, sk_watched_rule *rule)
{
    if (self->turn == rule) give_up_turn(self, SK_NEVER);
    set_due(self, rule, SK_NEVER);
    sk_ordered_remove(&self->rules, SK_ORDERED_KEY(rule->id, 0, 0));
    if (rule->query) sk_rule_query_close(rule->query);
    clear_inputs(rule);
    sk_buffer_deinit(&rule->error);
    sk_free(rule);
}

// Each rule that is created or changed takes a serial number.
static uint64_t serial_of(const sk_keyspace *keyspace)
{
    return sk_rule_row_number(keyspace, SK_RULE_ROW(SERIAL, .id = 0));
}

static void list_rules(sk_rule_watcher *self, const sk_keyspace *keyspace)
{
    sk_ordered_key at = {0};
    sk_rule rule;
    uint64_t count = self->rules.tree.count;
    for (sk_watched_rule *old; (old = next_rule(&self->rules, &at));) {
        if (old->digest != digest_of(keyspace, name_of(old))) remove_rule(self, old);
    }
    if (self->serial == serial_of(keyspace) && self->rules.tree.count == count) return;
    for (size_t i = 0; sk_rule_at(keyspace, i, &rule); i++) {
        if (sk_rule_is_found_by_leader(&rule) && !find_rule(self, rule.id)) add_rule(self, keyspace, &rule);
    }
    self->serial = serial_of(keyspace);
    (void)find_earliest(self);
}

void sk_rule_watcher_stop(sk_rule_watcher *self)
{
    sk_ordered_key at = {0};
    for (sk_watched_rule *rule; (rule = next_rule(&self->rules, &at));) remove_rule(self, rule);
    SK_ASSERT(!self->turn && !self->agenda.tree.count && !self->readers.tree.count);
    sk_ordered_clear(&self->rules);
    sk_ordered_clear(&self->agenda);
    sk_ordered_clear(&self->readers);
    sk_buffer_deinit(&self->news);
    *self = (sk_rule_watcher){.budget = self->budget};
}

// ---- Waking ----

// Unless `unpacked` is NULL, the news is only for that rule, and has waited already.
static void wake_readers(sk_rule_watcher *self, const sk_space *space, const sk_series_news *news,
                         const sk_watched_rule *unpacked)
{
    sk_ordered_key at = SK_ORDERED_KEY(news->series, unpacked ? unpacked->id : 0, 0);
    sk_ns now = space->env->now;
    bool is_valid = news->kind == SK_SAMPLES_ADDED && isfinite(news->value);
    sk_tree_cursor cursor;
    sk_ordered_seek(&self->readers, at, &cursor);
    for (sk_watched_input *input;
         sk_ordered_step(&cursor, &at, &input, sizeof(sk_watched_input *)) && at.first == news->series;) {
        if (unpacked && at.second != unpacked->id) break;
        sk_ns safe_until = is_valid ? input->safe_until - input->safe_until % look_pause : 0;
        if (safe_until && input->due <= safe_until) continue;
        sk_watched_rule *rule = find_rule(self, at.second);
        if (!rule || input->space != space->id) continue;
        sk_series_future *future = &input->memory.future;
        if (news->kind == SK_SAMPLES_LATE && news->to >= future->from) future->late_time = news->to;
        if (is_polled(rule)) {
            uint64_t wall_ms = sk_space_clock_now(&space->clock) + (uint64_t)space->clock.offset.ms;
            if (news->kind != SK_SAMPLES_CHANGED) sk_stamping_hear(space, input, news->to);
            sk_ns left = sk_rule_query_hear_polled(rule->query, input, news, sk_input_own_time(input, wall_ms));
            sk_inputs_plan(&rule->inputs, input, sk_earlier(input->due, now));
            if (left) rule->survey_at = sk_earlier(rule->survey_at, now + left / 4); // so that others can share it
            if (left) plan(self, rule);
            continue;
        }
        // What can wait does so until a common time, so that the node wakes seldom.
        sk_ns due = rule->query ? now - now % rule->pause + rule->pause : sk_rule_later(self->plain_due, safe_until);
        if (unpacked) due = sk_rule_later(now, safe_until);
        if (rule->query && sk_rule_query_hear(rule->query, input, news)) due = now;
        else sk_inputs_plan(&rule->inputs, input, sk_earlier(input->due, due));
        if (due < rule->due) plan(self, rule);
    }
}

static sk_series_news *news_at(const sk_rule_watcher *self, uint64_t number)
{
    return (sk_series_news *)(void *)self->news.data + number % NEWS_MAX;
}

static void keep_news(sk_rule_watcher *self, const sk_series_news *news)
{
    sk_ordered_key at = {0};
    if (self->news_count < NEWS_MAX) sk_buffer_append(&self->news, news, sizeof *news);
    else *news_at(self, self->news_count) = *news;
    if (++self->news_count % (NEWS_MAX / 4)) return;
    for (sk_watched_rule *rule; (rule = next_rule(&self->rules, &at));) plan(self, rule);
}

static void lose_news(sk_rule_watcher *self, sk_watched_rule *rule)
{
    rule->inputs.losses++;
    want_survey(rule, SK_SURVEY_SOON);
    plan(self, rule);
}

static void wake_rules(sk_rule_watcher *self, bool only_of_devices)
{
    sk_ordered_key at = {0};
    for (sk_watched_rule *rule; (rule = next_rule(&self->rules, &at));) {
        if (only_of_devices && rule->watches != SK_RULE_DEVICES) continue;
        if (rule->query || rule->watches == SK_RULE_HEALTH) want_survey(rule, SK_SURVEY_SOON);
        else rule->survey_at = sk_earlier(rule->survey_at, self->plain_due);
        plan(self, rule);
    }
    self->are_all_woken = !only_of_devices;
    self->has_away_devices = false;
}

static void plan_plain_rules(sk_rule_watcher *self, sk_ns now)
{
    if (self->plain_due < now) self->plain_due = sk_rule_later(self->plain_due + look_pause, now);
}

bool sk_rule_watcher_has_told_health(const sk_rule_watcher *self, uint64_t id)
{
    const sk_watched_rule *rule = find_rule(self, id);
    return rule && rule->has_told_health;
}

void sk_rule_watcher_follow_step(sk_rule_watcher *self, uint64_t id, sk_ns now)
{
    sk_watched_rule *rule = find_rule(self, id);
    if (!rule || rule->query || rule->watches == SK_RULE_HEALTH) return;
    plan_plain_rules(self, now);
    rule->survey_at = sk_earlier(rule->survey_at, self->plain_due);
    plan(self, rule);
}

// Of the last outage and the retired series. If those are many, each change of the table is taken for one of them.
static uint64_t hash_marks(const sk_keyspace *keyspace, uint64_t stamp)
{
    const sk_rule_row *retired = SK_RULE_ROW(RETIRED, .id = 0);
    uint64_t hash = sk_rule_row_number(keyspace, SK_RULE_ROW(HEARD, .id = 0));
    sk_slice key;
    sk_value row;
    if (sk_rule_row_count(keyspace, retired) > MARKS_HASHED_MAX) return stamp;
    for (uint64_t i = 0; sk_rule_row_at(keyspace, retired, i, &key, &row); i++)
        hash = sk_hash64(hash + row.meta, key.data, key.size);
    return hash;
}

static void follow_state(sk_rule_watcher *self, const sk_space *space, const sk_keyspace *keyspace)
{
    uint64_t outage_ms = sk_outage_latest(keyspace).now_ms, stamp = sk_rule_stamp(keyspace);
    sk_hearing hearing;
    bool is_raised = self->level && self->level < SK_LEVEL_6 && space->env->level >= SK_LEVEL_6;
    // After an outage, what it remembers may be by a guessed time.
    if (self->outage_ms != outage_ms || self->level != space->env->level) sk_rule_watcher_stop(self);
    self->level = space->env->level;
    if (is_raised) self->raised_ms = sk_space_clock_now(&space->clock);
    if (self->serial != serial_of(keyspace) ||
        (self->stamp != stamp && !sk_rule_stamped_since(keyspace, self->stamp, &(sk_stamped_rules){0})))
        list_rules(self, keyspace);
    if (self->stamp != stamp) self->of_marks = hash_marks(keyspace, stamp);
    self->stamp = stamp;
    sk_hearing_init(&hearing, keyspace, 0, 0);
    self->outage_ms = outage_ms;
    self->applied = space->applied;
    plan_plain_rules(self, space->env->now);
    self->of_state = 2 * (stamp ? self->of_marks : space->applied) + hearing.is_full;
}

static uint64_t circumstances_of(const sk_rule_watcher *self, const sk_space *space)
{
    const sk_spaces *all = space->all;
    const sk_keyspace *registry = sk_keyspace_of(all->list[SK_SPACE_DEFAULT]->machine);
    const uint64_t parts[] = {self->of_state, registry ? registry->metadata.content[SK_TABLE_DEVICES] : 0,
                              all->users->table.version, all->cache.known.version,
                              (uint64_t)(space->clock.offset.ms / 1000)};
    return sk_hash64(0, parts, sizeof parts);
}

void sk_rule_watcher_listen(sk_rule_watcher *self, const sk_space *space)
{
    sk_keyspace *keyspace = SK_CONTAINER(space->machine, sk_keyspace, machine);
    uint64_t replays_to = sk_space_is_loading(space) ? space->status.committed : self->replays_to;
    if (self->applied != space->applied || self->level != space->env->level) follow_state(self, space, keyspace);
    self->replays_to = replays_to; // an outage or a new level in the replay makes it forget all else
    if (!self->rules.tree.count) return;
    sk_rule_journal journal = sk_rule_journal_take(keyspace);
    sk_ordered_key at = {0};
    for (sk_watched_rule *rule; journal.has_overflowed && (rule = next_rule(&self->rules, &at));) lose_news(self, rule);
    for (size_t i = 0; i < journal.count; i++) wake_readers(self, space, &journal.news[i], NULL);
    for (size_t i = 0; i < journal.count && self->packed_count; i++) keep_news(self, &journal.news[i]);
    uint64_t circumstances = circumstances_of(self, space);
    bool have_changed = !journal.is_whole || circumstances != self->circumstances;
    self->circumstances = circumstances;
    if (have_changed) plan_plain_rules(self, space->env->now);
    if (!self->are_all_woken && (have_changed || (journal.count && self->has_away_devices)))
        wake_rules(self, !have_changed);
}

// ---- Memory ----

static void describe_shares(sk_watched_rule *turn, const sk_space *space, const sk_rule *rule)
{
    uint32_t id = rule->user == SK_USER_ANONYMOUS ? SK_USER_DEFAULT : rule->user;
    const sk_user *user = sk_user_by_id(&space->all->users->table, id);
    sk_key_scope scope = sk_users_scope(space->all->users, SK_SPACE_DEFAULT);
    bool reads_all_keys = id == SK_USER_NODE || (user && sk_acl_reads_all_keys(user, &scope));
    for (sk_rule_share *share = turn->shares; share < turn->shares + SK_RULE_POOLS; share++) {
        share->user = id;
        share->reads_all_keys = reads_all_keys;
        share->is_critical = rule->severity == SK_SEVERITY_CRITICAL || rule->texts[SK_RULE_DEVICE].size;
    }
}

static void pack(sk_watched_rule *rule, sk_ns now)
{
    uint64_t count = rule->inputs.by_group.tree.count;
    SK_ASSERT(count && rule != rule->watcher->turn);
    sk_inputs_pack(&rule->inputs);
    rule->packed_bytes = rule->inputs.packed.size / count + 1;
    rule->unpacks_at = now + sk_earlier(rule->pause, packed_pause);
    rule->news_count = rule->watcher->news_count;
    rule->watcher->packed_count++;
    set_share(rule, SK_POOL_READY, 0);
    if (rule->query) set_share(rule, SK_POOL_KEPT, count * rule->packed_bytes + sk_rule_query_bytes(rule->query));
    plan(rule->watcher, rule);
}

static void unpack(sk_rule_watcher *self, const sk_space *space, sk_watched_rule *rule)
{
    sk_ns now = space->env->now;
    bool is_whole = self->news_count - rule->news_count <= NEWS_MAX;
    sk_inputs_unpack(&rule->inputs);
    self->packed_count--;
    for (uint64_t i = rule->news_count; is_whole && i < self->news_count; i++)
        wake_readers(self, space, news_at(self, i), rule);
    if (!is_whole) lose_news(self, rule);
    plan(self, rule);
    // Any other look of a plain rule ends after one slice, and the rest would have to wait again.
    if (!rule->query && rule->due <= now) rule->survey_at = now;
}

// The query says so in a look that is due at once.
static void refuse(sk_watched_rule *rule, sk_ns now)
{
    if (rule->watcher->turn == rule) give_up_turn(rule->watcher, now);
    sk_rule_query_forget(rule->query);
    clear_inputs(rule);
    rule->room = LACKS_ROOM;
    rule->asks_at = now + refused_pause;
    rule->survey_at = now;
    plan(rule->watcher, rule);
}

// The rules that give way may be of other spaces.
static void make_room(const sk_rule_budget *budget, sk_ns now)
{
    for (enum sk_rule_pool pool = 0; pool < SK_RULE_POOLS; pool++) {
        for (sk_rule_share *share; (share = sk_rule_budget_loser(budget, pool));) {
            sk_watched_rule *rule = SK_CONTAINER(share - pool, sk_watched_rule, shares);
            if (pool == SK_POOL_READY) pack(rule, now);
            else refuse(rule, now);
        }
    }
}

// After each slice of a query's look, and so before anything is told. It may end the turn.
static void count_query(sk_rule_watcher *self, bool has_ended, sk_ns now)
{
    sk_watched_rule *turn = self->turn;
    uint64_t bytes = turn->inputs.by_group.tree.count * turn->packed_bytes + sk_rule_query_bytes(turn->query);
    set_share(turn, SK_POOL_LOOKING, sk_inputs_bytes(&turn->inputs));
    if (has_ended && turn->room == ASKS_FOR_ROOM) {
        set_share(turn, SK_POOL_KEPT, 0);
        if (sk_rule_budget_readmits(self->budget, &turn->shares[SK_POOL_KEPT], bytes)) turn->room = HAS_ROOM;
        else refuse(turn, now);
    }
    if (has_ended && turn->room == HAS_ROOM) set_share(turn, SK_POOL_KEPT, bytes);
    make_room(self->budget, now);
}

// A query that has been refused begins again as it does with a new leader.
static enum sk_rule_query_state look_at_query(sk_rule_watcher *self, const sk_rule *rule)
{
    sk_watched_rule *turn = self->turn;
    if (turn->room == LACKS_ROOM && turn->asks_at <= self->began) {
        sk_rule_query_close(turn->query);
        turn->query = sk_rule_query_open(rule, &turn->inputs, self->level);
        turn->room = ASKS_FOR_ROOM;
    }
    if (turn->room != LACKS_ROOM) return sk_rule_query_slice(turn->query, &self->look, rule, &turn->error);
    sk_buffer_set(&turn->error, sk_slice_text("the rules read too many series for the leader's memory: select fewer, "
                                              "or raise node-memory-max"));
    return SK_QUERY_FAILED;
}

// ---- One rule's turn ----

// A new leader's state may lack what the last one has written. One that a peer's snapshot has mended lacks the readings that
// were committed meanwhile, so their sensors would seem silent.
static bool can_look(const sk_rule_watcher *self, const sk_space *space)
{
    return space->applied_epoch == space->status.epoch && space->applied >= self->replays_to &&
           space->all->users->known && !sk_space_is_loading(space);
}

static bool has_rows(const sk_space *space, const sk_rule *rule, enum sk_rule_row_kind kind)
{
    return sk_rule_row_at(sk_keyspace_of(space->machine), &(sk_rule_row){.kind = kind, .id = rule->id}, 0,
                          &(sk_slice){0}, &(sk_value){0});
}

static bool must_wait(const sk_space *space, const sk_rule *rule)
{
    return has_rows(space, rule, SK_RULE_ROW_REVIEW) ||
           (rule->watches == SK_RULE_QUERY && !sk_input_survey_can_open(space)) ||
           (sk_rule_keeps_truth(rule, space->env->level) && has_rows(space, rule, SK_RULE_ROW_SCAN));
}

// False: the turn is over.
static bool begin_look(sk_rule_watcher *self, const sk_space *space, const sk_rule *rule)
{
    sk_watched_rule *turn = self->turn;
    sk_ns now = self->began = space->env->now;
    if (turn->due > now) return false; // it was unpacked only to hear its news
    if (!rule->paused && must_wait(space, rule)) {
        turn->rests_until = now + loading_pause;
        return false;
    }
    bool is_survey = turn->survey_at <= now;
    if (is_survey || is_polled(turn)) turn->surveyed_at = now;
    if (is_survey) {
        turn->survey_at = SK_NEVER;
        self->are_all_woken = false;
        sk_buffer_clear(&turn->error);
        describe_shares(turn, space, rule);
    }
    self->findings.rule = rule->id;
    self->findings.next_ms = sk_space_clock_now(&space->clock) + turn->pause / SK_MS;
    sk_look_begin(&self->look, space, rule, &turn->inputs, &self->findings, is_survey);
    self->look.raised_ms = self->raised_ms;
    return !rule->paused;
}

static void complain_of_error(sk_rule_watcher *self, const sk_rule *rule)
{
    sk_look_complain(&self->look, rule, SK_SUBJECT_RULE,
                     "cannot be judged, since its query fails: ", sk_buffer_slice(&self->turn->error));
    sk_look_needs(&self->look, SK_SURVEY_SOON);
}

static void end_survey(sk_rule_watcher *self, const sk_space *space, const sk_rule *rule)
{
    const sk_keyspace *keyspace = sk_keyspace_of(space->machine);
    sk_watched_rule *turn = self->turn;
    sk_look *look = &self->look;
    turn->has_inputs = true;
    if (turn->error.size) complain_of_error(self, rule);
    sk_left_alarms_find(look, rule);
    sk_look_end(look, rule);
    if (sk_rule_keeps_truth(rule, space->env->level))
        (void)sk_findings_add(&self->findings, keyspace, &(sk_finding){true, .kind = SK_FOUND_JUDGED});
    if (look->next_ms != SK_RULE_NEVER)
        turn->survey_at = sk_earlier(
            turn->survey_at, space->env->now + sk_min(sk_minus(look->next_ms, look->wall_ms), SLEEP_MAX_MS) * SK_MS);
    self->has_away_devices |= rule->watches == SK_RULE_DEVICES && has_rows(space, rule, SK_RULE_ROW_UNKNOWN);
}

// True: the look has ended.
static bool look_further(sk_rule_watcher *self, const sk_space *space, const sk_rule *rule, sk_health_finder *health)
{
    const sk_keyspace *keyspace = sk_keyspace_of(space->machine);
    sk_watched_rule *turn = self->turn;
    if (rule->watches == SK_RULE_HEALTH) {
        turn->has_found_health = health->find(health, keyspace, &self->findings);
        if (turn->has_found_health) sk_findings_end(&self->findings, keyspace, SK_FOUND_CONDITION);
        else sk_findings_clear(&self->findings);
        sk_look_needs(&self->look, SK_SURVEY_SOON);
        return true;
    }
    sk_look_resume(&self->look, rule);
    enum sk_rule_query_state state = turn->query                        ? look_at_query(self, rule)
                                     : sk_look_slice(&self->look, rule) ? SK_QUERY_ENDED
                                                                        : SK_QUERY_GOES_ON;
    self->resumes = state == SK_QUERY_WAITS ? space->env->now + disk_pause : 0;
    if (state == SK_QUERY_ENDED && self->look.is_survey) end_survey(self, space, rule);
    if (state != SK_QUERY_FAILED) return state == SK_QUERY_ENDED;
    sk_rule_query_give_up(turn->query);
    sk_findings_clear(&self->findings); // its alarms stay as they are
    turn->has_inputs = false;
    complain_of_error(self, rule);
    return true;
}

// True: there is something to tell.
static bool take_turn(sk_rule_watcher *self, sk_space *space, const sk_rule *rule, sk_health_finder *health,
                      sk_buffer *argument)
{
    sk_watched_rule *turn = self->turn;
    if (!self->look.space && !begin_look(self, space, rule)) {
        end_turn(self);
        return false;
    }
    if (!self->is_telling) {
        bool has_ended = look_further(self, space, rule, health);
        if (turn->query) count_query(self, has_ended, space->env->now);
        if (!has_ended || !self->turn) return false;
        self->is_telling = true;
        turn->rests_until = space->env->now + (space->env->now - self->began); // for as long as it took
    }
    if (sk_findings_write(&self->findings, sk_keyspace_of(space->machine), rule->name, sk_buffer_slice(&turn->error),
                          argument))
        return true;
    turn->has_told_health |= turn->has_found_health;
    // Only a survey takes these back, and an output may be waiting for that.
    if (turn->query && sk_rule_keeps_truth(rule, space->env->level) &&
        (has_rows(space, rule, SK_RULE_ROW_STALE) || has_rows(space, rule, SK_RULE_ROW_UNSEEN)))
        sk_look_needs(&self->look, self->look.is_survey ? SK_SURVEY_SOON : SK_SURVEY_NOW);
    want_survey(turn, self->look.needs);
    if (is_polled(turn) && self->look.needs == SK_SURVEY_NOW && !self->look.is_survey)
        turn->survey_at = space->env->now;
    if (self->findings.has_told) sk_rule_watcher_follow_step(self, turn->id, space->env->now);
    end_turn(self);
    return false;
}

bool sk_rule_watcher_work(sk_rule_watcher *self, sk_space *space, sk_health_finder *health, sk_buffer *argument,
                          uint32_t *user)
{
    const sk_keyspace *keyspace = sk_keyspace_of(space->machine);
    sk_ns now = space->env->now;
    sk_rule rule;
    if (!can_look(self, space) || (self->turn && self->turn->query && sk_rule_query_loses_space(self->turn->query)))
        give_up_turn(self, now);
    if (!can_look(self, space) || self->resumes > now || !self->rules.tree.count) return false;
    for (size_t i = 0; i < TURNS_OF_CALL && (self->turn || self->due <= now); i++) {
        if (!self->turn) self->turn = find_earliest(self);
        bool was_packed = self->turn->inputs.packed.size;
        if (was_packed) unpack(self, space, self->turn);
        set_share(self->turn, SK_POOL_READY, 0);
        sk_slice name = name_of(self->turn);
        if (self->turn->digest != digest_of(keyspace, name) || !sk_rule_get(keyspace, name, &rule)) {
            list_rules(self, keyspace);
            return false;
        }
        *user = rule.user;
        if (take_turn(self, space, &rule, health, argument)) return true;
        make_room(self->budget, now);
        if (self->turn || was_packed || rule.watches == SK_RULE_HEALTH) break; // most other looks take only a moment
    }
    return false;
}

sk_ns sk_rule_watcher_deadline(const sk_rule_watcher *self, const sk_space *space)
{
    if (self->turn) return self->resumes;
    return can_look(self, space) && self->rules.tree.count ? self->wakes : SK_NEVER;
}
