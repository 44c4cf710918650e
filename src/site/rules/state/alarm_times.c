#include "site/rules/state/alarm_times.h"

#include <inttypes.h>
#include <stdio.h>
#include "base/numbers.h"
#include "base/words.h"
#include "promql/notes.h"
#include "redis/keyspace/collection.h"
#include "redis/keyspace/site_time.h"
#include "redis/keyspace/stream.h"
#include "resp/number.h"
#include "site/rules/state/alarm.h"
#include "site/rules/state/news_rows.h"
#include "site/series/state/restamp.h"
#include "wire/codec.h"

// These decide outcomes.
enum {
    AHEAD_MS = 1000,          // a node's stamp may be so far ahead of its entry
    ENTRIES_MAX = 100 * 1000, // the most entries that one confirmation looks at, in all streams
    FIELDS_MAX = 32,
};
enum { RULE = 0, KIND = 2, SERIES = 4, TIME = 6, FIELDS_MIN = 10 }; // where every event has these names

typedef struct confirmation {
    sk_keyspace *keyspace;
    const sk_outage *outage;
    uint64_t from_ms; // no earlier event is concerned
    size_t entries;
} confirmation;

const char *sk_alarm_time_note(const sk_keyspace *keyspace, uint64_t time_ms)
{
    sk_time_period period;
    bool is_guessed = sk_time_period_after(sk_time_record(keyspace), SK_PERIOD_GUESSED, time_ms, &period);
    return is_guessed && period.from_ms <= time_ms ? "guess: " SK_GUESS_CLOCK_TEXT : NULL;
}

static const sk_branch *find_stream(const sk_keyspace *keyspace, sk_slice key)
{
    sk_value value;
    bool found = sk_keyspace_look(keyspace, key, &value) && (value.tag & SK_TYPE_MASK) == SK_TYPE_STREAM;
    return found ? sk_value_branch(&value) : NULL;
}

bool sk_event_ids_are_ahead(const sk_keyspace *keyspace, sk_slice stream, uint64_t now_ms)
{
    return sk_stream_get_head(find_stream(keyspace, stream)).last.ms > now_ms + SK_STEP_MIN_MS;
}

static bool is_moved(const sk_outage *outage, uint64_t time_ms)
{
    uint64_t end_ms = outage->now_ms - (uint64_t)outage->step_ms + AHEAD_MS;
    return outage->moves_readings && time_ms >= outage->dark.from_ms && time_ms <= end_ms;
}

uint64_t sk_confirmed_time(const sk_outage *outage, uint64_t time_ms)
{
    return is_moved(outage, time_ms) ? time_ms + (uint64_t)outage->step_ms : time_ms;
}

// The time was taken from the readings of `series`, or from the site if that is empty. False: the time stays.
static bool move(const confirmation *self, sk_slice series, uint64_t *time_ms)
{
    const sk_outage *outage = self->outage;
    if (!is_moved(outage, *time_ms)) return false;
    if (series.size && sk_restamp_keeps(self->keyspace, series, *time_ms)) return false;
    *time_ms += (uint64_t)outage->step_ms;
    return true;
}

// ---- Rows ----

static void move_alarms(const confirmation *self, uint64_t rule)
{
    sk_keyspace *keyspace = self->keyspace;
    sk_slice rest;
    for (uint64_t i = 0; sk_rule_row_at(keyspace, SK_RULE_ROW(ALARM, .id = rule), i, &rest, &(sk_value){0}); i++) {
        sk_alarm alarm;
        enum sk_alarm_cause cause = sk_rule_take_number(&rest) ? SK_ALARM_ABSENCE : SK_ALARM_VALUE;
        (void)sk_alarm_get(keyspace, rule, cause, rest, &alarm);
        sk_slice series = cause == SK_ALARM_VALUE ? sk_buffer_slice(&alarm.subject) : (sk_slice){0};
        bool has_moved = move(self, series, &alarm.since);
        has_moved |= move(self, series, &alarm.began);
        has_moved |= move(self, (sk_slice){0}, &alarm.acted);
        if (has_moved) sk_alarm_put(&(sk_rule_editor){.keyspace = keyspace}, rule, &alarm);
        sk_alarm_deinit(&alarm);
        keyspace->machine.work++;
    }
}

// The line that brings the time server is often the one for which the messages wait.
static void move_news(const confirmation *self, const sk_alarm_receiver *receiver)
{
    sk_news news;
    for (uint64_t i = 0; sk_news_at(self->keyspace, receiver, i, &news); i++) {
        sk_slice series = news.flags & SK_NEWS_IS_ABSENCE ? (sk_slice){0} : news.subject;
        bool has_moved = move(self, series, &news.began);
        has_moved |= move(self, series, &news.time);
        if (has_moved) sk_news_put(&(sk_rule_editor){.keyspace = self->keyspace}, receiver, &news);
        self->keyspace->machine.work++;
    }
}

// ---- Events ----

typedef struct stored_event {
    size_t count; // of its names and values, without those of the next two fields
    uint64_t at_ms;
    bool has_note;
    uint64_t time_ms;
    sk_slice fields[FIELDS_MAX + 4];
} stored_event;

