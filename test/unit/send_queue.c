// What waits for a peer, over a line with a bandwidth and a length: long frames, and how long urgent ones stand behind
// them.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

#include "base/alloc.h"
#include "base/ring.h"
#include "node/env/config.h"
#include "node/members/send_queue.h"
#include "wire/codec.h"

typedef struct packet {
    sk_ns at;
    sk_buffer bytes;
} packet;

typedef struct echo {
    sk_ns at;
    uint64_t mark;
} echo;

typedef struct line {
    sk_send_queue queue;
    sk_unfinished parts;
    sk_ns now, free_at, trip; // free_at: when the line has taken what was given to it
    uint64_t rate;
    sk_ring packets, echoes;
    sk_ns beat_sent, beat_late; // urgent frames carry the time when they were sent
    uint64_t beats;
    uint64_t bulk[4]; // bytes that came, by space
    bool lose_next;
} line;

static void line_open(line *l, uint64_t rate, sk_ns trip)
{
    *l = (line){.rate = rate, .trip = trip, .now = SK_S};
    sk_send_queue_init(&l->queue, SK_SEND_CHUNK, 100 * SK_MS);
    sk_unfinished_init(&l->parts);
    sk_ring_init(&l->packets, sizeof(packet));
    sk_ring_init(&l->echoes, sizeof(echo));
}

static void line_close(line *l)
{
    for (size_t i = 0; i < l->packets.count; i++) sk_buffer_deinit(&((packet *)sk_ring_at(&l->packets, i))->bytes);
    sk_ring_deinit(&l->packets);
    sk_ring_deinit(&l->echoes);
    sk_unfinished_clear(&l->parts);
    sk_send_queue_deinit(&l->queue);
}

static void arrived(line *l, const sk_frame *frame)
{
    sk_frame whole;
    sk_reader reader = sk_reader_make(frame->payload);
    if (frame->kind == SK_FRAME_MARK) {
        *(echo *)sk_ring_push(&l->echoes) = (echo){.at = l->now + l->trip / 2, .mark = sk_read_varint(&reader)};
    } else if (frame->kind == SK_FRAME_PART) {
        if (l->lose_next) l->lose_next = false;
        else if (sk_unfinished_add(&l->parts, frame, &whole)) {
            l->bulk[whole.space] += whole.payload.size;
            sk_unfinished_taken(&l->parts, whole.space);
        }
    } else if (frame->kind == SK_FRAME_PROTOCOL) {
        sk_ns late = l->now - sk_read_u64(&reader);
        if (late > l->beat_late) l->beat_late = late;
        l->beats++;
    } else {
        l->bulk[frame->space] += frame->payload.size;
    }
}

static bool send_burst(line *l)
{
    sk_buffer frames = {0};
    bool more = sk_send_queue_take(&l->queue, l->now, &frames);
    if (l->free_at < l->now) l->free_at = l->now;
    sk_frame frame;
    for (size_t at = 0, used; at < frames.size; at += used) {
        assert_int_equal(sk_frame_parse(sk_buffer_part(&frames, at, frames.size - at), &frame, &used), 1);
        l->free_at += used * SK_S / l->rate;
        packet p = {.at = l->free_at + l->trip / 2};
        sk_buffer_append(&p.bytes, frames.data + at, used);
        *(packet *)sk_ring_push(&l->packets) = p;
    }
    sk_buffer_deinit(&frames);
    return more;
}

static void flush(line *l)
{
    while (send_burst(l)) continue;
}

