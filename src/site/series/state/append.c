#include "site/series/state/append.h"

#include "base/level.h"
#include "base/list.h"
#include "base/text.h"
#include "base/words.h"
#include "redis/keyspace/site_time.h"
#include "redis/table.h"
#include "site/series/format/origin.h"
#include "site/series/state/absences.h"
#include "site/series/state/balance.h"
#include "site/series/state/copies.h"
#include "site/series/state/deleted.h"
#include "site/series/state/describe.h"
#include "site/series/state/downsample.h"
#include "site/series/state/ending.h"
#include "site/series/state/forecast_null.h"
#include "site/series/state/free_time.h"
#include "site/series/state/gap_transfer.h"
#include "site/series/state/opening.h"
#include "site/series/state/original.h"
#include "site/series/state/overwritten.h"
#include "site/series/state/receipts.h"
#include "site/series/state/repeated_hour.h"
#include "site/series/state/restamp.h"
#include "site/series/state/senders.h"
#include "site/series/state/share.h"
#include "site/series/state/stamps.h"

typedef struct appending {
    sk_command_call *call;
    sk_ingested all;
    const char *obstacle; // the first error that is about room or a key's type
    sk_free_times times;
    sk_outage outage;
    uint64_t movable_ms;
    bool is_rationed, is_linked;
    sk_series_writes writes; // last, and not zeroed
} appending;

// ---- What a batch says of its series ----

static const char *open_for_batch(const sk_command_call *call, sk_series_writes *writes, sk_slice key,
                                  const sk_batch_head *head)
{
    enum sk_found found = sk_series_open(writes, key);
    sk_series *series = &writes->writer.series;
    if (found == SK_FOUND && sk_batch_changes_retention(head, series->settings.retention_ms, series->newest.time)) {
        if (writes->level >= SK_LEVEL_5) {
            sk_series_close(writes);
            sk_series_note_link(writes->keyspace, key, head, writes->wall_ms);
            sk_series_open(writes, key);
        }
        series->settings.retention_ms = head->retention_ms;
        writes->writer.spares = false; // as after TS.ALTER: the user has moved the horizon, not a clock
        writes->altered = true;
    }
    if (found != SK_ABSENT) return found == SK_WRONG ? SK_ERR_WRONGTYPE : NULL;
    sk_series_options options = {.settings = {.retention_ms = head->retention_ms}};
    const char *error = sk_batch_labels(head, key, &options.labels);
    options.writer = head->writer;
    if (!error) error = sk_series_open_or_create(call, writes, key, &options);
    if (!error && writes->level >= SK_LEVEL_5) {
        sk_ending_renew(writes->keyspace, series, writes->wall_ms);
        writes->altered = true;
    }
    sk_buffer_deinit(&options.labels);
    return error;
}

// Gives a copy's batch the mark of origin.h, in `room`. Without a site's name, its devices count as this site's.
static void mark_copy(sk_batch_head *head, sk_buffer *room)
{
    if (!sk_labels_get(head->labels, sk_slice_text("site"), &(sk_slice){0}) || sk_labels_are_of_copy(head->labels))
        return;
    sk_buffer_set(room, head->labels);
    sk_labels_add(room, sk_slice_text(SK_COPY_LABEL), sk_slice_text(SK_COPY_MARK));
    if (!sk_labels_check(sk_buffer_slice(room))) head->labels = sk_buffer_slice(room);
}

// A sender that brings its own mark thereby claims the series (connectors/uplink/ingest.h).
static bool have_other_marks(sk_slice stored, sk_slice given)
{
    sk_slice name = sk_slice_text(SK_COPY_LABEL), plain = sk_slice_text(SK_COPY_MARK), old, new;
    if (!sk_labels_get(stored, name, &old) || !sk_labels_get(given, name, &new)) return false;
    return !sk_slice_equal(sk_text_begins(old, plain) ? plain : old, new);
}

// Returns the batch's words.
static sk_slice describe_by_batch(sk_series_writes *writes, const sk_batch_head *head)
{
    // A copy's batch tells all that its original has, so without a description it takes the last one back.
    if (!head->description.size && !(head->is_copy && writes->writer.series.description.size)) return (sk_slice){0};
    sk_description given = sk_description_of(head->description);
    sk_description_change change = sk_description_change_to(&given);
    change.has[SK_FIELD_BEGAN] = change.texts[SK_FIELD_BEGAN].size; // an uplink tells it once
    change.has[SK_FIELD_RELABELLED] = head->is_copy || change.texts[SK_FIELD_RELABELLED].size;
    change.has[SK_FIELD_FORECAST] = head->is_copy || change.texts[SK_FIELD_FORECAST].size; // a link cannot say it
    change.has[SK_FIELD_DELETED] = false; // likewise told once, and added to what is known
    sk_series_describe_as(writes, SK_AUTHOR_WRITER, &change);
    sk_deleted_hear(writes, change.texts[SK_FIELD_DELETED]);
    return given.words;
}