static bool read_time(sk_slice text, uint64_t *out)
{
    int64_t number;
    if (!sk_number_parse(text, &number) || number < 0) return false;
    *out = (uint64_t)number;
    return true;
}

// Returns false if the entry is no event. Any program may add to the stream.
static bool read_event(sk_stream_id id, sk_slice bytes, stored_event *out)
{
    const sk_slice *fields = out->fields;
    int count = sk_command_decode(bytes, out->fields, FIELDS_MAX);
    out->at_ms = id.ms;
    if (count < FIELDS_MIN || !sk_text_is_among(fields[RULE], "rule") || !sk_text_is_among(fields[KIND], "event") ||
        !sk_text_is_among(fields[SERIES], "series") || !sk_text_is_among(fields[TIME], "time"))
        return false;
    out->has_note = sk_text_is_among(fields[count - 2], "note");
    if (out->has_note) count -= 2;
    if (sk_text_is_among(fields[count - 2], "at") && read_time(fields[count - 1], &out->at_ms)) count -= 2;
    out->count = (size_t)count;
    return read_time(fields[TIME + 1], &out->time_ms);
}

// Returns false if the event stays as it is.
static bool correct_event(const confirmation *self, sk_stream_id id, stored_event *event, sk_buffer *out)
{
    char time[24], at[24];
    sk_slice *fields = event->fields;
    if (event->has_note) return false;
    bool has_moved = move(self, (sk_slice){0}, &event->at_ms);
    const char *note = has_moved ? NULL : sk_alarm_time_note(self->keyspace, event->at_ms);
    if (!has_moved && !note) return false;
    bool is_of_reading = sk_text_is_among(fields[KIND + 1], "firing resolved window");
    if (has_moved) (void)move(self, is_of_reading ? fields[SERIES + 1] : (sk_slice){0}, &event->time_ms);
    snprintf(time, sizeof time, "%" PRIu64, event->time_ms);
    snprintf(at, sizeof at, "%" PRIu64, event->at_ms);
    fields[TIME + 1] = sk_slice_text(time);
    size_t count = event->count;
    if (event->at_ms != id.ms) {
        fields[count++] = sk_slice_text("at");
        fields[count++] = sk_slice_text(at);
    }
    if (note) {
        fields[count++] = sk_slice_text("note");
        fields[count++] = sk_slice_text(note);
    }
    sk_buffer_clear(out);
    sk_command_encode(out, count, fields);
    return true;
}

static void correct_stream(confirmation *self, sk_slice key)
{
    sk_keyspace *keyspace = self->keyspace;
    const sk_branch *stream = find_stream(keyspace, key);
    if (!stream || sk_keyspace_is_locked(keyspace, key)) return;
    sk_stream_span all = sk_stream_entries(stream, SK_STREAM_ID_MIN, SK_STREAM_ID_MAX);
    sk_buffer corrected = {0};
    for (uint64_t i = all.count; i-- && self->entries < ENTRIES_MAX; self->entries++, keyspace->machine.work++) {
        sk_stream_id id = sk_stream_id_at(stream, all, i);
        sk_slice bytes;
        stored_event event;
        if (!sk_stream_get(stream, id, &bytes) || !read_event(id, bytes, &event)) continue;
        if (id.ms < self->from_ms && event.at_ms < self->from_ms) break;
        if (!correct_event(self, id, &event, &corrected)) continue;
        sk_stream_put(sk_collection_begin(keyspace, key, SK_TYPE_STREAM), id, sk_buffer_slice(&corrected));
        sk_collection_end(keyspace);
        stream = find_stream(keyspace, key);
    }
    sk_buffer_deinit(&corrected);
}

static void add_once(sk_buffer *keys, sk_slice key)
{
    for (sk_reader rest = sk_reader_make(sk_buffer_slice(keys)); sk_reader_left(&rest);) {
        if (sk_slice_equal(sk_read_sized(&rest), key)) return;
    }
    if (key.size) sk_write_sized(keys, key);
}

void sk_alarm_times_follow_outage(sk_keyspace *keyspace, const sk_outage *outage)
{
    if (outage->kind != SK_OUTAGE_CONFIRMED) return;
    confirmation self = {keyspace, outage, outage->dark.from_ms, 0};
    sk_time_period earlier; // The guess may have lasted through several outages.
    if (sk_time_period_after(sk_time_record(keyspace), SK_PERIOD_GUESSED, sk_minus(self.from_ms, 1), &earlier))
        self.from_ms = sk_min(self.from_ms, earlier.from_ms);
    sk_buffer streams = {0};
    add_once(&streams, sk_slice_text("alarms")); // It also has the events of rules that have been removed.
    sk_rule rule;
    for (size_t i = 0; sk_rule_at(keyspace, i, &rule); i++) {
        add_once(&streams, rule.texts[SK_RULE_TO]);
        if (outage->moves_readings) move_alarms(&self, rule.id);
    }
    sk_alarm_receiver receiver;
    for (size_t i = 0; outage->moves_readings && sk_receiver_at(keyspace, i, &receiver); i++)
        move_news(&self, &receiver);
    for (sk_reader rest = sk_reader_make(sk_buffer_slice(&streams)); sk_reader_left(&rest);)
        correct_stream(&self, sk_read_sized(&rest));
    sk_buffer_deinit(&streams);
}
