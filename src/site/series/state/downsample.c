#include "site/series/state/downsample.h"

#include "base/numbers.h"
#include "base/words.h"
#include "site/series/state/index.h"
#include "site/series/state/policy_loss.h"
#include "site/series/state/table.h"
#include "site/series/state/tiers.h"
#include "base/level.h"
#include "site/series/state/migration.h"
#include "site/series/state/views.h"
#include "site/series/state/retention.h"

// These decide outcomes.
enum { TASK_WORK = 1024, SCANNED_AT_ONCE = 16, ROWS_PASSED_MAX = 128, DUE_MAX = 64 };
enum { HOLD_MS = 12 * 3600 * 1000, HOLD_RENEWED_MS = 10 * 60 * 1000, CLOCK_SIZE = 8 };

static bool get_series(const sk_keyspace *keyspace, sk_slice key, sk_series *out)
{
    sk_series_store store = sk_series_store_of(keyspace);
    return sk_series_get(&store, key, out);
}

static size_t tiers_of(const sk_keyspace *keyspace, sk_slice key, const sk_series *raw, sk_tier *out)
{
    sk_series_store store = sk_series_store_of(keyspace);
    return sk_series_tiers(&store, key, raw, out);
}

// Does a rule write to it?
static bool is_fed(const sk_keyspace *keyspace, sk_slice key, const sk_series *series)
{
    sk_series source;
    return series->source.size && get_series(keyspace, series->source, &source) &&
           sk_downsampling_find(&source, key, &(sk_downsampling){0});
}

// What the series is to keep.
static bool policy_for(sk_keyspace *keyspace, sk_slice key, const sk_series *series, sk_series_policy *out)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series_policy exception;
    if (!sk_series_policy_of(keyspace, key, series->labels, out)) return false;
    if (sk_series_policy_exception(keyspace, key, series->labels, out, &exception))
        sk_policy_extend(&store, key, series, out, &exception);
    return true;
}

static void ask_review(sk_keyspace *keyspace, sk_slice key, bool prunes, uint64_t wall_ms)
{
    sk_value old = {0};
    (void)sk_series_row_get(keyspace, SK_SERIES_ROW_REVIEW, key, &old);
    sk_series_row_put(keyspace, SK_SERIES_ROW_REVIEW, key, sk_slice_make("p", prunes || old.bytes.size),
                      wall_ms ? wall_ms : old.meta);
}

// ---- Commands and events ----

void sk_downsample_review(sk_keyspace *keyspace, sk_slice key, uint64_t wall_ms)
{
    ask_review(keyspace, key, false, wall_ms);
}

void sk_downsample_set(sk_keyspace *keyspace, const sk_series_policy *policy, bool prunes, uint64_t wall_ms)
{
    sk_slice name = sk_series_policy_name(policy);
    sk_series_policy_put(keyspace, policy);
    sk_series_row_remove(keyspace, SK_SERIES_ROW_SKIPPED, name);
    sk_series_row_put(keyspace, SK_SERIES_ROW_SCAN, name, sk_slice_make((uint8_t[]){prunes, false}, 2), wall_ms);
}

void sk_downsample_drop(sk_keyspace *keyspace, sk_slice name)
{
    sk_series_row_remove(keyspace, SK_SERIES_ROW_POLICY, name);
    sk_series_row_remove(keyspace, SK_SERIES_ROW_SKIPPED, name);
    sk_series_row_remove(keyspace, SK_SERIES_ROW_SCAN, name);
}

bool sk_downsample_uses_buckets(const sk_keyspace *keyspace)
{
    return sk_series_row_at(keyspace, SK_SERIES_ROW_BUCKETS, 0, &(sk_slice){0}, &(sk_value){0});
}

void sk_downsample_use_buckets(sk_keyspace *keyspace)
{
    if (sk_downsample_uses_buckets(keyspace)) return;
    sk_series_row_put(keyspace, SK_SERIES_ROW_BUCKETS, (sk_slice){0}, (sk_slice){0}, 0);
    sk_series_row_put(keyspace, SK_SERIES_ROW_SCAN, (sk_slice){0}, sk_slice_make((uint8_t[]){false, false}, 2), 0);
}

