#include "sim/invariants/mqtt.h"

#include <inttypes.h>
#include <stdio.h>
#include "base/alloc.h"
#include "server/command/command.h"
#include "site/broker/node/connection.h"
#include "site/broker/node/lanes.h"
#include "site/broker/state/apply.h"
#include "resp/number.h"
#include "sim/invariants/handovers.h"
#include "sim/invariants/merging.h"

#define BIT(filter) (1u << SIM_FILTER_##filter)

enum { HELD_MAX = 64 };
enum { FOLLOWED_MS = 500 }; // a mergeable space's stamps keep their order while clocks are no further apart

// A mergeable space has the prefix "m".
const char *const sim_topic_names[] = {"mp/a", "mp/b", "mq/a", "mq/b", "mr/a", "mr/b", "job", "will"};
const char *const sim_filter_names[] = {"mp/#", "mp/a", "mq/a", "mq/b", "mq/+", "mr/#", "$share/g/job", "will"};

unsigned sim_filters_of(enum sim_mqtt_topic topic)
{
    static const unsigned filters[] = {BIT(PLAIN) | BIT(PLAIN_A),
                                       BIT(PLAIN),
                                       BIT(QUEUED) | BIT(QUEUED_A),
                                       BIT(QUEUED) | BIT(QUEUED_B),
                                       BIT(RETAINED),
                                       BIT(RETAINED),
                                       BIT(SHARED),
                                       BIT(WILL)};
    return filters[topic];
}

typedef struct arrival {
    const sim_message *message;
    uint8_t qos;
} arrival;

typedef struct held_id {
    const sim_message *message; // NULL: it has no payload
    uint16_t id;
} held_id;

typedef struct device_view {
    enum sim_device_kind kind;
    unsigned sure, maybe; // filters that it has; that it may have
    uint8_t qos[SIM_FILTERS];
    sim_moment granted[SIM_FILTERS];  // when that QoS was; 0: it is not known to be
    sim_moment changed[SIM_FILTERS];  // the last SUBSCRIBE or UNSUBSCRIBE, or its answer
    unsigned changing;                // filters whose answer it has not had
    sk_node_id added_at[SIM_FILTERS]; // the cut-off node that has granted it, until it is in effect
    sim_handovers handovers[SIM_FILTERS];
    bool has_session;
    bool awaits_retained;
    const sim_link *link;             // its last that was accepted
    const sim_message *last_retained; // heard on that since it subscribed, of SIM_MQTT_TOPIC_RETAINED
    sim_moment forced;                // when a node last forced its way to this id
    held_id held[HELD_MAX];           // QoS 2 that it has received, and the broker has not released
    size_t held_count;
} device_view;

struct sim_mqtt {
    sim_world *world;
    sim_moment now;
    bool sessions_end;
    bool merged;
    int64_t error_min_ms, error_max_ms;  // of all wall clocks so far
    sim_moment knows[SK_NODES_MAX + 1];  // the node has applied what was acknowledged before
    uint64_t knows_in[SK_NODES_MAX + 1]; // the process of that node which had
    device_view subscribers[SIM_DEVICES];
    sk_ring links; // pointers
    uint32_t count;
    sim_message messages[SIM_MQTT_MESSAGES_MAX];
};

sim_mqtt *sim_mqtt_open(sim_world *world, const enum sim_device_kind *kinds)
{
    sim_mqtt *mqtt = sk_alloc_zeroed(sizeof *mqtt);
    mqtt->world = world;
    mqtt->merged = world->swarm.mergeable;
    sk_ring_init(&mqtt->links, sizeof(sim_link *));
    for (size_t i = 0; i < SIM_DEVICES; i++) mqtt->subscribers[i].kind = kinds[i];
    return mqtt;
}

void sim_mqtt_close(sim_mqtt *mqtt)
{
    for (size_t i = 0; i < mqtt->links.count; i++) {
        sim_link *link = *(sim_link **)sk_ring_at(&mqtt->links, i);
        sk_buffer_deinit(&link->deliveries);
        sk_free(link);
    }
    sk_ring_deinit(&mqtt->links);
    sk_free(mqtt);
}

static const sk_broker *broker_of(const sim_mqtt *mqtt, sk_node_id id)
{
    const sk_node *node = mqtt->world->computers[id].node;
    return node && node->broker.home && !node->broker.home->status.remote ? &node->broker : NULL;
}

static void fail(const sim_mqtt *mqtt, const sim_link *link, const sim_message *message, const char *what,
                 const sim_message *other)
{
    char tail[24] = "";
    if (other) snprintf(tail, sizeof tail, " %" PRIu32, other->number);
    sim_world_fail(mqtt->world, SIM_VERDICT_WRONG,
                   "device %" PRIu32 " (link %" PRIu32 ", node %" PRIu32 "): message %" PRIu32 " %s%s", link->device,
                   link->number, link->node, message ? message->number : 0, what, tail);
}

static bool is_retained(const sim_message *message)
{
    return message->topic == SIM_MQTT_TOPIC_RETAINED || message->topic == SIM_MQTT_TOPIC_REMOVED;
}

// Not 0 while the node should serve while detached. It changes if the node has had one meanwhile.
static uint64_t time_alone(const sim_mqtt *mqtt, sk_node_id id)
{
    const sim_computer *computer = &mqtt->world->computers[id];
    const sk_broker *broker = broker_of(mqtt, id);
    if (!mqtt->merged || !broker || broker->attachment.id || broker->attachment.leaving || broker->stall.stalled ||
        computer->stopping || computer->replaced || computer->damaged_boot || !sim_merging_is_seated(computer))
        return 0;
    return computer->boots << 32 | (broker->counts.detachments + broker->stall.stalls);
}

