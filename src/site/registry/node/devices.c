#include "site/registry/node/devices.h"

#include <inttypes.h>
#include <stdio.h>
#include "base/hash.h"
#include "base/level.h"
#include "node/client/admission.h"
#include "node/members/wall.h"
#include "site/registry/format/order.h"
#include "site/registry/node/deadlines.h"
#include "site/registry/node/gateways.h"
#include "site/registry/node/kept.h"
#include "site/registry/node/life_signs.h"
#include "site/registry/node/login.h"
#include "site/registry/node/presence.h"
#include "site/registry/node/roll_calls.h"
#include "site/registry/node/visits.h"
#include "site/broker/node/lanes.h"
#include "site/broker/node/owner.h"
#include "node/observe/metric.h"
#include "site/registry/state/apply.h"
#include "site/registry/state/availability.h"
#include "site/registry/state/fahrenheit.h"
#include "site/registry/state/rollout.h"
#include "site/registry/state/twin.h"
#include "site/registry/state/unheard.h"
#include "site/registry/state/zigbee2mqtt.h"

// ---- The broker's hooks ----

// NULL: this node is not attached.
static sk_devices *attached(void *owner)
{
    sk_devices *devices = owner;
    sk_presence_follow_attachment(devices);
    return devices->attachment ? devices : NULL;
}

// It may be that of a device which has been added through another node a moment ago.
static bool is_unknown(const sk_devices *devices, const sk_client *client, sk_slice name, enum sk_device_field login)
{
    sk_device device;
    return devices->broker->attachment.id && sk_device_is_word(name) && sk_admission_knows(client, name) &&
           !sk_user_by_name(&devices->broker->access->users->table, name) &&
           !(sk_device_last_known(devices, name, &device) && device.fields[login].size);
}

static enum sk_mqtt_verdict log_in(void *owner, sk_mqtt_connection *connection, const sk_mqtt_connect *connect,
                                   uint32_t *user)
{
    sk_devices *devices = owner;
    const sk_client *client = connection->client;
    bool unknown =
        (connect->password.size >= SK_DEVICE_SECRET_MIN &&
         is_unknown(devices, client, connect->user, SK_DEVICE_SHA256)) ||
        (client->certified && is_unknown(devices, client, sk_slice_text(client->certified), SK_DEVICE_CERTIFICATE));
    if (unknown && sk_mqtt_awaits_read(connection)) return SK_MQTT_UNDECIDED;
    if (!sk_devices_exist(devices) && !devices->kept.rows.count && !sk_device_shows_issued(client))
        return SK_MQTT_NOT_MINE;
    sk_mqtt_connect known = *connect;
    if (!sk_admission_knows(client, known.user)) known.user = known.password = sk_slice_text("");
    return sk_device_log_in(devices, connection, &known, user);
}

static enum sk_mqtt_verdict check_id(void *owner, sk_mqtt_connection *connection, uint32_t *user)
{
    sk_devices *devices = owner;
    if (!sk_devices_exist(devices) && !devices->kept.rows.count) return SK_MQTT_NOT_MINE;
    return sk_device_check_id(devices, connection, user);
}

static void on_presence(void *owner, const sk_mqtt_connection *connection, bool connected)
{
    if (!connected) sk_gateways_client_leaves(owner, connection->publisher);
    if (sk_devices_exist(owner))
        sk_visits_note(owner, connection, connected ? NULL : "the connection broke, without DISCONNECT");
    if (!attached(owner)) return;
    (connected ? sk_roll_call_open : sk_roll_call_close)(owner, connection);
    sk_presence_connection(owner, connection, connected);
}

static void on_close(void *owner, const sk_mqtt_connection *connection, sk_mqtt_reason reason, const char *why)
{
    if (sk_devices_exist(owner)) sk_visits_note_close(owner, connection, reason, why);
}

static bool owns(void *owner, const sk_mqtt_connection *connection, bool writes, sk_slice topic)
{
    sk_slice whose;
    if (!writes && sk_slice_equal(topic, sk_slice_text(SK_ORDERS_PROBE)))
        return connection->broker->env->level >= SK_LEVEL_5;
    if (!sk_device_owns(owner, connection, writes, topic, &whose)) return false;
    if (writes && connection->phase == SK_MQTT_OPEN && !sk_slice_equal(whose, connection->id) && attached(owner))
        sk_presence_heard(owner, whose, true);
    return true;
}

