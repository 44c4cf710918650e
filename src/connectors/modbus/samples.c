#include "connectors/modbus/samples.h"

#include <math.h>
#include <stdio.h>

#include "base/assert.h"
#include "base/words.h"
#include "resp/errors.h"
#include "site/series/format/batch.h"

enum { COMMAND_SAMPLES = 500, SENT_MAX = 32, BYTES_MAX = 3 * 1024 * 1024 };

static const sk_ns retry_pause = 250 * SK_MS, patience = 15 * SK_S, describe_again = 3600 * SK_S;

enum { DAY_S = 24 * 3600 }; // after which the level may have been raised

typedef struct command {
    sk_buffer words;
    size_t count;   // of batches
    bool describes; // they have no samples
    uint64_t round;
    sk_ns made_at;
    bool is_guessed;
    int64_t steps_ms; // of the clock, by which its times go
} command;

void sk_modbus_samples_init(sk_modbus_samples *samples, const sk_endpoint *node, const char *prefix,
                            uint64_t retention_ms)
{
    *samples = (sk_modbus_samples){
        .node = node, .prefix = prefix, .retention_ms = retention_ms, .is_cut_off = true, .round = 1};
    sk_remote_init(&samples->remote);
    sk_ring_init(&samples->commands, sizeof(command));
}

static void say(sk_modbus_samples *samples, const char *what, sk_slice why)
{
    (void)snprintf(samples->problem, sizeof samples->problem, "%s: %.*s", what, (int)(why.size < 200 ? why.size : 200),
                   why.size ? (const char *)why.data : "");
}

static void start_over(sk_modbus_samples *samples, sk_slice why)
{
    if (samples->commands.count && !samples->lost_round) say(samples, "samples wait", why);
    sk_remote_close(&samples->remote);
    samples->sent = 0;
    samples->asked = samples->probes = false;
    samples->is_cut_off = true;
    samples->clock.ask_at = 0;
    samples->retry_at = sk_client_now() + retry_pause;
}

static void pop(sk_modbus_samples *samples)
{
    command *first = sk_ring_at(&samples->commands, 0);
    samples->bytes -= first->words.size + sizeof *first;
    if (!first->describes) samples->waiting -= first->count;
    sk_buffer_deinit(&first->words);
    sk_ring_pop_front(&samples->commands, 1);
}

// ---- In ----

static void close_command(sk_modbus_samples *samples, bool describes)
{
    if (!samples->open_count) return;
    command *added = sk_ring_push(&samples->commands);
    *added = (command){.count = samples->open_count,
                       .describes = describes,
                       .round = samples->round,
                       .made_at = sk_client_now(),
                       .is_guessed = samples->clock.is_guess,
                       .steps_ms = samples->clock.steps_ms};
    sk_buffer_append_slice(&added->words, sk_buffer_slice(&samples->open));
    samples->bytes += added->words.size + sizeof *added;
    if (!describes) samples->waiting += added->count;
    samples->open.size = samples->open_count = 0;
    while (samples->bytes > BYTES_MAX) { // the oldest go, so that rules see the present
        samples->lost_round = samples->round;
        say(samples, "samples are lost", sk_slice_text("the node does not take them fast enough"));
        if (samples->sent) start_over(samples, (sk_slice){0});
        const command *oldest = sk_ring_at(&samples->commands, 0);
        if (oldest->describes) samples->dropped_at = oldest->made_at;
        pop(samples);
    }
}

static sk_slice description_of(const sk_modbus_samples *samples, const sk_modbus_point *point)
{
    return point->with_falls.size && (!samples->basic_until || sk_client_now() >= samples->basic_until + DAY_S * SK_S)
               ? point->with_falls
               : point->description;
}

// `sample` may be NULL.
static void add_batch(sk_modbus_samples *samples, const sk_modbus_unit *unit, sk_slice name, sk_batch_head head,
                      const sk_sample *sample, sk_buffer *word)
{
    word->size = 0;
    sk_buffer_append_text(word, samples->prefix);
    sk_buffer_append_slice(word, name);
    const char *parts[] = {"{device=", unit->device, "}"};
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) sk_buffer_append_text(word, parts[i]);
    sk_write_sized(&samples->open, sk_buffer_slice(word));
    word->size = 0;
    head.timing.step_ms = samples->clock.is_guess;
    head.retention_ms = samples->retention_ms;
    head.labels_in_key = true;
    sk_batch_begin(word, &head);
    if (sample) sk_batch_add(word, 0, *sample);
    sk_write_sized(&samples->open, sk_buffer_slice(word));
    if (++samples->open_count == COMMAND_SAMPLES) close_command(samples, !sample);
}