// ---- What devices do ----

sim_link *sim_mqtt_link(sim_mqtt *mqtt, sim_link link)
{
    sim_link *made = sk_alloc(sizeof *made);
    *made = link;
    *(sim_link **)sk_ring_push(&mqtt->links) = made;
    made->number = (uint32_t)mqtt->links.count;
    made->opened = ++mqtt->now;
    made->waited_in = time_alone(mqtt, link.node);
    return made;
}

static void release_from(sim_mqtt *mqtt, uint32_t device, unsigned filters)
{
    mqtt->subscribers[device].sure &= ~filters;
    if (filters & BIT(RETAINED)) {
        mqtt->subscribers[device].awaits_retained = false;
        mqtt->subscribers[device].last_retained = NULL;
    }
    for (sim_message *one = mqtt->messages; one < mqtt->messages + mqtt->count; one++)
        one->receipts[device].owed &= (uint8_t)~filters;
}

static void will_is_due(sim_mqtt *mqtt, const sim_link *link)
{
    if (link->will && link->will->qos && link->accepted && !link->clean_disconnect)
        link->will->acknowledged = ++mqtt->now;
}

void sim_mqtt_leave(sim_mqtt *mqtt, sim_link *link)
{
    device_view *own = &mqtt->subscribers[link->device];
    link->left = true;
    if (!link->will_delay_s || !link->stored) will_is_due(mqtt, link);
    if (own->kind == SIM_DEVICE_STORED) return;
    release_from(mqtt, link->device, ~0u);
    own->held_count = 0;
    if (own->kind == SIM_DEVICE_FICKLE) return;
    own->maybe = 0;
    for (sim_message *one = mqtt->messages; one < mqtt->messages + mqtt->count; one++)
        one->receipts[link->device].allowed = 0;
}

void sim_mqtt_stays_away(sim_mqtt *mqtt, const sim_link *link)
{
    if (link->will_delay_s == SIM_MQTT_SOON_S || mqtt->subscribers[link->device].kind != SIM_DEVICE_STORED)
        will_is_due(mqtt, link);
    release_from(mqtt, link->device, ~0u);
}

void sim_mqtt_end_sessions(sim_mqtt *mqtt)
{
    mqtt->sessions_end = true;
}

// The filters that must get what is sent now.
static unsigned owed_to(const device_view *one, bool stored)
{
    unsigned filters = one->sure;
    for (unsigned i = 0; stored && i < SIM_FILTERS; i++) filters &= one->qos[i] ? ~0u : ~(1u << i);
    return one->kind == SIM_DEVICE_STORED ? filters : filters & ~BIT(SHARED);
}

// The filters whose subscriptions count for a message of a mergeable space that is sent now to this node.
static unsigned known_at(const sim_mqtt *mqtt, const device_view *one, sk_node_id node)
{
    if (one->kind == SIM_DEVICE_CLEAN) return one->link && one->link->node == node ? ~BIT(RETAINED) : 0;
    unsigned filters = 0;
    for (unsigned i = 0; i < SIM_FILTERS; i++)
        filters |= one->granted[i] && one->granted[i] < mqtt->knows[node] ? 1u << i : 0;
    return filters;
}

sim_message *sim_mqtt_message(sim_mqtt *mqtt, sim_link *link, enum sim_mqtt_topic topic, uint8_t qos)
{
    if (mqtt->count == SIM_MQTT_MESSAGES_MAX) return NULL;
    sim_message *made = &mqtt->messages[mqtt->count++];
    *made = (sim_message){.number = mqtt->count, .link = link, .topic = topic, .qos = qos, .sent = ++mqtt->now};
    made->sends = topic == SIM_MQTT_TOPIC_WILL;
    for (size_t i = 0; i < SIM_DEVICES; i++) {
        const device_view *one = &mqtt->subscribers[i];
        made->receipts[i].allowed = (uint8_t)(one->maybe & sim_filters_of(topic));
        if (qos)
            made->receipts[i].owed = (uint8_t)(owed_to(one, one->kind != SIM_DEVICE_CLEAN) & sim_filters_of(topic));
        if (mqtt->merged) made->receipts[i].owed &= (uint8_t)known_at(mqtt, one, link->node);
    }
    return made;
}

static void note_change(sim_mqtt *mqtt, const sim_link *link, enum sim_filter filter, bool begins)
{
    device_view *own = &mqtt->subscribers[link->device];
    own->changed[filter] = ++mqtt->now;
    own->added_at[filter] = 0;
    own->changing = begins ? own->changing | 1u << filter : own->changing & ~(1u << filter);
}

// Whether one of the device's subscriptions to its topic may have changed since it was first sent.
static bool met_a_change(const sim_mqtt *mqtt, const sim_link *link, const sim_message *message)
{
    const device_view *own = &mqtt->subscribers[link->device];
    unsigned changed = own->changing;
    for (unsigned i = 0; i < SIM_FILTERS; i++) changed |= (unsigned)(own->changed[i] > message->sent) << i;
    return changed & sim_filters_of(message->topic);
}

static void allow(sim_mqtt *mqtt, uint32_t device, enum sim_filter filter)
{
    mqtt->subscribers[device].maybe |= 1u << filter;
    for (sim_message *one = mqtt->messages; one < mqtt->messages + mqtt->count; one++)
        one->receipts[device].allowed |= (uint8_t)(1u << filter & sim_filters_of(one->topic));
}