static void on_record(void *owner, const sk_mqtt_record *record)
{
    if (!attached(owner)) return;
    if (record->kind == SK_MQTT_DIRECT_HEARD) {
        sk_presence_heard(owner, record->name, false);
        return;
    }
    if (record->kind == SK_MQTT_DIRECT_VISIT) {
        sk_visits_hear(owner, record->name, record->bytes);
        return;
    }
    ((sk_devices *)owner)->changes++;
    sk_device_check_login(owner, record->name);
    sk_visits_forget_removed(owner, record->name);
    sk_presence_changed(owner, record->name);
}

static bool adopts(sk_devices *devices)
{
    const sk_keyspace *keyspace = devices->broker->keyspace;
    if (devices->content == keyspace->metadata.content[SK_TABLE_DEVICES]) return devices->adopts;
    devices->has_lost =
        sk_device_row_from(keyspace, SK_DEVICE_GROUP(INDEX, sk_presence_term(SK_PRESENCE_LOST)), &(sk_slice){0}, NULL);
    devices->has_unheard = sk_device_row_from(keyspace, SK_DEVICE_ROWS(UNHEARD), &(sk_slice){0}, NULL);
    devices->adopts = sk_device_row_from(keyspace, SK_DEVICE_ROWS(ADOPTION), &(sk_slice){0}, NULL) ||
                      sk_device_row_from(keyspace, SK_DEVICE_ROWS(WATCHED), &(sk_slice){0}, NULL);
    devices->content = keyspace->metadata.content[SK_TABLE_DEVICES];
    return devices->adopts;
}

static bool changes_nothing(const sk_keyspace *keyspace, const sk_mqtt_message *message)
{
    sk_slice id;
    sk_value watched;
    if (sk_device_topic_of(message->topic, &id) == SK_DEVICE_TOPIC_REPORT)
        return sk_twin_has(keyspace, id, SK_TWIN_REPORTED, message->payload);
    return !sk_zigbee_begins_run(keyspace, message) &&
           sk_device_row_get(keyspace, SK_DEVICE_KEY(WATCHED, message->topic), &watched) &&
           watched.meta == sk_watched_hash(message->payload) && !sk_convention_of(keyspace, message->topic, &id);
}

// The last entry with something for this topic, or for another with its hash.
static uint64_t *under_way(sk_devices *devices, sk_slice topic)
{
    return &devices->under_way[sk_hash64(0, topic.data, topic.size) % SK_DEVICES_UNDER_WAY];
}

// This node has applied the word that made the device lost, so the reading is later than that.
static void notice_reading(sk_devices *devices, const sk_mqtt_message *message)
{
    sk_broker *broker = devices->broker;
    sk_slice id;
    bool is_measured;
    if (broker->env->level < SK_LEVEL_6 ||
        !sk_availability_is_belied(broker->keyspace, message, sk_wall_look(broker->members).now_ms, &id,
                                   &is_measured) ||
        !attached(devices) || *under_way(devices, message->topic) > broker->log.completed ||
        sk_mqtt_lane_is_full(broker, &broker->log))
        return;
    devices->notices++;
    sk_mqtt_log_add(broker,
                    SK_MQTT_RECORD(STEP_PRESENCE, .notice = is_measured ? SK_DEVICE_MEASURES : SK_DEVICE_REPORTS,
                                   .name = id, .bytes = message->account));
    *under_way(devices, message->topic) = broker->log.last;
}

static void notice_gateway(sk_devices *devices, const sk_mqtt_message *message)
{
    if (!attached(devices)) return;
    sk_deadlines_hear(devices, message);
    if (!sk_gateways_hear(devices, message)) return;
    const sk_keyspace *keyspace = devices->broker->keyspace;
    for (sk_slice id = {0}; sk_device_row_after(keyspace, SK_DEVICE_IN(WATCHER, message->topic, id), &id, NULL);)
        sk_presence_changed(devices, id);
}