bool sk_downsample_is_filling(const sk_keyspace *keyspace, sk_slice name)
{
    sk_value row;
    return sk_series_row_get(keyspace, SK_SERIES_ROW_SCAN, name, &row) ||
           sk_series_row_get(keyspace, SK_SERIES_ROW_SCAN, (sk_slice){0}, &row) ||
           sk_series_row_at(keyspace, SK_SERIES_ROW_MIGRATE, 0, &(sk_slice){0}, &row) ||
           sk_series_row_at(keyspace, SK_SERIES_ROW_REVIEW, 0, &(sk_slice){0}, &row) || keyspace->index.due.count;
}

// An empty series is left alone: it may be about to become the destination of a TS.CREATERULE.
void sk_downsample_hear(sk_keyspace *keyspace, const sk_series_event *event)
{
    const sk_series *series = event->series;
    sk_tier tiers[SK_DOWNSAMPLINGS_MAX];
    bool drops = event->kind == SK_SERIES_DROPPING;
    // The tiers of a policy that was dropped are still written.
    if (series->settings.is_tier && event->level >= SK_LEVEL_5) sk_downsample_use_buckets(keyspace);
    if (!drops && event->kind != SK_SERIES_APPEARED && !event->are_first) return;
    if (series->settings.is_tier) {
        if (drops && series->source.size) ask_review(keyspace, series->source, false, 0);
        else if (series->source.size && event->kind == SK_SERIES_APPEARED && sk_downsample_uses_buckets(keyspace))
            sk_series_row_put(keyspace, SK_SERIES_ROW_MIGRATE, series->source, (sk_slice){0}, 0);
        return;
    }
    size_t count = event->kind == SK_SERIES_ADDED ? 0 : tiers_of(keyspace, event->key, series, tiers);
    if (!drops && (count || (series->stored && sk_series_policies_exist(keyspace))))
        ask_review(keyspace, event->key, false, 0);
    while (drops && count--) sk_series_row_put(keyspace, SK_SERIES_ROW_ORPHAN, tiers[count].key, (sk_slice){0}, 0);
}

// ---- Imports ----

static sk_slice release_name(sk_buffer *out, uint64_t clock_ms, sk_slice key)
{
    uint8_t room[CLOCK_SIZE];
    sk_buffer_clear(out);
    sk_buffer_append_slice(out, sk_time_key(room, clock_ms));
    sk_buffer_append_slice(out, key);
    return sk_buffer_slice(out);
}

// What is left of buckets whose other samples have gone goes too, or they might be calculated again from that rest.
static void take_horizon_back(sk_series_writer *writer)
{
    uint64_t needed = sk_series_needed_from(&writer->series, writer->series.horizon);
    if (writer->downsampled.resolutions.count) needed = sk_min(needed, writer->downsampled.resolutions.raw_from);
    size_t rule_count = writer->rule_count;
    writer->series.settings.retention_ms = writer->series.horizon = writer->series.spared_ms = 0;
    writer->spares = false;
    writer->rule_count = 0; // this makes no bucket stale
    if (needed) sk_series_writer_delete(writer, 0, needed - 1);
    writer->rule_count = rule_count;
}

static bool needs_tiers(const sk_series_writer *writer, const sk_series_policy *policy)
{
    sk_tier tiers[SK_DOWNSAMPLINGS_MAX];
    if (!sk_downsample_uses_buckets(writer->keyspace)) return true;
    for (size_t i = 0; i < policy->tier_count; i++) {
        if (!sk_view_field(policy->tiers[i].aggregator)) return true;
    }
    return !writer->downsampled.resolutions.migration &&
           tiers_of(writer->keyspace, writer->key, &writer->series, tiers);
}