void sim_mqtt_subscribe(sim_mqtt *mqtt, sim_link *link, enum sim_filter filter, uint8_t qos)
{
    device_view *own = &mqtt->subscribers[link->device];
    if (!qos || !own->qos[filter]) release_from(mqtt, link->device, 1u << filter);
    own->qos[filter] = qos;
    own->granted[filter] = 0;
    note_change(mqtt, link, filter, true);
    allow(mqtt, link->device, filter);
    if (link->stored && !link->attachment) own->handovers[filter].by_node[link->node].asked = true;
    if (filter != SIM_FILTER_RETAINED || link->asked_retained) return;
    link->asked_retained = ++mqtt->now;
    if (mqtt->merged) return;
    for (sim_message *one = mqtt->messages; one < mqtt->messages + mqtt->count; one++)
        own->awaits_retained |= own->kind == SIM_DEVICE_CLEAN && one->topic == SIM_MQTT_TOPIC_RETAINED && one->visible;
}

void sim_mqtt_unsubscribe(sim_mqtt *mqtt, const sim_link *link, enum sim_filter filter)
{
    sim_handovers_on_unsubscribe(&mqtt->subscribers[link->device].handovers[filter], broker_of(mqtt, link->node));
    note_change(mqtt, link, filter, true);
    release_from(mqtt, link->device, 1u << filter);
}

bool sim_mqtt_is_subscribed(const sim_mqtt *mqtt, uint32_t device, enum sim_filter filter)
{
    return mqtt->subscribers[device].sure >> filter & 1;
}

void sim_mqtt_finish(sim_link *link, uint16_t id)
{
    for (size_t i = 0; i < link->open_count; i++) {
        if (link->open_ids[i] == id) link->open_ids[i] = link->open_ids[--link->open_count];
    }
}

// ---- Answers ----

bool sim_mqtt_may_refuse(const sim_mqtt *mqtt, const sim_link *link)
{
    return link->left || !link->waited_in || link->waited_in != time_alone(mqtt, link->node);
}

// Under which a link has just been accepted; 0: cut off. Output is read after the turn, and the node may have attached
// later in that turn. It has then closed the connection, or is about to.
static uint64_t attachment_at_connack(const sk_broker *broker, const sim_link *link)
{
    if (broker->attachment.since != broker->env->now) return broker->attachment.id;
    char id[16];
    snprintf(id, sizeof id, "d%" PRIu32, link->device);
    const sk_mqtt_connection *connection = sk_mqtt_find(broker, sk_slice_text(id));
    return connection && !connection->cut_off ? broker->attachment.id : 0;
}

void sim_mqtt_on_connack(sim_mqtt *mqtt, sim_link *link, bool present)
{
    device_view *own = &mqtt->subscribers[link->device];
    link->accepted = ++mqtt->now;
    link->attachment = attachment_at_connack(broker_of(mqtt, link->node), link);
    if (link->left && (!link->will_delay_s || !link->stored)) will_is_due(mqtt, link);
    if (link->attachment) {
        mqtt->knows[link->node] = link->opened;
        mqtt->knows_in[link->node] = mqtt->world->computers[link->node].boots;
    }
    if (!link->left) own->link = link;
    if (link->left || mqtt->sessions_end || !link->attachment) return;
    if (own->kind == SIM_DEVICE_CLEAN ? present : own->kind == SIM_DEVICE_STORED && own->has_session && !present)
        sim_world_fail(mqtt->world, SIM_VERDICT_WRONG, "device %" PRIu32 " %s", link->device,
                       present ? "finds a session after Clean Start" : "has lost its session");
    own->has_session = true;
}

static void note_unsubscribed(sim_mqtt *mqtt, const sim_link *link, enum sim_filter filter)
{
    device_view *own = &mqtt->subscribers[link->device];
    char id[] = {'d', (char)('0' + link->device), 0};
    const sk_mqtt_connection *connection = sk_mqtt_find(broker_of(mqtt, link->node), sk_slice_text(id));
    if (sim_handovers_on_unsuback(&own->handovers[filter], connection ? connection->generation : 0))
        own->maybe &= ~(1u << filter);
}

void sim_mqtt_on_suback(sim_mqtt *mqtt, const sim_link *link, enum sim_filter filter, bool subscribed)
{
    if (!link->left) note_change(mqtt, link, filter, false);
    device_view *own = &mqtt->subscribers[link->device];
    if (own->kind == SIM_DEVICE_STORED && !link->attachment) {
        own->added_at[filter] = link->node;
        return;
    }
    own->granted[filter] = ++mqtt->now;
    if (subscribed) own->sure |= 1u << filter;
    else if (own->kind != SIM_DEVICE_FICKLE) note_unsubscribed(mqtt, link, filter);
}

static void note_visible(sim_mqtt *mqtt, sim_message *message)
{
    if (is_retained(message) && message->qos && !message->visible) message->visible = ++mqtt->now;
}

void sim_mqtt_on_acknowledged(sim_mqtt *mqtt, const sim_link *link, sim_message *message)
{
    message->acknowledged = ++mqtt->now;
    message->expired_ms = sk_broker_now_ms(broker_of(mqtt, link->node)) + 1000 * SIM_MQTT_SOON_S + 1;
    note_visible(mqtt, message);
    if (!link->attachment) sim_world_reach(mqtt->world, SIM_SOMETIMES_MQTT_CUT_OFF);
    // The node that has taken it may know less than the one that was asked first.
    for (size_t i = 0; mqtt->merged && link != message->link && i < SIM_DEVICES; i++) message->receipts[i].owed = 0;
}

