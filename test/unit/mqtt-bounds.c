// Random MQTT clients on three whole nodes with small bounds: what is counted is what is held, every quota holds, and
// whatever has to wait, each subscription gets its messages once and in order.
#include <stdlib.h>
#include "base/alloc.h"
#include "mqtt/topic.h"
#include "node/lead/moving.h"
#include "site/broker/node/attachment.h"
#include "site/broker/node/cost.h"
#include "site/broker/node/items.h"
#include "site/broker/node/lanes.h"
#include "site/broker/node/mqtt.h"
#include "site/broker/node/subscriptions.h"
#include "test/support/mqtt_site.h"

// ---- The accounts ----

static int compare_addresses(const void *a, const void *b)
{
    uintptr_t one = *(const uintptr_t *)a, other = *(const uintptr_t *)b;
    return (one > other) - (one < other);
}

static size_t bytes_of_distinct_copies(const sk_broker *broker)
{
    sk_buffer all = {0};
    for (const sk_list *at = broker->connections.all.next; at != &broker->connections.all; at = at->next) {
        const sk_ring *queue = &SK_CONTAINER(at, sk_mqtt_connection, link)->sender.queue;
        for (size_t i = 0; i < queue->count; i++) {
            const sk_mqtt_item *item = sk_mqtt_item_at(queue, i);
            if (item->kind == SK_MQTT_ITEM_COPY) sk_buffer_append(&all, (const void *)&item->copy, sizeof(uintptr_t));
        }
    }
    sk_mqtt_copy *const *copies = (sk_mqtt_copy *const *)(void *)all.data;
    size_t count = all.size / sizeof(uintptr_t), bytes = 0;
    if (count) qsort(all.data, count, sizeof(uintptr_t), compare_addresses);
    for (size_t i = 0; i < count; i++) bytes += i && copies[i] == copies[i - 1] ? 0 : sizeof **copies + copies[i]->size;
    sk_buffer_deinit(&all);
    return bytes;
}

// As a subscriber finds them: with the overlay.
static uint64_t retained_bytes(const sk_broker *broker)
{
    uint64_t bytes = 0;
    sk_mqtt_scan row;
    sk_mqtt_retained found;
    for (sk_mqtt_scan_begin(&row, broker->keyspace, SK_MQTT_KEY(RETAINED), 0); sk_mqtt_scan_next(&row);) {
        assert_true(sk_mqtt_retained_get(broker->keyspace, &broker->local, row.name, &found));
        bytes += sk_mqtt_retained_weight(&found.message);
    }
    return bytes;
}

typedef struct peaks {
    uint64_t clients, retained, sessions, queued, deferred;
} peaks;

static void note(uint64_t *peak, uint64_t value)
{
    if (value > *peak) *peak = value;
}

static void check_accounts(const sk_node *node, peaks *seen)
{
    const sk_broker *broker = &node->broker;
    size_t own = 0;
    for (const sk_list *at = node->clients.list.next; at != &node->clients.list; at = at->next) {
        sk_client *client = SK_CONTAINER(at, sk_client, link);
        assert_true(client->memory >= client->out.capacity);
        own += client->memory;
    }
    assert_int_equal(node->clients.memory, own + bytes_of_distinct_copies(broker) + broker->subscriptions.counted);
    assert_true(broker->subscriptions.counted >= broker->subscriptions.trie.memory);
    sk_mqtt_cost cost = {0};
    for (const sk_list *at = broker->log.batches.next; at != &broker->log.batches; at = at->next)
        sk_mqtt_cost_add(&cost, sk_mqtt_batch_of(at)->cost);
    assert_memory_equal(&cost, &broker->log.cost, sizeof cost);

    // Each node may have a lane's worth under way that the others do not know of.
    enum { UNKNOWN = NODES * (LANE + PAYLOAD_MAX) };
    sk_mqtt_totals totals = sk_mqtt_totals_of(broker->keyspace);
    note(&seen->clients, node->clients.memory);
    note(&seen->retained, retained_bytes(broker));
    note(&seen->sessions, sk_mqtt_session_bytes(broker->keyspace, &totals));
    note(&seen->queued, totals.queued_bytes);
    note(&seen->deferred, broker->deferred.bytes);
    assert_in_range(seen->clients, 0, 2 * CLIENTS_MEMORY);
    assert_in_range(seen->retained, 0, QUOTA * 5 / 4 + UNKNOWN);
    assert_in_range(seen->sessions, 0, QUOTA * 5 / 4 + UNKNOWN);
    assert_in_range(seen->queued, 0, QUOTA);
    assert_in_range(seen->deferred, 0, LANE + PAYLOAD_MAX + KB);
}

