// Compression between two send queues, with the real libraries.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "node/members/send_queue.h"
#include "wire/codec.h"

enum { SPACES = 4, PLAIN_SPACE = 3 };

// One direction of a link. The receiver has its own libraries.
typedef struct line {
    sk_node_host host;
    sk_log_sink sink;
    sk_env env;
    sk_packers sender, receiver;
    sk_send_queue queue;
    sk_compression far;
    sk_unfinished parts;
    bool lacks_library;
    sk_buffer came[SPACES]; // whole frames, by space
    size_t wire, blocks[SPACES];
} line;

static sk_packer *open_packer(sk_node_host *host, enum sk_codec codec, sk_buffer *why)
{
    return SK_CONTAINER(host, line, host)->lacks_library ? NULL : sk_packer_open(codec, SK_EFFORT_LEAST, why);
}

static void discard(sk_log_sink *sink, enum sk_log_level level, const char *text) {}

static bool allows(const sk_packers *packers, uint32_t space)
{
    return space && space != PLAIN_SPACE;
}

static bool take_frame(sk_slice *frames, sk_frame *frame)
{
    size_t used;
    if (!frames->size) return false;
    assert_int_equal(sk_frame_parse(*frames, frame, &used), 1);
    *frames = sk_slice_make(frames->data + used, frames->size - used);
    return true;
}

static void line_open(line *l, enum sk_codec codec)
{
    static const sk_node_host_ops ops = {.open_packer = open_packer};
    *l = (line){.host = {&ops}, .sink.write = discard};
    l->env = (sk_env){.host = &l->host, .sink = &l->sink, .now = SK_S};
    l->env.config.compression = codec;
    l->env.config.compression_threshold = 256;
    l->sender = l->receiver = (sk_packers){.env = &l->env, .allows = allows};
    sk_send_queue_init(&l->queue, SK_SEND_CHUNK, 100 * SK_MS);
    l->queue.packers = &l->sender;
    sk_unfinished_init(&l->parts);
}

static void line_close(line *l)
{
    for (size_t i = 0; i < SPACES; i++) sk_buffer_deinit(&l->came[i]);
    sk_unfinished_clear(&l->parts);
    sk_send_queue_deinit(&l->queue);
    sk_packers_deinit(&l->sender);
    sk_packers_deinit(&l->receiver);
}

static void arrive_plain(line *l, const sk_frame *frame)
{
    sk_frame whole = *frame;
    if (frame->kind == SK_FRAME_PART && !sk_unfinished_add(&l->parts, frame, &whole)) return;
    sk_frame_write(&l->came[whole.space], &whole);
    if (frame->kind == SK_FRAME_PART) sk_unfinished_taken(&l->parts, whole.space);
}

static void arrive_packed(line *l, const sk_frame *packed)
{
    sk_buffer answer = {0};
    sk_frame frame;
    sk_slice frames = sk_compression_receive(&l->receiver, &l->far, 1, packed, &answer);
    l->blocks[packed->space] += frames.size != 0;
    while (sk_compression_next(&l->far, packed->space, &frames, &frame)) arrive_plain(l, &frame);
    for (frames = sk_buffer_slice(&answer); take_frame(&frames, &frame);)
        sk_compression_receive(&l->sender, &l->queue.packing, 2, &frame, NULL);
    sk_buffer_deinit(&answer);
}

static void arrive(line *l, sk_buffer *sent)
{
    l->env.now += SK_MS;
    l->wire += sent->size;
    sk_frame frame;
    for (sk_slice frames = sk_buffer_slice(sent); take_frame(&frames, &frame);) {
        sk_reader reader = sk_reader_make(frame.payload);
        if (frame.kind == SK_FRAME_MARK) sk_send_queue_marked(&l->queue, l->env.now, sk_read_varint(&reader));
        else if (frame.kind == SK_FRAME_PACKED) arrive_packed(l, &frame);
        else arrive_plain(l, &frame);
    }
    sk_buffer_deinit(sent);
}

