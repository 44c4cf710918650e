// PACKED frames, with the real libraries. The first byte chooses the codec, and whether the rest is the payload as it
// is, or is packed first (as chance never does) and may then be damaged.
//
// Beyond not crashing: only frames of the block's own space come out, and what was packed unpacks to itself.
#include "base/assert.h"
#include "node/members/compression.h"
#include "test/support/fuzz.h"
#include "wire/codec.h"

enum { SPACE = 7 };

static sk_packer *open_packer(sk_node_host *host, enum sk_codec codec, sk_buffer *why)
{
    return sk_packer_open(codec, SK_EFFORT_LEAST, why);
}

static void discard(sk_log_sink *sink, enum sk_log_level level, const char *line) {}

// Returns the bytes that the payload unpacks to.
static sk_slice receive(sk_packers *packers, sk_slice payload)
{
    sk_compression link = {0};
    sk_buffer answer = {0};
    sk_frame packed = {.kind = SK_FRAME_PACKED, .space = SPACE, .payload = payload};
    sk_slice plain = sk_compression_receive(packers, &link, 2, &packed, &answer), frames = plain;
    SK_ASSERT(plain.size <= SK_COMPRESSION_SIZE_MAX && !(link.broken && plain.size));
    for (sk_frame frame; sk_compression_next(&link, SPACE, &frames, &frame);)
        SK_ASSERT(frame.space == SPACE && frame.kind != SK_FRAME_PACKED);
    SK_ASSERT(link.broken || link.unpacked == plain.size);
    sk_buffer_deinit(&answer);
    return plain;
}

static void pack_and_receive(sk_packers *packers, enum sk_codec codec, uint8_t choice, sk_slice bytes)
{
    sk_buffer plain = {0}, payload = {0};
    sk_frame inner = {.kind = (enum sk_frame_kind)(1 + bytes.data[0] % (SK_FRAME_KIND_END - 1)),
                      .space = SPACE + bytes.data[0] / 128u,
                      .payload = bytes};
    if (choice & 8) sk_frame_write(&plain, &inner);
    if (!(choice & 8) || (choice & 16)) sk_buffer_append_slice(&plain, bytes);
    sk_buffer_append(&payload, (uint8_t[]){SK_COMPRESSION_BLOCK, (uint8_t)codec}, 2);
    sk_write_varint(&payload, plain.size);
    packers->by_codec[codec]->ops->pack(packers->by_codec[codec], sk_buffer_slice(&plain), &payload);
    sk_slice again = receive(packers, sk_buffer_slice(&payload));
    SK_ASSERT(plain.size > SK_COMPRESSION_SIZE_MAX ? !again.size : sk_slice_equal(again, sk_buffer_slice(&plain)));
    payload.data[bytes.data[bytes.size - 1] % payload.size] ^= (uint8_t)(1 << (choice >> 5));
    receive(packers, sk_buffer_slice(&payload));
    sk_buffer_deinit(&plain);
    sk_buffer_deinit(&payload);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const sk_node_host_ops ops = {.open_packer = open_packer};
    if (size < 2) return 0;
    sk_node_host host = {&ops};
    sk_log_sink sink = {.write = discard};
    sk_env env = {.host = &host, .sink = &sink};
    sk_packers packers = {.env = &env};
    enum sk_codec codec = (enum sk_codec)(1 + data[0] % 4);
    sk_slice rest = sk_slice_make(data + 1, size - 1);
    receive(&packers, sk_slice_make((uint8_t[]){SK_COMPRESSION_ASK, (uint8_t)codec}, 2));
    SK_ASSERT(packers.by_codec[codec]); // script/bootstrap installs all four
    if (data[0] & 4) pack_and_receive(&packers, codec, data[0], rest);
    else receive(&packers, rest);
    sk_packers_deinit(&packers);
    return 0;
}
