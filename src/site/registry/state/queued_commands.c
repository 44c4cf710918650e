#include "site/registry/state/queued_commands.h"

#include <endian.h>
#include <inttypes.h>
#include "base/hash.h"
#include "base/text.h"
#include "base/words.h"
#include "mqtt/topic.h"
#include "site/broker/state/publish.h"
#include "site/broker/state/readers.h"
#include "site/registry/state/entity_readings.h"
#include "site/registry/state/gateway.h"

typedef struct dropping {
    sk_keyspace *keyspace;
    sk_mqtt_change change;
    sk_tree switches; // command topic -> its device, or nothing if several have it
    sk_tree lines;    // stamp, topic -> the line of a dropped message
    sk_tree places;   // a line's hash -> its key in `lines`
} dropping;

// ---- Who may carry a message out ----

enum { CLIENTS = 2 }; // of a device: its own, and its gateway

typedef struct addressees {
    bool is_command; // if it is not, it may also be a reading that a script has brought
    bool is_anybody;
    uint64_t sessions[CLIENTS]; // 0: none
} addressees;

static void find_switches(dropping *job)
{
    sk_entity entity;
    sk_value other;
    for (sk_slice id = {0}; sk_device_row_after(job->keyspace, SK_DEVICE_KEY(RECORD, id), &id, NULL);) {
        for (sk_slice key = {0}; sk_entity_after(job->keyspace, id, &key, &entity);) {
            sk_slice topic = entity.fields[SK_ENTITY_COMMAND];
            if (!topic.size) continue;
            bool is_shared = sk_tree_get(&job->switches, topic, &other) && !sk_slice_equal(other.bytes, id);
            sk_tree_put(&job->switches, topic, (sk_value){.bytes = is_shared ? sk_slice_text("") : id});
        }
    }
}

static bool is_desired_state(sk_slice topic)
{
    return sk_mqtt_matches(sk_slice_text(SK_DEVICE_TOPICS "+/desired"), topic) ||
           sk_mqtt_matches(sk_slice_text(SK_DEVICE_TOPICS "+/delta"), topic);
}

// A rule sends its events by MQTT PUBLISH, as a person may send a command, so only the payload tells them apart.
// They must stay: a restored alarm is not published again before its next reading, and a siren may wait for it.
static bool is_event(const sk_mqtt_message *message)
{
    return !message->publisher && sk_text_begins(message->payload, sk_slice_text("{\"rule\":"));
}

static bool find_owner(const sk_keyspace *keyspace, sk_slice topic, sk_slice *id)
{
    return sk_device_owner_of(topic, false, id) && sk_device_is_word(*id) &&
           sk_device_get(keyspace, *id, &(sk_device){0});
}

// For a device's own topic. What the registry itself reads or writes is no command, whatever its levels say.
static bool is_command(const sk_keyspace *keyspace, const sk_mqtt_message *message)
{
    sk_slice topic = message->topic;
    return sk_topic_names_command(topic) && !sk_devices_want(keyspace, topic) &&
           !sk_device_row_from(keyspace, SK_DEVICE_GROUP(FEED, topic), &(sk_slice){0}, NULL) &&
           !sk_devices_report(keyspace, topic, message->publisher);
}

// The number of the client's stored session, if that subscribes to the topic. Otherwise 0.
static uint64_t listener(const sk_keyspace *keyspace, sk_slice client, sk_slice topic)
{
    sk_mqtt_session session;
    sk_slice group, filter;
    if (!client.size || !sk_mqtt_session_get(keyspace, client, &session)) return 0;
    for (sk_mqtt_scan row = sk_mqtt_filters_of(keyspace, session.number); sk_mqtt_scan_next(&row);) {
        if (sk_mqtt_subscription_split(row.name, &group, &filter) && sk_mqtt_matches(filter, topic))
            return session.number;
    }
    return 0;
}

