// Entries of linked writes, their packing and their replies. The first byte chooses the entry's kind.
//
// Beyond not crashing: what is packed unpacks to the same, and the key space keeps its invariants.
#include "base/assert.h"
#include "base/level.h"
#include "site/broker/state/link_entry.h"
#include "wire/lz77.h"
#include "redis/transaction.h"
#include "test/support/fuzz.h"

static void pack(sk_slice input)
{
    enum { UNPACKED_MAX = 4096 };
    sk_buffer packed = {0}, again = {0};
    sk_lz77_pack(&packed, input);
    SK_ASSERT(sk_lz77_unpack(&again, sk_buffer_slice(&packed), input.size));
    SK_ASSERT(sk_slice_equal(sk_buffer_slice(&again), input));
    sk_lz77_unpack(&again, input, UNPACKED_MAX);
    SK_ASSERT(again.size <= UNPACKED_MAX);
    sk_buffer_deinit(&packed);
    sk_buffer_deinit(&again);
}

static void apply(uint8_t kind, sk_slice rest)
{
    sk_machine *machine = sk_keyspace_open(&(sk_keyspace_limits){.memory_max = 64 * 1024, .value_size_max = 64 * 1024});
    sk_buffer entry = {0}, reply = {0};
    sk_buffer_append(&entry, (const uint8_t[]){0, 0, SK_ANSWER_PART, 0, 0, kind}, 6);
    sk_buffer_append_slice(&entry, rest);
    machine->ops->apply(machine, &(sk_command_context){.clock_ms = 1, .resp = 2, .level = SK_LEVEL_4},
                        sk_buffer_slice(&entry), &reply);
    sk_link_results results;
    SK_ASSERT(sk_link_results_read(sk_buffer_slice(&reply), &results));
    SK_ASSERT(results.outcomes.size <= SK_LINK_ENTRY_WRITES_MAX);
    sk_keyspace_check(sk_keyspace_of(machine));
    machine->ops->close(machine);
    sk_buffer_deinit(&entry);
    sk_buffer_deinit(&reply);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0) return 0;
    sk_slice rest = sk_slice_make(data + 1, size - 1);
    sk_link_results results;
    pack(rest);
    if (sk_link_results_read(rest, &results)) sk_link_outcome_of(sk_link_results_reply(&results, 0));
    apply((uint8_t)(SK_LINK_ENTRY_FRESH + data[0] % 3), rest);
    return 0;
}
