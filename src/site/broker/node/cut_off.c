#include "site/broker/node/cut_off.h"

#include "base/alloc.h"
#include "base/level.h"
#include "node/members/wall.h"
#include "site/broker/node/added_subscriptions.h"
#include "site/broker/node/connection.h"
#include "site/broker/node/items.h"
#include "site/broker/node/merged.h"
#include "site/broker/node/owner.h"
#include "site/broker/node/publish.h"
#include "site/broker/node/replay.h"
#include "site/broker/node/spool.h"
#include "site/broker/node/subscriptions.h"
#include "site/broker/state/late_will.h"

bool sk_mqtt_serves_cut_off(const sk_broker *broker)
{
    return broker->merged.spaces.size && !broker->attachment.id && !broker->attachment.leaving && !broker->stopping &&
           !broker->stall.stalled && !broker->home->status.remote && broker->access->users->known &&
           broker->env->level >= SK_LEVEL_3;
}

// CONNACK says that there is no session, but some devices do not look, and never subscribe again.
static void recall_subscriptions(sk_mqtt_connection *connection)
{
    const sk_keyspace *keyspace = connection->broker->keyspace;
    sk_mqtt_session session, own = sk_mqtt_session_for(connection);
    if (!sk_mqtt_session_get(keyspace, connection->id, &session) || session.user != own.user ||
        (session.has_name && own.has_name && !sk_slice_equal(session.name, own.name)))
        return;
    for (sk_mqtt_scan scan = sk_mqtt_filters_of(keyspace, session.number); sk_mqtt_scan_next(&scan);) {
        if (!sk_text_begins(scan.name, sk_slice_text("$share/")))
            sk_mqtt_subscriber_put(connection, scan.name, sk_mqtt_value_number(&scan.value));
    }
    sk_mqtt_reader_open(connection, &session);
    sk_mqtt_replay_begin(connection->reader);
}

void sk_mqtt_cut_off_begin(sk_mqtt_connection *connection, const sk_mqtt_connect *connect)
{
    connection->cut_off = true;
    connection->stored = false;
    connection->claim.sequence = connection->broker->totals.sequence;
    sk_mqtt_spool_recall_time(connection->broker);
    if (connect->clean_start) {
        sk_mqtt_added_remove_all(connection);
    } else {
        recall_subscriptions(connection);
        sk_mqtt_added_resume(connection, NULL);
    }
    if (!connect->has_will || !sk_mqtt_merged_space(connection->broker, connect->will.topic)) return;
    sk_mqtt_message will = sk_mqtt_message_of(connection, &connect->will);
    if (connect->will.expires) will.expires_ms = (uint64_t)connect->will.expiry_s * 1000 + 1;
    connection->will = sk_alloc(sizeof *connection->will);
    *connection->will = (sk_mqtt_cut_off_will){.last_packet_ms = sk_wall_look(connection->broker->members).now_ms};
    sk_mqtt_message_write(&connection->will->message, &will);
}

static void publish_will(const sk_mqtt_connection *connection, sk_mqtt_message will)
{
    sk_broker *broker = connection->broker;
    sk_space *space = sk_mqtt_merged_space(broker, will.topic);
    sk_mqtt_message shown;
    if (!space) return;
    if (will.retain && sk_mqtt_merged_retained(space, will.topic, &shown) && shown.publisher == connection->publisher &&
        shown.arrived_ms > connection->will->last_packet_ms)
        return;
    if (will.expires_ms) will.expires_ms += sk_broker_now_ms(broker);
    // Until this node is attached, its table may show a connection that has long ended. It then leaves the question to
    // the log, if that asks it.
    bool judges = broker->attachment.id || broker->env->level < SK_LEVEL_6;
    uint64_t heard = broker->attachment.id ? 0 : connection->claim.sequence;
    sk_buffer source = {0};
    sk_mqtt_will_source_write(&source, &(sk_mqtt_will_source){connection->id, broker->env->identity.node, heard,
                                                              connection->will->last_packet_ms});
    if (!judges || !sk_mqtt_will_is_superseded(broker->keyspace, sk_buffer_slice(&source), will.topic))
        sk_mqtt_merged_publish(broker, (sk_mqtt_write_spec){.space = space, .will = sk_buffer_slice(&source)}, will);
    sk_buffer_deinit(&source);
}

void sk_mqtt_cut_off_end(sk_mqtt_connection *connection)
{
    sk_broker *broker = connection->broker;
    sk_mqtt_message will;
    if (connection->reader) sk_mqtt_reader_close(connection);
    if (!connection->will) return;
    if (!connection->clean_disconnect && !connection->will_refused && !broker->env->stopping &&
        sk_mqtt_message_read(sk_buffer_slice(&connection->will->message), &will))
        publish_will(connection, will);
    sk_buffer_deinit(&connection->will->message);
    sk_free(connection->will);
    connection->will = NULL;
}

// A message that one link has had ahead of the others is still to be taken (links.h).
void sk_mqtt_cut_off_close_if_answered(sk_mqtt_connection *connection)
{
    const sk_broker *broker = connection->broker;
    if (!sk_mqtt_cut_off_is_ending(connection)) return;
    bool pending = connection->last_write || connection->links.written_ahead;
    if (!pending || broker->env->now >= broker->attachment.since + 2 * broker->env->config.request_timeout)
        sk_mqtt_close(connection, SK_MQTT_SERVER_BUSY, NULL);
}

void sk_mqtt_cut_off_end_all(sk_broker *broker)
{
    for (sk_list *at = broker->connections.all.next; at != &broker->connections.all; at = at->next) {
        sk_mqtt_connection *connection = SK_CONTAINER(at, sk_mqtt_connection, link);
        sk_mqtt_cut_off_close_if_answered(connection);
        if (!sk_mqtt_cut_off_is_ending(connection)) continue;
        sk_mqtt_items_abandon(connection);
        sk_list_remove(&connection->sending);
        sk_mqtt_subscriber_remove_all(connection);
        if (connection->reader) sk_mqtt_reader_close(connection);
        sk_mqtt_sweep_by(broker, broker->env->now);
    }
}
