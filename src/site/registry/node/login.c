#include "site/registry/node/login.h"

#include <stdio.h>
#include "base/alloc.h"
#include "base/hash.h"
#include "base/level.h"
#include "base/words.h"
#include "crypto/sha256.h"
#include "node/client/admission.h"
#include "node/client/credential.h"
#include "site/broker/node/connection.h"
#include "site/broker/node/lanes.h"
#include "site/broker/node/owner.h"
#include "site/broker/node/refusal.h"
#include "site/registry/node/invitation.h"
#include "site/registry/node/kept.h"
#include "site/registry/state/apply.h"
#include "site/registry/state/entities.h"
#include "site/registry/state/gateway.h"
#include "site/registry/state/newcomer.h"
#include "site/registry/state/unheard.h"

// Changes with anything that a login depends on. Never 0.
static uint64_t credential_of(const sk_device *device)
{
    const enum sk_device_field fields[] = {SK_DEVICE_USER, SK_DEVICE_SHA256, SK_DEVICE_CERTIFICATE, SK_DEVICE_DISABLED};
    uint64_t hash = 0;
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++)
        hash = sk_hash64(hash + i, device->fields[fields[i]].data, device->fields[fields[i]].size);
    return hash | 1;
}

static void append_hash(sk_buffer *out, sk_slice secret)
{
    uint8_t digest[SK_SHA256_SIZE];
    sk_sha256(secret, digest);
    sk_text_append_hex(out, digest, sizeof digest);
}

// The time that comparing takes tells about the hash at most, which does not help to find the secret.
static bool knows_secret(const sk_device *device, sk_slice password)
{
    sk_buffer hash = {0};
    append_hash(&hash, password);
    bool knows = sk_slice_equal(sk_buffer_slice(&hash), device->fields[SK_DEVICE_SHA256]);
    sk_buffer_deinit(&hash);
    return knows;
}

static enum sk_mqtt_verdict refuse(sk_devices *devices, sk_mqtt_connection *connection, sk_slice id, const char *why)
{
    if (sk_mqtt_awaits_read(connection)) return SK_MQTT_UNDECIDED;
    sk_mqtt_refused(connection, SK_MQTT_ACT_DEVICE, id, why);
    devices->refusals++;
    return SK_MQTT_DECIDED;
}

static bool may_publish_readings(const sk_mqtt_connection *connection, uint32_t user)
{
    const sk_broker *broker = connection->broker;
    sk_slice id = connection->id;
    sk_topic_caller caller = {.user = sk_user_by_id(&broker->access->users->table, user), .client_id = id};
    caller.name = sk_admission_name_as(connection->client, caller.user, user);
    sk_entity entity;
    for (sk_slice key = {0}; sk_entity_after(broker->keyspace, id, &key, &entity);) {
        for (sk_slice topic; sk_entity_next(&entity.items, SK_ENTITY_FEED, &topic, &(sk_slice){0});) {
            if (sk_topics_allow(&caller, SK_TOPIC_WRITE, topic)) return true;
        }
    }
    return false;
}

// The client may be the device itself, with the login that it had before it was added. That costs one entry a device.
// The alarm then suggests taking the device's secret away, so a stranger must not be able to raise it.
enum sk_mqtt_verdict sk_device_check_id(sk_devices *devices, sk_mqtt_connection *connection, uint32_t *user)
{
    sk_broker *broker = devices->broker;
    sk_slice id = connection->id;
    sk_device device;
    sk_unheard unheard;
    if (!sk_device_last_known(devices, id, &device) || !sk_device_has_login(&device)) return SK_MQTT_NOT_MINE;
    enum sk_mqtt_verdict verdict = refuse(devices, connection, id, "only the device itself may use this client id");
    if (verdict == SK_MQTT_DECIDED && broker->attachment.id && sk_unheard_get(broker->keyspace, id, &unheard) &&
        !unheard.was_refused && !sk_mqtt_lane_is_full(broker, &broker->log) && may_publish_readings(connection, *user))
        sk_mqtt_log_add(broker, SK_MQTT_RECORD(STEP_PRESENCE, .notice = SK_DEVICE_REFUSED, .name = id));
    *user = 0;
    return verdict;
}

