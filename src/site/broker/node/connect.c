#include "site/broker/node/connect.h"

#include <inttypes.h>
#include <stdio.h>
#include "base/alloc.h"
#include "node/client/admission.h"
#include "node/client/spare.h"
#include "node/env/secret.h"
#include "site/broker/node/accounts.h"
#include "site/broker/node/added_subscriptions.h"
#include "site/broker/node/budget.h"
#include "site/broker/node/connection.h"
#include "site/broker/node/connector_session.h"
#include "site/broker/node/cut_off.h"
#include "site/broker/node/last_word.h"
#include "site/broker/node/lanes.h"
#include "site/broker/node/limits.h"
#include "site/broker/node/owner.h"
#include "site/broker/node/peers.h"
#include "site/broker/node/publish.h"
#include "site/broker/node/quotas.h"
#include "site/broker/node/refusal.h"
#include "site/broker/node/sender.h"
#include "site/broker/node/subscribe.h"
#include "site/broker/node/subscriptions.h"
#include "site/broker/state/session.h"

static const sk_ns sweep_pause = 250 * SK_MS;
static const sk_ns lag_max = 10 * SK_S; // for which a CONNECT waits for the log: long enough for a slow card

sk_mqtt_connection *sk_mqtt_connection_open(sk_broker *broker, sk_client *client)
{
    sk_mqtt_connection *connection = sk_alloc(sizeof *connection);
    *connection = (sk_mqtt_connection){
        .broker = broker, .client = client, .references = 1, .token = client->id, .since = broker->env->now};
    sk_mqtt_sender_init(&connection->sender);
    sk_list_init(&connection->waiting);
    sk_list_init(&connection->sending);
    sk_list_init(&connection->progress);
    sk_list_push_back(&broker->connections.all, &connection->link);
    sk_mqtt_sweep_by(broker, broker->env->now + SK_MQTT_IDLE_AFTER);
    return connection;
}

void sk_mqtt_connection_release(sk_mqtt_connection *connection)
{
    if (--connection->references) return;
    sk_mqtt_sender_deinit(&connection->sender);
    sk_mqtt_inbound_deinit(connection);
    sk_mqtt_last_word_forget(connection);
    sk_free((void *)(uintptr_t)connection->id.data);
    sk_free(connection);
}

static void wait_as(sk_mqtt_connection *connection, enum sk_mqtt_phase phase)
{
    connection->phase = phase;
    connection->since = connection->broker->env->now;
    sk_list_remove(&connection->waiting);
    if (phase == SK_MQTT_ADMITTING || phase == SK_MQTT_CONTENDING)
        sk_list_push_back(&connection->broker->connections.waiting, &connection->waiting);
}

// ---- Takeovers ----

// A device that disconnects and connects again may overtake its own DISCONNECT, if that lies behind stalled input. So
// its successor waits a little, though not so long that it would force its way.
static const sk_ns reading_time = 10 * SK_MS; // for what the host has left in the socket during a stall

static sk_ns takeover_patience(const sk_broker *broker)
{
    return broker->env->config.request_timeout / 16;
}

// True: it is looked at again soon.
static bool awaits_input(sk_broker *broker, const sk_mqtt_connection *earlier, sk_ns until)
{
    sk_ns now = broker->env->now;
    if (!earlier || earlier->phase != SK_MQTT_OPEN || now >= until) return false;
    if (!earlier->client->stalled && (!earlier->resumed_at || now >= earlier->resumed_at + reading_time)) return false;
    broker->connections.waiting_at = sk_earlier(broker->connections.waiting_at, now + reading_time / 2);
    return true;
}

static void yield(sk_mqtt_connection *connection)
{
    if (!awaits_input(connection->broker, connection, connection->yield_by))
        sk_mqtt_close(connection, SK_MQTT_SESSION_TAKEN_OVER, NULL);
}

void sk_mqtt_on_asked(sk_mqtt_connection *connection, sk_slice by_address)
{
    sk_broker *broker = connection->broker;
    if (connection->yield_by) return;
    sk_mqtt_note_takeover(connection, by_address);
    connection->yield_by = broker->env->now + takeover_patience(broker);
    sk_list_push_back(&broker->connections.waiting, &connection->waiting);
    yield(connection);
}

// ---- CONNECT ----

enum { CONNACK_SIZE = 18, ASSIGNED_ID_SIZE = 40 }; // of what accept_connection sends

