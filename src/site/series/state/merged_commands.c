// The commands of series in a mergeable space (slices.h).
#include "base/level.h"
#include "base/numbers.h"
#include "base/wall_apart.h"
#include "resp/error_codes.h"
#include "site/series/state/read_commands.h"
#include "redis/keyspace/expiry.h"
#include "redis/mergespace/data.h"
#include "site/series/state/slices.h"
#include "site/series/state/free_time.h"
#include "site/series/state/gap_transfer.h"
#include "site/series/state/merged_gaps.h"
#include "site/series/state/options.h"
#include "site/series/state/record.h"
#include "redis/part.h"

// Versions of cards: settings that were asked for beat those that a first sample brings.
enum { VERSION_PLAIN = 0, VERSION_WITH_SAMPLE = 1 };
enum { COUNTED_EXACTLY_MAX = 256 * 1024, SLICE_OVERHEAD = 256, SLICE_WORK = 8 };
enum { SLICES_CHANGED_MAX = 16384, DEADLINE_GRAIN_MS = 10 * 60 * 1000 };

static sk_series_store store_of(const sk_command_call *call)
{
    return sk_slices_store(&call->mergespace->state, sk_merge_wall_ms(call));
}

static const char *find_card(sk_command_call *call, sk_slice key, sk_series_card *out)
{
    sk_value entry;
    enum sk_shown shown = sk_merge_find(call, key, &entry);
    if (shown == SK_SHOWN_SERIES) sk_series_card_read(&entry, out);
    return shown == SK_SHOWN_SERIES ? NULL : shown == SK_SHOWN_NOTHING ? SK_ERR_NO_SERIES : SK_ERR_WRONGTYPE;
}

static bool is_absent(sk_command_call *call, sk_slice key)
{
    return sk_merge_find(call, key, &(sk_value){0}) == SK_SHOWN_NOTHING;
}

static void set(sk_command_call *call, sk_slice key, sk_slice value, uint64_t deadline)
{
    sk_change_begin(&call->mergespace->writer, key);
    sk_change_set(&call->mergespace->writer, key, value, deadline);
}

static void put_card(sk_command_call *call, sk_slice key, const sk_series_card *card)
{
    sk_series_card_write(&call->mergespace->text, card);
    set(call, key, sk_buffer_slice(&call->mergespace->text), 0);
}

static uint64_t deadline_of(const sk_command_call *call, const sk_series_settings *settings, uint64_t last)
{
    uint64_t deadline = (last > sk_merge_wall_ms(call) ? last : sk_merge_wall_ms(call)) + settings->retention_ms + 1;
    return settings->retention_ms && deadline <= SK_TIME_MAX ? deadline : 0;
}

static const char *parse_options(sk_command_call *call, size_t first, sk_series_options *options)
{
    options->on_duplicate = options->settings.duplicates = SK_DUPLICATES_MAX;
    const char *error = sk_series_options_parse(call, first, options);
    if (error) return error;
    if (options->settings.duplicates == SK_DUPLICATES_MAX && options->on_duplicate == SK_DUPLICATES_MAX &&
        !options->settings.ignore_ms && options->settings.ignore_difference == 0)
        return NULL;
    return SK_ERR_ONLY_MAX ", and it has no IGNORE; use a space of PROTOCOL raft";
}

static sk_series_card card_of(const sk_series_options *options, uint64_t version)
{
    return (sk_series_card){version, {.settings = options->settings, .labels = sk_buffer_slice(&options->labels)}};
}

// The version rises by only one, so that what the owner has set meanwhile on another node wins.
static void describe_as_writer(sk_command_call *call, sk_slice key, const sk_description_change *change)
{
    sk_series_card card;
    if (sk_description_change_is_empty(change) || find_card(call, key, &card)) return;
    sk_buffer stored = {0};
    sk_buffer_set(&stored, card.series.description);
    sk_description_edit(&stored, SK_AUTHOR_WRITER, change);
    if (!sk_slice_equal(sk_buffer_slice(&stored), card.series.description)) {
        card.version++;
        card.series.description = sk_buffer_slice(&stored);
        put_card(call, key, &card);
    }
    sk_buffer_deinit(&stored);
}