void sim_mqtt_on_release(sim_mqtt *mqtt, sim_link *link, uint16_t id)
{
    device_view *own = &mqtt->subscribers[link->device];
    link->holds = true;
    for (size_t i = 0; !link->left && i < own->held_count; i++) {
        if (own->held[i].id == id) own->held[i] = own->held[--own->held_count];
    }
}

// ---- Deliveries ----

// Whether the link's own node has logged its end, as far as the node `at` can know.
static bool ended_in_order(const sim_mqtt *mqtt, const sim_link *link, sk_node_id at)
{
    return link->accepted && mqtt->subscribers[link->device].forced < link->opened &&
           sk_mqtt_get(broker_of(mqtt, at)->keyspace, SK_MQTT_KEY1(ATTACHMENT, link->attachment), &(sk_value){0});
}

// A client that forces its way past a node that does not answer leaves no will. But all get a will that one has got.
static bool may_be_dropped(const sim_mqtt *mqtt, const sim_message *message)
{
    if (message->topic != SIM_MQTT_TOPIC_WILL ||
        mqtt->subscribers[message->link->device].forced < message->link->opened)
        return false;
    for (uint32_t i = 0; i < SIM_DEVICES; i++) {
        if (message->receipts[i].heard) return false;
    }
    return true;
}

static bool replaces(const sim_link *later, const sim_link *earlier)
{
    return later->device == earlier->device && earlier->accepted && earlier->accepted < later->opened;
}

// Whether a subscriber that gets both must get them in this order.
static bool precedes(const sim_mqtt *mqtt, const sim_message *first, const sim_message *second)
{
    if (first->link->device != second->link->device || first->sends > 1 || first == second) return false;
    if (first->topic == SIM_MQTT_TOPIC_SHARED || second->topic == SIM_MQTT_TOPIC_SHARED) return false;
    if (mqtt->merged && (first->link != second->link || is_retained(first) || is_retained(second))) return false;
    if (first->topic == SIM_MQTT_TOPIC_WILL) return replaces(second->link, first->link);
    if (first->link != second->link) return first->acknowledged && first->acknowledged < second->link->opened;
    if (second->topic != SIM_MQTT_TOPIC_WILL) return first->number < second->number && second->sends == 1;
    return second->in_order;
}

static bool may_repeat(const sim_mqtt *mqtt, const sim_message *message)
{
    return message->sends > 1 &&
           (message->qos < 2 || mqtt->subscribers[message->link->device].kind != SIM_DEVICE_STORED);
}

// A stored session's QoS 0 deliveries bypass its queue.
static bool travel_together(const sim_mqtt *mqtt, const sim_link *link, uint8_t qos, uint8_t other)
{
    return mqtt->subscribers[link->device].kind == SIM_DEVICE_CLEAN || !qos == !other;
}

static bool may_have_lost(const sim_mqtt *mqtt, const sim_link *link)
{
    return mqtt->subscribers[link->device].kind != SIM_DEVICE_CLEAN && broker_of(mqtt, link->node)->totals.dropped;
}

// A wrong clock lets a concurrent write win, and then be replaced by one that loses. The earlier winner is retained again,
// and a subscriber that has heard another since must hear it once more.
static bool may_win_again(const sim_mqtt *mqtt, const sim_link *link, const sim_message *message)
{
    return mqtt->merged && is_retained(message) && mqtt->error_max_ms - mqtt->error_min_ms > FOLLOWED_MS &&
           link->heard_last[message->topic] != message->number;
}

static void check_order(sim_mqtt *mqtt, sim_link *link, const sim_message *message, uint8_t qos)
{
    if (mqtt->merged && mqtt->subscribers[link->device].kind == SIM_DEVICE_STORED) return; // a move may be repeated
    const arrival *list = (const arrival *)(const void *)link->deliveries.data;
    for (size_t i = 0; i < link->deliveries.size / sizeof *list; i++) {
        if (!travel_together(mqtt, link, qos, list[i].qos)) continue;
        if (list[i].message == message && !may_repeat(mqtt, message) && message->topic != SIM_MQTT_TOPIC_SHARED &&
            !may_win_again(mqtt, link, message))
            fail(mqtt, link, message, "comes twice on one connection", NULL);
        if (precedes(mqtt, message, list[i].message)) fail(mqtt, link, message, "comes after message", list[i].message);
    }
    sk_buffer_append(&link->deliveries, &(arrival){message, qos}, sizeof(arrival));
    if (link->left || !travel_together(mqtt, link, qos, 1) || may_have_lost(mqtt, link)) return;
    for (sim_message *one = mqtt->messages; one < mqtt->messages + mqtt->count; one++) {
        const sim_receipt *receipt = &one->receipts[link->device];
        if (!receipt->owed || receipt->heard || one->expires || one->removes || may_be_dropped(mqtt, one)) continue;
        bool taken = one->acknowledged || (one->topic != SIM_MQTT_TOPIC_WILL && message->topic != SIM_MQTT_TOPIC_WILL);
        if (taken && precedes(mqtt, one, message)) fail(mqtt, link, message, "comes before message", one);
    }
}

