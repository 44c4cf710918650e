#include "site/broker/node/link_queue.h"

#include "base/alloc.h"
#include "base/text.h"
#include "resp/errors.h"
#include "site/broker/node/link_reports.h"
#include "site/broker/state/link_entry.h"

enum { GATHERED_MAX = 512, GATHERED_BYTES_MAX = 64 * 1024 }; // beyond these, a sync is well used
enum { FAILING_MAX = 256 };

static const sk_ns no_leader_pause = 20 * SK_MS;

typedef struct queued {
    sk_mqtt_write_state write; // first: writes.c frees it
    sk_list link;              // in its space's `queue` or `sent`
    uint64_t id;
    sk_ns since, until;
    uint32_t index; // in its entry
    bool own, held, gathered, admitted, pauses, synced, is_optional, is_unknown;
    size_t topic_size, command_size;
    uint8_t bytes[];
} queued;

typedef struct space_queue {
    sk_list link;
    uint32_t space;
    sk_list queue, sent;
    size_t count, bytes; // of `queue`
    sk_future future;
    bool awaited;                   // the engine has the future
    sk_ns due_at;                   // for `queue`
    sk_ns paused_until;             // after a lock
    sk_ns expire_at;                // not after the first `until`
    uint64_t promised, promised_in; // bytes, and the batch of the log lane that may have the last of them
} space_queue;

static queued *queued_of(const sk_list *link)
{
    return SK_CONTAINER(link, queued, link);
}

static sk_slice command_of(const queued *one)
{
    return sk_slice_make(one->bytes + one->topic_size, one->command_size);
}

// A write is tried for as long as a node keeps its clients without a leader.
static sk_ns patience(const sk_broker *broker)
{
    return 2 * broker->env->config.request_timeout;
}

// ---- Spaces ----

static space_queue *target_of(sk_broker *broker, uint32_t space)
{
    sk_list *targets = &broker->link_queues.targets;
    for (sk_list *at = targets->next; at != targets; at = at->next) {
        if (SK_CONTAINER(at, space_queue, link)->space == space) return SK_CONTAINER(at, space_queue, link);
    }
    space_queue *added = sk_alloc(sizeof *added);
    // It does not expire: only its answer tells that the next entry cannot pass it.
    *added = (space_queue){.space = space,
                           .future = {.resolved = &broker->link_queues.answered, .remote = true},
                           .due_at = SK_NEVER,
                           .expire_at = SK_NEVER};
    sk_list_init(&added->queue);
    sk_list_init(&added->sent);
    sk_list_push_back(targets, &added->link);
    return added;
}

static bool is_idle(const space_queue *to)
{
    return !to->awaited && sk_list_empty(&to->queue);
}

static void free_target(space_queue *to)
{
    sk_list_remove(&to->link);
    sk_buffer_deinit(&to->future.reply);
    sk_free(to);
}

uint64_t sk_mqtt_link_promised(sk_broker *broker, const sk_space *space)
{
    space_queue *to = target_of(broker, space->id);
    bool logged = to->promised_in <= broker->log.completed || broker->log.completed == broker->log.last;
    if (logged && is_idle(to)) to->promised = 0;
    return to->promised;
}

void sk_mqtt_link_promise(sk_broker *broker, const sk_space *space, uint64_t bytes)
{
    space_queue *to = target_of(broker, space->id);
    to->promised += bytes;
    to->promised_in = broker->log.last + 1;
}

// ---- Results ----

static uint64_t *find_failing(const sk_broker *broker, uint64_t link)
{
    uint64_t *ids = (uint64_t *)(void *)broker->link_queues.failing.data;
    for (size_t i = 0; i < broker->link_queues.failing.size / sizeof *ids; i++) {
        if (ids[i] == link) return &ids[i];
    }
    return NULL;
}

bool sk_mqtt_link_is_failing(const sk_broker *broker, uint64_t link)
{
    return find_failing(broker, link) != NULL;
}

static void note_outcome(sk_broker *broker, uint64_t link, bool failed)
{
    sk_buffer *failing = &broker->link_queues.failing;
    uint64_t *known = find_failing(broker, link);
    if (known && !failed) {
        failing->size -= sizeof link;
        memmove(known, failing->data + failing->size, sizeof link);
    }
    if (known || !failed) return;
    if (failing->size == FAILING_MAX * sizeof link) sk_buffer_consume(failing, sizeof link);
    sk_buffer_append(failing, &link, sizeof link);
}

// `one` is in no list. `tried`: the reply says something about its link.
static void finish(sk_broker *broker, queued *one, sk_slice reply, bool tried)
{
    bool failed = sk_link_is_obstacle(sk_link_outcome_of(reply));
    if (tried && !one->is_optional) note_outcome(broker, one->id, failed);
    if (tried && (!one->is_optional || (one->is_unknown && failed)))
        sk_mqtt_link_report(broker, one->id, sk_link_news_of_reply(sk_slice_make(one->bytes, one->topic_size), reply));
    if (one->is_optional) reply = sk_slice_text("+OK\r\n");
    if (one->write.from) {
        sk_mqtt_publisher_links *links = &one->write.from->links;
        *(one->own ? &links->own : &links->foreign) -= 1;
        links->held -= one->held;
        links->paused &= !one->pauses;
        links->failed |= failed && one->write.needs_ack;
    }
    one->write.future.resolved = &broker->writes.resolved;
    sk_future_resolve(&one->write.future, reply);
}