static void take_id(sk_mqtt_connection *connection, sk_slice id)
{
    char assigned[48];
    connection->assigned = !id.size;
    if (connection->assigned) {
        uint64_t random[2];
        sk_secret_bytes(connection->broker->env, random, sizeof random);
        snprintf(assigned, sizeof assigned, "auto-%016" PRIx64 "%016" PRIx64, random[0], random[1]);
        id = sk_slice_text(assigned);
    }
    connection->id = sk_slice_make(memcpy(sk_alloc(id.size), id.data, id.size), id.size);
    connection->publisher = sk_mqtt_publisher(id);
}

// The rest happens in the turn, so that a DISCONNECT which the id's last connection has sent is read first.
void sk_mqtt_on_connect(sk_mqtt_connection *connection, const sk_mqtt_connect *connect, sk_slice whole)
{
    if (connect->has_authentication_method) {
        sk_mqtt_close(connection, SK_MQTT_BAD_AUTHENTICATION_METHOD, "there is no enhanced authentication");
        return;
    }
    if (!connect->client_id.size && connect->version != SK_MQTT_5 &&
        (connect->version == SK_MQTT_3_1 || !connect->clean_start)) {
        sk_mqtt_close(connection, SK_MQTT_CLIENT_ID_INVALID, "it needs a client id");
        return;
    }
    if (connect->packet_size_max < CONNACK_SIZE + (connect->client_id.size ? 0U : ASSIGNED_ID_SIZE)) {
        connection->version = 0; // not even a refusal may be larger [MQTT-3.1.2-24]
        sk_mqtt_close(connection, SK_MQTT_PACKET_TOO_LARGE, "its Maximum Packet Size has no room for CONNACK");
        return;
    }
    take_id(connection, connect->client_id);
    if (connect->has_will && sk_mqtt_payload_is_too_large(connection, connect->will.payload)) {
        sk_mqtt_close(connection, SK_MQTT_PACKET_TOO_LARGE, "its will is too large");
        return;
    }
    connection->bridge = connect->bridge;
    connection->keep_alive_s = connect->keep_alive_s;
    connection->expiry_s = sk_mqtt_expiry_granted(connection, connect->session_expiry_s);
    connection->stored = connect->session_expiry_s > 0;
    connection->sender.window = sk_mqtt_window_granted(connection, connect);
    connection->sender.alias_max =
        connect->alias_max < SK_MQTT_ALIASES_SENT ? (uint8_t)connect->alias_max : SK_MQTT_ALIASES_SENT;
    connection->sender.packet_size_max =
        connect->packet_size_max < SK_MQTT_REMAINING_MAX ? connect->packet_size_max : 0;
    sk_mqtt_request_begin(connection, whole);
    wait_as(connection, SK_MQTT_ADMITTING);
}

static void accept_connection(sk_mqtt_connection *connection, bool resumed)
{
    sk_broker *broker = connection->broker;
    sk_buffer *properties = &broker->properties;
    sk_buffer_clear(properties);
    if (connection->version == SK_MQTT_5) {
        if (connection->assigned) sk_mqtt_property_put_bytes(properties, SK_MQTT_ASSIGNED_CLIENT_ID, connection->id);
        sk_mqtt_property_put_number(properties, SK_MQTT_TOPIC_ALIAS_MAXIMUM, SK_MQTT_ALIASES);
        sk_mqtt_limits_announce(connection, properties);
        sk_mqtt_property_put_number(properties, SK_MQTT_SUBSCRIPTION_IDS_AVAILABLE, 1); // Node-RED takes silence for no
    }
    sk_mqtt_put_connack(&connection->client->out, connection->version, resumed, SK_MQTT_SUCCESS,
                        sk_buffer_slice(properties));
    sk_mqtt_count_answer(connection, connection->client->out.size);
    sk_client_touch(connection->client);
    wait_as(connection, SK_MQTT_OPEN);
    connection->client->active = broker->env->now;
    sk_mqtt_sweep_by(broker, broker->env->now + SK_S);
    if (++broker->connections.open_count > broker->counts.open_most)
        broker->counts.open_most = broker->connections.open_count;
    broker->counts.connections++;
    sk_mqtt_request_end(connection);
    if (broker->hooks.presence && !connection->cut_off) broker->hooks.presence(broker->hooks.owner, connection, true);
}