static sk_slice filler(site *s)
{
    static const uint8_t bytes[PAYLOAD_MAX];
    return sk_slice_make(bytes, 1 + below(s, below(s, 3) ? 40 : PAYLOAD_MAX));
}

static sk_slice some_topic(site *s, char *room, size_t size)
{
    snprintf(room, size, "t/%d/%d", (int)below(s, 3), (int)below(s, 12));
    return sk_slice_text(room);
}

static sk_slice some_filter(site *s, char *room, size_t size)
{
    static const char *const usual[] = {"#", "t/#", "t/+/1", "t/0/+", "+/1/#", "$share/a/t/#", "$share/b/t/1/+"};
    if (below(s, 2)) return sk_slice_text(usual[below(s, sizeof usual / sizeof *usual)]);
    size_t length = (size_t)snprintf(room, size, "%d", (int)below(s, 10000)), levels = below(s, SK_MQTT_LEVELS_MAX);
    memset(room + length, '/', levels);
    return sk_slice_make(room, length + levels);
}

static void misbehave(site *s, device *one)
{
    char text[256];
    uint64_t choice = one->c.client ? below(s, 100) : 0;
    if (choice < 4) {
        sk_mqtt_publish will = {some_topic(s, text, sizeof text), filler(s), .qos = (uint8_t)below(s, 2),
                                .retain = below(s, 2)};
        dial(s, one, (sk_node_id)(1 + below(s, NODES)),
             (sk_mqtt_connect){.clean_start = !below(s, 4),
                               .has_will = below(s, 2),
                               .will = will,
                               .will_delay_s = (uint32_t)below(s, 2),
                               .session_expiry_s = (uint32_t)below(s, 2) * 2});
    } else if (choice < 30) {
        for (uint64_t i = 1 + below(s, 8); i; i--)
            change(one, SK_MQTT_SUBSCRIBE, some_filter(s, text, sizeof text), (uint8_t)below(s, 3),
                   (uint32_t)below(s, 3));
    } else if (choice < 36) {
        change(one, SK_MQTT_UNSUBSCRIBE, some_filter(s, text, sizeof text), 0, 0);
    } else if (choice < 44) {
        one->mute = !one->mute;
    } else if (choice < 52) {
        if (one->c.deaf) listen_again(&s->g.nodes[one->node].w, &one->c);
        else one->c.deaf = true;
    } else if (one->c.input.size < PAYLOAD_MAX) {
        for (uint64_t i = 1 + below(s, 4); i; i--)
            publish(one, (sk_mqtt_publish){some_topic(s, text, sizeof text), filler(s), .qos = (uint8_t)below(s, 2),
                                           .retain = below(s, 2)});
    }
}

static bool holds_nothing(site *s)
{
    for (sk_node_id id = 1; id <= NODES; id++) {
        const sk_broker *broker = &node_of(s, id)->broker;
        if (node_of(s, id)->clients.memory || broker->deferred.bytes || broker->overlay.growth ||
            broker->log.cost.work || broker->local.overlay.count || broker->totals.queued_bytes ||
            broker->totals.routes)
            return false;
    }
    return true;
}

