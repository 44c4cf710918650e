#include "site/series/state/events.h"

#include "redis/part.h"

void sk_series_tell(sk_keyspace *keyspace, const sk_series_event *event)
{
    bool removes = event->kind == SK_SERIES_REMOVING || event->kind == SK_SERIES_DROPPING;
    if (sk_series_is_hidden(event->series) && !removes) return;
    bool is_present = event->from + SK_SERIES_OLD_MS >= event->wall_ms && event->to <= event->wall_ms;
    // This comes first, so that `hear` finds what it has noted.
    if ((event->kind == SK_SERIES_ADDED && !is_present) || event->kind == SK_SERIES_LATE) {
        SK_EACH_PART (part, NULL, hooks[SK_PART_series]) {
            const sk_series_hooks *hooks = part->hooks[SK_PART_series];
            if (hooks->hear_old) hooks->hear_old(keyspace, event);
        }
    }
    SK_EACH_PART (part, keyspace, hooks[SK_PART_series]) {
        const sk_series_hooks *hooks = part->hooks[SK_PART_series];
        if (hooks->hear) hooks->hear(keyspace, event);
    }
}

void sk_series_settle(sk_keyspace *keyspace)
{
    SK_EACH_PART (part, keyspace, hooks[SK_PART_series]) {
        const sk_series_hooks *hooks = part->hooks[SK_PART_series];
        if (hooks->settle) hooks->settle(keyspace);
    }
}

void sk_series_tell_correction(sk_keyspace *keyspace, sk_slice key, const sk_series *series, uint64_t wall_ms)
{
    SK_EACH_PART (part, keyspace, hooks[SK_PART_series]) {
        const sk_series_hooks *hooks = part->hooks[SK_PART_series];
        if (hooks->correct) hooks->correct(keyspace, key, series, wall_ms);
    }
}

void sk_series_tell_description(sk_keyspace *keyspace, sk_slice key, const sk_series *series, uint64_t wall_ms)
{
    SK_EACH_PART (part, keyspace, hooks[SK_PART_series]) {
        const sk_series_hooks *hooks = part->hooks[SK_PART_series];
        if (hooks->redescribe) hooks->redescribe(keyspace, key, series, wall_ms);
    }
}

void sk_series_tell_deletion(sk_keyspace *keyspace, sk_slice key, const sk_series *series, sk_deleted_period period,
                             uint64_t wall_ms)
{
    if (sk_series_is_hidden(series)) return;
    SK_EACH_PART (part, keyspace, hooks[SK_PART_series]) {
        const sk_series_hooks *hooks = part->hooks[SK_PART_series];
        if (hooks->deleted) hooks->deleted(keyspace, key, series, period, wall_ms);
    }
}

void sk_series_tell_edit(sk_keyspace *keyspace, sk_slice key, sk_slice former_labels)
{
    SK_EACH_PART (part, keyspace, hooks[SK_PART_series]) {
        const sk_series_hooks *hooks = part->hooks[SK_PART_series];
        if (hooks->edited) hooks->edited(keyspace, key, former_labels);
    }
}

void sk_series_tell_rename(sk_keyspace *keyspace, sk_slice from, sk_slice to, const sk_series *series)
{
    SK_EACH_PART (part, keyspace, hooks[SK_PART_series]) {
        const sk_series_hooks *hooks = part->hooks[SK_PART_series];
        if (hooks->rename) hooks->rename(keyspace, from, to, series);
    }
}

uint64_t sk_series_newest_before(const sk_series_event *event)
{
    sk_series_reader reader;
    sk_sample sample;
    if (event->kind != SK_SERIES_ADDED) return event->series->filled ? event->series->newest.time : 0;
    sk_series_reader_init(&reader, event->series);
    return event->from && sk_series_last_until(&reader, event->from - 1, &sample) ? sample.time : 0;
}
