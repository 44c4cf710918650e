// A line, its units and its queue on an imitated bus, in simulated time. This file takes the place of port.c and of the
// C library's clock. Each point has two registers: one says whose it is, and the other when it was asked for.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <math.h>
#include <stdlib.h>
#include <time.h>

#include "base/alloc.h"
#include "connectors/modbus/queue.h"

enum { UNITS_MAX = 40, FRAMES_MAX = 256, FRAME_SIZE = 32, POINTS = 3, TICK_MS = 100 };

enum { NEAR_MS = 6000 }; // the 5 s that count as the beginning of a period, and a timeout

enum transport { SERIAL, SERIAL_SERVER, GATEWAY, IMPATIENT_GATEWAY, TRANSPORTS }; // both gateways renumber

enum manner { HEALTHY, LATE, BUSY, ASLEEP, NOISY, PICKY, SLOW, DEAF_AT_12 };

typedef struct frame {
    sk_ns at;
    uint8_t bytes[FRAME_SIZE]; // from the unit's number on
    size_t size;
    bool is_spoiled;
} frame;

static struct {
    sk_ns now, give_up_at, free_at[UNITS_MAX];
    uint64_t seed, random;
    enum transport transport;
    enum manner manners[UNITS_MAX];
    frame frames[FRAMES_MAX];
    size_t frame_count, unit_count;
    uint8_t last_request[8];
    sk_modbus_map map;
    sk_modbus_line line;
    sk_modbus_unit units[UNITS_MAX];
    sk_modbus_queue queue;
    sk_modbus_clock clock;
    unsigned samples[UNITS_MAX][POINTS];
} bus;

int clock_gettime(clockid_t clock, struct timespec *out)
{
    *out = (struct timespec){.tv_sec = (time_t)(bus.now / SK_S), .tv_nsec = (long)(bus.now % SK_S)};
    return 0;
}

static unsigned draw(unsigned bound)
{
    bus.random = bus.random * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (unsigned)(bus.random >> 33) % bound;
}

// ---- The devices ----

static void answer(const uint8_t *request)
{
    unsigned unit = request[0] - 1U, address = request[3], count = request[5];
    enum manner manner = bus.manners[unit];
    if (manner == ASLEEP || (manner == DEAF_AT_12 && address <= 12 && address + count > 12)) return;
    if (manner == PICKY && (request[1] != SK_MODBUS_HOLDING || count != 2 || !draw(50))) return;
    sk_ns delay = manner == SLOW ? bus.line.timeout * 8 / 10 : 5 * SK_MS;
    if (manner == LATE && !draw(6)) delay = bus.line.timeout * (80 + draw(220)) / 100;
    bus.free_at[unit] = bus.free_at[unit] > bus.now + delay ? bus.free_at[unit] + 5 * SK_MS : bus.now + delay;
    assert_true(bus.frame_count < FRAMES_MAX);
    frame *out = &bus.frames[bus.frame_count++];
    *out = (frame){bus.free_at[unit], {request[0], request[1], (uint8_t)(2 * count)}, 3, manner == NOISY && !draw(8)};
    if (manner == BUSY && bus.now / SK_MS % bus.units[unit].every_ms < bus.units[unit].every_ms * 6 / 10) {
        out->bytes[1] |= SK_MODBUS_EXCEPTION;
        out->bytes[2] = SK_MODBUS_BUSY;
        return;
    }
    for (unsigned at = address; at < address + count; at++) {
        uint64_t word = at % 2 ? (bus.now + SK_MS - 1) / SK_MS / TICK_MS : unit << 8 | at;
        out->bytes[out->size++] = (uint8_t)(word >> 8);
        out->bytes[out->size++] = (uint8_t)word;
    }
}

static int deliver(frame one, uint8_t *out)
{
    bus.give_up_at = SK_NEVER;
    if (bus.transport >= GATEWAY) {
        memcpy(out, bus.last_request, 5);
        out[5] = (uint8_t)(one.size - one.is_spoiled);
        memcpy(out + 6, one.bytes, one.size);
        return 6 + out[5];
    }
    unsigned sum = 0xFFFF;
    for (size_t bit = 0; bit < 8 * one.size; bit++)
        sum = sum >> 1 ^ ((sum ^ (unsigned)one.bytes[bit / 8] >> bit % 8) & 1) * 0xA001;
    one.bytes[one.size++] = (uint8_t)sum;
    one.bytes[one.size++] = (uint8_t)(sum >> 8);
    if (one.is_spoiled) one.bytes[draw((unsigned)one.size)] ^= (uint8_t)(1 + draw(255));
    memcpy(out, one.bytes, one.size);
    return (int)one.size;
}

