#include "sim/host/packing.h"

#include <inttypes.h>
#include "base/alloc.h"
#include "server/command/command.h"
#include "wire/codec.h"

// ---- The codec: its number, then sized bytes as they are and varint length and distance of a copy, in turn ----

enum { MATCH_MIN = 4, TABLE_BITS = 8 };

typedef struct toy {
    sk_packer face;
    enum sk_codec codec;
} toy;

static void toy_pack(sk_packer *packer, sk_slice plain, sk_buffer *out)
{
    uint32_t last[1 << TABLE_BITS] = {0};
    size_t done = 0;
    sk_buffer_append_byte(out, (uint8_t)SK_CONTAINER(packer, toy, face)->codec);
    for (size_t at = 1; at + MATCH_MIN <= plain.size; at++) {
        uint32_t *seen = &last[sk_get_u32(plain.data + at) * 2654435761u >> (32 - TABLE_BITS)];
        size_t from = *seen, length = 0;
        *seen = (uint32_t)at;
        while (at + length < plain.size && plain.data[from + length] == plain.data[at + length]) length++;
        if (length < MATCH_MIN) continue;
        sk_write_sized(out, sk_slice_make(plain.data + done, at - done));
        sk_write_varint(out, length);
        sk_write_varint(out, at - from);
        done = at + length;
        at = done - 1;
    }
    sk_write_sized(out, sk_slice_make(plain.data + done, plain.size - done));
}

static bool toy_unpack(sk_packer *packer, sk_slice packed, uint8_t *plain, size_t size)
{
    sk_reader reader = sk_reader_make(packed);
    if (sk_read_u8(&reader) != SK_CONTAINER(packer, toy, face)->codec) return false;
    for (size_t at = 0;;) {
        sk_slice bytes = sk_read_sized(&reader);
        if (reader.bad || bytes.size > size - at) return false;
        if (bytes.size) memcpy(plain + at, bytes.data, bytes.size);
        at += bytes.size;
        if (sk_reader_done(&reader)) return at == size;
        uint64_t length = sk_read_varint(&reader), distance = sk_read_varint(&reader);
        if (length > size - at || !distance || distance > at) return false;
        for (; length; length--, at++) plain[at] = plain[at - distance];
    }
}

static void toy_close(sk_packer *packer)
{
    sk_free(SK_CONTAINER(packer, toy, face));
}

static const sk_packer_ops toy_ops = {.pack = toy_pack, .unpack = toy_unpack, .close = toy_close};

void sim_packing_configure(sim_computer *computer, sk_node_config *config)
{
    static const size_t thresholds[] = {0, 0, 64, 256};
    if (!computer->world->swarm.preset.packed) return;
    config->compression = (enum sk_codec)sk_prng_below(&computer->prng, SK_CODEC_END);
    config->compression_threshold = thresholds[sk_prng_below(&computer->prng, 4)];
    memset(computer->packing_saved, 0, sizeof computer->packing_saved);
}

sk_packer *sim_packing_open(sim_computer *computer, enum sk_codec codec)
{
    if ((computer->world->swarm.seed + computer->id + computer->boots + codec) % 6 == 0) return NULL;
    toy *made = sk_alloc(sizeof *made);
    *made = (toy){.face.ops = &toy_ops, .codec = codec};
    return &made->face;
}

// ---- The checks ----

static void fail(sim_computer *computer, sk_node_id peer, const char *what)
{
    sim_world_fail(computer->world, SIM_VERDICT_WRONG, "node %" PRIu32 ", on its link to node %" PRIu32 ", %s",
                   computer->id, peer, what);
}

// The plain size of a block; 0: the frame is none.
static size_t read_block(const sk_frame *frame, enum sk_codec *codec, sk_slice *packed)
{
    sk_reader reader = sk_reader_make(frame->payload);
    if (frame->kind != SK_FRAME_PACKED || sk_read_u8(&reader) != SK_COMPRESSION_BLOCK) return 0;
    *codec = (enum sk_codec)sk_read_u8(&reader);
    size_t size = (size_t)sk_read_varint(&reader);
    *packed = sk_slice_make(reader.at, sk_reader_left(&reader));
    return size;
}

static bool take_frame(sk_slice *frames, sk_frame *frame)
{
    size_t used;
    if (sk_frame_parse(*frames, frame, &used) != 1) return false;
    *frames = sk_slice_make(frames->data + used, frames->size - used);
    return true;
}

static void check_block(sim_computer *computer, sk_node_id to, const sk_frame *block)
{
    toy packer = {0};
    sk_slice packed;
    size_t size = read_block(block, &packer.codec, &packed), wire = sk_frame_size(block);
    if (!size) return;
    sim_world_reach(computer->world, SIM_SOMETIMES_BLOCK_PACKED);
    computer->packing_saved[to] += size - wire;
    if (size <= wire || size < computer->node->env.config.compression_threshold)
        fail(computer, to, "packs what should go plain");
    if (block->space == SK_SPACE_SYSTEM || block->space == SK_QUERY_STREAM) fail(computer, to, "packs a secret");
    uint8_t *plain = sk_alloc(size);
    sk_slice frames = sk_slice_make(plain, size);
    bool good = toy_unpack(&packer.face, packed, plain, size);
    for (sk_frame frame; good && frames.size;) good = take_frame(&frames, &frame) && frame.space == block->space;
    if (!good) fail(computer, to, "sends a block that is not whole frames of one space");
    sk_free(plain);
}

void sim_packing_sent(sim_computer *computer, sk_node_id to, sk_slice frames)
{
    const sk_peer *peer = computer->world->swarm.preset.packed ? sk_members_peer(&computer->node->members, to) : NULL;
    if (!peer) return;
    for (sk_frame frame; take_frame(&frames, &frame);) check_block(computer, to, &frame);
    const sk_data_bytes *sent = &peer->queue.packing.sent;
    if (sent->plain - sent->wire != computer->packing_saved[to])
        fail(computer, to, "sends other bytes in blocks than it takes from its queue");
}

void sim_packing_deliver(sim_computer *computer, sk_node_id from, const sk_frame *frame)
{
    enum sk_codec codec;
    sk_slice packed;
    size_t size = read_block(frame, &codec, &packed);
    const sk_peer *peer = size ? sk_members_peer(&computer->node->members, from) : NULL;
    uint64_t before = peer ? peer->queue.packing.unpacked : 0;
    sk_node_peer_receive(computer->node, from, frame);
    if (peer && peer->linked && peer->queue.packing.unpacked - before != size)
        fail(computer, from, "does not hand on the frames of a block");
}