// ---- Adding ----

// The samples that one command adds to one series after another.
typedef struct adder {
    sk_command_call *call;
    sk_slice key;
    bool is_open, changed;
    bool reminds;     // the card is written again, so that the series outlives a DEL that has not seen these samples
    sk_series series; // without its labels
    bool has_arrival_times;
    uint64_t unmarked_ms; // no mark is later than this, so a sample from then on voids nothing
    bool knows_gap;
    sk_open_gap gap;
    sk_sample mark; // to be written when the series is closed (merged_gaps.h); a time of 0: none
    size_t count;
    sk_sample tail[SK_CHUNK_SAMPLES_MAX + 1];
} adder;

static void id_of(const adder *self, uint64_t number, uint8_t id[SK_SLICE_ID_SIZE])
{
    sk_time_key(id, self->call->mergespace->state.self);
    sk_time_key(id + 8, number);
}

static void put_slice(adder *self, const uint8_t id[SK_SLICE_ID_SIZE], const sk_sample *samples, size_t count)
{
    sk_mergespace *space = self->call->mergespace;
    uint8_t value[SK_MARK_SIZE + SK_CHUNK_SIZE_MAX];
    memcpy(value, SK_MARK, SK_MARK_SIZE);
    size_t size = sk_chunk_encode(samples, count, !self->series.settings.uncompressed, value + SK_MARK_SIZE);
    set(self->call, sk_slice_key(&space->more, self->key, id), sk_slice_make(value, SK_MARK_SIZE + size),
        deadline_of(self->call, &self->series.settings, samples[count - 1].time));
    space->machine.work += SLICE_WORK + count / 8;
}

// Moves all of the tail but its newest sample to a slice. The stored tail keeps them until it is written, so a peer
// that has only a part of the command's changes lacks nothing.
static void pack(adder *self)
{
    sk_mergespace *space = self->call->mergespace;
    sk_series_store store = store_of(self->call);
    sk_sample old[SK_CHUNK_SAMPLES_MAX], merged[SK_CHUNK_SAMPLES_MAX];
    uint8_t id[SK_SLICE_ID_SIZE];
    size_t moved = self->count - 1, count = 0;
    if (sk_slices_roomy(&store, self->key, space->state.self, id))
        count = sk_slice_read(&store, sk_slice_key(&space->more, self->key, id), old);
    // A slice that retention has reached takes no more, or its old samples would stay with the new ones.
    if (!count || count + moved > SK_CHUNK_SAMPLES_MAX || old[0].time < self->series.horizon) {
        count = 0;
        id_of(self, sk_vector_get(&space->state.seen, space->state.self) + 1, id);
    }
    put_slice(self, id, merged, sk_samples_merge(old, count, self->tail, moved, merged));
    self->tail[0] = self->tail[moved];
    self->count = 1;
    self->reminds = true;
}

static void read_tail(adder *self, sk_slice name)
{
    sk_series_store store = store_of(self->call);
    uint8_t id[SK_SLICE_ID_SIZE];
    id_of(self, 0, id);
    store.clock_ms = 0; // a tail that has expired but is still there may have done so by a wrong clock
    self->count = sk_slice_read(&store, sk_slice_key(&self->call->mergespace->more, name, id), self->tail);
    self->key = name;
}

static void add_to_tail(adder *self, sk_sample sample)
{
    sk_sample merged[2];
    size_t at = sk_samples_find(self->tail, self->count, sample.time);
    if (at < self->count && self->tail[at].time == sample.time) {
        sk_samples_merge(&sample, 1, self->tail + at, 1, merged);
        sample = merged[0];
    } else {
        memmove(self->tail + at + 1, self->tail + at, (self->count++ - at) * sizeof sample);
    }
    self->tail[at] = sample;
    self->changed = true;
    if (self->count > SK_CHUNK_SAMPLES_MAX) pack(self);
}