static void take_from_queue(space_queue *to, queued *one)
{
    sk_list_remove(&one->link);
    to->count--;
    to->bytes -= one->command_size;
}

static void fail(sk_broker *broker, queued *one, bool tried)
{
    finish(broker, one, sk_link_obstacle_reply(SK_LINK_UNAVAILABLE), tried);
}

static bool was_not_applied(sk_slice reply)
{
    return sk_text_take(&reply, "-") && sk_refusal_kind_of(reply.data, reply.size) == SK_REFUSAL_LATER;
}

// Returns the writes that were sent to the front of the queue. Every lock ends in time, so only memory bounds the wait
// for one.
static void put_back(sk_broker *broker, space_queue *to, bool locked)
{
    sk_ns now = broker->env->now;
    bool has_room = broker->writes.bytes <= broker->env->config.origin_bytes_max;
    while (!sk_list_empty(&to->sent)) {
        queued *one = queued_of(to->sent.previous);
        sk_list_remove(&one->link);
        sk_list_push_front(&to->queue, &one->link);
        to->count++;
        to->bytes += one->command_size;
        one->gathered = false;
        if (locked && has_room) one->until = now + patience(broker);
        to->due_at = 0;
        to->paused_until = locked ? sk_locked_retry_at(now, one->since, to->bytes) : now + no_leader_pause;
    }
}

static void take_reply(sk_broker *broker, space_queue *to)
{
    sk_slice reply = sk_buffer_slice(&to->future.reply);
    sk_link_results results = {0};
    bool ran = sk_link_results_read(reply, &results);
    to->awaited = false;
    for (sk_list *at = to->sent.next; at != &to->sent && (ran || !was_not_applied(reply));) {
        queued *one = queued_of(at);
        at = at->next;
        sk_slice own = sk_link_results_reply(&results, one->index);
        if (sk_link_outcome_of(own) == SK_LINK_LOCKED) continue;
        sk_list_remove(&one->link);
        finish(broker, one, own, true);
    }
    put_back(broker, to, ran);
}

void sk_mqtt_link_queues_take(sk_broker *broker)
{
    sk_mqtt_link_queues *all = &broker->link_queues;
    while (!sk_list_empty(&all->answered)) {
        space_queue *to = SK_CONTAINER(all->answered.next, space_queue, future.link);
        sk_list_remove(&to->future.link);
        take_reply(broker, to);
    }
    while (!sk_list_empty(&all->single_answered)) {
        queued *one = SK_CONTAINER(all->single_answered.next, queued, write.future.link);
        sk_buffer reply = one->write.future.reply;
        sk_list_remove(&one->write.future.link);
        one->write.future.reply = (sk_buffer){0};
        finish(broker, one, sk_buffer_slice(&reply), true);
        sk_buffer_deinit(&reply);
    }
}

// ---- Sending ----

void sk_mqtt_link_queue_add(sk_broker *broker, const sk_mqtt_link_spec *spec)
{
    sk_ns now = broker->env->now;
    bool gathered = spec->gather_ms > 0;
    queued *one = sk_mqtt_write_begin(broker,
                                      (sk_mqtt_write_spec){spec->from, .needs_ack = spec->needs_ack, .linked = true,
                                                           .unawaited = gathered && !spec->needs_ack},
                                      sizeof *one + spec->topic.size + spec->command.size);
    sk_ns due_at = gathered ? now + (spec->gather_ms - sk_broker_now_ms(broker) % spec->gather_ms) * SK_MS : 0;
    one->id = spec->link;
    one->since = now;
    one->until = (gathered ? due_at : now) + patience(broker);
    one->own = spec->space == broker->home;
    one->held = gathered && spec->needs_ack;
    one->gathered = gathered;
    one->admitted = spec->admitted;
    one->synced = spec->synced;
    one->pauses = spec->pauses;
    one->is_optional = spec->is_optional;
    one->is_unknown = spec->is_unknown;
    one->topic_size = spec->topic.size;
    one->command_size = spec->command.size;
    memcpy(one->bytes, spec->topic.data, spec->topic.size);
    memcpy(one->bytes + spec->topic.size, spec->command.data, spec->command.size);
    if (spec->from) {
        sk_mqtt_publisher_links *links = &spec->from->links;
        *(one->own ? &links->own : &links->foreign) += 1;
        links->held += one->held;
        links->was_held |= one->held;
        links->paused |= one->pauses;
    }
    if (!spec->space) {
        fail(broker, one, true);
        return;
    }
    space_queue *to = target_of(broker, spec->space->id);
    sk_list_push_back(&to->queue, &one->link);
    to->count++;
    to->bytes += one->command_size;
    to->due_at = to->count >= GATHERED_MAX || to->bytes >= GATHERED_BYTES_MAX ? 0 : sk_earlier(to->due_at, due_at);
    to->expire_at = sk_earlier(to->expire_at, one->until);
}