void sk_downsample_hold(sk_series_writes *writes)
{
    sk_keyspace *keyspace = writes->keyspace;
    sk_series_writer *writer = &writes->writer;
    const sk_series *series = &writer->series;
    sk_series_policy policy;
    sk_value hold = {0};
    if (!sk_series_table(keyspace)->count || series->source.size) return;
    if (!policy_for(keyspace, writer->key, series, &policy) || !policy.retention_ms) return;
    if (!needs_tiers(writer, &policy)) return;
    bool is_held = sk_series_row_get(keyspace, SK_SERIES_ROW_HOLD, writer->key, &hold);
    if (series->settings.retention_ms == policy.retention_ms) {
        take_horizon_back(writer);
        writes->altered = true;
    } else if (!is_held && series->stored) {
        return; // it has a retention of its own
    }
    uint64_t until = keyspace->clock_ms + HOLD_MS;
    if (is_held && until < hold.meta + HOLD_RENEWED_MS) return;
    sk_buffer name = {0};
    sk_series_row_remove(keyspace, SK_SERIES_ROW_RELEASE, release_name(&name, hold.meta, writer->key));
    sk_series_row_put(keyspace, SK_SERIES_ROW_RELEASE, release_name(&name, until, writer->key), (sk_slice){0},
                      writes->wall_ms + HOLD_MS);
    sk_series_row_put(keyspace, SK_SERIES_ROW_HOLD, writer->key, (sk_slice){0}, until);
    sk_buffer_deinit(&name);
}

// ---- Reviewing a series ----

typedef struct review {
    sk_keyspace *keyspace;
    sk_slice key;
    uint64_t wall_ms;
    size_t count;
    sk_series raw; // these three as of the last look
    sk_tier tiers[SK_DOWNSAMPLINGS_MAX];
    sk_resolutions resolutions;
    sk_buffer name, former;
} review;

static bool look(review *self)
{
    if (!get_series(self->keyspace, self->key, &self->raw)) return false;
    sk_resolutions_read(self->raw.resolutions, &self->resolutions);
    self->count = tiers_of(self->keyspace, self->key, &self->raw, self->tiers);
    return true;
}

// Closing it also makes a series with stale buckets due.
static void set_retention(review *self, sk_slice key, uint64_t retention_ms)
{
    sk_series_writer writer;
    sk_series_writer_open(&writer, self->keyspace, key, 0);
    if (writer.series.settings.retention_ms != retention_ms) {
        writer.series.settings.retention_ms = retention_ms;
        writer.series.spared_ms = 0; // as after TS.ALTER
        writer.wall_ms = self->wall_ms;
        // A new tier is filled by deferred work, which moves no horizon.
        uint64_t latest = sk_min(self->raw.newest.time, self->wall_ms);
        if (!writer.series.stored && retention_ms) writer.series.horizon = sk_minus(latest, retention_ms);
    }
    sk_series_writer_close(&writer);
}

static void rename_tiers(review *self)
{
    for (size_t i = 0; i < self->count; i++) {
        const sk_tier *tier = &self->tiers[i];
        sk_slice name = sk_tier_key(&self->name, self->key, tier->aggregator, tier->bucket_ms);
        sk_value value;
        if (sk_keyspace_look(self->keyspace, name, &value) || !sk_keyspace_look(self->keyspace, tier->key, &value))
            continue;
        sk_buffer_clear(&self->former);
        sk_buffer_append_slice(&self->former, tier->key);
        sk_keyspace_put(self->keyspace, name, value);
        sk_keyspace_remove(self->keyspace, sk_buffer_slice(&self->former));
        sk_series_renamed(self->keyspace, sk_buffer_slice(&self->former), name);
        look(self);
    }
}

static bool is_alike(const sk_tier *tier, const sk_policy_tier *wanted)
{
    return tier->aggregator == wanted->aggregator && tier->bucket_ms == wanted->bucket_ms;
}

static void prune(review *self, const sk_series_policy *policy)
{
    for (const sk_tier *tier = self->tiers; tier < self->tiers + self->count; tier++) {
        bool is_named = self->resolutions.migration && sk_tier_has_moved(tier, &self->resolutions); // it goes anyway
        for (size_t i = 0; i < policy->tier_count; i++) is_named |= is_alike(tier, &policy->tiers[i]);
        if (!is_named) sk_keyspace_remove(self->keyspace, tier->key);
    }
}

