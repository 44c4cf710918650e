#include <inttypes.h>
#include <stdio.h>
#include "site/rules/step/step.h"
#include "redis/keyspace/feed.h"
#include "wire/codec.h"

enum { REPORTED_SIZE_MAX = 4096 }; // of a larger entry only the id goes to the stream of errors

static sk_slice source_of(const sk_rule_step *step)
{
    return step->rule->texts[SK_RULE_SOURCE];
}

static bool may_read(sk_rule_step *step)
{
    const sk_slice argv[] = {sk_slice_text("xread"), sk_slice_text("streams"), source_of(step), sk_slice_text("0")};
    if (sk_rule_step_may(step, sizeof argv / sizeof *argv, argv)) return true;
    sk_rule_step_hold(step, sk_slice_text("NOPERM its user may not read the stream"));
    return false;
}

// Moves `id` to the next entry, and copies that: the function may delete it.
static bool read_next(const sk_rule_step *step, sk_stream_id *id, sk_buffer *fields)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    const sk_branch *stream = sk_rule_stream(keyspace, step->rule);
    sk_stream_id first = *id;
    sk_slice key;
    sk_value entry;
    if (sk_feed_is_name(source_of(step))) {
        sk_tree_cursor cursor;
        sk_feed_seek(keyspace, sk_stream_id_less(first, sk_feed_oldest(keyspace)) ? sk_feed_oldest(keyspace) : first,
                     &cursor);
        if (!sk_tree_next(&cursor, &key, &entry)) return false;
    } else if (!stream || !sk_stream_id_next(&first) ||
               !sk_tree_at(&stream->tree[SK_STREAM_ENTRIES], sk_stream_entries(stream, first, SK_STREAM_ID_MAX).from,
                           &key, &entry)) {
        return false;
    }
    *id = sk_feed_id_of(key);
    sk_buffer_set(fields, entry.bytes);
    step->run->keyspace->machine.work += 4 + entry.bytes.size / SK_WORK_BYTES;
    return true;
}

// Also removes the rows about earlier entries.
static uint64_t depth_of(sk_rule_step *step, sk_stream_id id)
{
    sk_rule_row group = {.kind = SK_RULE_ROW_DERIVED, .id = step->rule->id};
    sk_slice rest;
    for (sk_value row; sk_rule_row_at(step->run->keyspace, &group, 0, &rest, &row);) {
        sk_reader reader = sk_reader_make(row.bytes);
        uint64_t ms = sk_read_u64(&reader);
        sk_stream_id before = {ms, sk_read_u64(&reader)};
        if (!sk_stream_id_less(sk_feed_id_of(rest), id)) return sk_stream_id_less(before, id) ? row.meta : 0;
        sk_rule_row_remove(&step->editor, SK_RULE_ROW(DERIVED, .id = group.id, .name = rest));
    }
    return 0;
}

// False: the step is held.
static bool process(sk_rule_step *step, sk_stream_id id, sk_slice entry, uint64_t depth)
{
    if (sk_feed_is_name(source_of(step)) && !sk_feed_selects(source_of(step), entry)) return true;
    char text[48];
    snprintf(text, sizeof text, "%" PRIu64 "-%" PRIu64, id.ms, id.sequence);
    const sk_slice head[] = {sk_slice_text("id"), sk_slice_text(text)};
    sk_request_read read;
    sk_request_read_begin(&read, entry);
    size_t count = 2 + read.request.argc;
    sk_buffer_clear(&step->scratch);
    sk_buffer_append(&step->scratch, head, sizeof head);
    sk_buffer_append(&step->scratch, read.argv, read.request.argc * sizeof *read.argv);
    sk_request_read_end(&read);
    const sk_slice *fields = (const sk_slice *)(void *)step->scratch.data;
    if (!sk_rule_input_begin(step, depth) || !sk_rule_input_call(step, source_of(step), count - 1, fields + 1))
        sk_rule_input_failed(step, entry.size > REPORTED_SIZE_MAX ? 2 : count, fields);
    if (step->trial) sk_rule_input_show(step, 2, head, true);
    step->tally.counts[SK_RULE_INPUTS]++;
    return sk_rule_input_end(step);
}

// Entries that were trimmed or deleted before their turn; of the change feed, revisions.
static uint64_t count_lost(const sk_rule_step *step, sk_rule_cursor cursor)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    const sk_branch *stream = sk_rule_stream(keyspace, step->rule);
    uint64_t gone = sk_feed_is_name(source_of(step)) ? sk_feed_oldest(keyspace).ms : 0;
    if (stream) {
        uint64_t left =
            sk_stream_id_next(&cursor.last) ? sk_stream_entries(stream, cursor.last, SK_STREAM_ID_MAX).count : 0;
        gone = sk_stream_get_head(stream).added - left;
    }
    return gone > cursor.read ? gone - cursor.read : 0;
}

static bool report_lost(sk_rule_step *step, sk_rule_cursor *cursor)
{
    uint64_t lost = count_lost(step, *cursor);
    if (!lost) return true;
    char text[24];
    snprintf(text, sizeof text, "%" PRIu64, lost);
    sk_stream_id next = cursor->last;
    (void)sk_stream_id_next(&next);
    (void)sk_rule_input_begin(step, depth_of(step, next)); // its own report may have displaced them
    sk_rule_input_refuse(step, "ERR entries were removed before the rule had read them");
    sk_rule_input_failed(step, 2, (sk_slice[]){sk_slice_text("lost"), sk_slice_text(text)});
    if (!sk_rule_input_end(step)) return false;
    step->tally.counts[SK_RULE_LOST] += lost;
    cursor->read += lost;
    return true;
}

void sk_rule_entries_step(sk_rule_step *step)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    sk_rule_cursor cursor = sk_rule_cursor_get(keyspace, step->rule->id),
                   end = sk_rule_source_end(keyspace, step->rule);
    if (!may_read(step) || !report_lost(step, &cursor)) return;
    sk_buffer entry = {0};
    // What this step adds itself waits for the next, when its depth is known.
    for (sk_stream_id id = cursor.last; sk_rule_step_goes_on(step);) {
        if (!read_next(step, &id, &entry) || sk_stream_id_less(end.last, id)) {
            cursor.last = end.last;
            break;
        }
        if (!process(step, id, sk_buffer_slice(&entry), depth_of(step, id))) break;
        cursor = (sk_rule_cursor){id, sk_feed_is_name(source_of(step)) ? id.ms : cursor.read + 1};
    }
    sk_buffer_deinit(&entry);
    sk_rule_cursor_put(&step->editor, step->rule->id, cursor);
}

void sk_rule_entries_try(sk_rule_step *step, sk_stream_id first, sk_stream_id last)
{
    sk_stream_id id = first, end = sk_rule_source_end(step->run->keyspace, step->rule).last;
    sk_buffer entry = {0};
    if (!may_read(step)) return;
    if (!sk_stream_id_previous(&id)) id = SK_STREAM_ID_MIN;
    if (sk_stream_id_less(end, last)) last = end;
    while (sk_rule_step_goes_on(step) && read_next(step, &id, &entry) && !sk_stream_id_less(last, id))
        (void)process(step, id, sk_buffer_slice(&entry), 0);
    sk_buffer_deinit(&entry);
}
