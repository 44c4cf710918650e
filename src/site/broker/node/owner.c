#include "site/broker/node/owner.h"

#include "base/level.h"
#include "base/words.h"
#include "mqtt/topic.h"
#include "node/client/rights.h"
#include "site/broker/node/connection.h"
#include "site/broker/node/connector_session.h"
#include "site/broker/node/cursor.h"
#include "site/broker/node/lanes.h"
#include "site/broker/node/refusal.h"

// ---- Logins ----

static sk_mqtt_session login_of(const sk_mqtt_connection *connection)
{
    return (sk_mqtt_session){
        .user = connection->client->caller.user, .has_name = true, .name = sk_mqtt_caller(connection).name};
}

static bool is_same_login(const sk_mqtt_session *one, const sk_mqtt_session *other)
{
    return one->user == other->user && (!one->has_name || !other->has_name || sk_slice_equal(one->name, other->name));
}

sk_mqtt_session sk_mqtt_session_for(const sk_mqtt_connection *connection)
{
    sk_mqtt_session session = login_of(connection);
    session.has_name = connection->broker->env->level >= SK_LEVEL_4;
    session.token = connection->token;
    session.address = sk_slice_text(connection->client->address);
    return session;
}

void sk_mqtt_claim_write(sk_buffer *out, const sk_mqtt_connection *connection)
{
    sk_mqtt_session session = sk_mqtt_session_for(connection);
    sk_buffer_append_slice(out, session.address);
    if (!session.has_name) return;
    sk_write_u8(out, 0);
    sk_write_varint(out, session.user);
    sk_write_sized(out, session.name);
}

sk_mqtt_session sk_mqtt_claim_read(sk_slice bytes)
{
    sk_mqtt_session session = {.address = bytes};
    if (!bytes.size || !memchr(bytes.data, 0, bytes.size) || !sk_text_next(&bytes, 0, &session.address)) return session;
    sk_reader reader = sk_reader_make(bytes);
    session.user = (uint32_t)sk_read_varint(&reader);
    session.name = sk_read_sized(&reader);
    session.has_name = !reader.bad;
    return session;
}

// ---- Taking an id ----

static bool is_nobodys(const sk_mqtt_session *held)
{
    return !held->user || held->user == SK_USER_ANONYMOUS;
}

static bool has_backlog(const sk_broker *broker, const sk_mqtt_session *held)
{
    return held->number && sk_mqtt_backlog(broker->keyspace, held->number) > 0;
}

// `all`: whether it may read every topic of every subscription; else, some topic of one.
static bool may_read(const sk_mqtt_connection *connection, const sk_mqtt_session *held, bool all)
{
    sk_topic_caller caller = sk_mqtt_caller(connection);
    sk_slice group, filter;
    if (!held->number) return all;
    for (sk_mqtt_scan scan = sk_mqtt_filters_of(connection->broker->keyspace, held->number);
         sk_mqtt_scan_next(&scan) && sk_mqtt_subscription_split(scan.name, &group, &filter);) {
        if (all && !sk_topics_allow_all(&caller, SK_TOPIC_READ, filter)) return false;
        if (!all && sk_topics_allow_some(&caller, SK_TOPIC_READ, filter)) return true;
    }
    return all;
}

// A queue outlives its subscriptions: UNSUBSCRIBE leaves it, and Mosquitto's database has no shared ones.
static bool may_read_oldest(const sk_mqtt_connection *connection, const sk_mqtt_session *held)
{
    if (!held->number) return false;
    const sk_broker *broker = connection->broker;
    sk_mqtt_cursor *cursor = sk_mqtt_cursor_open(broker->keyspace, held->number, 0, broker->totals.sequence);
    uint64_t oldest = cursor->sequence;
    sk_mqtt_cursor_close(cursor);
    sk_topic_caller caller = sk_mqtt_caller(connection);
    sk_value row;
    sk_mqtt_message message;
    return sk_mqtt_get(broker->keyspace, SK_MQTT_KEY1(MESSAGE, oldest), &row) &&
           sk_mqtt_message_read(row.bytes, &message) && sk_topics_allow(&caller, SK_TOPIC_READ, message.topic);
}