static enum sk_mqtt_verdict accept_device(sk_devices *devices, sk_mqtt_connection *connection, sk_slice id,
                                          const sk_device *device, uint32_t *user)
{
    sk_slice name = device->fields[SK_DEVICE_USER];
    const sk_user *lender = name.size ? sk_user_by_name(&devices->broker->access->users->table, name) : NULL;
    if (device->fields[SK_DEVICE_DISABLED].size) return refuse(devices, connection, id, "it is disabled");
    if (name.size && !(lender && lender->on)) return refuse(devices, connection, id, "its USER is missing or off");
    sk_free((void *)(uintptr_t)connection->id.data); // NOLINT(performance-no-int-to-ptr)
    connection->id = sk_slice_make(memcpy(sk_alloc(id.size), id.data, id.size), id.size);
    connection->publisher = sk_mqtt_publisher(id);
    connection->credential = credential_of(device);
    *user = lender ? lender->id : SK_USER_DEVICE;
    devices->logins++;
    return SK_MQTT_DECIDED;
}

// An id brings rights: a gateway's to the topics of its devices, and a user's name those of rules with %u. And the
// client that has it would be locked out.
static bool is_reserved(const sk_broker *broker, sk_slice id)
{
    return sk_user_by_name(&broker->access->users->table, id) || sk_mqtt_id_is_in_use(broker, id) ||
           sk_gateway_is_via(broker->keyspace, id);
}

// NOT_MINE: the password has no token of an invitation.
static enum sk_mqtt_verdict enrol(sk_devices *devices, sk_mqtt_connection *connection, const sk_mqtt_connect *connect)
{
    sk_broker *broker = devices->broker;
    sk_slice own = connect->password, token;
    sk_invitation invitation;
    if (!own.size || !sk_text_next(&own, ':', &token) || token.size < SK_DEVICE_SECRET_MIN ||
        own.size < SK_DEVICE_SECRET_MIN || !sk_device_is_word(connect->user) || !broker->attachment.id ||
        is_reserved(broker, connect->user))
        return SK_MQTT_NOT_MINE;
    sk_buffer hashes = {0};
    append_hash(&hashes, token);
    bool invited = sk_invitation_get(broker->keyspace, sk_buffer_slice(&hashes), &invitation) &&
                   sk_invitation_stands(&invitation, &broker->access->users->table);
    const char *why = invited && broker->env->level >= SK_LEVEL_6
                          ? sk_newcomer_refusal(broker->keyspace, connect->user, &invitation)
                          : NULL;
    if (invited && !why) {
        append_hash(&hashes, connect->password);
        sk_mqtt_log_add(broker, SK_MQTT_RECORD(STEP_ENROL, .name = connect->user, .bytes = sk_buffer_slice(&hashes)));
        sk_mqtt_wait(&broker->log, (sk_mqtt_waiter){.connection = connection, .then = SK_MQTT_THEN_RESUME});
        connection->enrolled = true;
    }
    sk_buffer_deinit(&hashes);
    if (why) return refuse(devices, connection, connect->user, why);
    return invited ? SK_MQTT_UNDECIDED : SK_MQTT_NOT_MINE;
}

bool sk_device_shows_issued(const sk_client *client)
{
    return client->certified && !client->foreign_authority &&
           sk_text_begins(sk_slice_text(client->certified), sk_slice_text(SK_DEVICE_CERTIFIED_PREFIX));
}