static void log_connect(sk_mqtt_connection *connection, uint64_t generation, bool force)
{
    sk_broker *broker = connection->broker;
    enum sk_mqtt_succession succession = sk_mqtt_succession_of(connection);
    if (!succession) {
        sk_mqtt_refuse_id(connection);
        return;
    }
    sk_mqtt_packet packet;
    sk_mqtt_request(connection, &packet);
    const sk_mqtt_connect *connect = &packet.connect;
    sk_buffer will = {0};
    if (connect->has_will && !connection->will_refused) {
        sk_mqtt_message message = sk_mqtt_message_of(connection, &connect->will);
        if (connect->will.expires) message.expires_ms = (uint64_t)connect->will.expiry_s * 1000 + 1;
        sk_mqtt_message_write(&will, &message);
    }
    sk_mqtt_session session = sk_mqtt_session_for(connection);
    session.expiry_s = connection->expiry_s;
    session.will_delay_s = connect->will_delay_s;
    session.will = sk_buffer_slice(&will);
    sk_buffer_clear(&broker->encoded);
    sk_mqtt_session_write(&broker->encoded, &session);
    sk_buffer_deinit(&will);
    uint64_t flags = (connect->clean_start ? SK_MQTT_CONNECT_CLEAN : 0u) | (force ? SK_MQTT_CONNECT_FORCE : 0u);
    if (succession == SK_MQTT_INHERITS && session.has_name) flags |= SK_MQTT_CONNECT_INHERIT;
    flags |= sk_mqtt_added_dating(connection);
    sk_mqtt_log_add(broker, SK_MQTT_RECORD(STEP_CONNECT, .generation = generation, .flags = flags,
                                           .name = connection->id, .bytes = sk_buffer_slice(&broker->encoded)));
    sk_mqtt_wait(&broker->log, (sk_mqtt_waiter){connection, .then = SK_MQTT_THEN_CONNECTED});
    connection->contended = generation;
    wait_as(connection, SK_MQTT_CONNECTING);
}

// Whether the owner's node could hear that it should leave.
static bool owner_listens(const sk_broker *broker, uint64_t attachment)
{
    const sk_mqtt_peer *peer = sk_mqtt_peer_find(broker, attachment);
    return peer ? sk_peer_linked(broker->members, peer->node) : attachment == broker->attachment.id;
}

// Asks the session's owner to leave. If that is on this node, it has been closed already, and its end is on its way to
// the log.
static void ask_for_session(sk_mqtt_connection *connection)
{
    sk_broker *broker = connection->broker;
    sk_mqtt_session session;
    sk_mqtt_session_get(broker->keyspace, connection->id, &session);
    bool listens = session.attachment && owner_listens(broker, session.attachment);
    if (listens && (session.attachment == broker->attachment.id || session.generation == connection->contended)) {
        connection->contended = session.generation;
        wait_as(connection, SK_MQTT_CONTENDING);
    } else {
        log_connect(connection, session.generation, session.attachment && !listens);
    }
}

static void contend(sk_mqtt_connection *connection)
{
    sk_broker *broker = connection->broker;
    sk_mqtt_session session;
    sk_mqtt_session_get(broker->keyspace, connection->id, &session);
    // This node's own end waits for the connection's last messages, and is sure to come.
    sk_ns force_at = session.attachment == broker->attachment.id
                         ? connection->since + broker->env->config.request_timeout
                         : connection->since + broker->env->config.request_timeout / 8;
    if (!session.attachment || session.generation != connection->contended) ask_for_session(connection);
    else if (broker->env->now >= force_at) log_connect(connection, session.generation, true);
    else broker->connections.waiting_at = sk_earlier(broker->connections.waiting_at, force_at);
}

void sk_mqtt_connect_claimed(sk_mqtt_connection *connection)
{
    if (connection->phase != SK_MQTT_CLAIMING) return;
    if (sk_mqtt_get(connection->broker->keyspace, SK_MQTT_NAME(SESSION, connection->id), &(sk_value){0}))
        ask_for_session(connection);
    else accept_connection(connection, false);
}