// Whether the session holds nothing that the newcomer could not have by itself.
static bool is_covered(const sk_mqtt_connection *connection, const sk_mqtt_session *held, const sk_user *owner)
{
    sk_topic_caller caller = sk_mqtt_caller(connection);
    sk_mqtt_message will;
    if (!caller.user) return false;
    if (owner->unrestricted == caller.user->unrestricted && held->has_name && sk_slice_equal(held->name, caller.name) &&
        sk_slice_equal(sk_buffer_slice(&owner->topics), sk_buffer_slice(&caller.user->topics)))
        return true;
    return may_read(connection, held, true) &&
           (!sk_mqtt_message_read(held->will, &will) || sk_topics_allow(&caller, SK_TOPIC_WRITE, will.topic));
}

static bool is_returning_bridge(const sk_mqtt_connection *connection, const sk_mqtt_session *held)
{
    const sk_user *owner = sk_user_by_id(&connection->broker->access->users->table, held->user);
    return owner && sk_mqtt_connector_resumes(connection, owner, is_covered(connection, held, owner));
}

static enum sk_mqtt_succession succession(const sk_mqtt_connection *connection, const sk_mqtt_session *held)
{
    const sk_broker *broker = connection->broker;
    const sk_user_table *users = &broker->access->users->table;
    sk_mqtt_session own = login_of(connection);
    if (connection->credential || is_same_login(&own, held)) return SK_MQTT_INHERITS;
    const sk_user *owner = sk_user_by_id(users, held->user), *user = sk_client_user(connection->client);
    bool is_administrator = user && user->unrestricted; // it could use MQTT KICK as well
    if (is_nobodys(held)) {
        bool is_idle = !(held->attachment && owner) && !has_backlog(broker, held);
        if (is_idle || is_administrator) return SK_MQTT_INHERITS;
        bool is_reader = may_read(connection, held, false) || may_read_oldest(connection, held);
        return is_reader ? SK_MQTT_INHERITS : SK_MQTT_ID_REFUSED;
    }
    if (held->user == SK_USER_DEVICE) return SK_MQTT_STARTS_ANEW; // it has lost its login, or we would not be here
    if (!owner) return held->user < users->next_id ? SK_MQTT_STARTS_ANEW : SK_MQTT_ID_REFUSED;
    bool is_guest = held->has_name && (!held->name.size || sk_slice_equal(held->name, own.name));
    if (is_guest && is_covered(connection, held, owner)) return SK_MQTT_INHERITS;
    if (is_administrator) return SK_MQTT_STARTS_ANEW;
    bool is_free = !held->attachment && !has_backlog(broker, held) && is_covered(connection, held, owner);
    return is_free ? SK_MQTT_STARTS_ANEW : SK_MQTT_ID_REFUSED;
}

enum sk_mqtt_succession sk_mqtt_succession_of(const sk_mqtt_connection *connection)
{
    const sk_broker *broker = connection->broker;
    const sk_mqtt_connection *earlier = sk_mqtt_find(broker, connection->id);
    sk_mqtt_session held, own = login_of(connection);
    // A node that is cut off leaves sessions alone.
    bool has_row = broker->attachment.id && sk_mqtt_session_get(broker->keyspace, connection->id, &held);
    if (has_row && (is_same_login(&own, &held) || is_returning_bridge(connection, &held))) return SK_MQTT_INHERITS;
    if (earlier && earlier != connection && !earlier->generation) {
        sk_mqtt_session rowless = login_of(earlier);
        rowless.attachment = 1;
        if (!succession(connection, &rowless)) return SK_MQTT_ID_REFUSED;
    }
    // Its connection has just ended here, so it is judged when that is in the log.
    if (has_row && held.attachment == broker->attachment.id && !earlier) return SK_MQTT_STARTS_ANEW;
    return has_row ? succession(connection, &held) : SK_MQTT_STARTS_ANEW;
}