// Replaces the number that a word has in its batch by the one that it has in the series.
static const char *renumber(sk_series_writes *writes, sk_slice words, sk_sample *sample)
{
    sk_slice word;
    if (!sk_state_word(words, sample->value, &word)) return SK_ERR_BAD_BATCH;
    sk_buffer stored = {0};
    sk_buffer_set(&stored, writes->writer.series.description);
    const char *error = sk_description_take_word(&stored, word, &sample->value);
    sk_series_describe(writes, sk_buffer_slice(&stored));
    sk_keyspace_pace(writes->keyspace, 1 + (words.size + stored.size) / 64);
    sk_buffer_deinit(&stored);
    return error;
}

// A batch without samples numbers all its words in their order, so that a copy of a state gets the original's numbers.
static const char *take_words(sk_series_writes *writes, sk_slice words)
{
    const char *error = NULL;
    for (unsigned number = 0; !error && sk_state_word(words, number, &(sk_slice){0}); number++)
        error = renumber(writes, words, &(sk_sample){.value = number});
    return error;
}

// `unread_ms`: see batch.h. A time that does not follow the newest sample may be a stuck clock's, so the arrival counts.
static void tell(sk_series_writes *writes, sk_slice key, enum sk_series_event_kind kind, uint64_t unread_ms)
{
    sk_series series;
    sk_series_close(writes);
    sk_series_store store = sk_series_store_of(writes->keyspace);
    sk_series_event event = {kind, key, &series, .wall_ms = writes->wall_ms, .level = writes->level};
    if (!sk_series_get(&store, key, &series)) return;
    // A branch's word about a copy is out of date once a later sample has come.
    if (unread_ms && unread_ms <= series.newest.time && sk_labels_are_of_copy(series.labels)) return;
    if (unread_ms <= series.newest.time || unread_ms > writes->wall_ms) unread_ms = writes->wall_ms;
    if (kind == SK_SERIES_UNREADABLE && writes->level >= SK_LEVEL_6) {
        sk_absence_begin_unread(writes->keyspace, key, &series, (int64_t)unread_ms);
        sk_restamp_note_unread(writes->keyspace, key);
    }
    sk_series_tell(writes->keyspace, &event);
}

// A claim shows that its site and its uplink are there. After an absence the claim appears anew, so that the rules look
// again. Any other batch of a copy shows which uplink sends that.
static void hear_sender(sk_series_writes *writes, sk_slice key, const sk_batch_head *head)
{
    sk_keyspace *keyspace = writes->keyspace;
    sk_slice site;
    sk_uplink_progress progress;
    if (!sk_labels_get(head->labels, sk_slice_text("site"), &site)) return;
    bool has_progress = sk_uplink_progress_read(head->progress, &progress);
    uint64_t epoch = has_progress ? progress.epoch : 0;
    sk_series_close(writes);
    if (!sk_labels_are_of_copy(head->labels)) {
        if (sk_sender_note(keyspace, key, site, epoch, writes->wall_ms)) keyspace->keeps_journal = false;
        return;
    }
    if (has_progress) sk_receipt_renew(keyspace, key, site, &progress, writes->wall_ms);
    bool was_overdue = sk_sender_hear(keyspace, site, epoch, writes->wall_ms);
    was_overdue |= sk_absence_hear_site(keyspace, site, (int64_t)writes->wall_ms);
    if (was_overdue) tell(writes, key, SK_SERIES_APPEARED, 0);
}

static bool reserve_takes(sk_series_writes *writes, sk_slice key)
{
    sk_series_close(writes); // so that its key can be looked at
    return sk_series_reserve_takes(writes->keyspace, key, 0);
}

// ---- Samples ----

static bool is_for_room(const char *error)
{
    return !strncmp(error, "OOM", 3);
}

static void note(appending *in, size_t index, const sk_batch *batch, size_t refused, const char *error)
{
    sk_ingested_note(&in->all, index, batch->count, refused, error);
    if (!error || in->obstacle) return;
    if (is_for_room(error)) in->obstacle = SK_ERR_OOM;
    if (!strncmp(error, "WRONGTYPE", 9)) in->obstacle = SK_ERR_WRONGTYPE;
}

