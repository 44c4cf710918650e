#include "site/rules/state/uncovered.h"

#include "base/level.h"
#include "site/rules/state/outranked.h"
#include "site/series/format/description.h"
#include "site/series/state/wrong_date.h"

#define ROW(key) SK_RULE_ROW(UNCOVERED, .name = (key))

bool sk_series_is_uncovered(const sk_keyspace *keyspace, sk_slice key, const sk_series *series)
{
    return series->filled && sk_rule_row_number(keyspace, ROW(key)) == series->newest.time + 1;
}

// It is the newest sample, unless a reading has come after that, or the series is a forecast. False: there is none.
static bool find_last_reading(const sk_keyspace *keyspace, const sk_series_event *event, sk_series_reader *reader,
                              sk_sample *out)
{
    if (sk_wrong_date_last(keyspace, event->key, event->series, event->wall_ms, out)) return true;
    sk_outranked outranked = sk_outranked_of(keyspace, event->key);
    if (sk_is_outranked(&outranked, out->time)) return sk_series_last_until(reader, outranked.present, out);
    sk_description description = sk_description_of(event->series->description);
    bool is_forecast = out->time > event->wall_ms + SK_SERIES_OLD_MS && sk_description_hold_ms(&description);
    return !is_forecast || sk_series_last_until(reader, event->wall_ms, out);
}

static void follow_move(sk_rule_editor *editor, const sk_series_event *move)
{
    uint64_t end = sk_rule_row_number(editor->keyspace, ROW(move->key));
    if (end > move->from && end <= move->to + 1)
        sk_rule_row_put(editor, ROW(move->key), (sk_slice){0}, end + (uint64_t)move->step_ms);
}

static void follow_deletion(sk_rule_editor *editor, const sk_series_event *event)
{
    const sk_series *series = event->series;
    sk_series_reader reader;
    sk_sample last, before;
    sk_series_reader_init(&reader, series);
    bool was_uncovered = sk_series_is_uncovered(editor->keyspace, event->key, series);
    bool takes_newest = event->to >= series->newest.time;
    bool takes_last = find_last_reading(editor->keyspace, event, &reader, &last) && last.time >= event->from &&
                      last.time <= event->to;
    if (!takes_newest && !takes_last) return;
    bool has_before = event->from && sk_series_last_until(&reader, event->from - 1, &before);
    if (has_before && (was_uncovered || (takes_last && before.value != last.value)))
        sk_rule_row_put(editor, ROW(event->key), (sk_slice){0}, (takes_newest ? before : series->newest).time + 1);
    else sk_rule_row_discard(editor, ROW(event->key));
}

void sk_uncovered_follow_removal(sk_keyspace *keyspace, const sk_series_event *removing)
{
    sk_rule_editor editor = {.keyspace = keyspace};
    // Another space does not know whether a query of the default one reads it.
    if (removing->level < SK_LEVEL_6 || (keyspace->is_default && !sk_rule_table(keyspace)->count)) return;
    if (removing->step_ms) follow_move(&editor, removing);
    else if (removing->series->filled && removing->from <= removing->series->newest.time)
        follow_deletion(&editor, removing);
}

// A reading may replace the newest sample, or land behind samples that lie ahead.
void sk_uncovered_follow_late(sk_rule_editor *editor, const sk_series_event *late)
{
    uint64_t newest = late->series->newest.time;
    bool is_present = newest > late->wall_ms && late->to + SK_SERIES_OLD_MS >= late->wall_ms;
    if (late->level >= SK_LEVEL_6 && (late->to == newest || is_present)) sk_rule_row_discard(editor, ROW(late->key));
}
