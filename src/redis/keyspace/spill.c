#include "redis/keyspace/spill.h"

#include "base/assert.h"

enum { KEPT_SAMPLES = 256 }; // as the pager leaves them

static void build(const sk_spilled_series *series, sk_slice key, sk_value value)
{
    bool ascending = sk_tree_builder_add(series->builder, key, value);
    SK_ASSERT(ascending);
}

static void end_run(sk_spill *spill, const sk_spilled_series *series)
{
    uint8_t room[SK_TIME_KEY_SIZE];
    if (!spill->extent.count) return;
    sk_stub stub = {spill->extent, spill->keep(spill, series->key, sk_buffer_slice(&spill->run))};
    sk_buffer_clear(&spill->run);
    sk_stub_write(&stub, &spill->run);
    build(series, sk_time_key(room, stub.extent.first),
          (sk_value){.bytes = sk_buffer_slice(&spill->run), .tag = SK_TAG_STUB});
    sk_stub_count_in(series->branch, series->flash, &stub, spill->run.size);
    sk_buffer_clear(&spill->run);
    spill->extent = (sk_extent){0};
}

static bool ends_before(const sk_extent *run, const sk_extent *next)
{
    return sk_is_cut(next->first) || run->count == SK_RUN_COUNT_MAX ||
           run->bytes + next->bytes > SK_RUN_BYTES_MAX; // S2
}

// Moves elements from `newest` to the run, as long as enough samples stay.
static void move_older(sk_spill *spill, const sk_spilled_series *series)
{
    sk_slice waiting = sk_buffer_slice(&spill->newest), key;
    sk_value value;
    for (sk_slice rest = waiting; sk_run_next(&rest, &key, &value); waiting = rest) {
        sk_extent next = sk_extent_of(series->paging, key, &value);
        if (spill->newest_samples - next.samples < KEPT_SAMPLES) break;
        if (ends_before(&spill->extent, &next)) end_run(spill, series);
        sk_run_add(&spill->run, key, value.bytes);
        sk_extent_append(&spill->extent, &next);
        spill->newest_samples -= next.samples;
    }
    sk_buffer_consume(&spill->newest, spill->newest.size - waiting.size);
}

static void end_lane(sk_spill *spill, const sk_spilled_series *series)
{
    sk_slice key;
    sk_value value;
    end_run(spill, series);
    for (sk_slice rest = sk_buffer_slice(&spill->newest); sk_run_next(&rest, &key, &value);) build(series, key, value);
    sk_buffer_clear(&spill->newest);
    spill->newest_samples = spill->end = 0;
}

bool sk_spill_add(sk_spill *spill, const sk_spilled_series *series, sk_slice key, const sk_value *value, bool is_last)
{
    sk_extent extent = {.first = sk_time_of_key(key.data)};
    series->paging->describe(value->bytes, &extent);
    if (extent.first < spill->end || key.size + value->bytes.size > SK_RUN_BYTES_MAX) return false;
    if (spill->end && sk_lane_of(spill->end - 1) != sk_lane_of(extent.first)) end_lane(spill, series);
    spill->end = extent.last + 1;
    spill->newest_samples += extent.samples;
    sk_run_add(&spill->newest, key, value->bytes);
    move_older(spill, series);
    if (is_last) end_lane(spill, series);
    return true;
}

bool sk_spill_skip(sk_spill *spill, const sk_spilled_series *series, const sk_extent *extent, bool is_last)
{
    if (extent->first < spill->end || extent->last == UINT64_MAX) return false;
    end_lane(spill, series);
    if (!is_last) spill->end = extent->last + 1;
    return true;
}

void sk_spill_deinit(sk_spill *spill)
{
    sk_buffer_deinit(&spill->run);
    sk_buffer_deinit(&spill->newest);
}