static void run(line *l, sk_ns length)
{
    for (sk_ns end = l->now + length; l->now < end; l->now += SK_MS) {
        while (l->packets.count && ((packet *)sk_ring_at(&l->packets, 0))->at <= l->now) {
            packet p = *(packet *)sk_ring_at(&l->packets, 0);
            sk_ring_pop_front(&l->packets, 1);
            sk_frame frame;
            size_t used;
            assert_int_equal(sk_frame_parse(sk_buffer_slice(&p.bytes), &frame, &used), 1);
            arrived(l, &frame);
            sk_buffer_deinit(&p.bytes);
        }
        while (l->echoes.count && ((echo *)sk_ring_at(&l->echoes, 0))->at <= l->now) {
            sk_send_queue_marked(&l->queue, l->now, ((echo *)sk_ring_at(&l->echoes, 0))->mark);
            sk_ring_pop_front(&l->echoes, 1);
        }
        if (l->now >= l->beat_sent + 100 * SK_MS) {
            uint8_t stamp[8];
            sk_put_u64(stamp, l->now);
            l->beat_sent = l->now;
            sk_send_queue_add(&l->queue, &(sk_frame){.kind = SK_FRAME_PROTOCOL, .payload = sk_slice_make(stamp, 8)},
                              true);
        }
        flush(l);
    }
}

static void give(line *l, uint32_t space, size_t size)
{
    uint8_t *bytes = sk_alloc_zeroed(size);
    sk_send_queue_add(
        &l->queue, &(sk_frame){.kind = SK_FRAME_FORWARD, .space = space, .payload = sk_slice_make(bytes, size)}, false);
    sk_free(bytes);
}

static void O16_heartbeats_pass_a_long_entry(void **state)
{
    static const struct {
        uint64_t rate;
        sk_ns trip, late_max;
    } lines[] = {{1000000, 2 * SK_MS, 400 * SK_MS},
                 {1000000, 100 * SK_MS, 700 * SK_MS},
                 {200000, 50 * SK_MS, 900 * SK_MS},
                 {100000000, SK_MS, 100 * SK_MS}};
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        line l;
        line_open(&l, lines[i].rate, lines[i].trip);
        run(&l, SK_S);
        size_t size = (size_t)lines[i].rate * 10; // ten seconds of the line
        if (size > 60000000) size = 60000000;
        give(&l, 1, size);
        sk_ns began = l.now;
        while (l.bulk[1] < size && l.now < began + 30 * SK_S) run(&l, 10 * SK_MS);
        print_message("figure: %zu bytes over %llu bytes/s, %llu ms long: %llu ms, an urgent frame at most %llu ms\n",
                      size, (unsigned long long)lines[i].rate, (unsigned long long)(lines[i].trip / SK_MS),
                      (unsigned long long)((l.now - began) / SK_MS), (unsigned long long)(l.beat_late / SK_MS));
        assert_true(l.bulk[1] == size);
        assert_true(l.now - began < 15 * SK_S);
        assert_true(l.beat_late < lines[i].late_max);
        assert_int_equal(l.queue.waiting, 0);
        line_close(&l);
    }
}

// Another space's small frames do not wait for it either.
// What was measured on a quick line is not put on the same one at once when that is a slow one after a rest.
static void O16_a_line_that_is_slower_after_a_rest(void **state)
{
    line l;
    line_open(&l, 10000000, 2 * SK_MS);
    give(&l, 1, 20000000);
    run(&l, 4 * SK_S);
    assert_true(l.bulk[1] == 20000000);
    l.rate = 200000;
    l.beat_late = 0;
    give(&l, 1, 600000);
    run(&l, 6 * SK_S);
    assert_true(l.bulk[1] == 20600000);
    assert_true(l.beat_late < 400 * SK_MS);
    line_close(&l);
}

static void O16_spaces_take_turns(void **state)
{
    line l;
    line_open(&l, 1000000, 10 * SK_MS);
    run(&l, SK_S);
    give(&l, 1, 5000000);
    give(&l, 2, 100);
    run(&l, SK_S);
    assert_int_equal(l.bulk[2], 100);
    assert_int_equal(l.bulk[1], 0);
    run(&l, 7 * SK_S);
    assert_int_equal(l.bulk[1], 5000000);
    line_close(&l);
}

static void a_fast_line_takes_long_frames_whole(void **state)
{
    line l;
    line_open(&l, 50000000, SK_MS);
    give(&l, 1, 20000000);
    run(&l, SK_S);
    l.lose_next = true; // if it is split
    give(&l, 2, 2 * SK_SEND_CHUNK);
    run(&l, SK_S);
    assert_int_equal(l.bulk[2], 2 * SK_SEND_CHUNK);
    line_close(&l);
}