void sk_mqtt_link_queues_hurry(sk_broker *broker)
{
    broker->log.send_at = 0;
    for (sk_list *at = broker->link_queues.targets.next; at != &broker->link_queues.targets; at = at->next) {
        if (SK_CONTAINER(at, space_queue, link)->count) SK_CONTAINER(at, space_queue, link)->due_at = 0;
    }
}

// `limit`: those that may wait longer stay.
static void expire(sk_broker *broker, space_queue *to, sk_ns limit)
{
    to->expire_at = SK_NEVER;
    for (int sent = 1; sent >= 0; sent--) {
        sk_list *list = sent ? &to->sent : &to->queue;
        for (sk_list *at = list->next; at != list;) {
            queued *one = queued_of(at);
            at = at->next;
            if (one->until > limit) {
                to->expire_at = sk_earlier(to->expire_at, one->until);
                continue;
            }
            if (sent) sk_list_remove(&one->link);
            else take_from_queue(to, one);
            fail(broker, one, true);
        }
    }
}

// NULL: there is none.
static queued *take_next(sk_broker *broker, space_queue *to)
{
    while (to->count) {
        queued *one = queued_of(to->queue.next);
        take_from_queue(to, one);
        if (!one->write.from || !one->write.from->links.failed) return one;
        fail(broker, one, false);
    }
    return NULL;
}

static void send_entry(sk_broker *broker, space_queue *to, sk_space *space)
{
    sk_buffer writes = {0}, entry = {0};
    bool gathered = to->due_at != 0, synced = false;
    uint32_t count = 0;
    for (queued *one;
         count < SK_LINK_ENTRY_WRITES_MAX && writes.size < SK_LINK_ENTRY_BYTES && (one = take_next(broker, to));) {
        one->index = count++;
        synced |= one->synced;
        sk_list_push_back(&to->sent, &one->link);
        sk_link_entry_add(&writes, one->admitted, command_of(one));
    }
    if (!count) return;
    if (synced) sk_link_entry_write_synced(&entry, sk_buffer_slice(&writes));
    else sk_link_entry_write(&entry, gathered, sk_buffer_slice(&writes));
    to->awaited = true;
    sk_engine_submit_future(sk_engine_of(space), &to->future, 2, sk_buffer_slice(&entry));
    sk_buffer_deinit(&writes);
    sk_buffer_deinit(&entry);
}

static void send_singly(sk_broker *broker, space_queue *to, sk_space *space)
{
    for (queued *one; (one = take_next(broker, to));) {
        one->write.future.resolved = &broker->link_queues.single_answered;
        sk_engine_submit_future(sk_engine_of(space), &one->write.future, 2, command_of(one));
    }
}

static sk_ns send_at(const sk_broker *broker, const space_queue *to)
{
    if (to->awaited || !to->count) return SK_NEVER;
    sk_ns due_at = broker->stopping ? 0 : to->due_at;
    return due_at > to->paused_until ? due_at : to->paused_until;
}

void sk_mqtt_link_queues_send(sk_broker *broker)
{
    sk_ns now = broker->env->now;
    for (sk_list *at = broker->link_queues.targets.next; at != &broker->link_queues.targets;) {
        space_queue *to = SK_CONTAINER(at, space_queue, link);
        at = at->next;
        sk_space *space = sk_spaces_find(broker->engines->spaces, to->space);
        bool gone = !space || space->closing;
        if (gone || now >= to->expire_at) expire(broker, to, gone ? SK_NEVER : now);
        if (now >= send_at(broker, to)) {
            if (sk_mqtt_takes_link_entries(space)) send_entry(broker, to, space);
            else send_singly(broker, to, space);
        }
        if (!to->count) to->due_at = SK_NEVER;
        if (!to->count && sk_list_empty(&to->sent)) to->expire_at = SK_NEVER;
        if (gone && is_idle(to)) free_target(to);
    }
}

sk_ns sk_mqtt_link_queues_deadline(const sk_broker *broker)
{
    const sk_mqtt_link_queues *all = &broker->link_queues;
    if (!sk_list_empty(&all->answered) || !sk_list_empty(&all->single_answered)) return 0;
    sk_ns first = SK_NEVER;
    for (const sk_list *at = all->targets.next; at != &all->targets; at = at->next) {
        const space_queue *to = SK_CONTAINER(at, space_queue, link);
        if (to->count || !sk_list_empty(&to->sent))
            first = sk_earlier(first, sk_earlier(to->expire_at, send_at(broker, to)));
    }
    return first;
}

void sk_mqtt_link_queues_deinit(sk_broker *broker)
{
    while (!sk_list_empty(&broker->link_queues.targets))
        free_target(SK_CONTAINER(broker->link_queues.targets.next, space_queue, link));
    sk_buffer_deinit(&broker->link_queues.failing);
}
