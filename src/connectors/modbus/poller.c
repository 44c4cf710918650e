// Each line has a thread, so that a dead address holds up no other, and the main thread serves the connections to the
// node. They take turns under one lock, which is released only while a thread waits.
//
// A period begins when the clock (clock.h) passes a multiple of its length. So the samples of all lines fall together.
#include "connectors/modbus/poller.h"

#include <errno.h>
#include <malloc.h>
#include <math.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/alloc.h"
#include "connectors/modbus/gateway.h"
#include "connectors/modbus/queue.h"
#include "connectors/modbus/samples.h"
#include "connectors/modbus/tester.h"
#include "site/series/format/text.h"

#define YEAR_2020_MS UINT64_C(1577836800000) // a clock before it has not been set

enum {
    SHOWN_VALUES = 8,
    STACK_SIZE = 256 * 1024,
    STEP_REQUESTS = 200, // more than one step takes, without its set-points
};

static const sk_ns clock_look = SK_S, clock_patience = 15 * SK_S;
static const sk_ns gather = 250 * SK_MS;  // samples wait so long for others, while lines are busy
static const sk_ns long_idle = 15 * SK_S; // a connection is not kept for longer without use

typedef struct poller poller;

typedef struct line_thread {
    poller *job;
    sk_modbus_line *line;
    sk_modbus_queue queue;
    pthread_cond_t has_work;
    sk_ns busy_since; // of its step; 0: it is idle
} line_thread;

struct poller {
    sk_connector *connector;
    sk_modbus_settings *settings;
    sk_modbus_samples samples;
    sk_modbus_gateway gateway;
    pthread_mutex_t lock;
    line_thread *lines;
    size_t line_count;
    int wake, listener, tester; // descriptors; -1: there is none
    sk_ns flush_at, tell_at;
    sk_ns patience;           // for a step in which everything times out
    uint64_t round_ms, round; // a round is the longest period of a unit
    sk_buffer words;
};

// NOLINTBEGIN(bugprone-macro-parentheses): the arguments name the variables that it declares
#define EACH_PLACE(job, own, place)                                                      \
    for (line_thread *own = (job)->lines; own < (job)->lines + (job)->line_count; own++) \
        for (sk_modbus_place *place = own->queue.places; place < own->queue.places + own->queue.count; place++)
// NOLINTEND(bugprone-macro-parentheses)

static uint64_t wall_ms(poller *job)
{
    return sk_modbus_clock_ms(&job->samples.clock);
}

// Serves the connections to the node, without waiting.
static void serve(poller *job)
{
    struct pollfd items[2];
    items[0] = sk_modbus_gateway_prepare(&job->gateway, &(sk_ns){0});
    items[1] = sk_modbus_samples_prepare(&job->samples, &(sk_ns){0});
    poll(items, 2, 0);
    sk_modbus_gateway_ready(&job->gateway, items[0].revents);
    sk_modbus_samples_ready(&job->samples, items[1].revents);
}

// ---- A line's thread ----

static void flush_by(poller *job, sk_ns when)
{
    if (when >= job->flush_at) return;
    job->flush_at = when;
    eventfd_write(job->wake, 1);
}

static void pass_on(line_thread *own, const sk_modbus_place *place)
{
    poller *job = own->job;
    sk_modbus_unit *unit = place->unit;
    uint64_t waiting = job->samples.waiting;
    if (unit->has_answered && unit->time_ms >= YEAR_2020_MS) sk_modbus_samples_add(&job->samples, unit);
    if (unit->has_answered)
        sk_modbus_gateway_publish(&job->gateway, place->index, unit->time_ms ? unit->time_ms : wall_ms(job));
    flush_by(job, sk_client_now() + gather);
    if (job->samples.waiting > waiting) eventfd_write(job->wake, 1); // a command is full
    if (!unit->map->has_set_points) return;
    serve(job); // for the newest state
    sk_modbus_twin *twin = &job->gateway.twins[place->index];
    // News that came during a retry has a visit of its own.
    if (place->visit != SK_MODBUS_RETRY || !twin->is_news) sk_modbus_twin_follow(twin, own->line);
    sk_modbus_gateway_report(&job->gateway, place->index);
    eventfd_write(job->wake, 1);
}

