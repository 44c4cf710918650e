#include "site/uplinks/state/meaning.h"

#include "redis/arguments.h"
#include "resp/pairs.h"
#include "site/series/format/origin.h"
#include "site/series/format/description.h"
#include "site/series/state/device_labels.h"
#include "site/uplinks/state/members.h"

bool sk_uplink_wants_meaning(const sk_command_call *call)
{
    for (size_t at = 3; at < call->argc; at += 2) {
        if (sk_call_is(call, at, "with")) return true;
    }
    return false;
}

// These return how many pairs they have replied.
static size_t reply_description(sk_reply *reply, sk_slice stored)
{
    sk_description description = sk_description_of(stored);
    size_t pairs = 0, count = 0;
    for (enum sk_description_field field = 0; stored.size && field < SK_DESCRIPTION_FIELDS; field++) {
        sk_slice text = sk_description_get(&description, field);
        if (field == SK_FIELD_TYPE) text = sk_slice_text(sk_quantity_name(sk_description_type(&description)));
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

void sk_uplink_reply_meaning(sk_command_call *call, const sk_uplink *uplink, const sk_series *series)
{
    sk_reply *reply = &call->reply;
    size_t begin = reply->out->size, pairs = reply_description(reply, series->description);
    // The right to all keys of another space is no right to know the devices.
    sk_machine *home = uplink->maker ? NULL : call->context->site;
    if (sk_uplink_may_know_devices(uplink))
        pairs += reply_device(reply, home ? sk_keyspace_of(home) : call->keyspace, series->labels);
    bool is_copy = sk_labels_are_of_copy(series->labels);
    if (is_copy) sk_pair_integer(reply, "copy", 1);
    sk_reply_insert_head(reply, begin, sk_reply_map, pairs + is_copy);
}

void sk_uplink_reply_labels(sk_reply *reply, const sk_series *series)
{
    sk_reply_array(reply, 2 * (sk_labels_count(series->labels) - sk_labels_are_of_copy(series->labels)));
    for (sk_slice rest = series->labels, name, value; sk_labels_next(&rest, &name, &value);) {
        if (sk_label_marks_copy(name)) continue;
        sk_reply_bulk(reply, name);
        sk_reply_bulk(reply, value);
    }
}