static void what_is_counted_is_what_is_held(void **state)
{
    peaks seen = {0};
    uint64_t shed = 0, refused = 0;
    for (uint64_t seed = 1; seed <= 9; seed++) {
        site *s = open_site(seed);
        for (int turn = 0; turn < 700; turn++) {
            for (uint64_t i = below(s, 4); i; i--) misbehave(s, &s->devices[below(s, DEVICES)]);
            step(s);
            for (sk_node_id id = 1; id <= NODES; id++) check_accounts(node_of(s, id), &seen);
        }
        for (size_t i = 0; i < DEVICES; i++) drop(s, &s->devices[i]);
        UNTIL(s, holds_nothing(s));
        shed += node_of(s, 1)->clients.shed;
        refused += node_of(s, 1)->broker.counts.retained_refused;
        close_site(s);
    }
    // The clients did reach the bounds.
    assert_true(shed && refused && seen.deferred);
    assert_true(seen.retained > QUOTA * 7 / 8 && seen.queued > QUOTA * 7 / 8);
}

// ---- Deliveries ----

// Identifier 0 stands for two subscriptions without one.
static const uint8_t granted[IDENTIFIERS] = {2, 2, 1, 2, 1};

static void hear_each_once(device *one, const sk_mqtt_publish *message)
{
    uint32_t identifier = sk_mqtt_property_number(message->properties, SK_MQTT_SUBSCRIPTION_ID, 0);
    assert_in_range(identifier, 0, IDENTIFIERS - 1);
    assert_int_equal(message->qos, granted[identifier]);
    if (message->qos == 1 && message->dup && number_in(message) <= one->heard[identifier]) return;
    assert_int_equal(number_in(message), ++one->heard[identifier]);
}

static bool has_heard(const device *one, uint32_t count)
{
    for (size_t i = 0; i < IDENTIFIERS; i++) {
        if (one->heard[i] < count) return false;
    }
    return true;
}

static void each_subscription_gets_its_copy_wherever_the_session_moves(void **state)
{
    enum { READERS = 4, COUNT = 50 };
    static const char *const filters[IDENTIFIERS] = {"door/state", "door/#", "door/+", "+/state", "#"};
    for (uint64_t seed = 1; seed <= 9; seed++) {
        site *s = open_site(seed);
        device *writer = &s->devices[READERS];
        join(s, writer, 1, false, 0);
        for (device *one = s->devices; one < writer; one++) {
            one->hear = hear_each_once;
            join(s, one, (sk_node_id)(1 + below(s, NODES)), one != s->devices, (uint16_t)(1 + below(s, 8)));
            for (uint32_t i = 0; i < IDENTIFIERS; i++) subscribe(s, one, filters[i], granted[i], i);
            subscribe(s, one, "+/+", 1, 0);
        }
        for (uint32_t sent = 0; sent < COUNT || !has_heard(&s->devices[1], COUNT); step(s)) {
            if (sent < COUNT && sent < writer->pubacks + 8) publish_number(writer, "door/state", ++sent, 2, false);
            device *one = &s->devices[1 + below(s, READERS - 1)];
            if (one->accepted && !below(s, 40))
                dial(s, one, (sk_node_id)(1 + below(s, NODES)),
                     (sk_mqtt_connect){.session_expiry_s = 3600, .receive_max = (uint16_t)(1 + below(s, 8))});
            assert_true(s->g.now < 120 * SK_S);
        }
        for (device *one = s->devices; one < writer; one++) UNTIL(s, has_heard(one, COUNT));
        UNTIL(s, !node_of(s, 1)->broker.totals.queued_bytes);
        close_site(s);
    }
}

static void hear_in_order(device *one, const sk_mqtt_publish *message)
{
    assert_int_equal(number_in(message), ++one->heard[0]);
}

