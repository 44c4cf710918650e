#include "sim/host/tamper.h"

#include <string.h>
#include "base/assert.h"
#include "server/command/command.h"
#include "wire/codec.h"
#include "wire/frame.h"

// Flips a bit of the last byte of a payload and makes the checksum right again: what no link layer would
// catch.
static void damage_silently(uint8_t *bytes, size_t size)
{
    bytes[size - 1] ^= 1;
    sk_frame frame = {0};
    sk_reader reader = sk_reader_make(sk_slice_make(bytes, size));
    sk_read_bytes(&reader, SK_FRAME_CHECKED_SIZE);
    frame.kind = (enum sk_frame_kind)sk_read_u8(&reader);
    frame.flags = sk_read_u8(&reader);
    frame.space = (uint32_t)sk_read_varint(&reader);
    frame.payload = sk_read_bytes(&reader, sk_reader_left(&reader));
    sk_buffer made = {0};
    sk_frame_write(&made, &frame);
    SK_ASSERT(made.size == size);
    memcpy(bytes, made.data, size);
    sk_buffer_deinit(&made);
}

void sim_plant_stray_write(const sim_computer *computer)
{
    const sk_space *space =
        computer->node ? sk_spaces_find(&computer->node->spaces, computer->world->swarm.data_space) : NULL;
    if (!space || space->protocol->leaderless) return;
    const sk_slice argv[] = {sk_slice_text("set"), sk_slice_text("stray"), sk_slice_text("1")};
    sk_command_context context = {.clock_ms = space->clock.applied_ms, .resp = 2};
    sk_buffer command = {0}, reply = {0};
    sk_command_encode(&command, sizeof argv / sizeof *argv, argv);
    space->machine->ops->apply(space->machine, &context, sk_buffer_slice(&command), &reply);
    sk_buffer_deinit(&command);
    sk_buffer_deinit(&reply);
}

void sim_plant_frame(enum sim_plant plant, sim_world *world, sk_prng *prng, uint8_t *bytes, size_t size,
                     sk_node_id *from)
{
    bool protocol = size > SK_FRAME_HEADER_SIZE_MAX && bytes[SK_FRAME_CHECKED_SIZE] == SK_FRAME_PROTOCOL;
    if (!protocol || world->healed) return;
    if (plant == SIM_PLANT_SPOOF_SENDER && sk_prng_chance(prng, 1, 3))
        *from = (sk_node_id)sk_prng_between(prng, 1, world->computer_count);
    if (plant == SIM_PLANT_SILENT_DAMAGE && size > 80 && sk_prng_chance(prng, 1, 20) &&
        !(bytes[SK_FRAME_CHECKED_SIZE + 1] & SK_FRAME_TRACED))
        damage_silently(bytes, size);
}