// NOT_MINE: the certificate says nothing about a device.
static enum sk_mqtt_verdict log_in_by_certificate(sk_devices *devices, sk_mqtt_connection *connection, uint32_t *user)
{
    const sk_client *client = connection->client;
    sk_slice id = sk_slice_text(client->certified);
    sk_device device = {0};
    bool is_prefixed = sk_text_take(&id, SK_DEVICE_CERTIFIED_PREFIX);
    if (!sk_admission_knows(client, id)) return SK_MQTT_NOT_MINE;
    sk_device_last_known(devices, id, &device);
    sk_slice accepted = device.fields[SK_DEVICE_CERTIFICATE];
    bool is_pinned = sk_device_is_pinned(&device);
    if (is_pinned ? sk_slice_equal(accepted, sk_admission_fingerprint(client)) : accepted.size && !is_prefixed)
        return accept_device(devices, connection, id, &device, user);
    sk_slice shown = sk_admission_fingerprint(client);
    for (sk_device next = device; sk_device_renewed(&next, &next);) {
        if (!sk_slice_equal(next.fields[SK_DEVICE_CERTIFICATE], shown)) continue;
        enum sk_mqtt_verdict verdict = accept_device(devices, connection, id, &next, user);
        if (*user && devices->broker->attachment.id) // else both stay valid until its next login
            sk_mqtt_log_add(devices->broker,
                            SK_MQTT_RECORD(STEP_PRESENCE, .notice = SK_DEVICE_RENEWED, .name = id, .bytes = shown));
        return verdict;
    }
    if (!is_pinned && !sk_device_shows_issued(client)) return SK_MQTT_NOT_MINE;
    return refuse(devices, connection, id, "its certificate has been revoked or replaced");
}

enum sk_mqtt_verdict sk_device_log_in(sk_devices *devices, sk_mqtt_connection *connection,
                                      const sk_mqtt_connect *connect, uint32_t *user)
{
    sk_broker *broker = devices->broker;
    const sk_client *client = connection->client;
    sk_device device;
    *user = 0;
    if (connection->references > 1) return SK_MQTT_UNDECIDED; // it waits for its entry
    enum sk_mqtt_verdict verdict =
        client->certified ? log_in_by_certificate(devices, connection, user) : SK_MQTT_NOT_MINE;
    if (verdict != SK_MQTT_NOT_MINE) return verdict;
    bool named = sk_device_last_known(devices, connect->user, &device);
    if (named && knows_secret(&device, connect->password)) {
        if (connect->password.size >= SK_DEVICE_SECRET_MIN)
            return accept_device(devices, connection, connect->user, &device, user);
        return refuse(devices, connection, connect->user, "a secret needs 20 characters or more");
    }
    if (connection->enrolled)
        return refuse(devices, connection, connect->user, "the invitation is used up, or the registry is full");
    if (!named) return enrol(devices, connection, connect);
    if (sk_device_has_login(&device) && !sk_user_by_name(&broker->access->users->table, connect->user))
        return refuse(devices, connection, connect->user, "wrong secret");
    return SK_MQTT_NOT_MINE;
}

void sk_device_check_login(sk_devices *devices, sk_slice id)
{
    sk_mqtt_connection *connection = sk_mqtt_find(devices->broker, id);
    sk_device device;
    if (!connection) return;
    sk_device_get(devices->broker->keyspace, id, &device);
    if (connection->credential == (sk_device_has_login(&device) ? credential_of(&device) : 0)) return;
    while (sk_device_renewed(&device, &device)) {
        if (connection->credential == credential_of(&device)) return;
    }
    devices->revocations++;
    char what[SK_DEVICE_WORD_MAX + 48];
    snprintf(what, sizeof what, "the login of device %.*s has changed", (int)id.size, (const char *)id.data);
    sk_credential_end(connection->client, what);
    sk_mqtt_close(connection, SK_MQTT_NOT_AUTHORIZED, "the device's login has changed");
}

bool sk_device_owns(const sk_devices *devices, const sk_mqtt_connection *connection, bool writes, sk_slice topic,
                    sk_slice *owner)
{
    sk_device other;
    return sk_device_owner_of(topic, writes, owner) &&
           (sk_slice_equal(*owner, connection->id) ||
            (sk_device_last_known(devices, *owner, &other) && sk_device_is_behind(&other, connection->id)));
}
