// Entries of outages, each behind a byte with its size. What is read is written and read back as the same, and in any
// order they leave a record whose periods neither overlap nor are empty.
#include "base/assert.h"
#include "base/numbers.h"
#include "redis/keyspace/site_time.h"
#include "test/support/fuzz.h"
#include "wire/codec.h"

static void check_round_trip(const sk_outage *outage)
{
    sk_buffer bytes = {0};
    sk_outage again;
    sk_outage_write(&bytes, outage);
    SK_ASSERT(sk_outage_read(sk_buffer_slice(&bytes), &again));
    SK_ASSERT(again.kind == outage->kind && again.moves_readings == outage->moves_readings);
    SK_ASSERT(again.dark.from_ms == outage->dark.from_ms && again.dark.to_ms == outage->dark.to_ms);
    SK_ASSERT(again.back_clock_ms == outage->back_clock_ms && again.number == outage->number);
    SK_ASSERT(again.lost_ms == outage->lost_ms && again.leap_ms == outage->leap_ms);
    SK_ASSERT(again.now_ms == outage->now_ms && again.step_ms == outage->step_ms);
    SK_ASSERT(again.awake_ms == outage->awake_ms);
    sk_buffer_deinit(&bytes);
}

static void check_periods(const sk_keyspace *keyspace, enum sk_time_period_kind kind)
{
    sk_time_period one;
    for (uint64_t end_ms = 0; sk_time_period_after(sk_time_record(keyspace), kind, end_ms, &one); end_ms = one.to_ms)
        SK_ASSERT(end_ms <= one.from_ms && one.from_ms < one.to_ms);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    sk_machine *machine = sk_keyspace_open(&(sk_keyspace_limits){0});
    sk_keyspace *keyspace = (sk_keyspace *)(void *)machine;
    for (sk_reader in = sk_reader_make(sk_slice_make(data, size)); sk_reader_left(&in);) {
        uint8_t entry_size = sk_read_u8(&in);
        sk_outage outage;
        if (!sk_outage_read(sk_read_bytes(&in, (size_t)sk_min(entry_size, sk_reader_left(&in))), &outage)) continue;
        check_round_trip(&outage);
        sk_outage_apply(keyspace, outage);
        SK_ASSERT(sk_outage_latest(keyspace).kind != SK_OUTAGE_NONE);
        check_periods(keyspace, SK_PERIOD_DARK);
        check_periods(keyspace, SK_PERIOD_GUESSED);
    }
    machine->ops->close(machine);
    return 0;
}