static void write_tail(adder *self)
{
    uint8_t id[SK_SLICE_ID_SIZE];
    if (self->count > SK_TAIL_MAX) pack(self);
    id_of(self, 0, id);
    put_slice(self, id, self->tail, self->count);
}

static void write_mark(sk_command_call *call, sk_slice key, const sk_series *series, sk_sample mark)
{
    adder marks = {.call = call, .series = *series};
    sk_buffer name = {0};
    read_tail(&marks, sk_merged_marks_name(&name, key));
    add_to_tail(&marks, mark);
    write_tail(&marks);
    sk_buffer_deinit(&name);
}

static void close_series(adder *self)
{
    sk_series_card card;
    if (self->is_open && self->changed) {
        write_tail(self);
        if (self->reminds && !find_card(self->call, self->key, &card)) put_card(self->call, self->key, &card);
    }
    if (self->is_open && self->mark.time) write_mark(self->call, self->key, &self->series, self->mark);
    self->is_open = false;
}

// `created`: the card of a series that is absent; NULL: that is an error.
static const char *open_series(adder *self, sk_slice key, const sk_series_card *created)
{
    sk_command_call *call = self->call;
    if (self->is_open && sk_slice_equal(key, self->key)) return NULL;
    close_series(self);
    bool is_new = created && is_absent(call, key);
    if (is_new) put_card(call, key, created);
    sk_series_card card;
    const char *error = find_card(call, key, &card);
    if (error) return error;
    sk_series_store store = store_of(call);
    self->series = card.series;
    if (card.series.settings.retention_ms) sk_series_get(&store, key, &self->series);
    self->unmarked_ms = sk_series_may_have_gaps(&card.series) ? SK_TIME_MAX : 0;
    self->knows_gap = false;
    self->mark.time = 0;
    read_tail(self, key);
    self->is_open = true;
    self->changed = false;
    self->reminds = !self->count && !is_new;
    return NULL;
}

// Nearly all samples follow all marks, and the index tells that. Only another one makes us read the slices.
static void end_gap(adder *self, uint64_t time)
{
    if (time >= self->unmarked_ms) return;
    if (!self->knows_gap) {
        sk_series_store store = store_of(self->call);
        sk_series series;
        if (!sk_slices_reach(&store, sk_merged_marks_name(&self->call->mergespace->more, self->key), time + 1)) {
            self->unmarked_ms = time;
            return;
        }
        self->gap = sk_series_get(&store, self->key, &series) ? sk_merged_open_gap(&series) : (sk_open_gap){0};
        self->knows_gap = true;
    }
    (void)sk_merged_gap_void(&self->gap, time, self->has_arrival_times, sk_merge_wall_ms(self->call), &self->mark);
}

static const char *add(adder *self, sk_sample sample)
{
    if (sample.time < self->series.horizon) return SK_ERR_TOO_OLD;
    self->series.horizon = sk_slices_horizon(&self->series, sample.time, sk_merge_wall_ms(self->call));
    end_gap(self, sample.time);
    add_to_tail(self, sample);
    return NULL;
}

// While the clocks are apart, the site may take up a time before what this node has stamped by its own clock. The series
// then stays with that clock, so that its newest sample is the latest. Returns what to add to a time of arrival.
static uint64_t own_clock_lead_ms(const adder *self, uint64_t arrived_ms, uint64_t step_ms)
{
    uint64_t site_ms = sk_merge_wall_ms(self->call), own_ms = self->call->context->later_ms;
    if (!own_ms || !self->count || arrived_ms + SK_WALL_APART_MS < site_ms || arrived_ms > site_ms + SK_WALL_APART_MS)
        return 0;
    uint64_t newest_ms = self->tail[self->count - 1].time;
    if (newest_ms <= site_ms + SK_WALL_APART_MS || newest_ms > own_ms + SK_WALL_APART_MS) return 0;
    return (own_ms - site_ms) / step_ms * step_ms;
}

