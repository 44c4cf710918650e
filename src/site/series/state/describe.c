#include "site/series/state/describe.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/level.h"
#include "base/words.h"
#include "site/series/format/calibration.h"
#include "site/series/format/deleted_periods.h"
#include "site/series/format/origin.h"
#include "site/series/state/patterns.h"
#include "site/series/state/table.h"

static bool keeps(const sk_description *old, const sk_description *now, enum sk_description_field field)
{
    return sk_slice_equal(sk_description_get(old, field), sk_description_get(now, field));
}

void sk_series_index_deleted(sk_keyspace *keyspace, sk_slice key, sk_slice description)
{
    sk_deleted_periods periods;
    sk_description fields = sk_description_of(description);
    (void)sk_deleted_periods_read(sk_description_get(&fields, SK_FIELD_DELETED), &periods);
    if (periods.count) sk_series_row_put(keyspace, SK_SERIES_ROW_DELETED, key, (sk_slice){0}, 0);
    else if (sk_series_row_at(keyspace, SK_SERIES_ROW_DELETED, 0, &(sk_slice){0}, &(sk_value){0}))
        sk_series_row_remove(keyspace, SK_SERIES_ROW_DELETED, key);
}

static bool accepts(sk_slice description, double reading)
{
    sk_calibration calibration;
    return !sk_calibration_read(description, &calibration) || !calibration.has_range ||
           sk_calibration_accepts(&calibration, reading);
}

void sk_series_describe(sk_series_writes *writes, sk_slice description)
{
    if (sk_slice_equal(description, writes->writer.series.description)) return;
    sk_description old = sk_description_of(writes->writer.series.description), now = sk_description_of(description);
    bool keeps_range = keeps(&old, &now, SK_FIELD_VALID);
    bool keeps_values = keeps(&old, &now, SK_FIELD_OFFSET) && keeps(&old, &now, SK_FIELD_SCALE);
    double newest = writes->writer.series.newest.value;
    if (!keeps_range && !accepts(writes->writer.series.description, newest) && accepts(description, newest))
        keeps_values = false;
    if (!keeps(&old, &now, SK_FIELD_DELETED))
        sk_series_index_deleted(writes->keyspace, writes->writer.key, description);
    sk_series_writer_set_description(&writes->writer, description);
    if (!keeps_values && writes->writer.series.filled)
        sk_series_tell_correction(writes->writer.keyspace, writes->writer.key, &writes->writer.series, writes->wall_ms);
    if (writes->level >= SK_LEVEL_6 && writes->writer.series.filled)
        sk_series_tell_description(writes->keyspace, writes->writer.key, &writes->writer.series, writes->wall_ms);
    // Buckets leave invalid readings out, so those that still have their samples are calculated again.
    if (!keeps_range) sk_downsampled_note(&writes->writer.downsampled, 0, (sk_window){0, SK_TIME_END});
    writes->altered = true;
}

// A writer's new unit may come with new numbers, or may correct a wrong label. Only the owner knows which, so the time is
// kept, and totals before it have a note. A copy is told this time by its original.
static void mark_new_unit(const sk_series_writer *writer, sk_buffer *stored)
{
    const sk_series *series = &writer->series;
    if (!series->filled || writer->added.are_first || sk_labels_are_of_copy(series->labels)) return;
    sk_description old = sk_description_of(series->description), now = sk_description_of(sk_buffer_slice(stored));
    uint32_t old_unit = sk_description_unit_code(old.given[SK_FIELD_UNIT][SK_AUTHOR_WRITER]);
    uint32_t new_unit = sk_description_unit_code(now.given[SK_FIELD_UNIT][SK_AUTHOR_WRITER]);
    if (!old_unit || !new_unit || old_unit == new_unit) return;
    char time[24];
    snprintf(time, sizeof time, "%" PRIu64, series->newest.time + (series->newest.time < INT64_MAX));
    sk_description_change change = {.has[SK_FIELD_RELABELLED] = true};
    sk_description_edit(stored, SK_AUTHOR_OWNER, &change); // what the owner has settled was an earlier change
    change.texts[SK_FIELD_RELABELLED] = sk_slice_text(time);
    sk_description_edit(stored, SK_AUTHOR_WRITER, &change);
}