// A repeated report or "online" needs no entry, unless a different one may be under way before it. A gateway's does.
static bool is_news(sk_devices *devices, const sk_mqtt_message *message)
{
    const sk_broker *broker = devices->broker;
    if (message->topic.data[0] != '$' && !adopts(devices)) return false;
    notice_gateway(devices, message);
    if (devices->has_lost) notice_reading(devices, message);
    if (broker->env->level >= SK_LEVEL_6 && sk_zigbee_changes_list(broker->keyspace, message)) return true;
    if (!sk_devices_want(broker->keyspace, message->topic)) return false;
    if (attached(devices)) sk_roll_call_hear(devices, message);
    uint64_t *last = under_way(devices, message->topic);
    if (changes_nothing(broker->keyspace, message)) return *last > broker->log.completed;
    *last = broker->log.last + !sk_mqtt_lane_open(&broker->log);
    return true;
}

static bool wants(void *owner, const sk_mqtt_message *message)
{
    sk_devices *devices = owner;
    const sk_broker *broker = devices->broker;
    return is_news(devices, message) || (devices->has_unheard && sk_unheard_would_end(broker->keyspace, message)) ||
           (broker->env->level >= SK_LEVEL_6 && sk_fahrenheit_needs_log(broker->keyspace, message->topic));
}

static void hears(void *owner, const sk_mqtt_connection *connection, const sk_mqtt_message *message)
{
    sk_devices *devices = owner;
    sk_slice id;
    if (!(devices->awaits_messages || devices->scanning) || devices->broker->env->level < SK_LEVEL_6 ||
        !attached(devices))
        return;
    if (sk_life_sign_is_word(devices, connection, message, &id)) sk_presence_heard(devices, id, true);
    for (sk_slice feed = {0}; sk_life_sign_next(devices, connection, message, &feed, &id);) {
        sk_presence_heard(devices, id, true);
        if (sk_presence_of(devices->broker->keyspace, id).state == SK_PRESENCE_SLEEPING)
            notice_reading(devices, message);
    }
}

void sk_devices_init(sk_devices *devices, sk_broker *broker, const sk_cut_out_finder *cut_outs)
{
    *devices = (sk_devices){.broker = broker, .cut_outs = cut_outs};
    sk_tree_init(&devices->notes, &devices->garbage);
    sk_tree_init(&devices->due, &devices->garbage);
    sk_tree_init(&devices->kept.rows, &devices->garbage);
    sk_tree_init(&devices->visits, &devices->garbage);
    sk_tree_init(&devices->gateways, &devices->garbage);
    sk_tree_init(&devices->signs, &devices->garbage);
    sk_tree_init(&devices->sleepers, &devices->garbage);
    broker->local.visits = &devices->visits;
    broker->local.seen = &devices->notes;
    broker->hooks = (sk_mqtt_hooks){.owner = devices,
                                    .log_in = log_in,
                                    .check_id = check_id,
                                    .presence = on_presence,
                                    .closes = on_close,
                                    .owns = owns,
                                    .wants = wants,
                                    .hears = hears,
                                    .record = on_record};
}

void sk_devices_start(sk_devices *devices)
{
    sk_kept_logins_load(devices);
}

void sk_devices_deinit(sk_devices *devices)
{
    sk_tree_drop(&devices->kept.rows);
    sk_buffer_deinit(&devices->kept.file.bytes);
    sk_tree_drop(&devices->notes);
    sk_tree_drop(&devices->due);
    sk_tree_drop(&devices->visits);
    sk_tree_drop(&devices->gateways);
    sk_tree_drop(&devices->signs);
    sk_tree_drop(&devices->sleepers);
    sk_tree_garbage_deinit(&devices->garbage);
    sk_buffer_deinit(&devices->cursor);
}

// The registry learns of level 6 from the broker's next entry, and a site whose devices are silent may write none.
static sk_ns raise_deadline(const sk_devices *devices)
{
    const sk_broker *broker = devices->broker;
    bool is_behind = broker->env->level >= SK_LEVEL_6 && broker->totals.level < SK_LEVEL_6 && devices->attachment &&
                     sk_devices_exist(devices) && !sk_mqtt_lane_is_full(broker, &broker->log);
    return is_behind ? devices->tells_level_at : SK_NEVER;
}

