#include "site/series/state/device_labels.h"

#include "redis/part.h"
#include "site/series/format/origin.h"
#include "site/series/state/removed_devices.h"
#include "site/series/state/table.h"

static const char names[SK_DEVICE_LABEL_COUNT][6] = {"kind", "name", "place"};

const char *sk_device_label_name(size_t label)
{
    return names[label];
}

unsigned sk_device_label_bit(sk_slice name)
{
    for (unsigned i = 0; i < SK_DEVICE_LABEL_COUNT; i++) {
        if (sk_slice_equal(name, sk_slice_text(names[i]))) return 1U << i;
    }
    return 0;
}

unsigned sk_device_labels_in(const sk_filter *filter)
{
    unsigned named = 0;
    for (size_t i = 0; i < filter->count; i++) named |= sk_device_label_bit(filter->matchers[i].name);
    return named;
}

void sk_filter_without_device_labels(const sk_filter *filter, sk_filter *out)
{
    size_t kept = 0;
    for (size_t i = 0; i < filter->count; i++) {
        if (!sk_device_label_bit(filter->matchers[i].name)) out->matchers[kept++] = filter->matchers[i];
    }
    out->count = kept;
}

sk_device_labels sk_device_labels_of_registered(const sk_keyspace *keyspace)
{
    sk_device_labels devices = {0};
    if (!keyspace) return devices;
    SK_EACH_PART (part, keyspace, hooks[SK_PART_series]) {
        const sk_series_hooks *hooks = part->hooks[SK_PART_series];
        if (hooks->find_device)
            devices = (sk_device_labels){.table = keyspace->metadata.tables[SK_TABLE_DEVICES],
                                         .find = hooks->find_device,
                                         .list = hooks->list_devices};
    }
    return devices;
}

sk_device_labels sk_device_labels_of(const sk_keyspace *keyspace)
{
    sk_device_labels devices = sk_device_labels_of_registered(keyspace);
    if (keyspace && sk_removed_devices_count(sk_series_table(keyspace))) devices.removed = *sk_series_table(keyspace);
    return devices;
}

void sk_device_labels_hold(sk_device_labels *devices)
{
    if (devices->find) devices->table = sk_tree_snapshot(&devices->table);
    if (devices->removed.count) devices->removed = sk_tree_snapshot(&devices->removed);
}

void sk_device_labels_release(sk_device_labels *devices)
{
    if (devices->find) sk_tree_drop(&devices->table);
    if (devices->removed.count) sk_tree_drop(&devices->removed);
    devices->find = NULL;
    devices->removed = (sk_tree){0};
}

bool sk_device_labels_are_empty(const sk_device_labels *devices)
{
    return !devices->find && !devices->removed.count;
}

bool sk_device_labels_find(const sk_device_labels *devices, sk_slice id, sk_slice out[SK_DEVICE_LABEL_COUNT])
{
    return (devices->find && devices->find(&devices->table, id, out)) ||
           sk_removed_device_find(&devices->removed, id, out);
}

// Removed devices have no index, so any may have the value. No id is in both lists.
bool sk_device_labels_next(const sk_device_labels *devices, enum sk_device_label label, sk_slice value, sk_slice *id,
                           uint64_t *count)
{
    sk_slice removed = *id;
    if (count) *count = 0;
    bool has_registered = devices->find && devices->list(&devices->table, label, value, id, count);
    if (count) *count += sk_removed_devices_count(&devices->removed);
    if (!sk_removed_device_next(&devices->removed, &removed)) return has_registered;
    if (!has_registered || sk_slice_compare(removed, *id) < 0) *id = removed;
    return true;
}

sk_slice sk_device_labels_add(const sk_device_labels *devices, unsigned wanted, sk_slice labels, sk_buffer *room)
{
    if (!wanted || !devices || sk_device_labels_are_empty(devices)) return labels;
    sk_slice id = sk_labels_own_device(labels), values[SK_DEVICE_LABEL_COUNT];
    if (!id.size || !sk_device_labels_find(devices, id, values)) return labels;
    if (devices->may_know && !devices->may_know(devices->owner, id)) return labels;
    return sk_device_labels_join(labels, wanted, values, room);
}

sk_slice sk_device_labels_join(sk_slice labels, unsigned wanted, const sk_slice values[SK_DEVICE_LABEL_COUNT],
                               sk_buffer *room)
{
    sk_slice stored;
    sk_buffer_set(room, labels);
    for (unsigned i = 0; i < SK_DEVICE_LABEL_COUNT; i++) {
        sk_slice name = sk_slice_text(names[i]);
        if ((wanted & 1U << i) && values[i].size && !sk_labels_get(labels, name, &stored))
            sk_labels_add(room, name, values[i]);
    }
    return sk_buffer_slice(room);
}