// `asked` is the time as the command has it.
static const char *add_as_asked(adder *self, sk_slice asked, sk_sample *sample)
{
    if (sk_slice_equal(asked, sk_slice_text("*"))) sample->time += own_clock_lead_ms(self, sample->time, 1);
    return add(self, *sample);
}

static void reply_time(sk_command_call *call, const char *error, uint64_t time)
{
    if (error) sk_reply_error(&call->reply, error);
    else sk_reply_integer(&call->reply, (int64_t)time);
}

void sk_merge_ts_add(sk_command_call *call)
{
    adder all = {.call = call};
    sk_series_options options = {0};
    sk_sample sample = {0};
    const char *error = sk_sample_of(call->argv[2], call->argv[3], (int64_t)sk_merge_wall_ms(call), &sample);
    if (!error) error = parse_options(call, 4, &options);
    sk_series_card card = card_of(&options, call->argc > 4 ? VERSION_WITH_SAMPLE : VERSION_PLAIN);
    if (!error) error = open_series(&all, call->argv[1], &card);
    if (!error) error = add_as_asked(&all, call->argv[2], &sample);
    close_series(&all);
    if (!error) describe_as_writer(call, call->argv[1], &options.description);
    reply_time(call, error, sample.time);
    sk_buffer_deinit(&options.labels);
}

void sk_merge_ts_madd(sk_command_call *call)
{
    adder all = {.call = call};
    if (!sk_call_has_triples(call)) return;
    sk_reply_array(&call->reply, call->argc / 3);
    for (size_t i = 1; i < call->argc; i += 3) {
        sk_sample sample = {0};
        const char *error =
            sk_sample_of(call->argv[i + 1], call->argv[i + 2], (int64_t)sk_merge_wall_ms(call), &sample);
        if (!error) error = open_series(&all, call->argv[i], NULL);
        if (!error) error = add_as_asked(&all, call->argv[i + 1], &sample);
        reply_time(call, error, sample.time);
    }
    close_series(&all);
}

static void follow_link(adder *all, sk_slice key, const sk_batch_head *head);

// The leader, whose times are sure, sends a message until all of it is stored. Each try could double a part that fits.
static bool must_wait_whole(sk_command_call *call)
{
    sk_batch batch;
    if (!sk_batch_open_head(&batch, call->argv[2]) || batch.head.timing.basis != SK_ARRIVAL_SURE) return false;
    for (size_t i = 1; i < call->argc; i += 2) {
        enum sk_shown shown = sk_merge_find(call, call->argv[i], &(sk_value){0});
        if (shown == SK_SHOWN_SERIES || shown == SK_SHOWN_NOTHING) continue;
        if (!sk_batch_open_head(&batch, call->argv[i + 1]) || !batch.head.is_unreadable) return true;
    }
    return false;
}

static void begin_gap(adder *all, sk_slice key, const sk_batch_head *head)
{
    sk_command_call *call = all->call;
    sk_series_card card;
    sk_series series;
    sk_sample mark;
    bool is_import = head->is_history && head->unread_ms;
    if (find_card(call, key, &card) || !(is_import || sk_series_may_have_gaps(&card.series))) return;
    close_series(all);
    sk_series_store store = store_of(call);
    if (!sk_series_get(&store, key, &series)) return;
    if (is_import ? sk_gap_import_mark(&series, head->unread_ms, &mark)
                  : sk_merged_gap_begin(&series, head, sk_merge_wall_ms(call), &mark))
        write_mark(call, key, &series, mark);
}