static void claim(sk_mqtt_connection *connection)
{
    sk_broker *broker = connection->broker;
    connection->claim = sk_broker_stamp(broker);
    wait_as(connection, SK_MQTT_CLAIMING);
    if ((connection->assigned && !connection->credential) || sk_broker_is_alone(broker)) {
        sk_mqtt_connect_claimed(connection);
        return;
    }
    sk_buffer_clear(&broker->encoded);
    sk_mqtt_claim_write(&broker->encoded, connection);
    sk_mqtt_batch *batch =
        sk_mqtt_direct_add(broker, SK_MQTT_RECORD(DIRECT_CLAIM, .stamp = connection->claim, .name = connection->id,
                                                  .bytes = sk_buffer_slice(&broker->encoded)));
    batch->reliable = batch->needs_read = true;
    sk_mqtt_wait(&broker->direct, (sk_mqtt_waiter){connection, .then = SK_MQTT_THEN_CLAIMED});
}

static void load_session(sk_mqtt_connection *connection, const sk_mqtt_session *session)
{
    const sk_keyspace *keyspace = connection->broker->keyspace;
    // A session that is resumed for the last time has its subscriptions in the table all the same.
    connection->stored |= session->resumed;
    for (sk_mqtt_scan scan = sk_mqtt_filters_of(keyspace, session->number); sk_mqtt_scan_next(&scan);) {
        bool shared = scan.name.size > 7 && !memcmp(scan.name.data, "$share/", 7);
        if (!shared) sk_mqtt_subscriber_put(connection, scan.name, sk_mqtt_value_number(&scan.value));
    }
    for (sk_mqtt_scan scan = sk_mqtt_rows(keyspace, SK_MQTT_KEY1(UNRELEASED, session->number), 1);
         sk_mqtt_scan_next(&scan);)
        sk_mqtt_unreleased_add(connection, (uint16_t)scan.number);
    sk_mqtt_added_resume(connection, session);
    sk_mqtt_sender_load(connection, session);
    sk_client_memory_count(connection->client);
}

void sk_mqtt_connect_logged(sk_mqtt_connection *connection)
{
    sk_broker *broker = connection->broker;
    sk_mqtt_session session;
    bool won = sk_mqtt_session_get(broker->keyspace, connection->id, &session) &&
               session.attachment == broker->attachment.id && session.token == connection->token;
    if (won) connection->generation = session.generation;
    if (connection->phase == SK_MQTT_CLOSED) {
        sk_mqtt_connect_end(connection);
    } else if (connection->phase == SK_MQTT_OPEN) { // it needed a row for a shared subscription
        if (won) sk_mqtt_subscribe_log(connection);
        else sk_mqtt_displace(connection, session.address);
    } else if (won) {
        connection->loaded = true;
        accept_connection(connection, session.resumed);
        load_session(connection, &session);
    } else if (connection->won) { // and lost at once. Another CONNECT would bring its will a second time
        sk_mqtt_displace(connection, session.address);
    } else {
        ask_for_session(connection);
    }
    connection->loaded |= connection->phase == SK_MQTT_OPEN;
}

// ---- Logging in ----

static void end_login(sk_mqtt_connection *connection)
{
    if (connection->login) sk_login_end(connection->login);
    sk_free(connection->login);
    connection->login = NULL;
}

// False: its password is still being checked.
static bool find_user(sk_mqtt_connection *connection, const sk_mqtt_connect *connect, uint32_t *user)
{
    sk_broker *broker = connection->broker;
    sk_client *client = connection->client;
    enum sk_mqtt_verdict verdict =
        broker->hooks.log_in ? broker->hooks.log_in(broker->hooks.owner, connection, connect, user) : SK_MQTT_NOT_MINE;
    if (verdict != SK_MQTT_NOT_MINE) {
        end_login(connection);
        return verdict == SK_MQTT_DECIDED;
    }
    if (!connection->login &&
        sk_admission_checks_password(client, connect->user, sk_mqtt_connector_uses_name(connection, connect))) {
        connection->login = sk_alloc_zeroed(sizeof *connection->login);
        sk_login_begin(connection->login, broker->access, client, connect->user, connect->password);
    }
    if (connection->login && !connection->login->done) return false;
    *user = sk_admission_user(client, connection->login ? sk_login_user(connection->login) : SK_USER_ANONYMOUS);
    if (broker->hooks.check_id && broker->hooks.check_id(broker->hooks.owner, connection, user) == SK_MQTT_UNDECIDED)
        return false;
    end_login(connection);
    return true;
}