// A tier that has lost its rule is taken up where it ends. False: its key is taken, or there are too many rules.
static bool add_tier(review *self, const sk_policy_tier *wanted)
{
    sk_keyspace *keyspace = self->keyspace;
    sk_slice name = sk_tier_key(&self->name, self->key, wanted->aggregator, wanted->bucket_ms);
    sk_series tier = {0};
    bool exists = sk_keyspace_look(keyspace, name, &(sk_value){0});
    if (exists && (!get_series(keyspace, name, &tier) || !tier.settings.is_tier)) return false;
    sk_downsampling rule = {.destination = name, .aggregator = wanted->aggregator, .duration = wanted->bucket_ms};
    sk_window stale = {tier.filled ? sk_bucket_of(tier.newest.time, rule.duration, 0).end : 0,
                       sk_bucket_of(self->raw.newest.time, rule.duration, 0).from};
    if (stale.from < stale.end) rule.stale = stale;
    rule.reached = rule.stale.from;
    if (!exists) (void)sk_series_create(keyspace, name, &(sk_series_settings){.is_tier = true}, (sk_slice){0});
    bool linked = !sk_series_add_downsampling(keyspace, self->key, &rule);
    if (linked) set_retention(self, name, wanted->retention_ms);
    else if (!exists) sk_keyspace_remove(keyspace, name);
    return linked;
}

// skein import brings a tier as an ordinary series with its rule. If key and rule are just the tier's, it is one.
static void adopt_tier(review *self, const sk_policy_tier *wanted)
{
    sk_slice name = sk_tier_key(&self->name, self->key, wanted->aggregator, wanted->bucket_ms);
    sk_series_store store = sk_series_store_of(self->keyspace);
    sk_series series;
    sk_downsampling rule;
    if (!sk_downsampling_find(&self->raw, name, &rule) || !sk_series_feeds(&store, self->key, name, &series)) return;
    if (series.settings.is_tier || series.labels.size || rule.aggregator != wanted->aggregator ||
        rule.duration != wanted->bucket_ms || rule.alignment)
        return;
    sk_series_writer writer;
    sk_series_writer_open(&writer, self->keyspace, name, 0);
    writer.series.settings.is_tier = true;
    sk_series_writer_close(&writer);
    look(self);
}

static bool give_tier(review *self, const sk_policy_tier *wanted)
{
    look(self);
    adopt_tier(self, wanted);
    for (const sk_tier *tier = self->tiers; tier < self->tiers + self->count; tier++) {
        if (!is_alike(tier, wanted)) continue;
        set_retention(self, tier->key, wanted->retention_ms);
        return true;
    }
    return (sk_view_field(wanted->aggregator) && sk_resolution_of(&self->resolutions, wanted->bucket_ms)) ||
           add_tier(self, wanted);
}

// Without a policy it only begins the migration.
static void give_resolutions(review *self, const sk_series_policy *policy, bool prunes)
{
    sk_series_writer writer;
    sk_resolutions *all = &writer.downsampled.resolutions;
    for (size_t i = 0; policy && i < policy->tier_count; i++) adopt_tier(self, &policy->tiers[i]);
    if (!policy && !self->count) return;
    sk_series_writer_open(&writer, self->keyspace, self->key, 0);
    sk_migration_begin(&writer.downsampled, self->key);
    if (!all->count) all->raw_from = sk_retention_kept(&writer.series);
    for (size_t i = 0; policy && i < policy->tier_count; i++) {
        if (!sk_resolution_of(all, policy->tiers[i].bucket_ms)) sk_resolutions_add(all, policy->tiers[i].bucket_ms);
    }
    for (size_t i = all->count; policy && i--;) {
        uint64_t retention_ms = all->list[i].retention_ms;
        sk_policy_apply_to_resolution(&all->list[i], policy, prunes);
        if (self->wall_ms && all->list[i].retention_ms != retention_ms)
            sk_downsampled_expire(&writer.downsampled, i, self->wall_ms, false);
        if (prunes && !sk_policy_names_width(policy, all->list[i].bucket_ms))
            sk_downsampled_prune(&writer.downsampled, i);
    }
    sk_series_writer_close(&writer);
    look(self);
}

static void apply_policy(review *self, const sk_series_policy *policy)
{
    sk_slice name = sk_series_policy_name(policy);
    sk_value row = {0};
    bool has_all = true;
    for (size_t i = 0; i < policy->tier_count; i++) has_all &= give_tier(self, &policy->tiers[i]);
    look(self);
    bool is_held = policy->retention_ms && sk_series_row_get(self->keyspace, SK_SERIES_ROW_HOLD, self->key, &row);
    bool sets = policy->sets_retention && has_all && !is_held;
    set_retention(self, self->key, sets ? policy->retention_ms : self->raw.settings.retention_ms);
    if (has_all) return;
    uint64_t skipped = sk_series_row_get(self->keyspace, SK_SERIES_ROW_SKIPPED, name, &row) ? row.meta : 0;
    sk_series_row_put(self->keyspace, SK_SERIES_ROW_SKIPPED, name, self->key, skipped + 1);
}

