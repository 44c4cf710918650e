// The times that devices put into their messages: while the site's own is a guess, and in the hour that comes twice.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <time.h>
#include <cmocka.h>
#include "base/level.h"
#include "base/list.h"
#include "base/text.h"
#include "redis/keyspace/site_time.h"
#include "site/broker/state/apply.h"
#include "site/series/state/series.h"

#define LINK "mqtt link t series m time at zone CET-1CEST,M3.5.0,M10.5.0/3"

enum { MINUTE_MS = 60 * 1000, HOUR = 60, DAY = 24 * HOUR }; // the tests count minutes from `change_ms`
enum { END = INT32_MAX };

static const int64_t change_ms = INT64_C(1729990800000); // 27 October 2024, 01:00 UTC: Berlin's 03:00 becomes 02:00

typedef struct site {
    sk_keyspace *keyspace;
    uint8_t level;
    int now;
} site;

static uint64_t ms_of(int minute)
{
    return (uint64_t)(change_ms + (int64_t)minute * MINUTE_MS);
}

static void apply(site *one, sk_buffer *command)
{
    sk_command_context context = {
        .clock_ms = 1, .wall_offset_ms = (int64_t)ms_of(one->now) - 1, .resp = 2, .level = one->level};
    sk_buffer reply = {0};
    sk_machine *machine = &one->keyspace->machine;
    machine->ops->apply(machine, &context, sk_buffer_slice(command), &reply);
    if (reply.data[0] == '-') fail_msg("%.*s", (int)reply.size, reply.data);
    sk_buffer_deinit(&reply);
    sk_buffer_deinit(command);
}

static void run(site *one, const char *line)
{
    sk_slice argv[16];
    size_t argc = 0;
    sk_buffer command = {0};
    for (sk_slice words = sk_slice_text(line); sk_text_next_word(&words, &argv[argc]);) argc++;
    sk_command_encode(&command, argc, argv);
    apply(one, &command);
}

static site open_site(uint8_t level, int now, bool guesses)
{
    sk_machine *machine = sk_keyspace_open(&(sk_keyspace_limits){0});
    site one = {SK_CONTAINER(machine, sk_keyspace, machine), level, now};
    one.keyspace->is_default = true;
    run(&one, LINK);
    if (guesses)
        sk_outage_apply(one.keyspace,
                        (sk_outage){SK_OUTAGE_GUESSED, {ms_of(now - 1), ms_of(now)}, 1, .now_ms = ms_of(now)});
    return one;
}

// With Berlin's local time, in the weeks around the change.
static void publish(site *one, int minute, int value)
{
    char date[32], line[128];
    time_t local = (time_t)(ms_of(minute + (minute < 0 ? 2 * HOUR : HOUR)) / 1000);
    assert_true(strftime(date, sizeof date, "%Y-%m-%dT%H:%M:%S", gmtime_r(&local, &(struct tm){0})));
    (void)snprintf(line, sizeof line, "mqtt publish t {\"at\":\"%s\",\"v\":%d}", date, value);
    run(one, line);
}

static void close_with(site *one, const int *minutes)
{
    sk_series_store store = sk_series_store_of(one->keyspace);
    sk_series series;
    sk_series_reader reader;
    assert_true(sk_series_get(&store, sk_slice_text("m_v{topic=t}"), &series));
    sk_series_reader_init(&reader, &series);
    sk_sample found = {0};
    for (; *minutes != END; minutes++) {
        assert_true(sk_series_first_from(&reader, found.time + 1, &found));
        assert_int_equal(found.time, ms_of(*minutes));
    }
    assert_false(sk_series_first_from(&reader, found.time + 1, &found));
    one->keyspace->machine.ops->close(&one->keyspace->machine);
}

static void only_a_wrong_year_is_ahead_of_a_guess(void **state)
{
    static const struct {
        bool guesses;
        int taken, stored;
    } cases[] = {{true, 4 * DAY, 4 * DAY}, {true, 100 * DAY, 100 * DAY}, {true, 366 * DAY, DAY}, {false, 4 * DAY, DAY}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        site one = open_site(SK_LEVEL_6, DAY, cases[i].guesses);
        publish(&one, cases[i].taken, 1);
        close_with(&one, (const int[]){cases[i].stored, END});
    }
}

static void a_message_that_outlasts_the_guess_keeps_its_time(void **state)
{
    site one = open_site(SK_LEVEL_6, DAY, true);
    run(&one, "set m_v{topic=t} obstacle");
    publish(&one, 4 * DAY - HOUR, 1);
    one.now = 4 * DAY;
    sk_outage_apply(one.keyspace, (sk_outage){SK_OUTAGE_CONFIRMED,
                                              {ms_of(DAY - 1), ms_of(DAY)},
                                              1,
                                              .now_ms = ms_of(one.now),
                                              .step_ms = INT64_C(3) * DAY * MINUTE_MS});
    run(&one, "del m_v{topic=t}");
    sk_mqtt_advance(one.keyspace, 1);
    close_with(&one, (const int[]){4 * DAY - HOUR, END});
}

static void a_buffer_keeps_its_order(void **state)
{
    static const int steps[] = {5, 20, 30, 40, 60}, arrivals[] = {-3 * HOUR, -40, 10, 40, 70, 4 * HOUR};
    for (size_t s = 0; s < sizeof steps / sizeof *steps; s++) {
        for (size_t a = 0; a < sizeof arrivals / sizeof *arrivals; a++) {
            bool guesses = arrivals[a] < 0;
            int minutes[64], count = 0;
            site one = open_site(SK_LEVEL_6, arrivals[a], guesses);
            for (int at = -3 * HOUR; at < 2 * HOUR; at += steps[s]) {
                if (!guesses && at > one.now) one.now = at; // the buffer is empty
                publish(&one, minutes[count++] = at, -20);
            }
            minutes[count] = END;
            close_with(&one, minutes);
        }
    }
}

static void a_reading_that_is_sent_again_is_stored_once(void **state)
{
    static const int sent[] = {-30, -20, -10, -20, -10, 0, -10, 0, 10};
    site one = open_site(SK_LEVEL_6, 4 * HOUR, false);
    for (size_t i = 0; i < sizeof sent / sizeof *sent; i++) publish(&one, sent[i], sent[i]);
    close_with(&one, (const int[]){-30, -20, -10, 0, 10, END});
}

static void a_rare_reading_goes_by_its_arrival(void **state)
{
    static const int sent[] = {-5 * HOUR, -50, 30, END};
    site one = open_site(SK_LEVEL_6, -5 * HOUR, false);
    for (const int *at = sent; *at != END; at++) publish(&one, one.now = *at, 1);
    close_with(&one, sent);
}

static void level_5_goes_by_the_arrival_alone(void **state)
{
    site one = open_site(SK_LEVEL_5, 4 * HOUR, false);
    publish(&one, -30, 1);
    close_with(&one, (const int[]){30, END});
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_a_wrong_year_is_ahead_of_a_guess),
                                       cmocka_unit_test(a_message_that_outlasts_the_guess_keeps_its_time),
                                       cmocka_unit_test(a_buffer_keeps_its_order),
                                       cmocka_unit_test(a_reading_that_is_sent_again_is_stored_once),
                                       cmocka_unit_test(a_rare_reading_goes_by_its_arrival),
                                       cmocka_unit_test(level_5_goes_by_the_arrival_alone)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