static void a_backlog_takes_no_memory_of_its_connection(void **state)
{
    enum { COUNT = 500 };
    site *s = open_site(8);
    device *away = &s->devices[0], *slow = &s->devices[1], *writer = &s->devices[2];
    for (device *one = away; one <= slow; one++) {
        join(s, one, 2, true, 1);
        subscribe(s, one, "a", 1, 0);
        subscribe(s, one, "b", 1, 0);
        one->hear = hear_in_order;
    }
    drop(s, away);
    slow->c.deaf = true;
    node_of(s, 2)->env.config.client_output_max = 4 * KB;
    join(s, writer, 1, false, 0);
    for (uint32_t number = 1; number <= COUNT; number++)
        publish_number(writer, below(s, 2) ? "a" : "b", number, 1, false);
    UNTIL(s, writer->pubacks == COUNT);
    join(s, away, 2, true, 1);
    publish_number(writer, "a", COUNT + 1, 1, false);
    UNTIL(s, writer->pubacks > COUNT);
    assert_in_range(node_of(s, 2)->clients.memory, 0, 8 * KB);
    listen_again(&s->g.nodes[2].w, &slow->c);
    UNTIL(s, away->heard[0] > COUNT && slow->heard[0] > COUNT);
    assert_int_equal(away->closed + slow->closed, 0);
    close_site(s);
}

static void hear_no_older(device *one, const sk_mqtt_publish *message)
{
    assert_true(number_in(message) >= one->heard[0]);
    one->heard[0] = number_in(message);
    one->messages += !message->retain;
}

static void a_deferred_message_does_not_follow_a_newer_retained_one(void **state)
{
    enum { COUNT = 200 };
    site *s = open_site(6);
    device *writer = &s->devices[0], *early = &s->devices[1], *late = &s->devices[2], *other = &s->devices[3];
    for (device *one = writer; one <= other + 2; one++) join(s, one, one == writer ? 1 : 2, false, 0);
    for (device *one = early; one <= other + 2; one++)
        subscribe(s, one, one == late || one == other ? one->id : "state", 0, 0);
    early->hear = late->hear = hear_no_older;
    other->hear = hear_in_order;
    for (uint32_t number = 1; number <= COUNT; number++) publish_number(writer, "state", number, 1, true);
    UNTIL(s, node_of(s, 2)->broker.deferred.messages.count > COUNT / 2);
    // Who has no part in them is not held up.
    publish_number(other, other->id, 1, 0, false);
    UNTIL(s, other->heard[0]);
    subscribe(s, early, "state", 0, 0);
    subscribe(s, late, "state", 0, 0);
    assert_true(node_of(s, 2)->broker.deferred.messages.count > 0);
    UNTIL(s, early->messages == COUNT && late->heard[0] == COUNT && !node_of(s, 2)->broker.deferred.messages.count);
    close_site(s);
}

static void a_renewed_retained_message_outlives_the_old(void **state)
{
    site *s = open_site(8);
    device *writer = &s->devices[0], *reader = &s->devices[1];
    node_of(s, 1)->env.config.mqtt.save_interval = 60 * SK_S;
    join(s, writer, 1, false, 0);
    for (uint32_t number = 1; number <= 2; number++) {
        publish(writer, (sk_mqtt_publish){sk_slice_text("state"), sk_slice_make(&number, sizeof number), .retain = true,
                                          .expires = true, .expiry_s = number == 1 ? 1 : 600});
        for (int turn = 0; turn < 700; turn++) step(s);
    }
    reader->hear = hear_no_older;
    join(s, reader, 3, false, 0);
    subscribe(s, reader, "state", 0, 0);
    UNTIL(s, reader->heard[0] == 2);
    close_site(s);
}