static void check_will(const sim_mqtt *mqtt, const sim_link *link, sim_message *will)
{
    const sim_link *owner = will->link;
    will->in_order |= ended_in_order(mqtt, owner, link->node);
    if (owner->clean_disconnect && owner->bytes_read == owner->bytes_sent && will->in_order)
        fail(mqtt, link, will, "is the will of a connection that said goodbye", NULL);
    if (mqtt->subscribers[owner->device].kind == SIM_DEVICE_STORED && owner->will_delay_s == SIM_MQTT_NEVER_S &&
        !mqtt->sessions_end)
        fail(mqtt, link, will, "is a will whose delay has not passed", NULL);
}

// A write that hides `value` from a read which begins at `asked`, or NULL. `value` NULL: the topic had none.
static const sim_message *hidden_by(const sim_mqtt *mqtt, enum sim_mqtt_topic topic, const sim_message *value,
                                    sim_moment asked)
{
    if (mqtt->merged) return NULL;
    for (const sim_message *one = mqtt->messages; one < mqtt->messages + mqtt->count; one++) {
        if (one->topic != topic || !one->visible || one->visible > asked) continue;
        if (!value) return one;
        bool before = value->visible && value->visible < one->sent;
        before |= value->link == one->link && value->number < one->number && one->sends == 1;
        if (before && value->sends == 1) return one;
    }
    return NULL;
}

static void check_retained(const sim_mqtt *mqtt, const sim_link *link, const sim_message *message)
{
    bool resumes = mqtt->subscribers[link->device].kind != SIM_DEVICE_CLEAN;
    const sim_message *newer = hidden_by(mqtt, message->topic, message, resumes ? link->opened : link->asked_retained);
    if (!is_retained(message)) fail(mqtt, link, message, "comes as retained", NULL);
    if (newer) fail(mqtt, link, message, "comes as retained, but was replaced by message", newer);
}

static void check_window(const sim_mqtt *mqtt, sim_link *link, const sim_message *message, uint16_t id)
{
    for (size_t i = 0; i < link->open_count; i++) {
        if (link->open_ids[i] == id) fail(mqtt, link, message, "has a packet id that is open", NULL);
    }
    if (link->open_count == link->window) fail(mqtt, link, message, "exceeds the window", NULL);
    else link->open_ids[link->open_count++] = id;
}

// An open delivery of a retained message is sent again as it began, but with the topic's present value.
static bool is_renewed(const sk_mqtt_publish *publish)
{
    return publish->retain && publish->dup;
}

// False: the device takes it for a repeat of QoS 2, and drops it.
static bool take_id(sim_mqtt *mqtt, const sim_link *link, const sim_message *message, const sk_mqtt_publish *publish)
{
    device_view *own = &mqtt->subscribers[link->device];
    for (size_t i = 0; i < own->held_count; i++) {
        if (own->held[i].id != publish->id) continue;
        if (publish->qos != 2 || (own->held[i].message != message && !is_renewed(publish)))
            fail(mqtt, link, message, "has the packet id that QoS 2 still holds for message", own->held[i].message);
        return false;
    }
    SK_ASSERT(own->held_count < HELD_MAX);
    if (publish->qos == 2) own->held[own->held_count++] = (held_id){message, publish->id};
    return true;
}

// An expelled node's members lose their messages to the others. Until it has closed their connections, it may still
// deliver those at QoS 1.
static void note_expelled(const sim_mqtt *mqtt, const sim_link *link, sim_message *message)
{
    const sk_broker *sender = broker_of(mqtt, link->node);
    for (sk_node_id id = 1; id <= mqtt->world->computer_count; id++) {
        uint64_t attachment = broker_of(mqtt, id) ? broker_of(mqtt, id)->attachment.id : 0;
        if (attachment <= sender->totals.sequence &&
            !sk_mqtt_get(sender->keyspace, SK_MQTT_KEY1(ATTACHMENT, attachment), &(sk_value){0}))
            message->expelled[id] = attachment;
    }
}

static void check_repeat(const sim_mqtt *mqtt, const sim_link *link, const sim_message *message,
                         const sk_mqtt_publish *publish)
{
    if (may_repeat(mqtt, message) || mqtt->merged) return;
    bool was_dealt_first = publish->qos == 1 && link->attachment && link->attachment == message->expelled[link->node];
    for (size_t i = 0; message->topic == SIM_MQTT_TOPIC_SHARED && !was_dealt_first && i < SIM_DEVICES; i++) {
        const sim_receipt *other = &message->receipts[i];
        if (other->heard && other->qos == 2) fail(mqtt, link, message, "comes again after QoS 2 in its group", NULL);
    }
    const sim_receipt *first = &message->receipts[link->device];
    if (!first->heard || !first->qos || !publish->qos || message->topic == SIM_MQTT_TOPIC_SHARED ||
        mqtt->subscribers[link->device].kind != SIM_DEVICE_STORED)
        return;
    if (first->qos == 2) fail(mqtt, link, message, "comes twice at QoS 2", NULL);
    // A subscription that has changed meanwhile may repeat it at QoS 2.
    bool raised = publish->qos == 2 && met_a_change(mqtt, link, message);
    if (publish->qos == 2 && !raised) fail(mqtt, link, message, "repeats at a higher QoS", NULL);
    if (first->id != publish->id || (!publish->dup && !raised))
        fail(mqtt, link, message, "repeats without DUP or its id", NULL);
}

// A node that is cut off has a session's subscriptions as far as its present process has applied the log. Another may
// hand one over while the link lasts.
static bool may_not_know(const sim_mqtt *mqtt, const sim_link *link, sim_moment granted)
{
    bool has_restarted = mqtt->knows_in[link->node] != mqtt->world->computers[link->node].boots;
    bool takes_additions = mqtt->subscribers[link->device].kind == SIM_DEVICE_STORED;
    return !link->attachment && (granted < link->opened || takes_additions) &&
           (has_restarted || granted > mqtt->knows[link->node]);
}