// A set-point does not wait for the next period. A dead unit gets it when it is back. Returns when the next is due.
static sk_ns look_for_orders(line_thread *own, sk_ns now)
{
    sk_ns next = SK_NEVER;
    for (sk_modbus_place *place = own->queue.places; place < own->queue.places + own->queue.count; place++) {
        const sk_modbus_twin *twin = &own->job->gateway.twins[place->index];
        if (place->unit->outcome || place->unit->is_off || place->urgent) continue;
        if (twin->is_news || (twin->due_at && twin->due_at <= now)) place->urgent = SK_MODBUS_ORDER;
        else if (twin->due_at) next = sk_earlier(next, twin->due_at);
    }
    return next;
}

// Many devices take one connection, which others may want, and routers forget one that is idle.
static void rest(line_thread *own, sk_ns time)
{
    poller *job = own->job;
    bool was_busy = own->busy_since, others_are_busy = false;
    own->busy_since = 0;
    for (size_t i = 0; was_busy && i < job->line_count; i++) others_are_busy |= job->lines[i].busy_since != 0;
    if (was_busy && !others_are_busy) flush_by(job, 0);
    bool is_long = !was_busy && time > long_idle && !own->line->connect_pause;
    if (!own->line->port.is_serial && (is_long || job->settings->hangs_up)) sk_modbus_line_hang_up(own->line);
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    sk_ns nanoseconds = (sk_ns)until.tv_nsec + sk_earlier(time, clock_look);
    until.tv_sec += (time_t)(nanoseconds / SK_S);
    until.tv_nsec = (long)(nanoseconds % SK_S);
    pthread_cond_timedwait(&own->has_work, &job->lock, &until);
}

static void step(line_thread *own)
{
    sk_ns now = sk_client_now(), order_at = look_for_orders(own, now), until;
    sk_modbus_place *place = sk_modbus_queue_next(&own->queue, now, wall_ms(own->job), &until);
    if (!place) {
        rest(own, sk_earlier(until, order_at) - now);
        return;
    }
    own->busy_since = now;
    bool goes_on = sk_modbus_unit_step(place->unit, &own->job->samples.clock);
    sk_modbus_queue_stepped(&own->queue, place, now, sk_client_now());
    if (!goes_on) pass_on(own, place);
}

static void *run_line(void *argument)
{
    line_thread *own = argument;
    pthread_mutex_lock(&own->job->lock);
    for (;;) step(own);
    return NULL;
}

// ---- How it is ----

static bool is_asleep(const sk_modbus_place *place)
{
    return place->unit->outcome && sk_client_now() - place->answered_at < place->unit->sleeps_ms * SK_MS;
}

static void begin_item(sk_buffer *words)
{
    if (words->size) sk_buffer_append_text(words, "; ");
}

static void complain_of_line(const line_thread *own, bool for_tester, sk_buffer *words)
{
    for (size_t i = 0; i < own->queue.count && words->size < SK_CONNECTOR_WORDS_SIZE; i++) {
        const sk_modbus_place *place = &own->queue.places[i];
        const sk_modbus_unit *unit = place->unit;
        if (unit->is_off || (!for_tester && is_asleep(place))) continue;
        size_t size = words->size;
        begin_item(words);
        if (unit->outcome != SK_MODBUS_CLOSED || own->job->line_count > 1)
            sk_buffer_printf(words, "%s: ", unit->device);
        bool is_said = sk_modbus_unit_complain(unit, words);
        if (!is_said && place->overruns >= SK_MODBUS_OVERRUNS_MAX)
            sk_buffer_append_text(words, "it or its line is too slow, so some periods are left out: raise --every");
        else if (!is_said) words->size = size;
        if (unit->outcome == SK_MODBUS_CLOSED) return;
    }
}

