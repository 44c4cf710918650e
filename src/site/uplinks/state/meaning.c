#include "site/uplinks/state/meaning.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/alloc.h"
#include "redis/arguments.h"
#include "resp/pairs.h"
#include "site/series/format/meter_fields.h"
#include "site/series/format/origin.h"
#include "site/series/format/description.h"
#include "site/series/state/device_labels.h"
#include "site/series/state/timeline.h"
#include "site/uplinks/state/confirmed.h"
#include "site/uplinks/state/deletions.h"
#include "site/uplinks/state/former_keys.h"
#include "site/uplinks/state/members.h"
#include "wire/codec.h"

bool sk_uplink_wants_meaning(const sk_command_call *call)
{
    for (size_t at = 3; at < call->argc; at += 2) {
        if (sk_call_is(call, at, "with")) return true;
    }
    return false;
}

// Buckets are not sent. A receiver that did not know of them would give too small a total without a note.
// Returns the time of their first sample. INT64_MAX: there is none, or an earlier batch has told it.
static int64_t buckets_began(const sk_series *series, uint64_t from)
{
    if (!series->resolutions.size || from > series->newest.time || (from && sk_series_count(series, 0, from - 1)))
        return INT64_MAX;
    sk_timeline *timeline = sk_alloc(sizeof *timeline);
    sk_pieces pieces;
    sk_timeline_open(timeline, NULL, (sk_slice){0}, series);
    bool is_read = sk_timeline_read(timeline, 0, false, false, &pieces) == SK_PROMQL_READ;
    int64_t began = !is_read ? 1 : pieces.count && !pieces.samples ? pieces.buckets[0].first.time : INT64_MAX;
    sk_free(timeline);
    return began;
}

// These return how many pairs they have replied.
static size_t reply_description(sk_reply *reply, sk_slice stored, int64_t began, sk_slice deleted)
{
    sk_description description = sk_description_of(stored);
    char time[24];
    snprintf(time, sizeof time, "%" PRId64, began);
    size_t pairs = 0, count = 0;
    for (enum sk_description_field field = 0; field < SK_DESCRIPTION_FIELDS; field++) {
        sk_slice text = sk_description_get(&description, field);
        if (field == SK_FIELD_TYPE && (stored.size || began < INT64_MAX))
            text = sk_slice_text(sk_quantity_name(sk_description_type(&description)));
        if (field == SK_FIELD_BEGAN && began < sk_description_began(&description)) text = sk_slice_text(time);
        if (field == SK_FIELD_FALLS && sk_slice_equal_nocase(description.given[field][SK_AUTHOR_OWNER], "restart"))
            text = sk_slice_text(SK_FALLS_OWNERS_RESTART);
        if (field == SK_FIELD_DELETED) text = deleted; // what a copy has stored there is not its own deletion
        if (text.size) sk_pair_bytes(reply, sk_description_field_name(field), text);
        pairs += text.size > 0;
    }
    if (sk_description_type(&description) != SK_QUANTITY_STATE) return pairs;
    sk_reply_text(reply, "words");
    size_t begin = reply->out->size;
    for (sk_slice word; sk_state_word(description.words, (double)count, &word); count++) sk_reply_bulk(reply, word);
    sk_reply_insert_head(reply, begin, sk_reply_array, count);
    return pairs + 1;
}

static size_t reply_device(sk_reply *reply, const sk_keyspace *keyspace, sk_slice stored)
{
    static const char *const names[] = {"kind", "place"};
    sk_device_labels devices = sk_device_labels_of(keyspace);
    sk_buffer room = {0};
    sk_slice labels = sk_device_labels_add(&devices, SK_DEVICE_LABELS_ALL, stored, &room), value;
    size_t pairs = 0;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (!sk_labels_get(labels, sk_slice_text(names[i]), &value)) continue;
        sk_pair_bytes(reply, names[i], value);
        pairs++;
    }
    sk_buffer_deinit(&room);
    return pairs;
}

static size_t reply_former_keys(sk_reply *reply, sk_slice former)
{
    if (!former.size) return 0;
    sk_reply_text(reply, "formerly");
    size_t begin = reply->out->size, count = 0;
    for (sk_reader keys = sk_reader_make(former); !keys.bad && sk_reader_left(&keys); count++)
        sk_reply_bulk(reply, sk_read_sized(&keys));
    sk_reply_insert_head(reply, begin, sk_reply_array, count);
    return 1;
}

void sk_uplink_reply_meaning(sk_command_call *call, const sk_uplink *uplink, sk_slice key, const sk_series *series,
                             uint64_t from)
{
    sk_reply *reply = &call->reply;
    sk_buffer deleted = {0};
    sk_uplink_append_deletions(call->keyspace, uplink, key, series, &deleted);
    size_t begin = reply->out->size;
    size_t pairs =
        reply_description(reply, series->description, buckets_began(series, from), sk_buffer_slice(&deleted));
    sk_buffer_deinit(&deleted);
    // The right to all keys of another space is no right to know the devices.
    sk_machine *home = uplink->maker ? NULL : call->context->site;
    if (sk_uplink_may_know_devices(uplink))
        pairs += reply_device(reply, home ? sk_keyspace_of(home) : call->keyspace, series->labels);
    pairs += reply_former_keys(reply, sk_uplink_former_keys(call->keyspace, uplink, key));
    uint64_t carrier;
    bool has_carrier = sk_uplink_carrier(call->keyspace, uplink, key, &carrier);
    if (has_carrier) sk_pair_integer(reply, "repeated", carrier);
    bool is_copy = sk_labels_are_of_copy(series->labels);
    if (is_copy) sk_pair_integer(reply, "copy", 1);
    sk_reply_insert_head(reply, begin, sk_reply_map, pairs + has_carrier + is_copy);
}

void sk_uplink_reply_labels(sk_reply *reply, const sk_series *series)
{
    sk_reply_array(reply, 2 * sk_labels_count_shown(series->labels));
    for (sk_slice rest = series->labels, name, value; sk_labels_next(&rest, &name, &value);) {
        if (sk_label_marks_copy(name)) continue;
        sk_reply_bulk(reply, name);
        sk_reply_bulk(reply, value);
    }
}