// Returns NULL, or why the open series has refused the sample.
static const char *append_sample(appending *in, const sk_batch_head *head, sk_slice words, sk_sample sample)
{
    sk_series_writer *writer = &in->writes.writer;
    if (head->twin.other_ms) sample.time = sk_repeated_hour_choose(writer, head->twin, sample);
    sk_placed placed = {sample.time, .source = head->timing.step_ms ? SK_TIME_STAMPED : SK_TIME_BROUGHT};
    if ((in->outage.kind || head->timing.basis) && head->timing.step_ms)
        placed = sk_restamp_arrival(&in->outage, writer, sample.time, head->timing.basis);
    if (placed.has_own_clock) writer->has_arrival_times = false;
    sample.time = placed.time = sk_free_time(&in->times, writer, placed.time);
    const char *refusal = words.size ? renumber(&in->writes, words, &sample) : NULL;
    if (refusal || (head->stamp.time_ms && !sk_stamp_admit(writer, head->stamp, sample))) return refusal;
    if (sample.time < in->outage.dark.from_ms && !head->timing.step_ms && !head->is_history)
        sk_overwritten_keep(&in->outage, writer, sample);
    bool may_replace = sample.time <= writer->series.newest.time;
    refusal = sk_series_writer_put(writer, sample, SK_DUPLICATES_LAST);
    if (may_replace && words.size && !refusal) sk_deleted_replace(&in->writes, sample.time); // as a sender's TS.ADD
    if ((sample.time >= in->movable_ms || placed.source == SK_TIME_SURE || placed.lead_ms) && !refusal)
        sk_restamp_note(writer, placed);
    return refusal;
}

static const char *open_batch(appending *in, sk_slice key, sk_batch_head *head)
{
    if (!head->is_copy) return open_for_batch(in->call, &in->writes, key, head);
    sk_buffer marked = {0};
    sk_slice given = head->labels;
    mark_copy(head, &marked);
    const char *error = open_for_batch(in->call, &in->writes, key, head);
    if (!error && have_other_marks(in->writes.writer.series.labels, head->labels))
        error = "OTHERSITE another site has sent this series";
    if (!error) sk_copy_follow_labels(&in->writes, head->labels);
    head->labels = given;
    sk_buffer_deinit(&marked);
    return error;
}

static bool is_about_other_time(sk_series_writes *writes, sk_slice key, const sk_batch_head *unreadable)
{
    enum { AHEAD_MS = 1000 };
    sk_series series;
    sk_series_close(writes);
    sk_series_store store = sk_series_store_of(writes->keyspace);
    if (!sk_series_get(&store, key, &series)) return false;
    if (sk_is_slot_left_out(&series, unreadable, writes->wall_ms)) return true;
    // A null that has waited is out of date once a later reading is stored. The times of a burst run a little ahead.
    return unreadable->timing.step_ms && unreadable->unread_ms &&
           unreadable->unread_ms + AHEAD_MS < series.newest.time && series.newest.time <= writes->wall_ms;
}

static void note_nesting(sk_series *series, uint8_t nesting)
{
    series->had_other_nesting = nesting && series->nesting && (series->had_other_nesting || series->nesting != nesting);
    series->nesting = nesting;
}

static void append_batch(appending *in, size_t index, sk_slice key, sk_batch *batch)
{
    sk_series_writes *writes = &in->writes;
    sk_batch_head *head = &batch->head;
    if (head->is_unreadable && head->is_history && head->unread_ms) {
        sk_series_close(writes);
        if (sk_gap_import(writes->keyspace, key, head->unread_ms))
            tell(writes, key, SK_SERIES_UNREADABLE, head->unread_ms);
        return;
    }
    if (head->is_unreadable) {
        if (is_about_other_time(writes, key, head)) return;
        tell(writes, key, SK_SERIES_UNREADABLE, head->unread_ms);
        sk_stamp_note_gap(writes->keyspace, key);
        return;
    }
    if (in->is_rationed && !reserve_takes(writes, key)) {
        note(in, index, batch, batch->count, SK_ERR_RATIONED);
        return;
    }
    const char *first = open_batch(in, key, head);
    if (!first && sk_twin_is_far_ahead(head->twin) && !sk_description_is_forecast(writes->writer.series.description))
        head->twin = (sk_batch_twin){0};
    if (head->twin.other_ms) head->timing = (sk_batch_timing){0}; // either time is the device's own
    sk_free_times_next_batch(&in->times, head->timing);
    if (first) {
        note(in, index, batch, batch->count, first);
        return;
    }
    sk_slice words = describe_by_batch(writes, head);
    if (words.size && !batch->count) first = take_words(writes, words);
    if (head->is_history) sk_downsample_hold(writes);
    writes->writer.is_history = head->is_history;
    writes->writer.is_linked = in->is_linked;
    writes->writer.has_arrival_times |= head->timing.step_ms != 0;
    size_t refused = 0;
    for (sk_sample sample; sk_batch_next(batch, &sample); sk_keyspace_pace(writes->keyspace, 1)) {
        const char *refusal = append_sample(in, head, words, sample);
        if (refusal && !refused++) first = refusal;
    }
    if (in->is_linked && refused < batch->count) note_nesting(&writes->writer.series, head->nesting);
    if (head->is_history && writes->writer.downsampled.resolutions.count) {
        const char *reason = NULL;
        refused += sk_series_writer_backfill(&writes->writer, &reason);
        first = first ? first : reason;
        writes->altered = true;
    }
    if (head->is_copy) hear_sender(writes, key, head);
    note(in, index, batch, refused, first);
}

