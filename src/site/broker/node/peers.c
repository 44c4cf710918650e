#include "site/broker/node/peers.h"

#include "base/alloc.h"
#include "base/level.h"
#include "site/broker/node/connection.h"
#include "site/broker/node/deliver.h"
#include "site/broker/node/lanes.h"
#include "site/broker/node/owner.h"
#include "site/broker/state/keepers.h"
#include "site/broker/state/link_write.h"

typedef struct held_frame {
    sk_list link;
    sk_node_id from;
    uint64_t attachment, number, sequence, after;
    sk_slice records; // behind this struct
} held_frame;

static sk_ns late_after(const sk_broker *broker)
{
    return broker->env->config.request_timeout / 2;
}

sk_mqtt_peer *sk_mqtt_peer_find(const sk_broker *broker, uint64_t attachment)
{
    for (size_t i = 0; i < broker->peers.count; i++) {
        if (broker->peers.list[i].attachment == attachment) return &broker->peers.list[i];
    }
    return NULL;
}

void sk_mqtt_peer_add(sk_broker *broker, uint64_t attachment, sk_node_id node, bool has_saved)
{
    if (sk_mqtt_peer_find(broker, attachment)) return;
    uint64_t first = broker->direct.last + 1;
    for (const sk_list *at = broker->direct.batches.previous;
         at != &broker->direct.batches && !sk_mqtt_batch_of(at)->sealed; at = at->previous)
        first--;
    broker->peers.list = sk_realloc(broker->peers.list, (broker->peers.count + 1) * sizeof *broker->peers.list);
    broker->peers.list[broker->peers.count++] =
        (sk_mqtt_peer){.attachment = attachment, .node = node, .first = first, .has_saved = has_saved};
}

void sk_mqtt_peer_remove(sk_broker *broker, uint64_t attachment)
{
    sk_mqtt_peer *peer = sk_mqtt_peer_find(broker, attachment);
    if (peer) *peer = broker->peers.list[--broker->peers.count];
}

static void free_frame(sk_broker *broker, held_frame *frame)
{
    broker->peers.frame_bytes -= sizeof *frame + frame->records.size;
    sk_list_remove(&frame->link);
    sk_free(frame);
}

void sk_mqtt_peers_forget(sk_broker *broker)
{
    while (!sk_list_empty(&broker->peers.frames))
        free_frame(broker, SK_CONTAINER(broker->peers.frames.next, held_frame, link));
    sk_free(broker->peers.list);
    broker->peers.list = NULL;
    broker->peers.count = 0;
    broker->peers.unconfirmed = 0;
}

// ---- Their batches ----

static void on_claim(sk_broker *broker, const sk_mqtt_record *claim)
{
    sk_mqtt_connection *ours = sk_mqtt_find(broker, claim->name);
    bool rowless = ours && !ours->generation && (ours->phase == SK_MQTT_OPEN || ours->phase == SK_MQTT_CLAIMING);
    sk_mqtt_session by = sk_mqtt_claim_read(claim->bytes);
    if (!rowless || !sk_mqtt_gives_way(ours, &by)) return;
    if (sk_mqtt_stamp_after(claim->stamp, ours->claim)) sk_mqtt_displace(ours, by.address);
}

// Whether this client is still a member of the group. Since the origin chose it, it may have left, or another session
// may have taken its id.
static bool is_member(const sk_broker *broker, sk_slice id, uint64_t group)
{
    sk_mqtt_session session;
    return sk_mqtt_session_get(broker->keyspace, id, &session) &&
           sk_mqtt_get(broker->keyspace, SK_MQTT_KEY2(MEMBER, group, session.number), &(sk_value){0});
}