// An imported tier may come before its raw series, and must not lose its years to RAW meanwhile.
static bool follows_policy(sk_keyspace *keyspace, sk_slice key, const sk_series *series, sk_series_policy *out)
{
    return series->stored && !series->settings.is_tier && !sk_is_tier_key(key) && !is_fed(keyspace, key, series) &&
           policy_for(keyspace, key, series, out);
}

// A migration alone applies no policy, which would undo a retention that the series was given since.
static void review_series(sk_keyspace *keyspace, sk_slice key, bool only_migrates, bool prunes, uint64_t wall_ms)
{
    review self = {.keyspace = keyspace, .key = key, .wall_ms = wall_ms};
    sk_series_policy policy;
    if (!look(&self)) return;
    rename_tiers(&self);
    bool follows = !only_migrates && follows_policy(keyspace, key, &self.raw, &policy);
    if (follows) sk_policy_loss_keep(keyspace, key, &policy, prunes, wall_ms);
    if (sk_downsample_uses_buckets(keyspace)) give_resolutions(&self, follows ? &policy : NULL, prunes);
    if (follows) {
        if (prunes) prune(&self, &policy);
        apply_policy(&self, &policy);
    }
    sk_buffer_deinit(&self.name);
    sk_buffer_deinit(&self.former);
}

// ---- Tasks ----

bool sk_downsample_reaches(sk_keyspace *keyspace, sk_slice name, const sk_series_search *search, sk_series_policy *out,
                           bool *prunes)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series_policy exception;
    if (!follows_policy(keyspace, search->key, &search->series, out)) return false;
    if (sk_slice_equal(sk_series_policy_name(out), name)) return true;
    *prunes = false;
    return sk_series_policy_exception(keyspace, search->key, search->series.labels, out, &exception) &&
           sk_slice_equal(sk_series_policy_name(&exception), name) &&
           !sk_policy_shortens(&store, search->key, &search->series, out);
}

// `place`: whether to prune, whether it has begun, and the last key. Without a name it looks for tiers to migrate.
static void scan(sk_keyspace *keyspace, sk_slice name, sk_buffer *place, uint64_t wall_ms)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series_policy policy, given;
    sk_series_search search;
    sk_filter filter = {0};
    if (place->size < 2 || (name.size && (!sk_series_policy_get(keyspace, name, &policy) ||
                                          sk_series_policy_selector(name, &(sk_slice){0}, &filter))))
        return;
    sk_slice last = sk_text_after(sk_buffer_slice(place), 2);
    sk_series_search_begin(&search, &store, &filter, place->data[1] ? &last : NULL);
    size_t count = 0;
    for (; count < SCANNED_AT_ONCE && sk_series_search_next(&search); count++) {
        if (!name.size && search.matches && search.series.rules.size)
            sk_series_row_put(keyspace, SK_SERIES_ROW_MIGRATE, search.key, (sk_slice){0}, 0);
        bool prunes = place->data[0];
        if (!name.size || !search.matches || !sk_downsample_reaches(keyspace, name, &search, &given, &prunes)) continue;
        ask_review(keyspace, search.key, prunes, wall_ms);
        policy.found++;
    }
    keyspace->machine.work += search.work;
    if (name.size) sk_series_policy_put(keyspace, &policy);
    if (count < SCANNED_AT_ONCE) return;
    place->data[1] = true;
    place->size = 2;
    sk_buffer_append_slice(place, search.key);
    sk_series_row_put(keyspace, SK_SERIES_ROW_SCAN, name, sk_buffer_slice(place), wall_ms);
}