void sk_merge_ts_ingest(sk_command_call *call)
{
    adder all = {.call = call};
    sk_ingested ingested = {0};
    sk_free_times times = {0};
    sk_series_options options = {0};
    if (!sk_call_has_batches(call)) return;
    if (must_wait_whole(call)) {
        sk_reply_error(&call->reply, SK_ERR_WRONGTYPE);
        return;
    }
    for (size_t i = 1; i < call->argc; i += 2) {
        sk_batch batch;
        sk_batch_open(&batch, call->argv[i + 1]);
        if (batch.head.is_rename) continue; // this space renames nothing
        if (batch.head.is_unreadable && call->context->level >= SK_LEVEL_6) {
            begin_gap(&all, call->argv[i], &batch.head);
            continue;
        }
        if (batch.head.changed_ms) follow_link(&all, call->argv[i], &batch.head);
        options.settings.retention_ms = batch.head.retention_ms;
        const char *error =
            is_absent(call, call->argv[i]) ? sk_batch_labels(&batch.head, call->argv[i], &options.labels) : NULL;
        sk_series_card card = card_of(&options, VERSION_WITH_SAMPLE);
        sk_description given = sk_description_of(batch.head.description);
        if (given.words.size) error = SK_ERR_NO_WORDS ": use one of PROTOCOL raft";
        if (!error) error = open_series(&all, call->argv[i], &card);
        sk_description_change change = sk_description_change_to(&given);
        change.has[SK_FIELD_FORECAST] = change.texts[SK_FIELD_FORECAST].size; // a link cannot say it
        if (!error && batch.head.description.size) describe_as_writer(call, call->argv[i], &change);
        const char *first = error;
        size_t refused = error ? batch.count : 0;
        bool keeps_lead =
            !error && sk_twin_is_far_ahead(batch.head.twin) && sk_description_is_forecast(all.series.description);
        if (keeps_lead) batch.head.timing = (sk_batch_timing){0};
        sk_free_times_next_batch(&times, batch.head.timing);
        all.has_arrival_times = batch.head.timing.step_ms != 0;
        for (sk_sample sample; !error && sk_batch_next(&batch, &sample);) {
            sk_series_store store = store_of(call);
            if (keeps_lead) sample.time = sk_min(sample.time + (uint64_t)batch.head.twin.other_ms, SK_TIME_MAX);
            // A repeat is known by its time, so what may come again does not follow our clock.
            if (times.timing.step_ms && !times.timing.repeatable && times.timing.basis != SK_ARRIVAL_SURE)
                sample.time += own_clock_lead_ms(&all, sample.time, times.timing.step_ms);
            if (!sk_free_time_merged(&times, &store, all.key, all.tail, all.count, &sample)) {
                end_gap(&all, sample.time); // what came before this repeat has been repeated too
                continue;
            }
            if (times.timing.step_ms) all.series.horizon = 0; // a reading is kept, since our clock may be ahead
            const char *refusal = add(&all, sample);
            if (refusal && !refused++) first = refusal;
        }
        sk_ingested_note(&ingested, i / 2, batch.count, refused, first);
    }
    close_series(&all);
    sk_ingested_reply(&ingested, &call->reply);
    sk_buffer_deinit(&options.labels);
}

// ---- Settings, and the end of a series ----

static bool is_large(sk_command_call *call, sk_slice series)
{
    sk_slices_cursor cursor;
    size_t count = 0;
    sk_slices_begin(&cursor, &call->mergespace->state.derived[SK_DERIVED_SLICES], series);
    for (sk_slice_entry entry; count <= SLICES_CHANGED_MAX && sk_slices_next(&cursor, &entry);) count++;
    sk_slices_end(&cursor);
    return count > SLICES_CHANGED_MAX;
}