static void refuse_login(sk_mqtt_connection *connection, sk_slice name)
{
    const char *why = name.size ? "wrong user or password" : "it must log in";
    sk_mqtt_refused(connection, SK_MQTT_ACT_LOGIN, name, why);
    sk_mqtt_close(connection, SK_MQTT_NOT_AUTHORIZED, NULL);
}

// As in Mosquitto, it gets in all the same: firmware often names a will that nobody has thought of.
static void judge_will(sk_mqtt_connection *connection, sk_mqtt_connect *connect)
{
    if (!connect->has_will || sk_mqtt_may_publish(connection, connect->will.topic)) return;
    sk_mqtt_refused(connection, SK_MQTT_ACT_WILL, connect->will.topic, "it may not write this topic");
    connection->will_refused = true;
    connect->has_will = false;
}

// A CONNECT costs entries if it has a session or a presence. True: it is looked at again when it is its turn.
static bool is_slowed(sk_mqtt_connection *connection)
{
    sk_broker *broker = connection->broker;
    sk_slice account = sk_mqtt_account_of(connection);
    sk_ns delay = sk_mqtt_account_delay(broker, account);
    if (delay) broker->connections.waiting_at = sk_earlier(broker->connections.waiting_at, broker->env->now + delay);
    else sk_mqtt_account_writes(broker, account, (sk_slice){0});
    return delay;
}

// True: it is closed.
static bool lacks_place(const sk_mqtt_connection *connection)
{
    sk_client *client = connection->client;
    return sk_client_lacks_place(client, (sk_applicant){.user = client->caller.user,
                                                        .credential = client->credential.kind,
                                                        .is_device = connection->credential != 0,
                                                        .replaces = sk_mqtt_find(connection->broker, connection->id)});
}

static void admit(sk_mqtt_connection *connection)
{
    sk_broker *broker = connection->broker;
    if (!sk_mqtt_budget_admits_session(broker)) return;
    sk_mqtt_packet packet;
    sk_mqtt_request(connection, &packet);
    const sk_mqtt_connect *connect = &packet.connect;
    uint32_t user = 0;
    if (connection->references > 1) return; // it waits for a read or an entry
    sk_ns until = connection->since + takeover_patience(broker);
    // A device's user name will be its id.
    if (awaits_input(broker, sk_mqtt_find(broker, connection->id), until) ||
        (connect->user.size && awaits_input(broker, sk_mqtt_find(broker, connect->user), until)) ||
        !find_user(connection, connect, &user))
        return;
    if (!user) {
        refuse_login(connection, connect->user);
        return;
    }
    sk_mqtt_admitted(connection, user);
    if (lacks_place(connection)) return;
    if (!sk_mqtt_succession_of(connection)) {
        if (!sk_mqtt_awaits_read(connection)) sk_mqtt_refuse_id(connection);
        return;
    }
    judge_will(connection, &packet.connect);
    bool has_row = sk_mqtt_get(broker->keyspace, SK_MQTT_NAME(SESSION, connection->id), &(sk_value){0});
    bool needs_row = connection->stored || connect->has_will;
    if (broker->attachment.id && needs_row && !sk_mqtt_connect_has_room(connection, connect, has_row)) {
        sk_mqtt_close(connection, SK_MQTT_QUOTA_EXCEEDED, "sessions take a quarter of the default space's memory-max");
        return;
    }
    if (broker->attachment.id && (needs_row || connection->credential) && is_slowed(connection)) return;
    sk_mqtt_connection *earlier = sk_mqtt_find(broker, connection->id);
    if (earlier) sk_mqtt_displace(earlier, sk_slice_text(connection->client->address));
    sk_mqtt_enter(connection);
    if (!broker->attachment.id) {
        sk_mqtt_reap(broker); // the earlier one's will comes first
        sk_mqtt_cut_off_begin(connection, connect);
        accept_connection(connection, false);
    } else if (needs_row || has_row) {
        ask_for_session(connection);
    } else {
        claim(connection);
    }
}

// A raised level cannot be lowered again, so only a client with a valid login may ask for it.
static void ask_for_level(sk_mqtt_connection *connection)
{
    sk_mqtt_packet packet;
    sk_mqtt_request(connection, &packet);
    uint32_t user = 0;
    if (!find_user(connection, &packet.connect, &user)) return;
    if (user) connection->broker->level_wanted = connection->broker->changed = true;
    else refuse_login(connection, packet.connect.user);
}