// False: it came by an outdated subscription, and is still owed at the QoS of the present one.
static bool check_qos(const sim_mqtt *mqtt, const sim_link *link, const sim_message *message, uint8_t qos)
{
    const device_view *own = &mqtt->subscribers[link->device];
    bool counts = true;
    for (size_t i = 0; qos < message->qos && !may_have_lost(mqtt, link) && i < SIM_FILTERS; i++) {
        bool owed = message->receipts[link->device].owed >> i & 1;
        if (!owed || !own->granted[i] || own->granted[i] > message->sent || qos >= own->qos[i]) continue;
        if (!may_not_know(mqtt, link, own->granted[i])) fail(mqtt, link, message, "comes at less than its QoS", NULL);
        counts = false;
    }
    return counts;
}

static sim_message *message_of(sim_mqtt *mqtt, const sk_mqtt_publish *publish)
{
    sk_slice digits = publish->payload;
    while (digits.size && digits.data[digits.size - 1] == ' ') digits.size--;
    int64_t number;
    if (!sk_number_parse(digits, &number) || number < 1 || number > mqtt->count) return NULL;
    sim_message *message = &mqtt->messages[number - 1];
    bool fits = sk_slice_equal(publish->topic, sk_slice_text(sim_topic_names[message->topic]));
    return fits && (publish->qos <= message->qos || is_renewed(publish)) ? message : NULL;
}

void sim_mqtt_on_publish(sim_mqtt *mqtt, sim_link *link, const sk_mqtt_publish *publish)
{
    sim_message *message = message_of(mqtt, publish);
    if (!message && publish->payload.size) fail(mqtt, link, NULL, "was never published like that", NULL);
    if (publish->qos) check_window(mqtt, link, message, publish->id);
    link->holds |= publish->qos == 2;
    link->buffers |= publish->qos && publish->retain && link->stored;
    bool fresh = !link->left && (!publish->qos || take_id(mqtt, link, message, publish));
    if (!message) {
        link->heard_last[SIM_MQTT_TOPIC_REMOVED] = 0;
        return;
    }
    if (replaces(message->link, link) && message->link->accepted && !mqtt->merged)
        fail(mqtt, link, message, "is from the connection that has replaced this one", NULL);
    if (message->topic == SIM_MQTT_TOPIC_WILL) check_will(mqtt, link, message);
    if (message->expires && !mqtt->merged && message->expired_ms && message->sends == 1 && !publish->dup &&
        !link->holds && sk_broker_now_ms(broker_of(mqtt, link->node)) > message->expired_ms)
        fail(mqtt, link, message, "has expired", NULL);
    if (publish->retain && !publish->dup && !link->left && !link->holds && !link->buffers && link->attachment &&
        !(mqtt->subscribers[link->device].maybe & BIT(RETAINED)))
        fail(mqtt, link, message, "comes as retained after UNSUBACK", NULL);
    if (publish->retain) check_retained(mqtt, link, message);
    else check_order(mqtt, link, message, publish->qos);
    link->heard_last[message->topic] = message->number;
    note_visible(mqtt, message);
    if (!fresh) return;
    if (message->topic == SIM_MQTT_TOPIC_RETAINED) {
        mqtt->subscribers[link->device].awaits_retained = false;
        mqtt->subscribers[link->device].last_retained = message;
    }
    sim_receipt *receipt = &message->receipts[link->device];
    if (!receipt->allowed && !is_renewed(publish) && link->attachment)
        fail(mqtt, link, message, "comes without a subscription", NULL);
    if (publish->retain) return;
    check_repeat(mqtt, link, message, publish);
    if (message->topic == SIM_MQTT_TOPIC_SHARED && publish->qos == 2) note_expelled(mqtt, link, message);
    if (!check_qos(mqtt, link, message, publish->qos)) return;
    if (!receipt->heard || publish->qos > receipt->qos)
        *receipt = (sim_receipt){receipt->owed, receipt->allowed, publish->qos, publish->id, true};
}

// ---- Inside the nodes ----

static void note_handover(sim_mqtt *mqtt, const sk_broker *broker, uint64_t entry, const sk_mqtt_addition *addition)
{
    uint32_t device = addition->id.data[addition->id.size - 1] - '0';
    for (enum sim_filter filter = 0; filter < SIM_FILTERS; filter++) {
        if (sk_slice_equal(addition->filter, sk_slice_text(sim_filter_names[filter])) &&
            sim_handovers_on_entry(&mqtt->subscribers[device].handovers[filter], broker, entry, addition,
                                   mqtt->error_max_ms - mqtt->error_min_ms))
            allow(mqtt, device, filter);
    }
}

static void note_steps(sim_mqtt *mqtt, const sk_broker *broker, const sk_mqtt_batch *entry)
{
    sk_reader reader = sk_reader_make(sk_buffer_slice(&entry->bytes));
    for (int head = 0; head < 5; head++) sk_read_varint(&reader); // see sk_mqtt_entry_begin
    for (sk_mqtt_record step; sk_mqtt_record_next(&reader, &step);) {
        if (step.kind == SK_MQTT_STEP_CONNECT && (step.flags & SK_MQTT_CONNECT_FORCE))
            mqtt->subscribers[step.name.data[step.name.size - 1] - '0'].forced = ++mqtt->now;
        sk_mqtt_addition addition;
        if (step.kind == SK_MQTT_STEP_ADDITION && sk_mqtt_addition_read(step.bytes, &addition))
            note_handover(mqtt, broker, entry->number, &addition);
    }
}