static void deliver(sk_broker *broker, sk_mqtt_peer *peer, uint64_t number, sk_slice records)
{
    peer->confirm_due = true;
    if (number <= peer->delivered) return;
    peer->delivered = number;
    sk_reader reader = sk_reader_make(records);
    sk_mqtt_message message;
    for (sk_mqtt_record record; sk_mqtt_record_next(&reader, &record);) {
        if (record.stamp.tick > broker->tick) broker->tick = record.stamp.tick;
        if (record.kind == SK_MQTT_DIRECT_CLAIM) on_claim(broker, &record);
        if ((record.kind == SK_MQTT_DIRECT_HEARD || record.kind == SK_MQTT_DIRECT_VISIT) && broker->hooks.record)
            broker->hooks.record(broker->hooks.owner, &record);
        if (record.kind == SK_MQTT_DIRECT_SHARE && is_member(broker, record.name, record.group))
            sk_mqtt_deliver_share(broker, record.name, record.options, 0, record.bytes);
        if (record.kind != SK_MQTT_DIRECT_MESSAGE || !sk_mqtt_message_read(record.bytes, &message)) continue;
        if (message.retain) sk_mqtt_overlay_put(broker, peer->attachment, record.stamp, message.topic, record.bytes);
        sk_mqtt_deliver(broker, &message, 0, SK_MQTT_TO_OTHERS | SK_MQTT_TO_CHANNELS);
    }
}

// Its origin had not heard of our attachment, so what we are owed of it comes through the log. The batch before it may
// never come, and it would be delivered behind newer messages.
static bool is_for_former_attachment(const sk_broker *broker, const held_frame *frame)
{
    return frame->sequence < broker->attachment.id;
}

// False: it must wait.
static bool take(sk_broker *broker, const held_frame *frame)
{
    if (!broker->attachment.id || frame->sequence > broker->totals.sequence) return false;
    sk_mqtt_peer *peer = sk_mqtt_peer_find(broker, frame->attachment);
    if (!peer || peer->node != frame->from || is_for_former_attachment(broker, frame)) return true;
    if (frame->after > peer->delivered || (peer->blocked && frame->number > peer->delivered)) {
        peer->blocked = true;
        return false;
    }
    deliver(broker, peer, frame->number, frame->records);
    return true;
}

static void on_batch(sk_broker *broker, sk_node_id from, sk_reader *reader)
{
    held_frame frame = {.from = from, .attachment = sk_read_varint(reader)};
    frame.number = sk_read_varint(reader);
    frame.sequence = sk_read_varint(reader);
    frame.after = sk_read_varint(reader);
    frame.records = sk_read_bytes(reader, sk_reader_left(reader));
    if (reader->bad || (!broker->attachment.id && !broker->attachment.controlling)) return;
    broker->used = true;
    if (sk_list_empty(&broker->peers.frames) && take(broker, &frame)) return;
    if (broker->peers.frame_bytes >
        broker->env->config.peer_output_max / 2) { // what is reliable will come through the log
        broker->counts.batches_dropped++;
        return;
    }
    held_frame *kept = sk_alloc(sizeof *kept + frame.records.size);
    *kept = frame;
    kept->records.data = memcpy(kept + 1, frame.records.data, frame.records.size);
    broker->peers.frame_bytes += sizeof *kept + frame.records.size;
    sk_list_push_back(&broker->peers.frames, &kept->link);
}

static void on_confirm(sk_broker *broker, sk_node_id from, sk_reader *reader)
{
    uint64_t ours = sk_read_varint(reader);
    sk_mqtt_peer *peer = sk_mqtt_peer_find(broker, sk_read_varint(reader));
    uint64_t number = sk_read_varint(reader);
    if (reader->bad || ours != broker->attachment.id || !peer || peer->node != from) return;
    if (sk_reader_left(reader)) {
        peer->clients = (uint32_t)sk_read_varint(reader);
        peer->told_at = broker->env->now;
    }
    if (number <= peer->confirmed || number > broker->direct.last) return;
    peer->confirmed = number;
    peer->late = false;
}

void sk_mqtt_peers_receive(sk_broker *broker, sk_node_id from, const sk_frame *frame)
{
    sk_reader reader = sk_reader_make(frame->payload);
    if (frame->kind == SK_FRAME_MQTT_BATCH) on_batch(broker, from, &reader);
    else on_confirm(broker, from, &reader);
}

// Frames up to this one need not wait any more, and they have the messages of QoS 0 too.
void sk_mqtt_peers_on_fallback(sk_broker *broker, uint64_t attachment, uint64_t number, sk_slice records)
{
    sk_mqtt_peer *peer = sk_mqtt_peer_find(broker, attachment);
    if (!peer) return;
    for (sk_list *at = broker->peers.frames.next; at != &broker->peers.frames;) {
        held_frame *frame = SK_CONTAINER(at, held_frame, link);
        at = at->next;
        if (frame->attachment != attachment || frame->number > number) continue;
        if (!is_for_former_attachment(broker, frame)) deliver(broker, peer, frame->number, frame->records);
        free_frame(broker, frame);
    }
    deliver(broker, peer, number, records);
}