void sk_series_describe_as(sk_series_writes *writes, enum sk_author author, const sk_description_change *change)
{
    if (sk_description_change_is_empty(change)) return;
    sk_buffer stored = {0};
    sk_buffer_set(&stored, writes->writer.series.description);
    sk_description_edit(&stored, author, change);
    if (author == SK_AUTHOR_WRITER && writes->level >= SK_LEVEL_6) mark_new_unit(&writes->writer, &stored);
    sk_series_describe(writes, sk_buffer_slice(&stored));
    sk_buffer_deinit(&stored);
}

static void reply_words(sk_reply *reply, const sk_description *description)
{
    size_t count = 0;
    sk_slice word;
    bool is_state = sk_description_type(description) == SK_QUANTITY_STATE;
    while (is_state && sk_state_word(description->words, (double)count, &word)) count++;
    sk_reply_array(reply, count);
    for (size_t i = 0; i < count && sk_state_word(description->words, (double)i, &word); i++)
        sk_reply_bulk(reply, word);
}

// Names are simple strings, as in the rest of TS.INFO. The router knows the reply by that (redis/reply_prefix.h).
void sk_reply_description(sk_reply *reply, sk_slice stored)
{
    sk_description description = sk_description_of(stored);
    int64_t hold_ms = sk_description_hold_ms(&description);
    sk_slice shown[SK_DESCRIPTION_FIELDS];
    for (enum sk_description_field field = 0; field < SK_DESCRIPTION_FIELDS; field++)
        shown[field] = sk_description_get(&description, field);
    shown[SK_FIELD_TYPE] = sk_slice_text(sk_quantity_name(sk_description_type(&description)));
    if (hold_ms == SK_HOLD_CHANGE) shown[SK_FIELD_HOLD] = sk_slice_text("change");
    if (hold_ms == SK_HOLD_OBSERVED) shown[SK_FIELD_HOLD] = sk_slice_text("auto");
    size_t count = SK_BASIC_FIELDS;
    for (enum sk_description_field field = SK_BASIC_FIELDS; field < SK_DESCRIPTION_FIELDS; field++)
        count += shown[field].size > 0;
    sk_reply_map(reply, count + 3);
    for (enum sk_description_field field = 0; field < SK_DESCRIPTION_FIELDS; field++) {
        if (field >= SK_BASIC_FIELDS && !shown[field].size) continue;
        sk_reply_simple(reply, sk_description_field_name(field));
        sk_reply_bulk(reply, shown[field]);
    }
    sk_reply_simple(reply, "words");
    reply_words(reply, &description);
    sk_reply_simple(reply, "writer");
    sk_reply_given_fields(reply, &description, SK_AUTHOR_WRITER);
    sk_reply_simple(reply, "owner");
    sk_reply_given_fields(reply, &description, SK_AUTHOR_OWNER);
}

unsigned sk_request_description_level(const sk_request *request)
{
    sk_slice name = sk_slice_text(request->command->name);
    if (!sk_text_begins(name, sk_slice_text("ts."))) return 0;
    size_t first = sk_text_is_among(name, "ts.add")                                ? 4
                   : sk_text_is_among(name, "ts.incrby ts.decrby ts.describe|set") ? 3
                   : sk_text_is_among(name, "ts.create ts.alter")                  ? 2
                                                                                   : request->argc;
    unsigned level = 0;
    enum sk_description_field field;
    for (size_t i = first; i + 1 < request->argc && !sk_slice_equal_nocase(request->argv[i], "labels"); i++) {
        if (!sk_description_field_find(request->argv[i], SK_LEVEL, &field)) continue;
        if (sk_description_field_level(field) > level) level = sk_description_field_level(field);
        i++; // a title may well be "scale"
    }
    return level;
}