// ---- The port ----

const char *sk_modbus_port_parse(sk_modbus_port *port, const char *url)
{
    *port = (sk_modbus_port){.is_serial = bus.transport == SERIAL, .is_rtu = bus.transport < GATEWAY};
    return NULL;
}

bool sk_modbus_port_open(sk_modbus_port *port, sk_ns timeout)
{
    while (sk_modbus_port_receive(port, (uint8_t[2 * FRAME_SIZE]){0}, 0, 0)) continue; // nobody was there to hear them
    return port->is_open = true;
}

void sk_modbus_port_close(sk_modbus_port *port)
{
    port->is_open = false;
}

void sk_modbus_port_sleep(sk_modbus_port *port, sk_ns until)
{
    if (until > bus.now) bus.now = until;
}

bool sk_modbus_port_send(sk_modbus_port *port, sk_slice bytes)
{
    memcpy(bus.last_request, bytes.data, sizeof bus.last_request);
    if (bus.transport == IMPATIENT_GATEWAY) bus.give_up_at = bus.now + bus.line.timeout * 9 / 10;
    answer(port->is_rtu ? bytes.data : bytes.data + 6);
    return true;
}

int sk_modbus_port_receive(sk_modbus_port *port, uint8_t *out, size_t room, sk_ns until)
{
    frame refusal = {bus.give_up_at,
                     {bus.last_request[6], bus.last_request[7] | SK_MODBUS_EXCEPTION, SK_MODBUS_NO_TARGET},
                     3,
                     false};
    frame *first = &refusal;
    for (size_t i = 0; i < bus.frame_count; i++) {
        if (bus.frames[i].at < first->at) first = &bus.frames[i];
    }
    sk_modbus_port_sleep(port, sk_earlier(until, first->at));
    if (first->at > bus.now) return 0;
    int size = deliver(*first, out);
    if (first != &refusal) *first = bus.frames[--bus.frame_count];
    return size;
}

sk_ns sk_modbus_port_time_of(const sk_modbus_port *port, size_t bytes)
{
    return 0;
}

// ---- The poller ----

#define HEADER "name,table,address,type,every\n"
#define APART  HEADER "a,holding,10,u32\nb,holding,20,u32\nc,holding,30,u32"

static void start_poller(uint64_t every_ms, sk_ns timeout)
{
    sk_modbus_line_parse(&bus.line, "");
    bus.line.timeout = timeout;
    sk_modbus_line_inherit(&bus.line);
    bus.queue = (sk_modbus_queue){0};
    for (size_t i = 0; i < bus.unit_count; i++) {
        bus.units[i] =
            (sk_modbus_unit){.number = (uint8_t)(i + 1), .line = &bus.line, .map = &bus.map, .every_ms = every_ms};
        sk_modbus_queue_add(&bus.queue, &bus.units[i], i, bus.now);
    }
}

static void stop_poller(void)
{
    for (size_t i = 0; i < bus.unit_count; i++) sk_modbus_unit_deinit(&bus.units[i]);
    sk_modbus_line_deinit(&bus.line);
    sk_free(bus.queue.places);
}

static void begin(uint64_t seed, const char *map, size_t units, uint64_t every_ms, sk_ns timeout)
{
    memset(&bus, 0, sizeof bus);
    bus.now = 1800000000 * SK_S;
    bus.give_up_at = SK_NEVER;
    bus.random = bus.seed = seed;
    bus.transport = (enum transport)(seed % TRANSPORTS);
    bus.unit_count = units;
    sk_buffer why = {0};
    assert_true(sk_modbus_map_read(&bus.map, sk_slice_text(map), &(sk_modbus_dialect){0}, &why));
    sk_buffer_deinit(&why);
    start_poller(every_ms, timeout);
}

static void end(void)
{
    stop_poller();
    sk_modbus_map_deinit(&bus.map);
}