static void add_descriptions(sk_modbus_samples *samples, sk_modbus_unit *unit, sk_buffer *word)
{
    sk_ns now = sk_client_now();
    bool any = false;
    for (size_t i = 0; i < unit->map->count; i++) {
        sk_modbus_reading *reading = &unit->readings[i];
        bool is_due = now >= reading->describe_at || reading->describe_at < samples->basic_until; // or it was refused
        if (!is_due || !description_of(samples, &unit->map->points[i]).size || !reading->time_ms ||
            isnan(reading->value))
            continue;
        if (!any) close_command(samples, false);
        any = true;
        reading->describe_at = now + describe_again;
        const sk_modbus_point *point = &unit->map->points[i];
        add_batch(samples, unit, sk_slice_text(point->name),
                  (sk_batch_head){.description = description_of(samples, point)}, NULL, word);
    }
    if (any) close_command(samples, true);
}

static void add_gap(sk_modbus_samples *samples, const sk_modbus_unit *unit, sk_slice name, bool *any, sk_buffer *word)
{
    if (!*any) close_command(samples, false);
    *any = true;
    add_batch(samples, unit, name, (sk_batch_head){.is_unreadable = true}, NULL, word);
}

static void add_gaps(sk_modbus_samples *samples, sk_modbus_unit *unit, sk_buffer *word)
{
    sk_ns now = sk_client_now();
    bool any = false;
    for (size_t i = 0; i < unit->map->count; i++) {
        sk_modbus_reading *reading = &unit->readings[i];
        if (!reading->time_ms || !sk_modbus_gives_samples(&unit->map->points[i])) continue;
        bool is_said = reading->missed_at > samples->dropped_at && now < reading->missed_at + describe_again;
        bool may_pass = reading->outcome && !reading->lacked_value;
        reading->lacked_value = isnan(reading->value);
        if (!reading->lacked_value) reading->missed_at = 0;
        if (!reading->lacked_value || is_said || may_pass) continue;
        reading->missed_at = now;
        add_gap(samples, unit, sk_slice_text(unit->map->points[i].name), &any, word);
    }
    if (samples->gone && unit->gone_at <= samples->dropped_at) {
        unit->gone_at = now;
        for (sk_slice rest = sk_slice_text(samples->gone), name; sk_text_next_word(&rest, &name);) {
            if (!sk_modbus_map_gives_samples(unit->map, name)) add_gap(samples, unit, name, &any, word);
        }
    }
    if (any) close_command(samples, true);
}

void sk_modbus_samples_add(sk_modbus_samples *samples, sk_modbus_unit *unit)
{
    sk_buffer word = {0};
    add_descriptions(samples, unit, &word);
    add_gaps(samples, unit, &word);
    for (size_t i = 0; i < unit->map->count; i++) {
        const sk_modbus_reading *reading = &unit->readings[i];
        sk_sample sample = {reading->time_ms + (uint64_t)(samples->clock.steps_ms - reading->steps_ms), reading->value};
        if (reading->time_ms && !isnan(sample.value))
            add_batch(samples, unit, sk_slice_text(unit->map->points[i].name), (sk_batch_head){0}, &sample, &word);
    }
    sk_buffer_deinit(&word);
}

void sk_modbus_samples_flush(sk_modbus_samples *samples, bool ends_round)
{
    close_command(samples, false);
    samples->round += ends_round;
}

// ---- Out ----

static bool is_waiting(const sk_modbus_samples *samples)
{
    return samples->sent || samples->asked || samples->probes;
}

// Under a guess nothing moves back, since it could land among the samples from before the power cut.
static void restamp(sk_modbus_samples *samples, command *one)
{
    const sk_modbus_clock *clock = &samples->clock;
    int64_t step_ms = clock->steps_ms - one->steps_ms;
    if (!one->is_guessed || one->describes || (clock->is_guess && step_ms <= 0)) return;
    sk_buffer words = {0}, word = {0};
    for (sk_reader reader = sk_reader_make(sk_buffer_slice(&one->words)); sk_reader_left(&reader);) {
        sk_batch batch;
        sk_sample sample;
        sk_write_sized(&words, sk_read_sized(&reader));
        bool is_read = sk_batch_open(&batch, sk_read_sized(&reader)) && sk_batch_next(&batch, &sample);
        SK_ASSERT(is_read);
        batch.head.timing.step_ms = clock->is_guess;
        word.size = 0;
        sk_batch_begin(&word, &batch.head);
        sk_batch_add(&word, 0, (sk_sample){sample.time + (uint64_t)step_ms, sample.value});
        sk_write_sized(&words, sk_buffer_slice(&word));
    }
    samples->bytes = samples->bytes - one->words.size + words.size;
    sk_buffer_deinit(&word);
    sk_buffer_deinit(&one->words);
    one->words = words;
    one->is_guessed = clock->is_guess;
    one->steps_ms = clock->steps_ms;
}