// The step names no device, so it is void. It is repeated, since the leader may hear of the level later.
static void tell_level(sk_devices *devices)
{
    sk_broker *broker = devices->broker;
    if (broker->env->now < raise_deadline(devices)) return;
    devices->tells_level_at = broker->env->now + 60 * SK_S;
    sk_mqtt_log_add(broker, SK_MQTT_RECORD(STEP_PRESENCE, .notice = SK_DEVICE_HEARD));
}

void sk_devices_turn(sk_devices *devices)
{
    sk_presence_follow_attachment(devices);
    tell_level(devices);
    sk_kept_logins_turn(devices);
    sk_presence_turn(devices);
    sk_roll_calls_turn(devices);
}

sk_ns sk_devices_deadline(const sk_devices *devices)
{
    sk_ns due = sk_earlier(sk_presence_deadline(devices), sk_roll_calls_deadline(devices));
    return sk_earlier(sk_earlier(due, raise_deadline(devices)), sk_kept_logins_deadline(devices));
}

bool sk_devices_are_idle(const sk_devices *devices)
{
    return !devices->kept.writing;
}

// ---- Figures ----

bool sk_devices_have_stopped_rollout(const sk_devices *devices)
{
    return sk_devices_exist(devices) && sk_rollouts_in(devices->broker->keyspace, SK_ROLLOUT_STOPPED);
}

static void append_figures(const sk_devices *devices, sk_buffer *out, bool as_metrics)
{
    if (!sk_devices_exist(devices)) return;
    const sk_keyspace *keyspace = devices->broker->keyspace;
    uint64_t in[SK_PRESENCE_STATES];
    for (enum sk_presence_state state = 0; state < SK_PRESENCE_STATES; state++)
        in[state] = sk_device_row_count(keyspace, SK_DEVICE_GROUP(INDEX, sk_presence_term(state)));
    const struct {
        const char *name;
        uint64_t value;
        const char *help;
    } list[] = {
        {"registered", sk_device_row_count(keyspace, SK_DEVICE_ROWS(RECORD)), "Devices in the registry."},
        {"online", in[SK_PRESENCE_ONLINE], "Devices that are connected."},
        {"sleeping", in[SK_PRESENCE_SLEEPING], "Devices that are away and not overdue."},
        {"offline", in[SK_PRESENCE_OFFLINE], "Devices that have said goodbye."},
        {"lost", in[SK_PRESENCE_LOST], "Devices that have gone without a goodbye, or are overdue."},
        {"unknown", in[SK_PRESENCE_UNKNOWN], "Devices that have never been heard of."},
        {"rollouts_running", sk_rollouts_in(keyspace, SK_ROLLOUT_RUNNING), "Rollouts that are running."},
        {"rollouts_stopped", sk_rollouts_in(keyspace, SK_ROLLOUT_STOPPED),
         "Those that too many failures have stopped."},
        {"bytes", sk_devices_bytes(keyspace), "The registry's size."},
        {"limit_bytes", sk_mqtt_bytes_max(keyspace), "The bound on that."},
        {"logins_total", devices->logins, "Logins of devices at this node."},
        {"logins_refused_total", devices->refusals, "Those that were refused."},
        {"revocations_total", devices->revocations, "Connections closed because a device's login changed."},
        {"presence_logged_total", devices->notices, "Changes of presence that this node put in the log."},
    };
    for (size_t i = 0; i < sizeof list / sizeof *list; i++) {
        char name[64];
        snprintf(name, sizeof name, "%sdevices_%s", as_metrics ? "skein_" : "", list[i].name);
        if (as_metrics) sk_metric_single(out, name, list[i].value, list[i].help);
        else sk_buffer_printf(out, "%s:%" PRIu64 "\r\n", name, list[i].value);
    }
}

void sk_devices_append_info(const sk_devices *devices, sk_buffer *out)
{
    append_figures(devices, out, false);
}

void sk_devices_append_metrics(const sk_devices *devices, sk_buffer *out)
{
    append_figures(devices, out, true);
}