// From then on the filter is owed what any other is.
static void note_handed_over(sim_mqtt *mqtt, const sk_broker *broker, uint32_t device, enum sim_filter filter)
{
    device_view *own = &mqtt->subscribers[device];
    char id[] = {'d', (char)('0' + device), 0};
    sk_mqtt_session session;
    sk_value row;
    if (!sk_mqtt_session_get(broker->keyspace, sk_slice_text(id), &session) ||
        !sk_mqtt_get(broker->keyspace,
                     SK_MQTT_NAME1(SUBSCRIPTION, session.number, sk_slice_text(sim_filter_names[filter])), &row) ||
        (sk_mqtt_value_number(&row) & SK_MQTT_OPTION_QOS) < own->qos[filter])
        return;
    own->added_at[filter] = 0;
    own->granted[filter] = ++mqtt->now;
    own->sure |= 1u << filter;
}

void sim_mqtt_turned(sim_mqtt *mqtt, const sim_computer *computer)
{
    const sk_broker *broker = &computer->node->broker;
    int64_t ahead_ms = computer->wall_error_ms + computer->wall_strobe_ms;
    if (computer->wall_error_ms < mqtt->error_min_ms) mqtt->error_min_ms = computer->wall_error_ms;
    if (ahead_ms > mqtt->error_max_ms) mqtt->error_max_ms = ahead_ms;
    for (uint32_t device = 0; broker->attachment.id && device < SIM_DEVICES; device++) {
        for (enum sim_filter filter = 0; filter < SIM_FILTERS; filter++) {
            if (mqtt->subscribers[device].added_at[filter] == computer->id)
                note_handed_over(mqtt, broker, device, filter);
        }
    }
    for (const sk_list *at = broker->log.batches.next; at != &broker->log.batches; at = at->next)
        note_steps(mqtt, broker, sk_mqtt_batch_of(at));
    if (broker->counts.logged && mqtt->world->swarm.mqtt.plain)
        sim_world_fail(mqtt->world, SIM_VERDICT_WRONG, "node %" PRIu32 " logs a message that nobody stores",
                       computer->id);
    if (broker->attachment.id && !broker->events.records.size &&
        broker->events.snapshots == sk_engine_of(broker->home)->snapshots_installed &&
        !sk_mqtt_get(broker->keyspace, SK_MQTT_KEY1(ATTACHMENT, broker->attachment.id), &(sk_value){0}))
        sim_world_fail(mqtt->world, SIM_VERDICT_WRONG, "node %" PRIu32 " serves after its expulsion", computer->id);
    if (broker->counts.fell_back) sim_world_reach(mqtt->world, SIM_SOMETIMES_MQTT_FALLBACK);
    if (broker->counts.detachments) sim_world_reach(mqtt->world, SIM_SOMETIMES_MQTT_DETACHED);
    if (broker->totals.dropped) sim_world_reach(mqtt->world, SIM_SOMETIMES_MQTT_DROPPED);
}

// ---- The end ----

// The first device that still waits for it, or SIM_DEVICES.
static uint32_t awaited_by(const sim_mqtt *mqtt, const sim_message *message)
{
    uint32_t waiting = SIM_DEVICES;
    if (!message->acknowledged || message->expires || message->removes || may_be_dropped(mqtt, message)) return waiting;
    for (uint32_t i = SIM_DEVICES; i-- > 0;) {
        if (message->receipts[i].heard && message->topic == SIM_MQTT_TOPIC_SHARED) return SIM_DEVICES;
        if (message->receipts[i].owed && !message->receipts[i].heard) waiting = i;
    }
    return waiting;
}

// Whether a mergeable space may have lost what a node had acknowledged.
static bool may_have_forgotten(const sim_world *world)
{
    for (int i = 0; i < SIM_FAULT_END; i++) {
        enum sim_fault_class class = sim_fault_class_of((enum sim_fault)i);
        if (world->faults[i] && (class == SIM_CLASS_STORAGE || class == SIM_CLASS_LOSS || class == SIM_CLASS_OPERATOR))
            return true;
    }
    return world->swarm.durability != SK_DURABILITY_ALWAYS;
}

bool sim_mqtt_is_delivered(const sim_mqtt *mqtt, char *why, size_t size)
{
    uint64_t dropped = mqtt->merged && may_have_forgotten(mqtt->world) ? UINT64_MAX : 0;
    for (sk_node_id id = 1; id <= mqtt->world->computer_count; id++) {
        const sk_broker *broker = broker_of(mqtt, id);
        if (broker && broker->totals.dropped > dropped) dropped = broker->totals.dropped;
    }
    uint64_t missing = 0;
    for (const sim_message *one = mqtt->messages; one < mqtt->messages + mqtt->count; one++) {
        uint32_t device = awaited_by(mqtt, one);
        if (device == SIM_DEVICES) continue;
        snprintf(why, size, "message %" PRIu32 " (%s) does not reach device %" PRIu32, one->number,
                 sim_topic_names[one->topic], device);
        if (mqtt->subscribers[device].kind == SIM_DEVICE_CLEAN || ++missing > dropped) return false;
    }
    for (uint32_t i = 0; i < SIM_DEVICES; i++) {
        snprintf(why, size, "device %" PRIu32 " gets no retained message, or no PUBREL", i);
        if (mqtt->subscribers[i].awaits_retained || mqtt->subscribers[i].held_count) return false;
    }
    return true;
}

