// TS.UNDO: brings series back from the trash (copies.h). A copy takes its series' place, and is given the samples that
// have come since.
#include "base/numbers.h"
#include "redis/arguments.h"
#include "redis/keyspace/collection.h"
#include "redis/part.h"
#include "redis/table.h"
#include "resp/pairs.h"
#include "site/series/format/description.h"
#include "site/series/state/absences.h"
#include "site/series/state/copies.h"
#include "site/series/state/events.h"
#include "site/series/state/overwritten.h"
#include "site/series/state/policy_changes.h"
#include "site/series/state/removed_boards.h"
#include "site/series/state/table.h"
#include "site/series/state/tiers.h"

enum { SERIES_AT_ONCE = 256, SAMPLES_AT_ONCE = 1000 * 1000 }; // decide outcomes

typedef struct undoing {
    sk_keyspace *keyspace;
    uint64_t id, wall_ms, samples;
    enum sk_deletion_cause cause;
    sk_window period; // that TS.DEL has taken
    bool forces;
    bool has_newer_policy;
    sk_slice key; // of the series at hand
    sk_series_note note;
} undoing;

// ---- Merging ----

// Makes an open branch a snapshot of another.
static void become(sk_branch *branch, sk_branch *other)
{
    memcpy(branch, other, offsetof(sk_branch, tree));
    for (uint32_t i = 0; i < SK_SERIES_TREES; i++) {
        sk_tree_garbage *garbage = branch->tree[i].garbage;
        sk_tree_drop(&branch->tree[i]);
        branch->tree[i] = sk_tree_snapshot(&other->tree[i]);
        branch->tree[i].garbage = garbage;
    }
}

// The present rules, and those of the copy whose destinations may come back too.
static void merge_rules(sk_branch *branch, const sk_series *copy, const sk_series *present)
{
    sk_buffer rules = {0};
    sk_downsampling rule;
    size_t count = 0;
    for (sk_slice rest = present->rules; sk_downsampling_next(&rest, &rule);) count++;
    sk_buffer_set(&rules, present->rules);
    for (sk_slice rest = copy->rules; count < SK_DOWNSAMPLINGS_MAX && sk_downsampling_next(&rest, &rule);) {
        if (present->source.size || sk_downsampling_find(present, rule.destination, &(sk_downsampling){0})) continue;
        sk_downsampling_write(&rules, &rule);
        count++;
    }
    sk_series_put_part(branch, SK_PART_RULES, sk_buffer_slice(&rules));
    sk_series_put_part(branch, SK_PART_SOURCE, present->source);
    sk_buffer_deinit(&rules);
}

// Another series may have numbered a state's words in another order. False: the state has too many.
static bool renumber(sk_slice words, sk_buffer *description, sk_sample *sample)
{
    sk_slice word;
    return !words.size || !sk_state_word(words, sample->value, &word) ||
           !sk_description_take_word(description, word, &sample->value);
}

static void replay(undoing *self, sk_series_writer *writer, sk_series present)
{
    sk_series_reader reader;
    const sk_sample *run;
    sk_buffer description = {0};
    bool is_another = self->note.has_left;
    sk_slice words = is_another ? sk_description_of(present.description).words : (sk_slice){0};
    sk_buffer_set(&description,
                  is_another && writer->series.description.size ? writer->series.description : present.description);
    present.horizon = 0;
    sk_series_reader_init(&reader, &present);
    writer->is_history = true;
    uint64_t from = self->note.changed_from;
    for (size_t count; (count = sk_series_read(&reader, from, SK_TIME_MAX, &run)); from = run[count - 1].time + 1) {
        for (size_t i = 0; i < count; i++) {
            sk_sample sample = run[i];
            if (renumber(words, &description, &sample)) (void)sk_series_writer_put(writer, sample, SK_DUPLICATES_LAST);
        }
        (void)sk_series_writer_backfill(writer, &(const char *){0});
        self->samples += count;
        sk_keyspace_pace(self->keyspace, count);
    }
    sk_series_writer_set_description(writer, sk_buffer_slice(&description));
    sk_buffer_deinit(&description);
}

