#include "sim/nemesis/lies.h"

#include "base/hash.h"
#include "server/command/command.h"
#include "node/engine/byzantine.h"
#include "sim/base/liar.h"

static const sk_engine *engine_at(const sim_world *world, sk_node_id id)
{
    const sk_node *node = world->computers[id].node;
    const sk_space *space = node ? sk_spaces_find(&node->spaces, world->swarm.data_space) : NULL;
    return space ? sk_engine_of(space) : NULL;
}

// A liar could learn the victim's numbers from its bundles.
static enum sk_frame_kind forge(sk_prng *prng, const sk_engine *liar, const sk_engine *victim, sk_buffer *out)
{
    sk_buffer_clear(out);
    switch (sk_prng_below(prng, 3)) {
    case 0:
        sk_write_varint(out, victim->pending.proposals.life);
        sk_write_varint(out, victim->pending.proposals.answered_to + 1);
        sk_write_varint(out, 0);
        sk_write_sized(out, sk_slice_text(":-12345\r\n"));
        return SK_FRAME_ANSWER;
    case 1:
        sk_write_varint(out, liar->env->identity.boot);
        sk_write_varint(out, 0);
        sk_write_varint(out, liar->pending.proposals.answered_to + 1);
        sk_write_u8(out, 2);
        sk_write_sized(out, sk_slice_text("\1\7FLUSHDB"));
        return SK_FRAME_FORWARD;
    default:
        sk_buffer_append(out, "\0\0\1", 3); // no wall time, never set, a whole count
        sk_write_varint(out, UINT32_MAX);
        sk_write_varint(out, victim->space.clock.applied_ms + UINT32_MAX);
        return SK_FRAME_CLOCK;
    }
}

static bool lie(sim_world *world, sk_prng *prng, uint32_t from, uint32_t to, sk_buffer *bytes)
{
    sk_frame frame;
    size_t used;
    const sk_engine *liar = engine_at(world, from), *victim = engine_at(world, to);
    if (world->healed || !liar || !victim || sk_frame_parse(sk_buffer_slice(bytes), &frame, &used) != 1) return true;
    if (frame.space != world->swarm.data_space || frame.kind != SK_FRAME_PROTOCOL) return true;
    uint64_t mood = sk_hash_mix(sk_hash_mix(world->swarm.seed, world->now / (500 * SK_MS)), from * 16 + to) % 6;
    if (!mood) return false;
    sk_buffer payload = {0};
    sk_buffer_append_slice(&payload, frame.payload);
    if (sk_prng_chance(prng, 1, 16)) {
        sk_buffer_clear(&world->overheard);
        sk_buffer_append_slice(&world->overheard, frame.payload);
        frame.kind = forge(prng, liar, victim, &payload);
    } else if (sk_prng_chance(prng, mood - 1, 6)) {
        sim_liar_alter(&liar->byzantine->trust, from - 1, prng, sk_buffer_slice(&world->overheard), &payload);
    }
    sk_buffer_clear(bytes);
    sk_frame_write(bytes, &(sk_frame){.kind = frame.kind, .space = frame.space, .payload = sk_buffer_slice(&payload)});
    sk_buffer_deinit(&payload);
    return true;
}

void sim_lies_begin(sim_world *world)
{
    if (world->swarm.seed % 8 == 0) return; // without liars, any member may lose its disk
    world->lie = lie;
    world->liars = (world->computer_count - 1) / 3;
}