void sk_mqtt_refuse_id(sk_mqtt_connection *connection)
{
    const char *why = "another user has this client id: give each its own, or free it with MQTT KICK id FORGET";
    sk_mqtt_refused(connection, SK_MQTT_ACT_CLIENT_ID, connection->id, why);
    sk_mqtt_close(connection, SK_MQTT_CLIENT_ID_INVALID, NULL);
}

bool sk_mqtt_id_is_in_use(const sk_broker *broker, sk_slice id)
{
    const sk_mqtt_connection *other = sk_mqtt_find(broker, id);
    sk_mqtt_session held;
    if (other && other->client->caller.user != SK_USER_ANONYMOUS) return true;
    return sk_mqtt_session_get(broker->keyspace, id, &held) && (!is_nobodys(&held) || has_backlog(broker, &held));
}

bool sk_mqtt_gives_way(const sk_mqtt_connection *connection, const sk_mqtt_session *by)
{
    sk_mqtt_session own = login_of(connection);
    if (!by->has_name || !own.name.size || sk_slice_equal(own.name, by->name)) return true;
    const sk_user *other = sk_user_by_id(&connection->broker->access->users->table, by->user);
    return other && other->unrestricted;
}

// ---- Waiting and closing ----

bool sk_mqtt_awaits_read(sk_mqtt_connection *connection)
{
    sk_broker *broker = connection->broker;
    if (connection->has_read || !broker->attachment.id || sk_broker_is_alone(broker)) return connection->references > 1;
    connection->has_read = true;
    sk_mqtt_direct_batch(broker)->needs_read = true;
    sk_mqtt_wait(&broker->direct, (sk_mqtt_waiter){connection, .then = SK_MQTT_THEN_RESUME});
    return true;
}

// Whether a shared subscription may have dealt the client messages that it must not read. Those would be skipped; if
// its connection is closed instead, they go back to the group.
static bool may_fail_a_group(const sk_mqtt_connection *connection)
{
    const sk_keyspace *keyspace = connection->broker->keyspace;
    sk_topic_caller caller = sk_mqtt_caller(connection);
    sk_mqtt_session session;
    sk_slice group, filter;
    if (!connection->generation || !sk_mqtt_session_get(keyspace, connection->id, &session)) return false;
    sk_mqtt_scan scan =
        sk_mqtt_rows(keyspace, SK_MQTT_NAME1(SUBSCRIPTION, session.number, sk_slice_text("$share/")), 1);
    while (sk_mqtt_scan_next(&scan) && sk_mqtt_subscription_split(scan.name, &group, &filter) && group.size) {
        if (!sk_topics_allow_all(&caller, SK_TOPIC_READ, filter)) return true;
    }
    return false;
}

void sk_mqtt_follow_users(sk_broker *broker)
{
    uint32_t before = broker->users_version;
    broker->users_version = broker->access->users->table.version;
    if (before == broker->users_version) return;
    for (sk_list *at = broker->connections.all.next; at != &broker->connections.all; at = at->next) {
        sk_mqtt_connection *connection = SK_CONTAINER(at, sk_mqtt_connection, link);
        if (!connection->client || connection->phase <= SK_MQTT_ADMITTING) continue;
        const sk_user *user = sk_client_user(connection->client);
        const char *why = NULL;
        if (connection->client->caller.user == SK_USER_ENDED) why = "its login has ended";
        else if (!user)
            why = connection->client->caller.user == SK_USER_ANONYMOUS ? "it must log in" : "its user is deleted";
        else if (user->changed > before && may_fail_a_group(connection))
            why = "its user has changed, and may not read all topics of a shared subscription";
        if (why) sk_mqtt_close(connection, SK_MQTT_NOT_AUTHORIZED, why);
    }
}