static void store(const sk_modbus_place *place, uint64_t from_ms, uint64_t to_ms)
{
    for (size_t i = 0; i < bus.map.count; i++) {
        const sk_modbus_reading *reading = &place->unit->readings[i];
        if (!reading->time_ms || isnan(reading->value)) continue;
        int after_ms = (int16_t)(reading->raw - reading->time_ms / TICK_MS) * TICK_MS;
        if (reading->raw >> 16 != (place->index << 8 | bus.map.points[i].address) || after_ms < 0 || after_ms > NEAR_MS)
            fail_msg("seed %u: point %zu of unit %zu is %x, from %d ms after its time", (unsigned)bus.seed, i,
                     place->index, (unsigned)reading->raw, after_ms);
        bus.samples[place->index][i] += reading->time_ms >= from_ms && reading->time_ms < to_ms;
    }
}

// Counts the samples of the next whole periods.
static void poll_for(unsigned periods)
{
    uint64_t every_ms = bus.units[0].every_ms, from_ms = (bus.now / SK_MS / every_ms + 1) * every_ms;
    uint64_t to_ms = from_ms + periods * every_ms;
    memset(bus.samples, 0, sizeof bus.samples);
    while (bus.now < (to_ms + every_ms * 9 / 10) * SK_MS) {
        sk_ns began = bus.now, until;
        sk_modbus_place *place = sk_modbus_queue_next(&bus.queue, bus.now, bus.now / SK_MS, &until);
        if (!place) {
            assert_true(until > bus.now && until != SK_NEVER);
            bus.now = sk_earlier(until, (to_ms + every_ms * 9 / 10) * SK_MS);
            continue;
        }
        bool goes_on = sk_modbus_unit_step(place->unit, &bus.clock);
        sk_modbus_queue_stepped(&bus.queue, place, began, bus.now);
        if (!goes_on) store(place, from_ms, to_ms);
    }
}

static void expect_samples(size_t unit, unsigned least, unsigned most)
{
    for (size_t i = 0; i < bus.map.count; i++) {
        if (bus.samples[unit][i] < least || bus.samples[unit][i] > most)
            fail_msg("seed %u: point %zu of unit %zu has %u samples", (unsigned)bus.seed, i, unit,
                     bus.samples[unit][i]);
    }
}

// ---- Cases ----

static void Z61_no_value_is_anothers_and_the_healthy_miss_nothing(void **state)
{
    static const enum manner manners[] = {LATE, BUSY, ASLEEP, HEALTHY, NOISY, PICKY, LATE, ASLEEP};
    const char *is_long = getenv("SKEIN_LONG");
    for (uint64_t seed = 0; seed < (is_long && *is_long == '1' ? 2000 : 40); seed++) {
        begin(seed, APART, sizeof manners / sizeof *manners, 10000, SK_S);
        memcpy(bus.manners, manners, sizeof manners);
        for (int life = 0; life < 4; life++) {
            poll_for(20);
            for (size_t i = 0; i < bus.unit_count; i++)
                expect_samples(i, manners[i] == HEALTHY ? 20 : manners[i] == ASLEEP ? 0 : 8, 20);
            bus.now += draw(6000) * SK_MS; // it is paused, or another takes over
            if (draw(2)) continue;
            stop_poller();
            start_poller(10000, SK_S);
        }
        end();
    }
}

// The unit wakes at the next request, and first answers the one that it has had for a minute.
static void an_answer_of_any_age_is_not_anothers(void **state)
{
    for (uint64_t seed = 0; seed < TRANSPORTS; seed++) {
        uint16_t values[2];
        begin(seed, APART, 1, 10000, SK_S);
        bus.manners[0] = ASLEEP;
        assert_int_not_equal(sk_modbus_line_read(&bus.line, 1, SK_MODBUS_HOLDING, 10, 2, values), 0);
        bus.now += 60 * SK_S;
        bus.manners[0] = HEALTHY;
        answer((const uint8_t[]){1, SK_MODBUS_HOLDING, 0, 10, 0, 2});
        assert_int_equal(sk_modbus_line_read(&bus.line, 1, SK_MODBUS_HOLDING, 20, 2, values), 0);
        assert_int_equal(values[0], 20);
        end();
    }
}

