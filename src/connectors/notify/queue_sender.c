#include "connectors/notify/queue_sender.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/hash.h"
#include "base/numbers.h"
#include "base/words.h"
#include "connectors/notify/queue.h"
#include "connectors/notify/send.h"
#include "kit/errors.h"

enum { NOTE_SIZE = 96, CATCH_UP_DOUBLINGS_MAX = 8, OFFERED_MAX = 16384 };
enum { REFUSALS_BEFORE_PASSING = 4 }; // of the first event; then the next one is tried

static const sk_ns minute = 60 * SK_S, look_pause = 500 * SK_MS;
static const sk_ns gathering_min = 2 * SK_S, gathering_max = 30 * SK_S; // after a minute, an uplink counts as stalled

// The recipients that have missed events, and must catch up.
typedef struct missed_events {
    uint32_t recipients; // a bit for each; a receiver that has none uses all bits
    uint64_t lost;       // the uplink's count, as far as `recipients` accounts for it
} missed_events;

typedef struct queue_sender {
    sk_notify_worker *worker;
    sk_notify_receiver *receiver;
    sk_notify_queue queue;

    bool has_read_notes, first_in_doubt;
    char note[NOTE_SIZE];     // the name of the last summary
    sk_notify_limit limit;    // on the entries of a batch
    sk_ns spent_until;        // each message moves it on by a minute over `burst`; it may be a minute ahead
    sk_ns summary_at;         // 0: no storm is being gathered
    sk_ns gathering, calm_at; // for the next summary; and when that is forgotten

    missed_events missed;
    bool is_stuck;              // the queue's first message has failed
    sk_ns look_at, catch_up_at; // for `lost`, and for the next attempt to catch up
    unsigned catch_up_failures;

    bool is_new;       // it has read events from before the connector, and has not yet looked for what they lack
    sk_buffer offered; // meanwhile: a hash of each alarm that has had an event
} queue_sender;

// ---- Notes in the cluster. A space that is full takes none, and then only this worker knows ----

// `note` stays as it is if the key has none.
static bool read_note(queue_sender *sender, const char *key, char note[NOTE_SIZE])
{
    const sk_server *node = &sender->worker->node;
    if (!sk_notify_worker_ask(sender->worker, (const char *const[]){"GET", key, NULL}) &&
        !sk_server_failed_with(node, SK_ERROR_WRONG_TYPE))
        return false;
    sk_slice text = node->code ? (sk_slice){0} : node->reply->text;
    if (text.size < NOTE_SIZE && sk_text_is_name(text, ".-")) *sk_slice_put((uint8_t *)note, text) = 0;
    return true;
}

static bool read_notes(queue_sender *sender)
{
    const sk_notify_names *names = sender->worker->names;
    char missed[NOTE_SIZE] = "", *rest;
    if (!read_note(sender, names->summary_key, sender->note) || !read_note(sender, names->missed_key, missed))
        return false;
    sender->missed.lost = strtoull(missed, &rest, 10);
    sender->missed.recipients = *rest ? (uint32_t)strtoul(rest + 1, NULL, 16) : 0;
    return true;
}

static void write_note(queue_sender *sender, const char *key, const char *note)
{
    (void)sk_notify_worker_insist(sender->worker, (const char *const[]){"SET", key, note, NULL});
}

static void note_missed(queue_sender *sender, missed_events missed)
{
    char note[NOTE_SIZE];
    if (missed.recipients == sender->missed.recipients && missed.lost == sender->missed.lost) return;
    sender->missed = missed;
    (void)snprintf(note, sizeof note, "%" PRIu64 ".%" PRIx32, missed.lost, missed.recipients);
    write_note(sender, sender->worker->names->missed_key, note);
}

// "EPOCH.ENTRY" of its event; for a summary, of the batch's first entry, and then ".COUNT" of entries.
static void name_message(const queue_sender *sender, const sk_notify_event *event, size_t count, char out[NOTE_SIZE])
{
    int size = snprintf(out, NOTE_SIZE, "%" PRIx64 ".%.41s", sender->queue.epoch, event->entry);
    if (count) (void)snprintf(out + size, NOTE_SIZE - (size_t)size, ".%zu", count);
}

