#include "site/series/state/original.h"

#include "base/words.h"
#include "redis/part.h"
#include "site/series/format/origin.h"
#include "site/series/state/view_writes.h"
#include "wire/codec.h"

// Whether this site has added, changed or removed the label. TS.ALTER takes the mark away, so then any difference counts.
static bool is_set_here(sk_slice stored, sk_slice given, sk_slice name)
{
    sk_slice mark, ours, theirs;
    if (sk_labels_get(stored, name, &ours) && sk_labels_get(given, name, &theirs) && sk_slice_equal(ours, theirs))
        return false;
    if (!sk_labels_get(stored, sk_slice_text(SK_COPY_LABEL), &mark))
        return !sk_text_is_among(name, "site kind place " SK_COPY_LABEL);
    if (!sk_text_take(&mark, SK_COPY_MARK)) return false;
    for (sk_reader names = sk_reader_make(mark); !names.bad && sk_reader_left(&names);) {
        if (sk_slice_equal(sk_read_sized(&names), name)) return true;
    }
    return false;
}

static void merge_labels(sk_buffer *out, sk_slice stored, sk_slice given)
{
    sk_buffer own = {0}, mark = {0};
    sk_buffer_append_text(&mark, SK_COPY_MARK);
    for (sk_slice rest = stored, name, value; sk_labels_next(&rest, &name, &value);) {
        if (!is_set_here(stored, given, name)) continue;
        sk_labels_add(&own, name, value);
        sk_write_sized(&mark, name);
    }
    for (sk_slice rest = given, name, value; sk_labels_next(&rest, &name, &value);) {
        if (!sk_labels_get(stored, name, &value) && is_set_here(stored, given, name)) sk_write_sized(&mark, name);
    }
    for (sk_slice rest = given, name, value; sk_labels_next(&rest, &name, &value);) {
        bool is_mark = sk_label_marks_copy(name) && sk_slice_equal(value, sk_slice_text(SK_COPY_MARK));
        if (!is_set_here(stored, given, name)) sk_labels_add(out, name, is_mark ? sk_buffer_slice(&mark) : value);
    }
    sk_buffer_append_slice(out, sk_buffer_slice(&own));
    sk_buffer_deinit(&own);
    sk_buffer_deinit(&mark);
}

void sk_copy_follow_labels(sk_series_writes *writes, sk_slice given)
{
    sk_slice stored = writes->writer.series.labels;
    if (sk_slice_equal(stored, given) || sk_labels_check(given)) return;
    sk_buffer labels = {0};
    merge_labels(&labels, stored, given);
    if (!sk_slice_equal(stored, sk_buffer_slice(&labels)) && !sk_labels_check(sk_buffer_slice(&labels))) {
        sk_series_writer_set_labels(&writes->writer, sk_buffer_slice(&labels));
        writes->altered = true;
    }
    sk_buffer_deinit(&labels);
}

// The label goes when the key has an original again, which does not have it.
static void mark_as_left(sk_series_writes *writes, sk_slice key, sk_slice stored)
{
    sk_buffer labels = {0};
    sk_buffer_set(&labels, stored);
    sk_labels_add(&labels, sk_slice_text(SK_LEFT_LABEL), sk_slice_text(SK_COPY_MARK));
    if (!sk_labels_check(sk_buffer_slice(&labels))) { // The check also refuses a second mark.
        sk_series_open(writes, key);
        sk_series_writer_set_labels(&writes->writer, sk_buffer_slice(&labels));
        writes->altered = true;
        sk_series_close(writes);
    }
    sk_buffer_deinit(&labels);
}

void sk_copy_follow_key(sk_series_writes *writes, sk_slice from, sk_slice to)
{
    sk_keyspace *keyspace = writes->keyspace;
    sk_value value;
    sk_series series;
    sk_series_close(writes);
    if (!sk_keyspace_look(keyspace, from, &value) || !sk_is_series(&value)) return;
    sk_series_view(sk_value_branch(&value), &series);
    if (!sk_labels_are_of_copy(series.labels) || sk_series_is_hidden(&series)) return;
    if (sk_slice_equal(from, to) || sk_site_owns(keyspace, to, NULL) || sk_view_refusal(keyspace, to)) return;
    if (sk_keyspace_look(keyspace, to, &(sk_value){0})) {
        mark_as_left(writes, from, series.labels);
        return;
    }
    sk_series_settle(keyspace);
    sk_keyspace_put(keyspace, to, value);
    sk_keyspace_remove(keyspace, from);
    sk_series_renamed(keyspace, from, to);
}