// The command's first batch, without its sample.
static void send_probe(sk_modbus_samples *samples, const command *next)
{
    sk_buffer word = {0};
    sk_reader reader = sk_reader_make(sk_buffer_slice(&next->words));
    sk_batch_begin(&word, &(sk_batch_head){.retention_ms = samples->retention_ms, .labels_in_key = true});
    const sk_slice argv[] = {sk_slice_text("TS.INGEST"), sk_read_sized(&reader), sk_buffer_slice(&word)};
    sk_remote_request(&samples->remote, 3, argv);
    sk_buffer_deinit(&word);
    samples->probes = true;
    samples->reply_by = sk_client_now() + patience;
}

static void send_command(sk_modbus_samples *samples, const command *next)
{
    sk_slice argv[1 + 2 * COMMAND_SAMPLES] = {sk_slice_text("TS.INGEST")};
    sk_reader reader = sk_reader_make(sk_buffer_slice(&next->words));
    for (size_t i = 1; i <= 2 * next->count; i++) argv[i] = sk_read_sized(&reader);
    sk_remote_request(&samples->remote, 1 + 2 * next->count, argv);
    if (!samples->sent++) samples->reply_by = sk_client_now() + patience;
}

static void send_commands(sk_modbus_samples *samples)
{
    while (samples->sent < samples->commands.count && samples->sent < SENT_MAX && !samples->probes) {
        command *next = sk_ring_at(&samples->commands, samples->sent);
        if (next->is_guessed && samples->is_cut_off && !is_waiting(samples)) send_probe(samples, next);
        if (next->is_guessed && (samples->is_cut_off || samples->asked)) return;
        restamp(samples, next);
        send_command(samples, next);
    }
}

struct pollfd sk_modbus_samples_prepare(sk_modbus_samples *samples, sk_ns *until)
{
    sk_remote *remote = &samples->remote;
    sk_ns now = sk_client_now();
    if (remote->state == SK_REMOTE_CLOSED && now >= samples->retry_at && sk_remote_start(remote, samples->node))
        start_over(samples, sk_slice_text(remote->problem));
    if (remote->state != SK_REMOTE_CLOSED && !is_waiting(samples) && now >= samples->clock.ask_at) {
        sk_modbus_clock_ask(&samples->clock, remote);
        samples->asked = true;
        samples->reply_by = now + patience;
    }
    if (remote->state != SK_REMOTE_CLOSED) send_commands(samples);
    if (remote->state == SK_REMOTE_CLOSED) *until = sk_earlier(*until, samples->retry_at);
    else *until = sk_earlier(*until, is_waiting(samples) ? samples->reply_by : samples->clock.ask_at);
    return (struct pollfd){.fd = remote->socket, .events = sk_remote_events(remote)};
}

static void on_reply(sk_modbus_samples *samples, const sk_resp_value *reply)
{
    bool failed = reply->type == SK_RESP_FAILURE;
    if (!is_waiting(samples) ||
        (failed && sk_refusal_kind_of(reply->text.data, reply->text.size) != SK_REFUSAL_FINAL)) {
        start_over(samples, reply->text);
        return;
    }
    if (samples->asked) {
        samples->asked = false;
        sk_modbus_clock heard = samples->clock;
        sk_modbus_clock_hear(&heard, reply);
        if (heard.is_guess != samples->clock.is_guess || heard.steps_ms != samples->clock.steps_ms)
            close_command(samples, false);
        samples->clock = heard;
        // Before the next question, which is due already if the node is slow.
        if (samples->remote.state != SK_REMOTE_CLOSED && heard.ask_at) send_commands(samples);
        return;
    }
    if (samples->probes) {
        samples->probes = samples->is_cut_off = false;
        samples->clock.ask_at = 0;
        return;
    }
    const command *answered = sk_ring_at(&samples->commands, 0);
    uint64_t round = answered->round;
    if (answered->describes) {
        // The samples that follow show whatever else is wrong.
        if (failed && sk_client_now() >= samples->basic_until) samples->basic_until = sk_client_now() + describe_again;
    } else if (failed || reply->count >= 4) {
        samples->lost_round = round + 1; // so it is the round after the next whose first command may clear this
        say(samples, "samples are refused", failed ? reply->text : reply->items[3].text);
    } else if (round > samples->lost_round) {
        samples->lost_round = 0;
        *samples->problem = 0;
    }
    if (sk_resp_item(reply, 0)->integer > 0) samples->stored_at = sk_client_now();
    pop(samples);
    samples->sent--;
    samples->reply_by = sk_client_now() + patience;
}

void sk_modbus_samples_ready(sk_modbus_samples *samples, short events)
{
    sk_remote *remote = &samples->remote;
    if (remote->state == SK_REMOTE_CLOSED) return;
    int found = events ? sk_remote_ready(remote, events) : 0;
    const sk_resp_value *reply;
    while (found >= 0 && remote->state != SK_REMOTE_CLOSED && (found = sk_remote_next(remote, &reply)) > 0)
        on_reply(samples, reply);
    if (found < 0) start_over(samples, sk_slice_text(remote->problem));
    else if (is_waiting(samples) && sk_client_now() >= samples->reply_by)
        start_over(samples, sk_slice_text("the node does not answer"));
}