// Returns how many events the noted summary covers, or 0 unless it begins with this batch.
static size_t noted_count(const queue_sender *sender)
{
    char start[NOTE_SIZE];
    name_message(sender, sender->queue.batch.events, 0, start);
    size_t size = strlen(start);
    if (strncmp(sender->note, start, size) != 0 || sender->note[size] != '.') return 0;
    return (size_t)sk_min(strtoul(sender->note + size + 1, NULL, 10), sender->queue.batch.count);
}

static void note_summary(queue_sender *sender, size_t count)
{
    name_message(sender, sender->queue.batch.events, count, sender->note);
    write_note(sender, sender->worker->names->summary_key, sender->note);
}

// ---- Which events ----

static bool has_later(sk_notify_events list, const sk_notify_event *event)
{
    size_t passed = (size_t)(event - list.events) + 1;
    return sk_notify_events_find((sk_notify_events){.events = list.events + passed, .count = list.count - passed},
                                 event);
}

// An event from before the connector was added is current only if it began an alarm that still fires.
static bool is_current(const sk_notify_queue *queue, const sk_notify_event *event)
{
    const sk_notify_event *now = sk_notify_events_find(queue->open, event);
    bool fires = now && !strcmp(now->state, "firing");
    // The list does not say since when a rule without SEVERITY has been firing.
    if (sk_notify_queue_is_older(queue, event))
        return fires && sk_notify_event_is(event, "firing absent") &&
               (event->id ? now->time_ms == event->time_ms : !has_later(queue->batch, event));
    // The list has the firing ones first, and may have ended before this one.
    if (!now) return queue->open.is_cut && !strcmp(queue->open.events[queue->open.count - 1].state, "firing");
    return fires && now->reminders == event->reminders;
}

static uint64_t hash_of_alarm(const sk_notify_event *event)
{
    return sk_hash64(sk_hash64(event->id, event->rule, strlen(event->rule)), event->series, strlen(event->series));
}

static bool was_offered(const queue_sender *sender, const sk_notify_event *event)
{
    uint64_t hash = hash_of_alarm(event);
    return sender->offered.size && memmem(sender->offered.data, sender->offered.size, &hash, sizeof hash);
}

// Beyond its bound an alarm may be sent twice.
static void note_offered(queue_sender *sender, const sk_notify_event *event)
{
    uint64_t hash = hash_of_alarm(event);
    if (sender->is_new && sender->offered.size < OFFERED_MAX * sizeof hash && !was_offered(sender, event))
        sk_buffer_append(&sender->offered, &hash, sizeof hash);
}

typedef struct chosen_events {
    sk_notify_events list;
    size_t through[2]; // how many entries of the batch there are up to the first of them, and up to the second
} chosen_events;

static bool choose(queue_sender *sender, chosen_events *out)
{
    sk_notify_queue *queue = &sender->queue;
    *out = (chosen_events){.list = sk_notify_events_make(&sender->worker->arena, queue->batch.count)};
    for (size_t i = 0; i < queue->batch.count; i++) {
        const sk_notify_event *event = &queue->batch.events[i];
        sender->is_new |= sk_notify_queue_is_older(queue, event);
        if (!sk_notify_event_is(event, "firing absent resolved present dropped reminder acknowledged unshelved") ||
            !strcmp(event->state, "shelved") || !sk_notify_hears(sender->receiver, event))
            continue;
        if (sk_notify_queue_is_older(queue, event) || sk_notify_event_is(event, "reminder")) {
            if (!sk_notify_queue_read_open(queue)) return false;
            if (!is_current(queue, event)) continue;
        }
        if (out->list.count < 2) out->through[out->list.count] = i + 1;
        out->list.events[out->list.count++] = *event;
        note_offered(sender, event);
    }
    return true;
}