// Its number; 0: there is none.
static int64_t retained_at(const sk_broker *broker, enum sim_mqtt_topic topic, bool logged)
{
    sk_mqtt_retained found;
    if (!sk_mqtt_retained_get(broker->keyspace, logged ? NULL : &broker->local, sk_slice_text(sim_topic_names[topic]),
                              &found))
        return 0;
    sk_slice digits = found.message.payload;
    while (digits.size && digits.data[digits.size - 1] == ' ') digits.size--;
    int64_t number = 0;
    sk_number_parse(digits, &number);
    return number;
}

static bool may_be_last(const sim_mqtt *mqtt, enum sim_mqtt_topic topic, int64_t number)
{
    if (number) return !hidden_by(mqtt, topic, &mqtt->messages[number - 1], UINT64_MAX);
    for (const sim_message *one = mqtt->messages; one < mqtt->messages + mqtt->count; one++) {
        if (one->topic == topic && one->removes && !hidden_by(mqtt, topic, one, UINT64_MAX)) return true;
    }
    return !hidden_by(mqtt, topic, NULL, UINT64_MAX);
}

bool sim_mqtt_is_settled(const sim_mqtt *mqtt, char *why, size_t size)
{
    const sk_broker *other = NULL;
    for (sk_node_id id = 1; id <= mqtt->world->computer_count; id++) {
        const sk_broker *broker = broker_of(mqtt, id);
        if (!broker) continue;
        snprintf(why, size, "node %" PRIu32 " still stores messages", id);
        if (sk_mqtt_count(broker->keyspace, SK_MQTT_KEY(MESSAGE))) return false;
        snprintf(why, size, "node %" PRIu32 " keeps messages in its spool", id);
        if (broker->spool.messages.count) return false;
        snprintf(why, size, "node %" PRIu32 " has not handed over its subscriptions", id);
        if (broker->added.all.count) return false;
        for (enum sim_mqtt_topic topic = SIM_MQTT_TOPIC_RETAINED; topic <= SIM_MQTT_TOPIC_REMOVED; topic++) {
            int64_t number = retained_at(broker, topic, false);
            snprintf(why, size, "node %" PRIu32 " retains message %" PRId64 " for %s", id, number,
                     sim_topic_names[topic]);
            if (!may_be_last(mqtt, topic, number) ||
                number != retained_at(other ? other : broker, topic, !mqtt->merged))
                return false;
        }
        other = broker;
    }
    if (!mqtt->merged || !other || may_have_forgotten(mqtt->world)) return true;
    int64_t number = retained_at(other, SIM_MQTT_TOPIC_RETAINED, false);
    for (const sim_message *one = mqtt->messages; !number && one < mqtt->messages + mqtt->count; one++) {
        snprintf(why, size, "no node retains message %" PRIu32 " or another", one->number);
        if (one->topic == SIM_MQTT_TOPIC_RETAINED && one->acknowledged) return false;
    }
    for (uint32_t i = 0; i < SIM_DEVICES; i++) {
        const device_view *one = &mqtt->subscribers[i];
        for (enum sim_filter filter = 0; filter < SIM_FILTERS; filter++) {
            snprintf(why, size, "device %" PRIu32 " lacks %s, which a cut-off node has granted", i,
                     sim_filter_names[filter]);
            if (one->added_at[filter]) return false;
        }
        snprintf(why, size, "device %" PRIu32 " has not heard last of message %" PRId64 ", which is retained", i,
                 number);
        if (one->kind == SIM_DEVICE_CLEAN && (one->sure & BIT(RETAINED)) &&
            (one->last_retained ? one->last_retained->number : 0) != number)
            return false;
    }
    return true;
}

// The accounts whose row has just the weight of their retained messages.
static uint64_t count_retainers(const sk_keyspace *keyspace)
{
    uint64_t count = 0;
    sk_mqtt_retained one;
    for (sk_mqtt_scan account = sk_mqtt_rows(keyspace, SK_MQTT_KEY(RETAINER), 0); sk_mqtt_scan_next(&account);) {
        uint64_t weight = 0;
        for (sk_mqtt_scan topic = sk_mqtt_rows(keyspace, SK_MQTT_KEY(RETAINED), 0); sk_mqtt_scan_next(&topic);) {
            if (sk_mqtt_retained_get(keyspace, NULL, topic.name, &one) &&
                sk_slice_equal(one.message.account, account.name))
                weight += sk_mqtt_retained_weight(&one.message);
        }
        count += weight && weight == sk_mqtt_retained_by(keyspace, account.name);
    }
    return count;
}

bool sim_mqtt_is_empty(const sim_mqtt *mqtt, char *why, size_t size)
{
    for (sk_node_id id = 1; id <= mqtt->world->computer_count; id++) {
        const sk_broker *broker = broker_of(mqtt, id);
        if (!broker) continue;
        uint64_t lasting = sk_mqtt_count(broker->keyspace, SK_MQTT_KEY(TOTALS)) +
                           sk_mqtt_count(broker->keyspace, SK_MQTT_KEY(ATTACHMENT)) +
                           sk_mqtt_count(broker->keyspace, SK_MQTT_KEY(MOVED)) +
                           sk_mqtt_count(broker->keyspace, SK_MQTT_KEY(RETAINED)) + count_retainers(broker->keyspace);
        snprintf(why, size, "node %" PRIu32 " keeps rows of sessions that have ended", id);
        if (sk_mqtt_table(broker->keyspace)->count > lasting) return false;
    }
    return true;
}
