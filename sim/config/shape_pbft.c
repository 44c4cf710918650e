// Runs of pbft have 4 to 7 nodes and a genesis signed with stub keys.
#include "sim/config/shapes.h"

#include <inttypes.h>
#include "base/assert.h"
#include "base/words.h"
#include "sim/base/stub_signer.h"
#include "trust/trust.h"

static void write_genesis(sim_swarm *swarm)
{
    sk_buffer members = {0}, signatures = {0};
    for (uint32_t node = 1; node <= swarm->node_count; node++) {
        sk_signer signer = sim_stub_signer(node);
        sk_buffer_printf(&members, "%s%" PRIu32 ":", node > 1 ? "," : "", node);
        sk_text_append_hex(&members, signer.pair.public_key.bytes, SK_PUBLIC_KEY_SIZE);
    }
    sk_genesis genesis = {.name = sk_slice_text("data"),
                          .prefix = sk_slice_text("d"),
                          .members = sk_buffer_slice(&members),
                          .memory_max = swarm->space_memory_max};
    for (uint32_t node = 1; node <= swarm->node_count; node++) {
        sk_signer signer = sim_stub_signer(node);
        sk_signature signature;
        const char *problem = sk_genesis_sign(&genesis, &signer, &signature);
        SK_ASSERT(!problem);
        if (node > 1) sk_buffer_append_byte(&signatures, ',');
        sk_text_append_hex(&signatures, signature.bytes, sizeof signature);
    }
    snprintf(swarm->create, sizeof swarm->create, "OPTION memory-max %" PRIu64 " members %.*s signatures %.*s",
             genesis.memory_max, (int)members.size, (const char *)members.data, (int)signatures.size,
             (const char *)signatures.data);
    sk_buffer_deinit(&members);
    sk_buffer_deinit(&signatures);
}

// Each request costs about 30 messages, also in the audits. So most runs have fewer requests and keys.
static void thin_out(sim_swarm *swarm, sk_prng prng)
{
    if (sk_prng_chance(&prng, 1, 3)) swarm->value_size_max = 1000; // large batches
    if (sk_prng_chance(&prng, 1, 16)) return;
    swarm->think_mean *= 3;
    swarm->phases[1].length = 1500 * SK_MS;
    swarm->keys = 1;
    swarm->limits.log_entries_max /= 2;
}

// The long value grows with election_max, and must fit a request. The others must cross the slow links in time.
static void bound_values(sim_swarm *swarm)
{
    if (swarm->timing.election_max > 2 * SK_S) swarm->timing.election_max = 2 * SK_S;
    if (swarm->value_size_max > 100) swarm->value_size_max = 100;
}

void sim_shape_pbft(sim_swarm *swarm, sk_prng prng, const sim_swarm_options *given)
{
    uint32_t drawn = sk_prng_chance(&prng, 1, 10) ? (uint32_t)sk_prng_between(&prng, 5, 7) : 4;
    swarm->node_count = given->nodes ? given->nodes : drawn;
    // A wrong wall clock makes a member faulty, and the nemesis would not keep such members to f.
    for (int i = 0; i < SIM_FAULT_END; i++) swarm->fault[i] &= sim_fault_class_of((enum sim_fault)i) != SIM_CLASS_WALL;
    if (swarm->preset.failure == SIM_FAILURE_BYZANTINE) thin_out(swarm, sk_prng_split(&prng));
    // A slow member gets batches from memory alone. Half of this holds the small writes, but not the long value.
    if (swarm->preset.failure == SIM_FAILURE_SLOW_CATCH_UP) swarm->limits.window_bytes_max = 600000;
    if (swarm->preset.failure == SIM_FAILURE_LONG_VALUES) bound_values(swarm);
    write_genesis(swarm);
}