// Into `words`. False: all is well.
static bool complain(poller *job, bool for_tester)
{
    sk_buffer *words = &job->words;
    sk_buffer_clear(words);
    for (size_t i = 0; i < job->line_count; i++) complain_of_line(&job->lines[i], for_tester, words);
    sk_slice others[] = {sk_slice_text(job->samples.problem), sk_slice_text(job->gateway.problem),
                         sk_buffer_slice(&job->settings->doubt)};
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        if (others[i].size) begin_item(words);
        sk_buffer_append_slice(words, others[i]);
    }
    return words->size;
}

static void tell_state(poller *job)
{
    sk_connector *connector = job->connector;
    const sk_buffer *words = &job->words;
    sk_ns now = sk_client_now();
    size_t awake = 0, unreached = 0;
    bool hangs = false, is_starting = false;
    EACH_PLACE(job, own, place)
    {
        const sk_modbus_unit *unit = place->unit;
        hangs |= own->busy_since && now > own->busy_since + job->patience;
        if (unit->is_off || is_asleep(place)) continue;
        awake++;
        is_starting |= !place->is_visited;
        // A gateway's exception would be the same on another machine.
        unreached +=
            unit->misses >= SK_MODBUS_TRIES && unit->outcome >= SK_MODBUS_SILENT && unit->outcome <= SK_MODBUS_CLOSED;
    }
    bool is_well = !complain(job, false);
    if (wall_ms(job) < YEAR_2020_MS) sk_connector_cannot_reach(connector, "the clock is not set");
    else if (unreached && unreached == awake)
        sk_connector_cannot_reach(connector, "%.*s", (int)words->size, (const char *)words->data);
    else if (!is_well) sk_connector_fails(connector, "%.*s", (int)words->size, (const char *)words->data);
    else if (!is_starting) sk_connector_works(connector, awake ? "polling" : "asleep");
    if (!hangs) sk_connector_expect(connector, 60 * SK_S);
    if (job->samples.stored_at) sk_connector_succeeded(connector, now - job->samples.stored_at);
    sk_connector_waiting(connector, job->samples.waiting);
    job->tell_at = now + clock_look / 2;
}

// ---- A test ----

static void accept_tester(poller *job)
{
    job->tester = sk_modbus_tester_accept(job->listener);
    EACH_PLACE(job, own, place)
    {
        if (job->tester >= 0 && !place->unit->is_off) place->urgent = SK_MODBUS_WHOLE;
    }
}

static void show_values(const sk_modbus_unit *unit, sk_buffer *words)
{
    size_t count = 0;
    sk_buffer_printf(words, "%s has", unit->device);
    for (size_t i = 0; unit->readings && i < unit->map->count; i++) {
        const sk_modbus_reading *reading = &unit->readings[i];
        char number[SK_SAMPLE_TEXT_MAX] = "none";
        if (unit->map->points[i].is_hidden || count++ >= SHOWN_VALUES) continue;
        if (!isnan(reading->value)) sk_sample_format(number, reading->value);
        sk_buffer_printf(words, " %s=%s", unit->map->points[i].name, reading->text ? reading->text : number);
    }
    if (count > SHOWN_VALUES) sk_buffer_printf(words, " and %zu more", count - SHOWN_VALUES);
}

static void answer_tester_if_done(poller *job)
{
    EACH_PLACE(job, own, place)
    {
        if (place->urgent == SK_MODBUS_WHOLE) return;
    }
    bool passed = !complain(job, true);
    size_t count = job->settings->units.count;
    if (passed && count > 1) sk_buffer_printf(&job->words, "all %zu devices answer; ", count);
    if (passed) show_values(sk_modbus_unit_at(job->settings, 0), &job->words);
    sk_modbus_tester_answer(job->tester, passed, sk_buffer_slice(&job->words));
    job->tester = -1;
}

// ---- The main thread ----

// A line's thread may use or close the connections meanwhile, so `serve` looks at them again.
static void wait_and_serve(poller *job, sk_ns until)
{
    struct pollfd items[4] = {{.fd = job->wake, .events = POLLIN},
                              {.fd = job->tester < 0 && job->line_count ? job->listener : -1, .events = POLLIN}};
    items[2] = sk_modbus_gateway_prepare(&job->gateway, &until);
    items[3] = sk_modbus_samples_prepare(&job->samples, &until);
    sk_ns now = sk_client_now();
    pthread_mutex_unlock(&job->lock);
    poll(items, 4, until > now ? (int)((until - now - 1) / SK_MS) + 1 : 0);
    pthread_mutex_lock(&job->lock);
    if (items[0].revents) eventfd_read(job->wake, &(eventfd_t){0});
    if (items[1].revents) accept_tester(job);
    serve(job);
}