void sk_mqtt_connects_turn(sk_broker *broker, bool ready, const char *refusal)
{
    broker->connections.waiting_at = SK_NEVER;
    sk_list due;
    sk_list_init(&due);
    if (sk_list_empty(&broker->connections.waiting)) return;
    // One may close another, so each is moved back before it is looked at.
    sk_list_push_back(&broker->connections.waiting, &due);
    sk_list_remove(&broker->connections.waiting);
    while (!sk_list_empty(&due)) {
        sk_mqtt_connection *connection = SK_CONTAINER(due.next, sk_mqtt_connection, waiting);
        sk_list_remove(&connection->waiting);
        sk_list_push_back(&broker->connections.waiting, &connection->waiting);
        sk_ns give_up_at = connection->since + 3 * broker->env->config.request_timeout / 2;
        bool alone = (refusal || broker->env->now >= give_up_at) && sk_mqtt_serves_cut_off(broker);
        if (connection->phase == SK_MQTT_OPEN) yield(connection);
        else if (connection->phase == SK_MQTT_CONTENDING) contend(connection);
        else if (alone) admit(connection);
        else if (ready && (!connection->login || connection->login->done)) admit(connection);
        else if (!refusal && broker->env->level < SK_LEVEL_3 && !broker->level_wanted) ask_for_level(connection);
        else if (!ready && (refusal || broker->env->now >= give_up_at))
            sk_mqtt_close(connection, SK_MQTT_SERVER_UNAVAILABLE, refusal ? refusal : "this node has no leader");
        else if (!ready) broker->connections.waiting_at = sk_earlier(broker->connections.waiting_at, give_up_at);
        if (connection->phase == SK_MQTT_CONTENDING)
            broker->connections.waiting_at =
                sk_earlier(broker->connections.waiting_at, broker->env->now + broker->env->config.request_timeout / 8);
    }
}

// ---- The end ----

void sk_mqtt_on_disconnect(sk_mqtt_connection *connection, const sk_mqtt_packet *packet)
{
    uint32_t expiry_s = sk_mqtt_property_number(packet->properties, SK_MQTT_SESSION_EXPIRY, connection->expiry_s);
    if (expiry_s && !connection->expiry_s) {
        sk_mqtt_close(connection, SK_MQTT_PROTOCOL_ERROR, "it sets a session expiry that CONNECT did not have");
        return;
    }
    connection->expiry_s = sk_mqtt_expiry_granted(connection, expiry_s);
    if (connection->cut_off && !connection->expiry_s) sk_mqtt_added_remove_all(connection);
    connection->clean_disconnect = packet->reason == SK_MQTT_SUCCESS;
    sk_mqtt_close(connection, SK_MQTT_SUCCESS, NULL);
}

void sk_mqtt_connect_end(sk_mqtt_connection *connection)
{
    sk_broker *broker = connection->broker;
    if (!connection->generation || !broker->attachment.id) return;
    // Otherwise it is closed but not reaped yet, or its will would overtake its last messages.
    if (!sk_list_empty(&connection->waiting)) return;
    if (sk_mqtt_lane_of(connection) == &broker->direct) {
        sk_mqtt_wait(&broker->direct, (sk_mqtt_waiter){connection, .then = SK_MQTT_THEN_END});
        return;
    }
    if (connection->loaded && (connection->stored || connection->sender.sent))
        sk_mqtt_log_progress(connection, SK_MQTT_PROGRESS_LAST);
    uint64_t clean = connection->clean_disconnect;
    if (!clean && connection->will_refused) clean = broker->env->level >= SK_LEVEL_6 ? SK_MQTT_WILL_WITHHELD : 1;
    sk_mqtt_log_as(broker, connection,
                   SK_MQTT_RECORD(STEP_END, .clean_disconnect = clean, .expiry_s = connection->expiry_s));
    connection->generation = 0;
}

void sk_mqtt_reap(sk_broker *broker)
{
    while (!sk_list_empty(&broker->connections.closed)) {
        sk_mqtt_connection *connection = SK_CONTAINER(broker->connections.closed.next, sk_mqtt_connection, waiting);
        sk_list_remove(&connection->waiting);
        sk_list_remove(&connection->link);
        end_login(connection);
        sk_mqtt_request_end(connection);
        sk_mqtt_subscriber_remove_all(connection);
        sk_mqtt_connect_end(connection);
        if (connection->cut_off) sk_mqtt_cut_off_end(connection);
        sk_mqtt_connection_release(connection);
    }
}