void sk_mqtt_peers_deliver(sk_broker *broker)
{
    for (size_t i = 0; i < broker->peers.count; i++) broker->peers.list[i].blocked = false;
    for (sk_list *at = broker->peers.frames.next; at != &broker->peers.frames;) {
        held_frame *frame = SK_CONTAINER(at, held_frame, link);
        at = at->next;
        if (take(broker, frame)) free_frame(broker, frame);
    }
    for (sk_mqtt_peer *peer = broker->peers.list; peer && peer < broker->peers.list + broker->peers.count; peer++) {
        if (!peer->confirm_due) continue;
        peer->confirm_due = false;
        uint8_t bytes[4 * SK_VARINT_SIZE_MAX];
        uint8_t *end = sk_put_varint(sk_put_varint(sk_put_varint(bytes, peer->attachment), broker->attachment.id),
                                     peer->delivered);
        if (broker->config->rebalance) end = sk_put_varint(end, broker->connections.open_count);
        sk_peer_queue(broker->members, peer->node, SK_FRAME_MQTT_CONFIRM, SK_SPACE_DEFAULT,
                      sk_slice_make(bytes, (size_t)(end - bytes)), true);
    }
}

void sk_mqtt_peers_tell(sk_broker *broker)
{
    for (size_t i = 0; i < broker->peers.count; i++) broker->peers.list[i].confirm_due = true;
}

// ---- Our batches ----

static void ask(sk_broker *broker, sk_mqtt_batch *batch)
{
    batch->awaited = true;
    batch->resolved = false;
    sk_reads_add(&sk_engine_of(broker->home)->pending.reads,
                 &(sk_task){.future = &batch->future, .command = sk_slice_text("")});
}

static void send_batch(sk_broker *broker, const sk_mqtt_batch *batch, uint64_t after)
{
    sk_buffer *frame = &broker->env->scratch;
    sk_buffer_clear(frame);
    sk_write_varint(frame, broker->attachment.id);
    sk_write_varint(frame, batch->number);
    sk_write_varint(frame, broker->totals.sequence);
    sk_write_varint(frame, after);
    sk_buffer_append_slice(frame, sk_buffer_slice(&batch->bytes));
    for (size_t i = 0; i < broker->peers.count; i++) {
        const sk_peer *link = sk_members_peer(broker->members, broker->peers.list[i].node);
        // A fuller link would be cut, and replication with it.
        if (link && link->queue.waiting <= broker->env->config.peer_output_max / 4)
            sk_peer_queue(broker->members, link->id, SK_FRAME_MQTT_BATCH, SK_SPACE_DEFAULT, sk_buffer_slice(frame),
                          false);
        else broker->counts.batches_dropped++;
    }
}

void sk_mqtt_peers_send(sk_broker *broker)
{
    sk_list *head = &broker->direct.batches;
    if (sk_list_empty(head) || sk_mqtt_batch_of(head->previous)->sealed) return;
    uint64_t after = 0;
    for (sk_list *at = head->next; at != head; at = at->next) {
        sk_mqtt_batch *batch = sk_mqtt_batch_of(at);
        if (!batch->sealed) {
            batch->sealed = true;
            batch->sent_at = broker->env->now;
            if (batch->bytes.size && broker->peers.count) send_batch(broker, batch, after);
            if (batch->needs_read) ask(broker, batch);
        }
        if (batch->reliable && (!batch->decided || batch->fallback > broker->log.completed)) after = batch->number;
    }
}

// Calls `found` for the records that are owed to somebody, until it returns true.
static bool any_reliable(sk_broker *broker, const sk_mqtt_batch *batch,
                         bool (*found)(sk_broker *, const sk_mqtt_record *, sk_slice topic))
{
    sk_reader reader = sk_reader_make(sk_buffer_slice(&batch->bytes));
    for (sk_mqtt_record record; sk_mqtt_record_next(&reader, &record);) {
        sk_mqtt_message message = {0};
        bool needs_ack =
            record.kind == SK_MQTT_DIRECT_MESSAGE && sk_mqtt_message_read(record.bytes, &message) && message.qos;
        if ((needs_ack || record.kind == SK_MQTT_DIRECT_CLAIM) && found(broker, &record, message.topic)) return true;
    }
    return false;
}