static addressees addressees_of(const dropping *job, const sk_mqtt_message *message)
{
    const sk_keyspace *keyspace = job->keyspace;
    sk_slice topic = message->topic, clients[CLIENTS] = {0};
    sk_value owner;
    sk_device device;
    bool is_switch = sk_tree_get(&job->switches, topic, &owner), is_own = false;
    if (is_desired_state(topic)) return (addressees){.is_command = true, .is_anybody = true};
    if (!is_switch && !find_owner(keyspace, topic, &owner.bytes)) owner.bytes = (sk_slice){0};
    if (owner.bytes.size && sk_device_get(keyspace, owner.bytes, &device)) {
        clients[0] = owner.bytes;
        clients[1] = sk_gateway_of(keyspace, owner.bytes, &device);
        is_own = message->publisher == sk_mqtt_publisher(clients[0]);
    }
    if (!is_switch && (is_own || is_event(message))) return (addressees){0};
    addressees to = {.sessions = {listener(keyspace, clients[0], topic), listener(keyspace, clients[1], topic)}};
    if (is_switch) {
        // Any client may work a switch. Only a report on its command topic shows which one does.
        is_own |= clients[1].size && message->publisher == sk_mqtt_publisher(clients[1]);
        to.is_command = to.is_anybody = !is_own;
    } else {
        to.is_command = owner.bytes.size && is_command(keyspace, message);
        to.is_anybody = to.is_command && !to.sessions[0] && !to.sessions[1];
    }
    return to;
}

static bool is_addressee(const addressees *to, uint64_t session)
{
    return to->is_anybody || session == to->sessions[0] || session == to->sessions[1];
}

// ---- Dropping ----

// A shared subscription has its own copy of a message, and nobody must send a dose twice. The later place is kept.
static void list_once(dropping *job, sk_slice key, sk_slice line)
{
    uint64_t number = sk_hash64(0, line.data, line.size);
    sk_slice hash = sk_slice_make(&number, sizeof number);
    sk_value place;
    if (sk_tree_get(&job->places, hash, &place)) {
        if (sk_slice_compare(place.bytes, key) >= 0) return;
        sk_tree_remove(&job->lines, place.bytes);
    }
    sk_tree_put(&job->places, hash, (sk_value){.bytes = key});
    sk_tree_put(&job->lines, key, (sk_value){.bytes = line});
}

static void note(dropping *job, sk_mqtt_stamp stamp, const sk_mqtt_message *message)
{
    uint64_t now_ms = job->keyspace->clock_ms, order[] = {htobe64(stamp.sequence), htobe64(stamp.tick)};
    if (is_desired_state(message->topic) || (message->expires_ms && message->expires_ms <= now_ms)) return;
    sk_buffer key = {0}, line = {0};
    sk_buffer_append(&key, order, sizeof order);
    sk_buffer_append_slice(&key, message->topic);
    sk_buffer_append_text(&line, "MQTT PUBLISH ");
    sk_text_append_quoted(&line, message->topic);
    sk_buffer_append_byte(&line, ' ');
    sk_text_append_quoted(&line, message->payload);
    sk_buffer_printf(&line, " QOS %u%s", message->qos, message->retain ? " RETAIN" : "");
    if (message->expires_ms) sk_buffer_printf(&line, " EX %" PRIu64, (message->expires_ms - now_ms + 999) / 1000);
    sk_buffer_append_byte(&line, '\n');
    list_once(job, sk_buffer_slice(&key), sk_buffer_slice(&line));
    sk_buffer_deinit(&key);
    sk_buffer_deinit(&line);
}

static bool is_held_by(const sk_keyspace *keyspace, uint64_t queue, const addressees *to)
{
    for (size_t i = 0; i < CLIENTS; i++) {
        if (to->sessions[i] && sk_mqtt_get(keyspace, SK_MQTT_KEY2(HOLDER, queue, to->sessions[i]), &(sk_value){0}))
            return true;
    }
    return false;
}

// A queue lists what its readers have acknowledged until it is trimmed.
static bool has_yet_to_get(const sk_keyspace *keyspace, uint64_t session, uint64_t sequence)
{
    sk_value progress;
    return sk_mqtt_get(keyspace, SK_MQTT_KEY1(PROGRESS, session), &progress) && progress.meta < sequence;
}

// Of the subscription by which the session holds the queue.
static sk_mqtt_options options_for(const sk_keyspace *keyspace, uint64_t session, uint64_t queue, bool *is_group)
{
    for (sk_mqtt_scan filter = sk_mqtt_filters_of(keyspace, session); sk_mqtt_scan_next(&filter);) {
        if (filter.value.meta != queue) continue;
        *is_group = sk_text_begins(filter.name, sk_slice_text("$share/"));
        return sk_mqtt_value_number(&filter.value);
    }
    return 0;
}