static void one_login_on_all_nodes_leaves_room_to_retain(void **state)
{
    enum { BURST = 12 };
    static const uint8_t payload[QUOTA / 24];
    site *s = open_site(8);
    connection admin = {0};
    group_connect(&s->g, 1, &admin);
    assert_string_equal(group_ask(&s->g, 1, &admin, "ACL SETUSER greedy on >secret +@all alltopics"), "+OK\r\n");
    group_disconnect(&s->g, 1, &admin);
    for (sk_node_id id = 1; id <= NODES; id++) {
        node_of(s, id)->env.config.origin_bytes_max = QUOTA;
        dial(s, &s->devices[id], id,
             (sk_mqtt_connect){.clean_start = true,
                               .has_user = true,
                               .has_password = true,
                               .user = sk_slice_text("greedy"),
                               .password = sk_slice_text("secret")});
        UNTIL(s, s->devices[id].accepted);
    }
    for (unsigned i = 0; i < NODES * BURST; i++) {
        char topic[16];
        snprintf(topic, sizeof topic, "junk/%u", i);
        publish(
            &s->devices[1 + i % NODES],
            (sk_mqtt_publish){sk_slice_text(topic), sk_slice_make(payload, sizeof payload), .qos = 1, .retain = true});
    }
    for (sk_node_id id = 1; id <= NODES; id++) UNTIL(s, s->devices[id].pubacks == BURST);
    assert_in_range(node_of(s, 1)->broker.totals.retained_bytes, QUOTA / 4 * 3, QUOTA - 2 * sizeof payload);
    close_site(s);
}

// An MQTT client ends with its address (client.h). The address sanitizer finds whoever reads on.
static void whatever_goes_through_all_clients_passes_those_without_slots(void **state)
{
    site *s = open_site(2);
    device *one = &s->devices[0];
    connection admin = {0};
    char line[64];
    join(s, one, 1, false, 0);
    subscribe(s, one, "state", 0, 0);
    group_connect(&s->g, 1, &admin);
    assert_false(sk_client_has_slots(one->c.client));
    assert_false(sk_node_client_busy(one->c.client) || sk_node_client_paced(one->c.client));
    unsigned id = (unsigned)one->c.client->id;

    snprintf(line, sizeof line, "CLIENT LIST ID %u", id);
    const char *shown = group_ask(&s->g, 1, &admin, line);
    assert_non_null(strstr(shown, " addr=10.0.1.1:1 "));
    assert_non_null(strstr(shown, " flags=N db=0 sub=0 psub=0 ssub=0 multi=-1 "));
    assert_non_null(strstr(shown, " cmd=NULL user=default redir=-1 resp=2 lib-name= lib-ver=\n"));
    assert_non_null(strstr(group_ask(&s->g, 1, &admin, "INFO clients"), "blocked_clients:0\r\n"));
    assert_string_equal(group_ask(&s->g, 1, &admin, "CLIENT KILL TYPE pubsub"), ":0\r\n");
    snprintf(line, sizeof line, "CLIENT UNBLOCK %u", id);
    assert_string_equal(group_ask(&s->g, 1, &admin, line), ":0\r\n");
    snprintf(line, sizeof line, "CLIENT TRACKING on REDIRECT %u", id);
    assert_non_null(strstr(group_ask(&s->g, 1, &admin, line), "does not exist"));
    assert_string_equal(group_ask(&s->g, 1, &admin, "ACL SETUSER other off"), "+OK\r\n");
    assert_string_equal(group_ask(&s->g, 1, &admin, "SPACE CREATE s PREFIX s/ PROTOCOL raft"), "+OK\r\n");
    assert_string_equal(group_ask(&s->g, 1, &admin, "SPACE DROP s FORCE"), "+OK\r\n");
    assert_false(sk_moving_notify(&node_of(s, 1)->clients, &node_of(s, 1)->health));
    sk_node_client_hung_up(one->c.client);

    snprintf(line, sizeof line, "CLIENT KILL ID %u", id);
    assert_string_equal(group_ask(&s->g, 1, &admin, line), ":1\r\n");
    UNTIL(s, !one->c.client);
    group_disconnect(&s->g, 1, &admin);
    close_site(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_counted_is_what_is_held),
        cmocka_unit_test(each_subscription_gets_its_copy_wherever_the_session_moves),
        cmocka_unit_test(a_backlog_takes_no_memory_of_its_connection),
        cmocka_unit_test(a_deferred_message_does_not_follow_a_newer_retained_one),
        cmocka_unit_test(a_renewed_retained_message_outlives_the_old),
        cmocka_unit_test(one_login_on_all_nodes_leaves_room_to_retain),
        cmocka_unit_test(whatever_goes_through_all_clients_passes_those_without_slots),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