static bool is_wanted(sk_broker *broker, const sk_mqtt_record *record, sk_slice topic)
{
    if (!topic.size) return false;
    sk_mqtt_routes routes = sk_mqtt_routes_of(broker->keyspace, topic, &broker->routes, &broker->key);
    return sk_mqtt_routes_store(routes, 1) || (broker->env->level >= SK_LEVEL_4 && sk_mqtt_routes_write(routes));
}

// The routes' version does not show that a queue has gained a holder, or a holder a right.
static bool has_keeper(sk_broker *broker, const sk_mqtt_record *record, sk_slice topic)
{
    if (!topic.size) return false;
    sk_mqtt_routes routes = sk_mqtt_routes_of(broker->keyspace, topic, &broker->routes, &broker->key);
    return sk_mqtt_keeper_of(broker->keyspace, routes, topic).exists;
}

static bool keep(sk_broker *broker, const sk_mqtt_record *record, sk_slice topic)
{
    sk_mqtt_record_write(&broker->encoded, record);
    broker->counts.fell_back += topic.size != 0;
    return false;
}

static void fall_back(sk_broker *broker, sk_mqtt_batch *batch)
{
    sk_buffer_clear(&broker->encoded);
    any_reliable(broker, batch, keep);
    batch->fallback = sk_mqtt_log_add(broker, SK_MQTT_RECORD(STEP_FALLBACK, .batch = batch->number,
                                                             .bytes = sk_buffer_slice(&broker->encoded)))
                          ->number;
}

// False: it is too early to tell.
static bool decide(sk_broker *broker, sk_mqtt_batch *batch)
{
    bool missed = false, waits = false;
    for (size_t i = 0; batch->bytes.size && i < broker->peers.count; i++) {
        sk_mqtt_peer *peer = &broker->peers.list[i];
        if (peer->confirmed >= batch->number) continue;
        peer->late |= peer->first <= batch->number && broker->env->now >= batch->sent_at + late_after(broker);
        if (peer->late || peer->first > batch->number || !sk_peer_linked(broker->members, peer->node)) missed = true;
        else waits = true;
    }
    if (batch->reliable && missed) {
        fall_back(broker, batch);
        return true;
    }
    if (waits || (batch->needs_read && !batch->resolved)) return false;
    batch->unconfirmed = missed;
    if (batch->reliable && batch->routes_version != broker->totals.routes_version &&
        any_reliable(broker, batch, is_wanted))
        fall_back(broker, batch);
    if (batch->passes_queues && !batch->fallback && any_reliable(broker, batch, has_keeper)) fall_back(broker, batch);
    return true;
}

void sk_mqtt_peers_decide(sk_broker *broker)
{
    sk_list *head = &broker->direct.batches;
    for (sk_list *at = head->next; at != head && sk_mqtt_batch_of(at)->sealed; at = at->next) {
        sk_mqtt_batch *batch = sk_mqtt_batch_of(at);
        if (batch->decided) continue;
        if (batch->resolved && batch->future.reply.size) ask(broker, batch); // no leader answered in time
        if (!decide(broker, batch)) break;
        batch->decided = true;
    }
    while (!sk_list_empty(head)) {
        const sk_mqtt_batch *first = sk_mqtt_batch_of(head->next);
        if (!first->decided || first->awaited || first->fallback > broker->log.completed) return;
        if (first->unconfirmed) broker->peers.unconfirmed = first->number;
        sk_mqtt_lane_complete_first(&broker->direct);
    }
}

sk_ns sk_mqtt_peers_deadline(const sk_broker *broker)
{
    const sk_list *head = &broker->direct.batches;
    if (sk_list_empty(head)) return SK_NEVER;
    if (!sk_mqtt_batch_of(head->previous)->sealed) return 0;
    for (const sk_list *at = head->next; at != head; at = at->next) {
        const sk_mqtt_batch *batch = sk_mqtt_batch_of(at);
        if (batch->decided) continue;
        sk_ns late_at = batch->sent_at + late_after(broker);
        return late_at > broker->env->now ? late_at : SK_NEVER;
    }
    return SK_NEVER;
}
