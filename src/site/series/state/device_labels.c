#include "site/series/state/device_labels.h"

#include "redis/part.h"
#include "site/series/format/origin.h"

static const char names[SK_DEVICE_LABEL_COUNT][6] = {"kind", "name", "place"};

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

sk_device_labels sk_device_labels_of(const sk_keyspace *keyspace)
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

void sk_device_labels_hold(sk_device_labels *devices)
{
    if (devices->find) devices->table = sk_tree_snapshot(&devices->table);
}

void sk_device_labels_release(sk_device_labels *devices)
{
    if (devices->find) sk_tree_drop(&devices->table);
    devices->find = NULL;
}

sk_slice sk_device_labels_add(const sk_device_labels *devices, unsigned wanted, sk_slice labels, sk_buffer *room)
{
    if (!wanted || !devices || !devices->find) return labels;
    sk_slice id = sk_labels_own_device(labels), values[SK_DEVICE_LABEL_COUNT];
    if (!id.size || !devices->find(&devices->table, id, values)) return labels;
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