static void Z62_dusk_and_dawn_cost_the_meter_nothing(void **state)
{
    for (uint64_t seed = 0; seed < 4 * TRANSPORTS; seed++) {
        begin(seed, APART, 31, 10000, SK_S);
        size_t meter = draw(31);
        for (size_t i = 0; i < 31; i++) bus.units[i].sleeps_ms = i == meter ? 0 : 3600000;
        poll_for(2);
        for (size_t i = 0; i < 31; i++) bus.manners[i] = i == meter ? HEALTHY : ASLEEP;
        poll_for(30);
        expect_samples(meter, 30, 30);
        memset(bus.manners, 0, sizeof bus.manners);
        poll_for(3);
        for (size_t i = 0; i < 31; i++) expect_samples(i, 3, 3);
        end();
    }
}

static void a_slow_unit_gets_a_share(void **state)
{
    begin(GATEWAY, APART, 2, 200, SK_S);
    bus.manners[0] = SLOW;
    poll_for(500);
    expect_samples(0, 8, 500);
    expect_samples(1, 375, 500);
    assert_true(bus.queue.places[0].overruns >= SK_MODBUS_OVERRUNS_MAX);
    end();
}

static void a_full_line_is_shared_evenly(void **state)
{
    begin(GATEWAY, APART, UNITS_MAX, 300, 100 * SK_MS); // they need 600 ms
    bus.manners[7] = ASLEEP;
    poll_for(10);
    bus.manners[7] = HEALTHY;
    poll_for(100);
    for (size_t i = 0; i < UNITS_MAX; i++) expect_samples(i, 40, 60);
    end();
}

static void a_busy_unit_is_asked_until_it_answers(void **state)
{
    for (uint64_t every_ms = 1000; every_ms <= 900000; every_ms *= 30) {
        begin(GATEWAY, APART, 1, every_ms, SK_S);
        bus.manners[0] = BUSY;
        poll_for(5);
        expect_samples(0, 5, 5);
        end();
    }
}

static void a_silent_block_is_halved(void **state)
{
    for (uint64_t seed = 0; seed < TRANSPORTS; seed++) {
        begin(seed, HEADER "a,holding,10,u32\nb,holding,12,u32\nc,holding,14,u32", 1, 10000, SK_S);
        bus.manners[0] = DEAF_AT_12;
        poll_for(1);
        poll_for(20);
        assert_memory_equal(bus.samples[0], ((unsigned[]){20, 0, 20}), sizeof bus.samples[0]);
        end();
    }
}

static void points_have_their_own_periods(void **state)
{
    begin(GATEWAY, HEADER "a,holding,10,u32,1s\nb,holding,12,u32\nc,holding,14,u32,1m", 1, 10000, SK_S);
    poll_for(12);
    assert_memory_equal(bus.samples[0], ((unsigned[]){120, 12, 2}), sizeof bus.samples[0]);
    end();
}

static void a_slow_round_has_the_time_of_its_hour(void **state)
{
    enum { HOUR_MS = 3600 * 1000 };
    begin(SERIAL, APART, UNITS_MAX, HOUR_MS, SK_S);
    bus.now += 6 * SK_S;
    for (sk_modbus_place *place; (place = sk_modbus_queue_next(&bus.queue, bus.now, bus.now / SK_MS, &(sk_ns){0}));) {
        sk_ns began = bus.now;
        (void)sk_modbus_unit_step(place->unit, &bus.clock);
        sk_modbus_queue_stepped(&bus.queue, place, began, bus.now);
    }
    for (size_t i = 0; i < UNITS_MAX; i++) assert_int_equal(bus.units[i].readings[2].time_ms, UINT64_C(1800000000000));
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(Z61_no_value_is_anothers_and_the_healthy_miss_nothing),
        cmocka_unit_test(an_answer_of_any_age_is_not_anothers),
        cmocka_unit_test(Z62_dusk_and_dawn_cost_the_meter_nothing),
        cmocka_unit_test(a_slow_unit_gets_a_share),
        cmocka_unit_test(a_full_line_is_shared_evenly),
        cmocka_unit_test(a_busy_unit_is_asked_until_it_answers),
        cmocka_unit_test(a_silent_block_is_halved),
        cmocka_unit_test(points_have_their_own_periods),
        cmocka_unit_test(a_slow_round_has_the_time_of_its_hour),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