// Rules and uplinks have heard of these samples before, but the buckets have not.
static void keep_quiet(sk_series_writer *writer)
{
    sk_series_event *late = &writer->late, *hidden = &writer->hidden;
    if (late->count) {
        if (hidden->count) late->from = hidden->from;
        *hidden = *late;
    }
    writer->added.count = late->count = 0;
}

// A gap that the removed series had left open ends with its successor's first reading.
static void join_gaps(const undoing *self, const sk_branch *copy, const sk_series *present)
{
    sk_series_reader reader;
    sk_sample next;
    if (!self->note.has_left || !self->note.unread.size) return;
    sk_series_reader_init(&reader, present);
    if (!sk_series_first_from(&reader, sk_series_newest_time(copy) + 1, &next)) next.time = 0;
    sk_absence_join_unread_row(self->keyspace, self->key, self->note.unread, next.time);
}

// A series that was made anew knows only of the forms that its sensor has sent since.
static void merge_nestings(sk_series *out, const sk_series *old, const sk_series *present)
{
    bool differ = old->nesting && present->nesting && old->nesting != present->nesting;
    // The note of RESTORE (series.h) says nothing once a link has shown the form.
    out->had_other_nesting = differ || (old->had_other_nesting && (old->nesting || !present->nesting)) ||
                             (present->had_other_nesting && (present->nesting || !old->nesting));
    out->nesting = present->nesting ? present->nesting : old->nesting;
}

// The key is never without its series, so its alarms go on.
static void merge(undoing *self, sk_branch *copy)
{
    sk_keyspace *keyspace = self->keyspace;
    sk_series old, present;
    sk_series_writer writer;
    sk_branch *before = sk_collection_open(keyspace, SK_TYPE_SERIES);
    sk_branch *branch = sk_collection_begin(keyspace, self->key, SK_TYPE_SERIES);
    become(before, branch);
    become(branch, copy);
    sk_series_view(copy, &old);
    sk_series_view(before, &present);
    branch->form = SK_SERIES_DUE; // either may have been
    // The index has these two of the present series.
    sk_series_put_part(branch, SK_PART_LABELS, present.labels);
    sk_series_put_part(branch, SK_PART_MAKER, sk_series_part(before, SK_PART_MAKER));
    merge_rules(branch, &old, &present);
    sk_collection_end(keyspace);

    sk_series_writer_open(&writer, keyspace, self->key, 0);
    if (!self->note.has_left) writer.series.settings = present.settings;
    writer.series.settings.retention_ms = old.settings.retention_ms;
    if (self->note.has_left && sk_retention_is_shorter(old.settings.retention_ms, present.settings.retention_ms))
        writer.series.settings.retention_ms = present.settings.retention_ms;
    writer.series.written_ms = old.written_ms ? present.written_ms : 0;
    merge_nestings(&writer.series, &old, &present);
    replay(self, &writer, present);
    keep_quiet(&writer);
    if (!sk_window_is_empty(self->period))
        sk_series_writer_note_return(&writer, self->period.from, self->period.end - 1);
    uint64_t returned_end = self->note.has_left ? old.newest.time + 1 : present.horizon;
    if (returned_end > old.horizon) writer.returned_end = returned_end;
    sk_series_writer_close(&writer);
    sk_branch_release(before);
}

// ---- One series ----

// Of a series that has lost nothing yet.
static void restore_settings(const undoing *self, const sk_resolutions *former)
{
    sk_series_writer writer;
    sk_series_writer_open(&writer, self->keyspace, self->key, 0);
    writer.series.settings.retention_ms = self->note.former_retention_ms;
    for (const sk_resolution *old = former->list; old < former->list + former->count; old++) {
        sk_resolution *one = sk_resolution_of(&writer.downsampled.resolutions, old->bucket_ms);
        if (one && sk_retention_is_shorter(one->retention_ms, old->retention_ms)) one->retention_ms = old->retention_ms;
    }
    sk_series_writer_close(&writer);
}