void sk_mqtt_close_all(sk_broker *broker, sk_mqtt_reason reason, bool waiting_too)
{
    for (sk_list *at = broker->connections.all.next; at != &broker->connections.all; at = at->next) {
        sk_mqtt_connection *connection = SK_CONTAINER(at, sk_mqtt_connection, link);
        if (waiting_too || connection->phase > SK_MQTT_ADMITTING)
            sk_mqtt_close(connection, connection->phase == SK_MQTT_OPEN ? reason : SK_MQTT_SERVER_UNAVAILABLE, NULL);
    }
}

static sk_ns oldest_sent_at(const sk_mqtt_lane *lane)
{
    const sk_mqtt_batch *first = sk_list_empty(&lane->batches) ? NULL : sk_mqtt_batch_of(lane->batches.next);
    return first && first->sealed ? first->sent_at : SK_NEVER;
}

// Entries and reads have no time limit, and take any time on a node that keeps applying but stays far behind its
// leader. A CONNECT that is not admitted yet may wait for a read too, or for room in the log lane. If the leader itself
// is slow, no other node would do better.
static bool waits_in_vain(const sk_mqtt_connection *connection, sk_ns now)
{
    const sk_broker *broker = connection->broker;
    if (sk_space_leads(broker->home)) return false;
    sk_ns since = connection->phase == SK_MQTT_ADMITTING
                      ? sk_earlier(oldest_sent_at(&broker->log), oldest_sent_at(&broker->direct))
                      : connection->since;
    return since < now && now - since >= lag_max && now - since >= 2 * broker->env->config.request_timeout;
}

// Returns when to look at it again.
static sk_ns look_at(sk_mqtt_connection *connection, sk_ns now)
{
    sk_client *client = connection->client;
    if (connection->phase == SK_MQTT_NEW) {
        sk_ns close_at = client->opened + sk_mqtt_connect_timeout(connection);
        if (now < close_at) return sk_earlier(close_at, now + lag_max); // its CONNECT may come meanwhile
        sk_mqtt_close(connection, SK_MQTT_SUCCESS, NULL);
        return SK_NEVER;
    }
    if (connection->phase != SK_MQTT_OPEN) {
        if (waits_in_vain(connection, now))
            sk_mqtt_close(connection, SK_MQTT_SERVER_UNAVAILABLE, "this node is too far behind its leader");
        return now + SK_S;
    }
    if (sk_mqtt_cut_off_is_ending(connection)) {
        sk_mqtt_cut_off_close_if_answered(connection);
        return now;
    }
    if (now >= client->active + SK_MQTT_IDLE_AFTER) {
        sk_mqtt_sender_shrink(&connection->sender);
        sk_mqtt_inbound_shrink(connection);
        if (!client->out.size && !client->draining) sk_buffer_deinit(&client->out);
        sk_client_memory_count(client);
    }
    sk_ns limit = (sk_ns)connection->keep_alive_s * 1500 * SK_MS;
    sk_ns at = !limit ? SK_NEVER : (client->stalled ? now : client->active) + limit;
    if (now >= at) sk_mqtt_close(connection, SK_MQTT_KEEP_ALIVE_TIMEOUT, "it has been silent");
    sk_ns idle_at = client->active + SK_MQTT_IDLE_AFTER;
    // Buffers can wait a little. Else a site whose devices report in turn would sweep without a rest.
    return now < idle_at ? sk_earlier(at, idle_at < now + SK_S ? now + SK_S : idle_at) : at;
}

// One pass over all connections serves all deadlines of a quarter of a second.
void sk_mqtt_sweep(sk_broker *broker)
{
    sk_ns now = broker->env->now, next = SK_NEVER;
    if (now < broker->connections.sweep_at) return;
    for (sk_list *at = broker->connections.all.next; at != &broker->connections.all; at = at->next) {
        sk_mqtt_connection *connection = SK_CONTAINER(at, sk_mqtt_connection, link);
        if (connection->client) next = sk_earlier(next, look_at(connection, now));
    }
    broker->connections.sweep_at = next < now + sweep_pause ? now + sweep_pause : next;
}