// Only a batch has a cursor, so it is read again as far as a message goes.
static bool shorten(queue_sender *sender, size_t count, chosen_events *chosen)
{
    return count >= sender->queue.batch.count ||
           (sk_notify_queue_read(&sender->queue, count, 0) && choose(sender, chosen));
}

// ---- Storms ----

static bool may_send_singly(queue_sender *sender, size_t count)
{
    sk_ns now = sk_client_now();
    if (sender->spent_until < now) sender->spent_until = now;
    if (count == 1 && !sender->receiver->is_for_people) return true;
    return sender->spent_until + count * (minute / sender->receiver->burst) <= now + minute;
}

// While a storm lasts, each summary gathers for twice as long as the last. A full batch has nothing to wait for.
static bool has_gathered(queue_sender *sender)
{
    sk_ns now = sk_client_now();
    if (!sender->receiver->is_for_people) return true;
    if (!sender->summary_at && now >= sender->calm_at) sender->gathering = gathering_min;
    if (!sender->summary_at) sender->summary_at = now + sender->gathering;
    if (sender->queue.batch.count >= sk_notify_limit_of(&sender->limit, SK_NOTIFY_BATCH_MAX))
        sender->summary_at = sk_earlier(sender->summary_at, now + gathering_min);
    if (now < sender->summary_at) sk_client_sleep(look_pause);
    return now >= sender->summary_at;
}

static void count_message(queue_sender *sender, bool is_summary)
{
    sk_ns now = sk_client_now();
    sender->summary_at = 0;
    sender->spent_until =
        is_summary ? now + minute : sk_earlier(sender->spent_until + minute / sender->receiver->burst, now + minute);
    if (!is_summary) return;
    sender->gathering = sk_earlier(2 * sender->gathering, gathering_max);
    sender->calm_at = now + minute;
}

// ---- Sending ----

static enum sk_notify_result offer(queue_sender *sender, sk_notify_events list, const char *name, uint32_t only)
{
    sk_notify_message message = sk_notify_message_for(sender->receiver, list.events, list.count, name);
    message.only = only;
    enum sk_notify_result result = sk_notify_send(sender->receiver, &message);
    sk_notify_worker_attempted(sender->worker, result);
    return result;
}

static void finish(queue_sender *sender, const sk_notify_event *rejected, const char *why)
{
    sender->is_stuck = false;
    sk_connector_waiting(sender->worker->connector, 0);
    sender->first_in_doubt = !sk_notify_queue_acknowledge(&sender->queue, rejected, why);
}

static void note_who_missed(queue_sender *sender)
{
    if (!sender->receiver->missed) sender->catch_up_at = 0;
    note_missed(sender, (missed_events){sender->missed.recipients | sender->receiver->missed, sender->missed.lost});
}

// The receiver refuses the first event even without its texts. If it takes the second, the fault is the event's.
static bool pass_first(queue_sender *sender)
{
    chosen_events chosen;
    char name[NOTE_SIZE];
    if (!sk_notify_queue_read(&sender->queue, SK_NOTIFY_BATCH_MAX, 0) || !choose(sender, &chosen) ||
        chosen.list.count < 2 || !shorten(sender, chosen.through[1], &chosen) || chosen.list.count != 2)
        return false;
    sk_notify_events second = {.events = chosen.list.events + 1, .count = 1};
    name_message(sender, second.events, 0, name);
    if (offer(sender, second, name, 0) > SK_NOTIFY_PARTLY) return false;
    note_who_missed(sender);
    finish(sender, chosen.list.events, "the receiver refused it, also without its texts");
    return true;
}