static void do_task(sk_keyspace *keyspace, enum sk_series_row_kind kind, sk_slice name, sk_buffer *bytes,
                    uint64_t wall_ms)
{
    sk_series tier;
    if (kind == SK_SERIES_ROW_REVIEW || kind == SK_SERIES_ROW_MIGRATE) {
        review_series(keyspace, name, kind == SK_SERIES_ROW_MIGRATE, bytes->size, wall_ms);
    } else if (kind == SK_SERIES_ROW_SCAN) {
        scan(keyspace, name, bytes, wall_ms);
    } else if (kind == SK_SERIES_ROW_RELEASE) {
        sk_series_row_remove(keyspace, SK_SERIES_ROW_HOLD, sk_text_after(name, CLOCK_SIZE));
        ask_review(keyspace, sk_text_after(name, CLOCK_SIZE), false, wall_ms);
    } else if (get_series(keyspace, name, &tier) && tier.settings.is_tier) {
        if (is_fed(keyspace, name, &tier)) ask_review(keyspace, tier.source, false, 0); // it was renamed
        else sk_keyspace_remove(keyspace, name);
    }
}

// Has a transaction locked the key, one that it is linked with, or one that a tier of it could get?
static bool is_locked(const sk_keyspace *keyspace, sk_slice key)
{
    const sk_tree *locked = &keyspace->metadata.tables[SK_TABLE_LOCKED];
    sk_slice next, linked[SK_DOWNSAMPLINGS_MAX + 1];
    if (!locked->count) return false;
    for (size_t i = sk_series_downsampling_keys(keyspace, key, linked); i--;) {
        if (sk_keyspace_is_locked(keyspace, linked[i])) return true;
    }
    return sk_tree_at(locked, sk_tree_rank(locked, key), &next, &(sk_value){0}) && sk_text_begins(next, key);
}

// A scan does not run ahead of the filling, so that it stops when the space is full. One that shortens retentions is
// how the user makes room, and may go a little further.
static bool may_scan(const sk_keyspace *keyspace, sk_slice name)
{
    sk_series_policy policy;
    uint64_t max = keyspace->limits.memory_max;
    if (keyspace->index.due.count >= DUE_MAX) return false;
    if (!name.size) return !sk_keyspace_is_full(keyspace, 0);
    if (!sk_keyspace_is_full(keyspace, 0) || !sk_series_policy_get(keyspace, name, &policy)) return true;
    return policy.retention_ms && (!policy.tier_count || sk_keyspace_bytes(keyspace) <= max + max / 8);
}

// The first row that need not wait for anything but the clock, and its time. UINT64_MAX: there is none.
static uint64_t next_task(const sk_keyspace *keyspace, sk_slice *row_name, sk_value *row)
{
    sk_tree_cursor cursor;
    sk_tree_seek_at(&cursor, sk_series_table(keyspace), 0);
    for (int i = 0; i < ROWS_PASSED_MAX && sk_tree_next(&cursor, row_name, row) && row_name->size; i++) {
        uint8_t kind = row_name->data[0];
        sk_slice name = sk_text_after(*row_name, 1);
        if (kind == SK_SERIES_ROW_RELEASE && name.size >= CLOCK_SIZE) return sk_time_of_key(name.data);
        if (kind >= SK_SERIES_ROW_RELEASE) break;
        if (kind == SK_SERIES_ROW_SCAN ? may_scan(keyspace, name) : !is_locked(keyspace, name)) return 0;
    }
    return UINT64_MAX;
}

uint64_t sk_downsample_deadline(const sk_keyspace *keyspace)
{
    uint64_t at = sk_series_table(keyspace)->count ? next_task(keyspace, &(sk_slice){0}, &(sk_value){0}) : UINT64_MAX;
    return at > keyspace->clock_ms ? at : keyspace->clock_ms;
}

void sk_downsample_advance(sk_keyspace *keyspace, uint64_t budget)
{
    sk_buffer name = {0}, bytes = {0};
    sk_slice row_name;
    for (sk_value row; budget >= TASK_WORK && next_task(keyspace, &row_name, &row) <= keyspace->clock_ms;
         budget -= TASK_WORK) {
        enum sk_series_row_kind kind = row_name.data[0];
        sk_buffer_clear(&name);
        sk_buffer_clear(&bytes);
        sk_buffer_append_slice(&name, sk_text_after(row_name, 1));
        sk_buffer_append_slice(&bytes, row.bytes);
        sk_series_row_remove(keyspace, kind, sk_buffer_slice(&name));
        do_task(keyspace, kind, sk_buffer_slice(&name), &bytes, row.meta);
        keyspace->machine.work += TASK_WORK / SK_SERIES_WORK_SAMPLES;
    }
    sk_buffer_deinit(&name);
    sk_buffer_deinit(&bytes);
}