static void turn(line *l)
{
    sk_buffer sent = {0};
    sk_send_queue_take(&l->queue, l->env.now, &sent);
    arrive(l, &sent);
}

// Noise, or text that repeats.
static void give(line *l, uint32_t space, size_t size, sk_prng *noise, sk_buffer *given)
{
    sk_buffer bytes = {0};
    while (bytes.size < size)
        sk_write_u64(&bytes, noise ? sk_prng_next(noise) : bytes.size / 4096 * 0x0101010101010101u);
    sk_frame frame = {.kind = SK_FRAME_PROTOCOL, .space = space, .payload = sk_buffer_part(&bytes, 0, size)};
    sk_send_queue_add(&l->queue, &frame, false);
    if (given) sk_frame_write(given, &frame);
    sk_buffer_deinit(&bytes);
}

static void G01_every_codec_delivers_what_was_given(void **state)
{
    for (uint64_t seed = 0; seed < 2 * SK_CODEC_END; seed++) {
        line l;
        sk_prng prng;
        sk_buffer given[SPACES] = {0};
        sk_prng_init(&prng, seed);
        line_open(&l, (enum sk_codec)(seed % SK_CODEC_END));
        for (int i = 0; i < 200; i++) {
            uint32_t space = (uint32_t)sk_prng_below(&prng, SPACES);
            size_t size = (size_t)sk_prng_below(&prng, 1u << sk_prng_below(&prng, 18));
            give(&l, space, size, sk_prng_chance(&prng, 1, 4) ? &prng : NULL, &given[space]);
            if (sk_prng_chance(&prng, 1, 3)) turn(&l);
            if (i == 100 && seed >= SK_CODEC_END) l.env.config.compression = (enum sk_codec)((seed + 1) % SK_CODEC_END);
        }
        while (l.queue.waiting) turn(&l);
        for (uint32_t space = 0; space < SPACES; space++) {
            assert_true(sk_slice_equal(sk_buffer_slice(&l.came[space]), sk_buffer_slice(&given[space])));
            assert_int_equal(l.blocks[space] != 0, seed && allows(NULL, space));
            sk_buffer_deinit(&given[space]);
        }
        line_close(&l);
    }
}

static void long_frames_keep_their_order_when_some_are_forgotten(void **state)
{
    line l;
    sk_buffer given = {0};
    line_open(&l, SK_CODEC_OFF);
    for (size_t i = 0; i < 8; i++) {
        give(&l, 1, 300000 + i, NULL, &given);
        sk_send_queue_add(&l.queue, &(sk_frame){.kind = SK_FRAME_FORWARD, .space = 1}, false);
        turn(&l);
        if (i == 4) sk_send_queue_forget(&l.queue, SK_FRAME_FORWARD, 1);
        if (i > 4) sk_frame_write(&given, &(sk_frame){.kind = SK_FRAME_FORWARD, .space = 1});
    }
    while (l.queue.waiting) turn(&l);
    assert_true(sk_slice_equal(sk_buffer_slice(&l.came[1]), sk_buffer_slice(&given)));
    give(&l, 1, 300000, NULL, NULL);
    give(&l, 1, 300000, NULL, NULL);
    sk_buffer_deinit(&given);
    line_close(&l);
}

static void short_batches_and_noise_go_plain(void **state)
{
    line l;
    sk_prng prng;
    sk_prng_init(&prng, 1);
    line_open(&l, SK_CODEC_ZSTD);
    turn(&l);
    give(&l, 1, 240, NULL, NULL);
    give(&l, 2, 3000, &prng, NULL);
    turn(&l);
    assert_int_equal(l.blocks[1] + l.blocks[2], 0);
    give(&l, 1, 241, NULL, NULL); // 256 with its header
    turn(&l);
    assert_int_equal(l.blocks[1], 1);
    line_close(&l);
}