// `entries` is the size of the batch if it is a summary, else 0.
static void deliver(queue_sender *sender, sk_notify_events list, size_t entries)
{
    char name[NOTE_SIZE];
    name_message(sender, entries ? sender->queue.batch.events : list.events, entries, name);
    sender->first_in_doubt = true;
    if (sk_notify_worker_is_replaced(sender->worker)) return; // N2: a successor may have given them another key
    sk_notify_events_relate(list.events, list.count);
    enum sk_notify_result result = offer(sender, list, name, 0);
    if (result <= SK_NOTIFY_PARTLY) {
        note_who_missed(sender);
        count_message(sender, entries);
        finish(sender, NULL, NULL);
        return;
    }
    sender->is_stuck = true;
    sender->look_at = 0;
    if (result == SK_NOTIFY_CONTENT_REFUSED && list.count > 1) {
        sk_notify_limit_halve(&sender->limit, entries);
        note_summary(sender, sk_notify_limit_of(&sender->limit, SK_NOTIFY_BATCH_MAX));
        sender->receiver->failures = 0;
    } else if (result == SK_NOTIFY_CONTENT_REFUSED) {
        sender->limit = (sk_notify_limit){0}; // the size was not the reason
        if (sender->receiver->failures >= REFUSALS_BEFORE_PASSING && pass_first(sender)) return;
    }
    sk_notify_worker_sleep(sender->worker, sk_notify_pause(sender->receiver));
}

static void send_events(queue_sender *sender)
{
    chosen_events chosen;
    size_t noted = noted_count(sender), count = sender->queue.batch.count;
    if (!choose(sender, &chosen)) return;
    sk_connector_waiting(sender->worker->connector, chosen.list.count);
    bool fits = may_send_singly(sender, chosen.list.count);
    if (chosen.list.count && !noted && !fits && !sender->first_in_doubt) {
        if (!has_gathered(sender)) return;
        noted = (size_t)sk_min(count, sk_notify_limit_of(&sender->limit, SK_NOTIFY_BATCH_MAX));
        note_summary(sender, noted);
    }
    if (noted || chosen.list.count) count = noted ? noted : chosen.through[0];
    if (!shorten(sender, count, &chosen)) return;
    // Without a note it can have several only if the stream was trimmed in between.
    if (chosen.list.count) deliver(sender, chosen.list, noted || chosen.list.count > 1 ? count : 0);
    else finish(sender, NULL, NULL);
}

// ---- Catching up ----

static void look_for_losses(queue_sender *sender)
{
    sk_notify_worker *worker = sender->worker;
    if (!sk_notify_worker_ask(worker, (const char *const[]){"UPLINK", "INFO", worker->names->queue, NULL})) return;
    uint64_t lost = (uint64_t)sk_resp_field(worker->node.reply, "lost")->integer;
    sender->look_at = sk_client_now() + sender->receiver->period;
    note_missed(sender, (missed_events){lost > sender->missed.lost ? UINT32_MAX : sender->missed.recipients, lost});
}

static sk_notify_events list_unacknowledged(queue_sender *sender)
{
    const sk_notify_events *open = &sender->queue.open;
    sk_notify_events list = sk_notify_events_make(&sender->worker->arena, open->count);
    for (const sk_notify_event *one = open->events; one < open->events + open->count; one++) {
        if (sk_text_is_among(sk_slice_text(one->state), "firing resolved") && sk_notify_hears(sender->receiver, one))
            list.events[list.count++] = *one;
    }
    return list;
}

// The same for the same alarms in the same states.
static void name_catch_up(const queue_sender *sender, sk_notify_events list, char out[NOTE_SIZE])
{
    uint64_t hash = sender->missed.lost;
    for (const sk_notify_event *one = list.events; one < list.events + list.count; one++) {
        hash = sk_hash64(sk_hash_mix(hash, one->time_ms), one->series, strlen(one->series));
        hash = sk_hash_mix(hash, 2 * one->id + sk_notify_event_ends(one));
    }
    (void)snprintf(out, NOTE_SIZE, "owed.%" PRIx64, hash);
}

// In as many messages as its size needs. Returns who has still missed something.
static uint32_t send_open_alarms(queue_sender *sender, sk_notify_events rest, uint32_t recipients)
{
    uint32_t missed = 0;
    while (rest.count) {
        char name[NOTE_SIZE];
        sk_notify_events part = rest;
        part.count = (size_t)sk_min(rest.count, sk_notify_limit_of(&sender->limit, SK_NOTIFY_BATCH_MAX));
        name_catch_up(sender, part, name);
        enum sk_notify_result result = offer(sender, part, name, recipients);
        if (result == SK_NOTIFY_CONTENT_REFUSED && part.count > 1) {
            sk_notify_limit_halve(&sender->limit, part.count);
            continue;
        }
        if (result > SK_NOTIFY_PARTLY) return recipients;
        missed |= sender->receiver->missed;
        rest.events += part.count;
        rest.count -= part.count;
    }
    return missed;
}