// Only simulated links lose a piece; what it belonged to is lost with it, and nothing else.
static void a_lost_part_takes_its_frame_along(void **state)
{
    line l;
    line_open(&l, 10000000, SK_MS);
    run(&l, SK_S);
    l.lose_next = true;
    give(&l, 1, 300000);
    give(&l, 1, 200000);
    run(&l, 3 * SK_S);
    assert_int_equal(l.bulk[1], 200000);
    assert_true(sk_send_queue_arrived(&l.queue, l.now) == l.now);
    line_close(&l);
}

// One frame of a space was lost while another space has always something under way: that the line is busy says nothing
// of the lost one.
static void O16_what_was_lost_is_not_on_its_way(void **state)
{
    line l;
    line_open(&l, 10000000, SK_MS);
    run(&l, SK_S);
    sk_ns given = l.now;
    for (int i = 0; i < 100; i++) {
        give(&l, 2, 95000);
        assert_true(sk_send_queue_arrived(&l.queue, l.now) < l.now || !i);
        run(&l, 10 * SK_MS);
    }
    assert_true(sk_send_queue_arrived(&l.queue, l.now) > given);
    line_close(&l);
}

// A node that returns is sent a long message at once, before any mark. Repeating it would only queue copies.
static void O16_the_first_message_of_a_link_is_on_its_way(void **state)
{
    line l;
    line_open(&l, 125000, 10 * SK_MS);
    for (uint64_t links = 1; links <= 2; links++) {
        sk_ns given = l.now;
        give(&l, 1, 500000);
        for (int i = 0; i < 3; i++) {
            run(&l, SK_S);
            assert_in_range(sk_send_queue_arrived(&l.queue, l.now), 1, given);
        }
        run(&l, 10 * SK_S);
        assert_int_equal(l.bulk[1], links * 500000);
        assert_true(sk_send_queue_arrived(&l.queue, l.now) > given);
        sk_send_queue_clear(&l.queue);
    }
    line_close(&l);
}

// A leader that lost its office: what it had to say stands in nobody's way, not even the half that is on its way.
static void O16_what_nobody_needs_is_not_sent(void **state)
{
    line l;
    line_open(&l, 1000000, 10 * SK_MS);
    run(&l, SK_S);
    sk_send_queue_forget(&l.queue, SK_FRAME_FORWARD, 1); // nothing is there
    give(&l, 1, 5000000);
    give(&l, 2, 4000000);
    run(&l, SK_S);
    uint8_t answer[500] = {0};
    sk_send_queue_add(&l.queue,
                      &(sk_frame){.kind = SK_FRAME_ANSWER, .space = 1, .payload = sk_slice_make(answer, sizeof answer)},
                      false);
    give(&l, 1, 3000000);
    sk_send_queue_forget(&l.queue, SK_FRAME_FORWARD, 1);
    run(&l, 5 * SK_S);
    assert_int_equal(l.bulk[1], sizeof answer);
    assert_int_equal(l.bulk[2], 4000000);
    assert_int_equal(sk_send_queue_arrived(&l.queue, l.now), l.now);
    give(&l, 1, 200000);
    run(&l, SK_S);
    assert_int_equal(l.bulk[1], sizeof answer + 200000);
    line_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(O16_heartbeats_pass_a_long_entry),
        cmocka_unit_test(O16_a_line_that_is_slower_after_a_rest),
        cmocka_unit_test(O16_spaces_take_turns),
        cmocka_unit_test(O16_what_nobody_needs_is_not_sent),
        cmocka_unit_test(a_fast_line_takes_long_frames_whole),
        cmocka_unit_test(a_lost_part_takes_its_frame_along),
        cmocka_unit_test(O16_what_was_lost_is_not_on_its_way),
        cmocka_unit_test(O16_the_first_message_of_a_link_is_on_its_way),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