static void flush(poller *job)
{
    uint64_t round = wall_ms(job) / job->round_ms;
    sk_modbus_samples_flush(&job->samples, round != job->round);
    job->round = round;
    job->flush_at = SK_NEVER;
}

static void start_line(poller *job, line_thread *own, sk_modbus_line *line)
{
    *own = (line_thread){.job = job, .line = line};
    line->port.lock = &job->lock;
    sk_modbus_line_inherit(line);
    for (size_t i = 0; i < job->settings->units.count; i++) {
        sk_modbus_unit *unit = sk_modbus_unit_at(job->settings, i);
        if (unit->line != line) continue;
        sk_modbus_queue_add(&own->queue, unit, i, sk_client_now());
        sk_ns all = (STEP_REQUESTS + 4 * unit->map->count) * (line->timeout + line->pause);
        if (all > job->patience) job->patience = all;
        if (unit->every_ms > job->round_ms) job->round_ms = unit->every_ms;
    }
    pthread_condattr_t steady;
    pthread_condattr_init(&steady);
    pthread_condattr_setclock(&steady, CLOCK_MONOTONIC);
    pthread_cond_init(&own->has_work, &steady);
    pthread_attr_t small;
    pthread_attr_init(&small);
    pthread_attr_setstacksize(&small, STACK_SIZE);
    pthread_t thread;
    int error = job->wake < 0 ? EMFILE : pthread_create(&thread, &small, run_line, own);
    pthread_attr_destroy(&small);
    if (!error) return;
    sk_connector_cannot_reach(job->connector, "a line cannot be started: %s", strerror(error));
    _exit(SK_EXIT_FAILED);
}

void sk_modbus_poll(sk_connector *connector, sk_modbus_settings *settings)
{
    const char *prefix = sk_connector_setting(connector, SK_MODBUS_PREFIX_SETTING);
    poller job = {.connector = connector,
                  .settings = settings,
                  .lock = PTHREAD_MUTEX_INITIALIZER,
                  .lines = sk_alloc(settings->lines.count * sizeof *job.lines),
                  .wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
                  .listener = sk_modbus_tester_listen(connector),
                  .tester = -1,
                  .round_ms = 1};
#ifdef M_ARENA_MAX
    mallopt(M_ARENA_MAX, 1); // the threads take turns, so heaps of their own would only cost memory
#endif
    pthread_mutex_lock(&job.lock);
    sk_modbus_samples_init(&job.samples, &connector->node, prefix ? prefix : "", settings->retention_ms);
    job.samples.gone = sk_connector_setting(connector, SK_MODBUS_GONE_SETTING);
    sk_modbus_gateway_init(&job.gateway, connector, settings);
    if (!*connector->mqtt.port)
        sk_connector_log(connector, "this machine's node has no port for MQTT, so its devices have no presence");
    sk_ns give_up_at = sk_client_now() + clock_patience;
    while (!job.samples.clock.is_known && sk_client_now() < give_up_at) wait_and_serve(&job, give_up_at);
    for (; job.line_count < settings->lines.count; job.line_count++)
        start_line(&job, &job.lines[job.line_count], sk_modbus_line_at(settings, job.line_count));
    for (;;) {
        wait_and_serve(&job, sk_earlier(job.flush_at, job.tell_at));
        if (sk_client_now() >= job.flush_at) flush(&job);
        if (sk_client_now() >= job.tell_at) tell_state(&job);
        if (job.tester >= 0) answer_tester_if_done(&job);
        EACH_PLACE(&job, own, place)
        {
            if (place->urgent || job.gateway.twins[place->index].is_news) pthread_cond_signal(&own->has_work);
        }
    }
}