// A retention that was given after the slip is what the user meant. What it hides goes to the trash in its turn.
static void keep_correction(const undoing *self, uint64_t retention_ms)
{
    sk_series_writer writer;
    sk_series_note_retention(self->keyspace, self->key, retention_ms, self->wall_ms);
    sk_series_writer_open(&writer, self->keyspace, self->key, self->wall_ms);
    writer.series.settings.retention_ms = retention_ms;
    sk_series_writer_close(&writer);
}

static void put_back(const undoing *self, sk_branch *copy, uint64_t deadline)
{
    sk_series old;
    sk_value value = sk_branch_value(copy);
    value.tag = SK_TYPE_SERIES;
    value.meta = deadline;
    sk_series_view(copy, &old);
    sk_keyspace_put(self->keyspace, self->key, value);
    // Its policy would replace a retention that it was given for itself, which may be for ever.
    if (old.resolutions.size || old.settings.retention_ms || old.stored > 1)
        sk_series_row_remove(self->keyspace, SK_SERIES_ROW_REVIEW, self->key);
}

static bool would_refuse_samples(const sk_branch *copy, const sk_series *present)
{
    sk_series old;
    sk_series_view(copy, &old);
    return old.horizon > present->horizon && sk_series_count(present, present->horizon, old.horizon - 1);
}

// Was its policy given while it was in the trash?
static bool has_missed_policy(const undoing *self)
{
    sk_series_store store = sk_series_store_of(self->keyspace);
    sk_series series;
    sk_series_policy policy;
    sk_deletion change;
    return self->cause == SK_BY_REMOVAL && sk_series_get(&store, self->key, &series) &&
           sk_series_policy_of(self->keyspace, self->key, series.labels, &policy) &&
           sk_deletion_find_open(self->keyspace, SK_BY_POLICY, sk_series_policy_name(&policy), &change) &&
           change.id > self->id;
}

// NULL, or why it stays in the trash.
static const char *undo_one(undoing *self, const sk_trash_item *item)
{
    sk_keyspace *keyspace = self->keyspace;
    sk_value value, kept;
    sk_series present = {0};
    sk_resolutions former;
    self->note = sk_series_note_of(item);
    if (!sk_resolutions_read(self->note.former_resolutions, &former)) former.count = 0;
    uint64_t newest = sk_trash_copy_before(keyspace, self->key, UINT64_MAX, &kept);
    bool has_copy = newest == self->id, exists = sk_keyspace_look(keyspace, self->key, &value);
    if (newest > self->id) return "a later deletion has changed it: undo that first";
    if (sk_keyspace_is_locked(keyspace, self->key)) return "a transaction has locked it: try again";
    if (exists && !sk_is_series(&value)) return "its key has another type now: rename or delete that";
    if (exists) sk_series_view(sk_value_branch(&value), &present);
    if (has_copy && !self->forces && self->note.is_overtaken && present.resolutions.size)
        return "its buckets have taken data since that would be lost: export that, and use force";
    if (has_copy && exists && !self->forces && would_refuse_samples(sk_value_branch(&kept), &present))
        return "its key has older samples now, which would be lost: rename that series, or use force";

    uint64_t retention_ms = present.settings.retention_ms;
    sk_branch *copy = sk_collection_open(keyspace, SK_TYPE_SERIES);
    if (has_copy) become(copy, sk_value_branch(&kept));
    if (has_copy && exists) join_gaps(self, copy, &present);
    if (has_copy && !exists) {
        sk_absence_put_unread_row(keyspace, self->key, self->note.unread);
        put_back(self, copy, kept.meta);
    }
    sk_trash_remove(keyspace, self->id, SK_ITEM_SERIES, self->key, false);
    if (has_copy && exists) merge(self, copy);
    else if (exists) restore_settings(self, &former);
    sk_branch_release(copy);

    if (self->has_newer_policy || self->note.is_new || has_missed_policy(self))
        sk_downsample_review(keyspace, self->key, self->wall_ms);
    else if (exists && !self->note.has_left && retention_ms != self->note.given_retention_ms)
        keep_correction(self, retention_ms);
    return NULL;
}