bool sk_appends_begin(sk_keyspace *keyspace)
{
    bool is_outermost = !keyspace->is_appending;
    keyspace->is_appending = true;
    return is_outermost;
}

void sk_appends_end(sk_keyspace *keyspace)
{
    keyspace->is_appending = false;
    sk_series_settle(keyspace);
}

// False: the batches are not taken, and the error has been replied.
static bool append(appending *in, sk_command_call *call, bool is_linked)
{
    sk_keyspace *keyspace = call->keyspace;
    if (!sk_call_has_batches(call)) return false;
    memset(in, 0, offsetof(appending, writes));
    in->call = call;
    in->is_linked = is_linked;
    in->is_rationed =
        sk_series_is_rationed(keyspace, call->context, &(sk_request){call->command, call->argc, call->argv});
    in->outage = sk_outage_latest(keyspace);
    sk_series_begin(&in->writes, keyspace, call->context);
    in->movable_ms = sk_time_movable_from(keyspace, &in->outage, in->writes.wall_ms);
    bool is_outermost = sk_appends_begin(keyspace);
    sk_batch_list list;
    sk_slice writer = list.head = (sk_slice){0};
    for (size_t i = 1; i < call->argc; i += 2) {
        sk_batch_list_open(&list, call->argv[i + 1]);
        if (i == 1) writer = list.batch.head.writer;
        list.batch.head.writer = writer;
        // Each series settles these for itself, and the next batch may share the head.
        sk_batch_twin twin = list.batch.head.twin;
        sk_batch_timing timing = list.batch.head.timing;
        if (!list.batch.head.is_rename) append_batch(in, i / 2, call->argv[i], &list.batch);
        else if (i == 1 && call->argc == 5) sk_copy_follow_key(&in->writes, call->argv[1], call->argv[3]);
        list.batch.head.twin = twin;
        list.batch.head.timing = timing;
    }
    sk_series_close(&in->writes);
    if (is_outermost) sk_appends_end(keyspace);
    return true;
}

// ---- Its two callers ----

void sk_run_ts_ingest(sk_command_call *call)
{
    appending in;
    if (append(&in, call, false)) sk_ingested_reply(&in.all, &call->reply);
}

typedef struct own_call {
    sk_command_call call;
    enum sk_appended result;
} own_call;

static void run_own(sk_command_call *call)
{
    enum sk_appended *result = &SK_CONTAINER(call, own_call, call)->result;
    appending in;
    if (!append(&in, call, true) || !in.all.troubles) return;
    *result = in.obstacle && is_for_room(in.obstacle) ? SK_APPENDED_NO_ROOM : SK_APPENDED_NOT_ALL;
    sk_ingested_reply(&in.all, &call->reply);
}

enum sk_appended sk_series_append(sk_keyspace *keyspace, const sk_command_context *context, const sk_request *ingest,
                                  sk_buffer *why)
{
    own_call own = {{.keyspace = keyspace,
                     .context = context,
                     .command = ingest->command,
                     .argc = ingest->argc,
                     .argv = ingest->argv,
                     .reply = {.out = why, .resp = 2}},
                    SK_APPENDED_ALL};
    sk_buffer_clear(why);
    sk_keyspace_apply_call(&own.call, run_own);
    if (own.result != SK_APPENDED_ALL || !why->size) return own.result;
    // It was refused whole, by checks that other commands share.
    sk_slice error = sk_buffer_slice(why);
    if (sk_text_begins(error, sk_slice_text("-OOM"))) return SK_APPENDED_NO_ROOM;
    return sk_text_begins(error, sk_slice_text("-" SK_ERR_BAD_BATCH)) ? SK_APPENDED_UNKNOWN : SK_APPENDED_NOT_ALL;
}