static void G02_a_peer_without_the_library_gets_plain_frames(void **state)
{
    line l;
    sk_buffer sent = {0};
    line_open(&l, SK_CODEC_LZ4);
    sk_send_queue_take(&l.queue, l.env.now, &sent);
    l.lacks_library = true;
    arrive(&l, &sent);
    assert_int_equal(l.queue.packing.answer, SK_COMPRESSION_NO);
    give(&l, 1, 3000, NULL, NULL);
    turn(&l);
    assert_true(l.came[1].size > 3000 && l.wire > 3000);
    l.lacks_library = false;
    sk_send_queue_clear(&l.queue); // a new link
    turn(&l);
    assert_int_equal(l.queue.packing.answer, SK_COMPRESSION_YES);
    line_close(&l);
}

static void the_window_counts_packed_bytes_and_a_turn_is_short(void **state)
{
    line l;
    line_open(&l, SK_CODEC_ZSTD);
    turn(&l);
    give(&l, 1, 4 << 20, NULL, NULL);
    turn(&l);
    assert_in_range(l.queue.packing.sent.plain, 8 * l.queue.window, 512 * 1024);
    assert_int_equal(sk_send_queue_deadline(&l.queue), 0);
    while (l.queue.waiting) turn(&l);
    assert_true(sk_send_queue_deadline(&l.queue) > l.env.now);
    line_close(&l);
}

// Is a block with this frame, which claims `more` bytes than it has, taken?
static bool is_taken(enum sk_codec codec, uint32_t space, sk_frame inner, int64_t more)
{
    line l;
    sk_buffer plain = {0}, payload = {0};
    line_open(&l, codec);
    turn(&l);
    sk_frame_write(&plain, &inner);
    sk_buffer_append(&payload, (uint8_t[]){SK_COMPRESSION_BLOCK, (uint8_t)codec}, 2);
    sk_write_varint(&payload, plain.size + (uint64_t)more);
    l.sender.by_codec[codec]->ops->pack(l.sender.by_codec[codec], sk_buffer_slice(&plain), &payload);
    arrive_packed(&l, &(sk_frame){.kind = SK_FRAME_PACKED, .space = space, .payload = sk_buffer_slice(&payload)});
    bool taken = l.came[inner.space].size != 0;
    assert_int_equal(l.far.broken, !taken);
    assert_in_range(l.receiver.plain.capacity, 0, 2 * SK_COMPRESSION_SIZE_MAX);
    sk_buffer_deinit(&plain);
    sk_buffer_deinit(&payload);
    line_close(&l);
    return taken;
}

static void G03_a_block_is_not_believed(void **state)
{
    sk_frame good = {.kind = SK_FRAME_PROTOCOL, .space = 1, .payload = sk_slice_text("reading")};
    for (enum sk_codec codec = SK_CODEC_LZ4; codec < SK_CODEC_END; codec++) {
        assert_true(is_taken(codec, 1, good, 0));
        assert_false(is_taken(codec, 1, good, 1));
        assert_false(is_taken(codec, 1, good, -1));
        assert_false(is_taken(codec, 1, good, 1 << 24));
        assert_false(is_taken(codec, 2, good, 0));
        assert_false(is_taken(codec, 0, (sk_frame){.kind = SK_FRAME_PROTOCOL}, 0));
        assert_false(is_taken(codec, 1, (sk_frame){.kind = SK_FRAME_PACKED, .space = 1}, 0));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(G01_every_codec_delivers_what_was_given),
        cmocka_unit_test(long_frames_keep_their_order_when_some_are_forgotten),
        cmocka_unit_test(short_batches_and_noise_go_plain),
        cmocka_unit_test(G02_a_peer_without_the_library_gets_plain_frames),
        cmocka_unit_test(the_window_counts_packed_bytes_and_a_turn_is_short),
        cmocka_unit_test(G03_a_block_is_not_believed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