// Gives slices the deadlines of these settings; NULL: clears them. False: the budget is used up, the error has been
// replied, and the same command will go on from there. So that it knows the slices that are done, the deadlines of a
// large series are rounded up.
static bool change_named(sk_command_call *call, sk_slice series, const sk_series_settings *settings, size_t *budget)
{
    sk_mergespace *space = call->mergespace;
    uint64_t grain = settings && is_large(call, series) ? DEADLINE_GRAIN_MS : 1;
    sk_tree before = sk_tree_snapshot(&space->state.derived[SK_DERIVED_SLICES]);
    sk_slices_cursor cursor;
    bool whole = true;
    sk_slices_begin(&cursor, &before, series);
    for (sk_slice_entry entry; sk_slices_next(&cursor, &entry); space->machine.work++) {
        uint64_t deadline = settings ? (deadline_of(call, settings, entry.head.last) + grain - 1) / grain * grain : 0;
        if (deadline > SK_TIME_MAX) deadline = 0;
        if (sk_expired(entry.deadline, sk_merge_wall_ms(call)) || (grain > 1 && deadline == entry.deadline)) continue;
        whole = *budget > 0;
        if (!whole) break;
        --*budget;
        sk_slice key = sk_slice_key(&space->more, series, entry.id);
        if (settings) sk_change_expire(&space->writer, key, deadline);
        else sk_change_clear(&space->writer, key);
        space->machine.work += SLICE_WORK;
    }
    sk_slices_end(&cursor);
    sk_tree_drop(&before);
    if (!whole)
        sk_reply_errorf(&call->reply,
                        "ERR TSDB: partly done: in a mergeable space a command changes at most %d chunks of samples. "
                        "Repeat it until it succeeds",
                        SLICES_CHANGED_MAX);
    return whole;
}

// The marks come last, so that no gap ends before its samples have gone.
static bool change_slices(sk_command_call *call, sk_slice series, const sk_series_settings *settings, size_t *budget)
{
    sk_buffer name = {0};
    bool whole = change_named(call, series, settings, budget) &&
                 change_named(call, sk_merged_marks_name(&name, series), settings, budget);
    sk_buffer_deinit(&name);
    return whole;
}

// Takes a link's changed retention. A large series is left to TS.ALTER, which can be repeated until it is done.
static void follow_link(adder *all, sk_slice key, const sk_batch_head *head)
{
    sk_command_call *call = all->call;
    sk_series_card card;
    sk_series now;
    close_series(all);
    sk_series_store store = store_of(call);
    if (find_card(call, key, &card) || card.series.settings.retention_ms != head->former_retention_ms) return;
    sk_series_get(&store, key, &now);
    if (!sk_batch_changes_retention(head, now.settings.retention_ms, now.newest.time) || is_large(call, key)) return;
    uint64_t version = sk_merge_wall_ms(call) + VERSION_WITH_SAMPLE + 1;
    card.version = card.version < version ? version : card.version + 1;
    card.series.settings.retention_ms = head->retention_ms;
    card.series.horizon = now.horizon;
    put_card(call, key, &card);
    change_slices(call, key, &card.series.settings, &(size_t){SLICES_CHANGED_MAX});
}

bool sk_merge_clear_slices(sk_command_call *call)
{
    size_t budget = SLICES_CHANGED_MAX;
    for (size_t i = 1; i < call->argc && call->mergespace->state.hidden; i++) {
        if (!change_slices(call, call->argv[i], NULL, &budget)) return false;
    }
    return true;
}

// TS.CREATE and TS.ALTER.
void sk_merge_ts_create(sk_command_call *call)
{
    sk_series_store store = store_of(call);
    sk_series_card old = {0};
    sk_slice key = call->argv[1];
    bool creates = call->command->run == sk_run_ts_create;
    const char *error = !creates ? find_card(call, key, &old) : is_absent(call, key) ? NULL : SK_ERR_SERIES_EXISTS;
    if (!error && !creates) sk_series_get(&store, key, &old.series);
    sk_series_options options = {.settings = old.series.settings};
    if (!error) error = parse_options(call, 2, &options);
    if (error) {
        sk_reply_error(&call->reply, error);
    } else {
        uint64_t now = sk_merge_wall_ms(call) + VERSION_WITH_SAMPLE + 1;
        sk_series_card card = card_of(&options, old.version < now ? now : old.version + 1);
        card.series.horizon = old.series.horizon;
        if (!options.has_labels) card.series.labels = old.series.labels;
        sk_buffer description = {0};
        sk_buffer_set(&description, old.series.description);
        sk_description_edit(&description, creates ? SK_AUTHOR_WRITER : SK_AUTHOR_OWNER, &options.description);
        card.series.description = sk_buffer_slice(&description);
        put_card(call, key, &card);
        sk_buffer_deinit(&description);
        bool retimes = options.settings.retention_ms != old.series.settings.retention_ms ||
                       (options.has_retention && is_large(call, key));
        if (!retimes || change_slices(call, key, &options.settings, &(size_t){SLICES_CHANGED_MAX}))
            sk_reply_simple(&call->reply, "OK");
    }
    sk_buffer_deinit(&options.labels);
}