// The queue is about to lose the message, so its other holders get that in their own. A group's members stand in for
// each other, so only one gets it, and only a program, and no command. True: an addressee was waiting for it.
static bool keep_for_others(dropping *job, const addressees *to, uint64_t queue, uint64_t sequence, sk_slice message)
{
    const sk_keyspace *keyspace = job->keyspace;
    uint64_t session = 0;
    bool was_awaited = has_yet_to_get(keyspace, queue, sequence), is_group = false; // if it is a session's own
    for (sk_mqtt_scan holder; sk_mqtt_first(&holder, keyspace, SK_MQTT_KEY2(HOLDER, queue, session + 1), 1);) {
        session = holder.number;
        sk_mqtt_options options = options_for(keyspace, session, queue, &is_group);
        if (!is_group && (holder.value.meta >= sequence || !has_yet_to_get(keyspace, session, sequence))) continue;
        if (is_addressee(to, session)) {
            was_awaited = true;
        } else if (!is_group) {
            sk_mqtt_list(&job->change, session, sequence, options);
        } else if (!to->is_command && (options & SK_MQTT_OPTION_QOS) &&
                   !sk_device_get(keyspace, holder.value.bytes, &(sk_device){0}) &&
                   sk_mqtt_client_may_read(keyspace, holder.value.bytes, message)) {
            sk_mqtt_enqueue_own(&job->change, session, options, message);
            return true;
        }
    }
    return was_awaited;
}

static void drop_listed(dropping *job, uint64_t queue, uint64_t sequence, const sk_value *listed, sk_buffer *copy)
{
    const sk_keyspace *keyspace = job->keyspace;
    sk_value stored;
    sk_mqtt_message message;
    if (!sk_mqtt_get(keyspace, SK_MQTT_KEY1(MESSAGE, sequence), &stored)) return;
    sk_buffer_set(copy, stored.bytes);
    if (!sk_mqtt_message_read(sk_buffer_slice(copy), &message)) return;
    addressees to = addressees_of(job, &message);
    bool may_return = listed->meta && is_held_by(keyspace, listed->meta, &to); // to its group, from another member
    if (is_addressee(&to, queue) || is_held_by(keyspace, queue, &to) || (may_return && to.is_command)) {
        if (keep_for_others(job, &to, queue, sequence, sk_buffer_slice(copy)))
            note(job, (sk_mqtt_stamp){sequence, 0}, &message);
        sk_mqtt_unlist(&job->change, queue, sequence);
    } else if (may_return) {
        sk_mqtt_put_number(&job->change, SK_MQTT_KEY2(LISTED, queue, sequence), sk_mqtt_value_number(listed), 0);
    }
}

static void drop_queued(dropping *job)
{
    sk_buffer copy = {0};
    uint64_t queue = 0, sequence = 0;
    for (sk_mqtt_scan row; sk_mqtt_first(&row, job->keyspace, SK_MQTT_KEY2(LISTED, queue, sequence + 1), 0) &&
                           row.name.size == 2 * sizeof queue;) {
        queue = row.number;
        sequence = sk_mqtt_key_number(row.name.data + sizeof queue);
        drop_listed(job, queue, sequence, &row.value, &copy);
    }
    sk_buffer_deinit(&copy);
}

// A switch would take even its own retained report for a command, once it subscribes again.
static void drop_retained(dropping *job)
{
    sk_slice topic;
    sk_mqtt_retained one;
    for (uint64_t i = 0; sk_tree_at(&job->switches, i, &topic, &(sk_value){0}); i++) {
        if (!sk_mqtt_retained_get(job->keyspace, NULL, topic, &one)) continue;
        note(job, one.stamp, &one.message);
        sk_mqtt_retained_remove(&job->change, topic);
    }
}

void sk_queued_commands_drop(sk_keyspace *keyspace, bool is_fresh, sk_buffer *lines)
{
    if (!sk_mqtt_table(keyspace)->count) return;
    sk_tree_garbage garbage = {0};
    dropping job = {.keyspace = keyspace};
    sk_tree_init(&job.switches, &garbage);
    sk_tree_init(&job.lines, &garbage);
    sk_tree_init(&job.places, &garbage);
    find_switches(&job);
    sk_mqtt_change_begin(&job.change, keyspace);
    drop_queued(&job);
    if (!is_fresh) drop_retained(&job);
    sk_mqtt_change_end(&job.change);
    sk_value line;
    for (uint64_t i = 0; lines && sk_tree_at(&job.lines, i, &(sk_slice){0}, &line); i++)
        sk_buffer_append_slice(lines, line.bytes);
    sk_tree_drop(&job.switches);
    sk_tree_drop(&job.lines);
    sk_tree_drop(&job.places);
    sk_tree_garbage_deinit(&garbage);
}
