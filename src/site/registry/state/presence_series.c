#include "site/registry/state/presence_series.h"

#include "base/level.h"
#include "redis/keyspace/site_time.h"
#include "site/broker/state/link_write.h"
#include "site/series/format/description.h"
#include "site/series/state/presence.h"

static void write_batch(sk_buffer *batch, sk_sample sample, bool is_guess)
{
    sk_buffer stored = {0};
    sk_description description = {0};
    description.given[SK_FIELD_TYPE][SK_AUTHOR_WRITER] = sk_slice_text("state");
    description.given[SK_FIELD_TITLE][SK_AUTHOR_WRITER] = sk_slice_text("0 while the device is lost, else 1");
    sk_description_write(&stored, &description);
    sk_batch_begin(
        batch,
        &(sk_batch_head){.timing.step_ms = is_guess, .labels_in_key = true, .description = sk_buffer_slice(&stored)});
    sk_batch_add(batch, 0, sample);
    sk_buffer_deinit(&stored);
}

// A full space takes a return all the same, since the loss before it would else last for ever. That is one sample at most.
static void add_sample(sk_mqtt_change *change, sk_slice key, sk_sample sample)
{
    sk_buffer batch = {0}, reply = {0};
    write_batch(&batch, sample, !sk_site_time_is_sure(change->keyspace));
    const sk_slice argv[] = {sk_slice_text("ts.ingest"), key, sk_buffer_slice(&batch)};
    sk_command_context context = {.wall_offset_ms = change->totals.wall_offset_ms,
                                  .level = (uint8_t)change->totals.level,
                                  .admitted = sample.value != 0,
                                  .within_share = true};
    uint64_t stored = change->keyspace->machine.stored;
    (void)sk_link_append(change->keyspace, &context, sizeof argv / sizeof *argv, argv, &reply);
    change->keyspace->machine.stored = stored; // no device has sent this sample
    sk_buffer_deinit(&batch);
    sk_buffer_deinit(&reply);
}

// Samples that a step back has left ahead say nothing of the present, so that gets one of its own.
static void follow_present(sk_mqtt_change *change, sk_slice key, sk_sample sample)
{
    enum { NEAR_MS = 1000 }; // changes within a millisecond lie just ahead. It decides outcomes
    sk_series_store store = sk_series_store_of(change->keyspace);
    sk_series series;
    if (!sk_series_get(&store, key, &series) || !series.filled || series.newest.time <= sample.time + NEAR_MS) return;
    sk_series_reader reader;
    sk_sample last;
    sk_series_reader_init(&reader, &series);
    if (sk_series_last_until(&reader, sample.time + NEAR_MS, &last)) {
        if (last.value == sample.value) return;
        if (sample.time <= last.time) sample.time = last.time + 1;
    }
    add_sample(change, key, sample);
}

void sk_presence_series_follow(sk_mqtt_change *change, sk_slice id, bool is_lost)
{
    if (change->totals.level < SK_LEVEL_5) return;
    sk_series_store store = sk_series_store_of(change->keyspace);
    sk_series series;
    sk_buffer key = {0};
    sk_presence_append_key(&key, id);
    bool has_samples = sk_series_get(&store, sk_buffer_slice(&key), &series) && series.filled;
    int64_t wall_ms = (int64_t)change->keyspace->clock_ms + change->totals.wall_offset_ms;
    sk_sample present = {wall_ms > 0 ? (uint64_t)wall_ms : 0, !is_lost};
    if (is_lost != (has_samples && series.newest.value == 0)) {
        sk_sample sample = present;
        // It must be the newest, also within one millisecond and after the clock was set back.
        if (has_samples && sample.time <= series.newest.time)
            sample.time = series.newest.time + (series.newest.time < SK_TIME_MAX);
        add_sample(change, sk_buffer_slice(&key), sample);
    }
    if (change->totals.level >= SK_LEVEL_6) follow_present(change, sk_buffer_slice(&key), present);
    sk_buffer_deinit(&key);
}