bool sk_merge_guard_series(sk_command_call *call)
{
    const sk_command *row = call->command;
    bool changes = (row->flags & SK_COMMAND_WRITE) && call->mergespace->state.derived[SK_DERIVED_POSTINGS].count &&
                   row->merge != sk_merge_del && row->merge != sk_merge_none && sk_command_part(row) != SK_PART_series;
    for (sk_key key = {0}; sk_command_next_key(row, call->argc, call->argv, &key);) {
        sk_value entry;
        if (sk_is_marked(call->argv[key.at])) {
            sk_reply_error(&call->reply, "ERR keys that begin so are reserved for the samples of series");
            return false;
        }
        if (changes && sk_merge_find(call, call->argv[key.at], &entry) == SK_SHOWN_SERIES) {
            sk_reply_error(&call->reply, "WRONGTYPE in a mergeable space only TS commands and DEL change a series");
            return false;
        }
    }
    return true;
}

// ---- Reading ----

// TS.GET, TS.RANGE and TS.REVRANGE.
void sk_merge_ts_range(sk_command_call *call)
{
    sk_series_store store = store_of(call);
    const char *error = find_card(call, call->argv[1], &(sk_series_card){0});
    if (error) sk_reply_error(&call->reply, error);
    else sk_call_reply_series(call, &call->mergespace->machine, &store);
}

void sk_merge_ts_mrange(sk_command_call *call)
{
    sk_series_store store = store_of(call);
    sk_call_reply_series(call, &call->mergespace->machine, &store);
}

// The samples are an upper bound: slices may hold the same times, and reach beyond the horizon.
static sk_series_sizes sizes_of(sk_command_call *call, sk_slice key, uint64_t horizon)
{
    sk_series_store store = store_of(call);
    sk_series_sizes sizes = {0};
    sk_slices_cursor cursor;
    sk_slices_begin(&cursor, &store.slices, key);
    for (sk_slice_entry entry; sk_slices_next(&cursor, &entry); sizes.chunks++) {
        sk_value stored = {0};
        sk_keys_get(&store.keys, sk_slice_key(&call->mergespace->more, key, entry.id), &stored);
        sizes.bytes += stored.bytes.size + 3 * key.size + SLICE_OVERHEAD;
        if (entry.head.last >= horizon && !sk_expired(entry.deadline, store.clock_ms))
            sizes.samples += entry.head.count;
    }
    sk_slices_end(&cursor);
    call->mergespace->machine.work += sizes.chunks;
    return sizes;
}

uint64_t sk_merge_slices_bytes(sk_command_call *call, sk_slice key)
{
    if (!call->mergespace->state.hidden) return 0;
    sk_buffer name = {0};
    uint64_t bytes = sizes_of(call, key, 0).bytes + sizes_of(call, sk_merged_marks_name(&name, key), 0).bytes;
    sk_buffer_deinit(&name);
    return bytes;
}

void sk_merge_ts_info(sk_command_call *call)
{
    sk_series_store store = store_of(call);
    sk_series series;
    const char *error = find_card(call, call->argv[1], &(sk_series_card){0});
    if (error || !sk_series_get(&store, call->argv[1], &series)) {
        sk_reply_error(&call->reply, error ? error : SK_ERR_NO_SERIES);
        return;
    }
    sk_series_sizes sizes = sizes_of(call, call->argv[1], series.horizon);
    if (sizes.samples <= COUNTED_EXACTLY_MAX) {
        call->mergespace->machine.work += sizes.samples / SK_SERIES_WORK_SAMPLES;
        sizes.samples = sk_series_count(&series, 0, SK_TIME_MAX);
    }
    sk_call_reply_series_info(call, &store, &series, &sizes);
}