static void catch_up(queue_sender *sender)
{
    sk_notify_receiver *receiver = sender->receiver;
    if (!sk_notify_queue_read_open(&sender->queue)) return;
    sk_notify_events list = list_unacknowledged(sender);
    sender->queue.open = (sk_notify_events){0}; // N3
    receiver->failures = sender->catch_up_failures;
    uint32_t missed = send_open_alarms(sender, list, sender->missed.recipients);
    receiver->failures = 0;
    sk_ns pause = SK_S << sk_min(sender->catch_up_failures, CATCH_UP_DOUBLINGS_MAX);
    sender->catch_up_failures = missed ? sender->catch_up_failures + 1 : 0;
    sender->catch_up_at =
        missed ? sk_client_now() + (pause > receiver->retry_after ? pause : receiver->retry_after) : 0;
    note_missed(sender, (missed_events){missed, sender->missed.lost});
}

// An alarm that fires may have no event to say so: the stream was trimmed, or the alarm began in a silence. The open
// alarms were read before the queue was found empty, so no event of theirs is still to come.
static void send_unoffered(queue_sender *sender)
{
    sk_notify_events list = list_unacknowledged(sender);
    size_t count = 0;
    for (const sk_notify_event *one = list.events; one < list.events + list.count; one++) {
        if (!strcmp(one->state, "firing") && !was_offered(sender, one)) list.events[count++] = *one;
    }
    list.count = count;
    uint32_t missed = send_open_alarms(sender, list, UINT32_MAX);
    note_missed(sender, (missed_events){sender->missed.recipients | missed, sender->missed.lost});
    sk_buffer_deinit(&sender->offered);
    sender->is_new = false;
}

// Returns in how many milliseconds there is more to do.
static uint64_t tend_missed(queue_sender *sender)
{
    if (sk_client_now() >= sender->look_at) look_for_losses(sender);
    if (sender->missed.recipients && sk_client_now() >= sender->catch_up_at) catch_up(sender);
    sk_ns next = sender->missed.recipients ? sk_earlier(sender->look_at, sender->catch_up_at) : sender->look_at;
    return sk_minus(next, sk_client_now()) / SK_MS + 1;
}

// ---- One round ----

// `is_idle`: the last round has found no event. Returns the same of this one.
static bool step(queue_sender *sender, bool is_idle)
{
    uint64_t block_ms = is_idle ? SK_NOTIFY_BLOCK_MS : 0;
    if (!sender->has_read_notes && !read_notes(sender)) return false;
    sender->has_read_notes = true;
    if (!sender->is_stuck) block_ms = sk_min(block_ms, tend_missed(sender));
    if (sender->is_new && !sk_notify_queue_read_open(&sender->queue)) return false;
    if (!sk_notify_queue_read(&sender->queue, SK_NOTIFY_BATCH_MAX, block_ms)) return false;
    if (sender->queue.batch.count) {
        sender->queue.open = (sk_notify_events){0}; // N3
        send_events(sender);
        return false;
    }
    sender->summary_at = 0;
    finish(sender, NULL, NULL);
    if (sender->is_new) send_unoffered(sender);
    if (!sk_notify_worker_probe(sender->worker)) return false;
    sk_notify_worker_report(sender->worker);
    return true;
}

void sk_notify_run_queue_sender(sk_notify_worker *worker)
{
    queue_sender sender = {.worker = worker,
                           .receiver = worker->receiver,
                           .queue = {.worker = worker},
                           .first_in_doubt = true,
                           .gathering = gathering_min};
    for (bool is_idle = false;;) {
        sk_notify_queue_begin_round(&sender.queue);
        is_idle = step(&sender, is_idle);
    }
}