// ---- The command ----

static bool parse(sk_command_call *call, undoing *self, int64_t *skipped)
{
    int64_t id;
    if (!sk_call_integer_in(call, 1, 1, INT64_MAX, &id)) return false;
    self->id = (uint64_t)id;
    for (size_t at = 2; at < call->argc; at++) {
        if (sk_call_is(call, at, "force")) self->forces = true;
        else if (!sk_call_option(call, at, "skip", 1)) return sk_call_fail(call, SK_ERR_SYNTAX);
        else if (!sk_call_integer_in(call, ++at, 0, INT32_MAX, skipped)) return false;
    }
    sk_deletion deletion;
    if (!sk_deletion_get(call->keyspace, self->id, &deletion)) return sk_call_fail(call, SK_ERR_NO_DELETION);
    if (deletion.copies && !sk_trash_can_return(call->keyspace, deletion.cost))
        return sk_call_fail(call, "OOM the space has no room for these series: raise its history-max or memory-max");
    self->cause = deletion.cause;
    self->period = sk_deletion_period(&deletion);
    return true;
}

// TS.UNDO id [SKIP count] [FORCE]. A series and its tiers come back in the same entry.
void sk_run_ts_undo(sk_command_call *call)
{
    undoing self = {.keyspace = call->keyspace,
                    .wall_ms = sk_call_wall_ms(call) > 0 ? (uint64_t)sk_call_wall_ms(call) : 0};
    int64_t skipped = 0;
    if (!parse(call, &self, &skipped)) return;
    if (self.cause == SK_BY_OLD_DATE) {
        sk_overwritten_undo(call, self.id, (uint64_t)skipped, self.forces);
        return;
    }
    if (self.cause == SK_BY_POLICY) self.has_newer_policy = !sk_policy_change_undo(call->keyspace, self.id);
    sk_deletion open;
    if (sk_deletion_find_open(call->keyspace, self.cause, (sk_slice){0}, &open) && open.id == self.id)
        sk_deletion_close(call->keyspace, self.cause, (sk_slice){0});
    sk_boards_bring_back(call->keyspace, self.id);
    sk_reply_map(&call->reply, 2);
    sk_reply_text(&call->reply, "skipped");
    size_t begin = call->reply.out->size, listed = 0;
    sk_buffer key = {0};
    sk_trash_item item;
    for (size_t i = 0; sk_trash_at(call->keyspace, self.id, SK_ITEM_SERIES, (uint64_t)skipped + listed, &item); i++) {
        bool has_done_enough = i >= SERIES_AT_ONCE || self.samples >= SAMPLES_AT_ONCE;
        if (has_done_enough && (!sk_is_tier_key(item.name) || i >= 2 * SERIES_AT_ONCE)) break;
        sk_buffer_set(&key, item.name);
        self.key = sk_buffer_slice(&key);
        const char *obstacle = undo_one(&self, &item);
        sk_keyspace_pace(call->keyspace, 32);
        if (!obstacle) continue;
        sk_reply_array(&call->reply, 2);
        sk_reply_bulk(&call->reply, self.key);
        sk_reply_text(&call->reply, obstacle);
        listed++;
    }
    sk_buffer_deinit(&key);
    uint64_t left = sk_minus(sk_deletion_count(call->keyspace, self.id, SK_ITEM_SERIES), (uint64_t)skipped + listed);
    SK_EACH_PART (part, NULL, hooks[SK_PART_series]) {
        const sk_series_hooks *hooks = part->hooks[SK_PART_series];
        if (!left && hooks->undo) listed += hooks->undo(call, self.id);
    }
    sk_reply_insert_head(&call->reply, begin, sk_reply_array, listed);
    sk_pair_integer(&call->reply, "left", left);
}
