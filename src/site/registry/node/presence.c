#include "site/registry/node/presence.h"

#include "base/level.h"
#include "base/numbers.h"
#include "site/broker/node/attachment.h"
#include "site/broker/node/connection.h"
#include "site/broker/node/lanes.h"
#include "site/registry/node/deadlines.h"
#include "site/registry/node/life_signs.h"
#include "site/registry/node/wills.h"
#include "site/registry/state/apply.h"
#include "site/registry/state/silence.h"
#include "site/registry/state/unheard.h"

enum { LOOKS_A_TURN = 256, GARBAGE_A_TURN = 1024 };

static const sk_ns grace = SK_PRESENCE_GRACE_MS * SK_MS;
static const sk_ns lasting = SK_LASTING_MS * SK_MS;
static const sk_ns awake_max = 10 * SK_S;    // a sleeper that talks for longer is online
static const sk_ns ask_again = 10 * SK_S;    // whether a will counts by now, or a notice was applied
static const sk_ns start_max = 60 * SK_S;    // a node learns of the sleepers so soon after its start
static const sk_ns missed_min = 3600 * SK_S; // a shorter silence after a sign of life is not worth a write
// After a start the network gets time to come back, though not for ever if cuts keep coming.
static const sk_ns return_max = 300 * SK_S, returns_max = 1800 * SK_S;

// Times are the node's; 0: never.
typedef struct note {
    sk_ns due;
    sk_ns left;      // its connection here has ended, and that is not logged yet
    sk_ns heard;     // of a sleeper
    sk_ns began;     // since it has known it to be asleep
    sk_ns listening; // the same, but later by each pause
    sk_ns paused;    // since its messages have said that it is away
    sk_ns resumed;   // the end of the last pause, or `began`
    sk_ns saved;     // its silence was last due to be saved
    sk_ns learned;   // the saved silence became `silence_ms`
    uint64_t silence_ms;
    uint64_t seen_ms;
    uint32_t clean_disconnect;
    uint32_t is_clearing; // this node has logged that the saved silence is over
} note;

// ---- Notes ----

static note note_of(const sk_devices *devices, sk_slice id)
{
    note found = {0};
    sk_value value;
    if (sk_tree_get(&devices->notes, id, &value)) memcpy(&found, value.bytes.data, sizeof found);
    return found;
}

static void set_due(sk_devices *devices, sk_slice id, sk_ns at, bool listed)
{
    uint8_t key[8 + SK_DEVICE_WORD_MAX];
    SK_ASSERT(id.size <= SK_DEVICE_WORD_MAX);
    if (!at) return;
    for (int i = 0; i < 8; i++) key[i] = (uint8_t)(at >> (56 - 8 * i));
    memcpy(key + 8, id.data, id.size);
    if (listed) sk_tree_put(&devices->due, sk_slice_make(key, 8 + id.size), (sk_value){.meta = at});
    else sk_tree_remove(&devices->due, sk_slice_make(key, 8 + id.size));
}

// `due` 0: there is no need to look again.
static void keep(sk_devices *devices, sk_slice id, note *kept, sk_ns due)
{
    if (due != kept->due) set_due(devices, id, kept->due, false);
    if (due != kept->due) set_due(devices, id, due, true);
    kept->due = due;
    if (!due && !kept->heard && !kept->paused) sk_tree_remove(&devices->notes, id);
    else
        sk_tree_put(&devices->notes, id, (sk_value){.bytes = sk_slice_make(kept, sizeof *kept), .meta = kept->seen_ms});
}

static void look_soon(sk_devices *devices, sk_slice id, note *kept)
{
    keep(devices, id, kept, 1);
}

static void begin_scan(sk_devices *devices)
{
    sk_buffer_deinit(&devices->cursor);
    devices->scanning = devices->attachment && sk_devices_exist(devices);
    devices->scanned_level = devices->broker->totals.level;
}

void sk_presence_follow_attachment(sk_devices *devices)
{
    if (devices->scanned_level != devices->broker->totals.level) begin_scan(devices);
    if (devices->attachment == devices->broker->attachment.id) return;
    devices->attachment = devices->broker->attachment.id;
    sk_tree_drop(&devices->notes);
    sk_tree_drop(&devices->due);
    sk_tree_drop(&devices->gateways);
    begin_scan(devices);
    memset(devices->under_way, 0, sizeof devices->under_way);
}

// ---- What happens ----

static void look(sk_devices *devices, sk_slice id);

void sk_presence_heard(sk_devices *devices, sk_slice id, bool here)
{
    sk_broker *broker = devices->broker;
    sk_device device;
    if (!sk_device_get(broker->keyspace, id, &device) || !sk_device_every_s(&device)) return;
    note kept = note_of(devices, id);
    if (here && kept.heard == broker->env->now) return;
    kept.heard = broker->env->now;
    kept.seen_ms = sk_broker_now_ms(broker);
    keep(devices, id, &kept, here ? 1 : kept.due);
    if (here && broker->peers.count) sk_mqtt_direct_add(broker, SK_MQTT_RECORD(DIRECT_HEARD, .name = id));
}

static void log_notice(sk_devices *devices, sk_slice id, enum sk_device_notice notice)
{
    devices->notices++;
    sk_mqtt_log_add(devices->broker, SK_MQTT_RECORD(STEP_PRESENCE, .notice = notice, .name = id));
}

// It goes before any other notice about that connection.
static void log_login(sk_devices *devices, sk_slice id, const sk_mqtt_connection *connection)
{
    bool by_will = !sk_slice_equal(connection->id, id);
    if (by_will == sk_presence_of(devices->broker->keyspace, id).by_will) return;
    if (by_will && sk_mqtt_find(devices->broker, id)) return;
    log_notice(devices, id, by_will ? SK_DEVICE_BY_WILL : SK_DEVICE_BY_LOGIN);
}

// A connection that replaces a dead one changes no presence, so only the node sees such a boot loop.
static void log_end(sk_devices *devices, sk_slice id, const sk_mqtt_connection *connection)
{
    sk_broker *broker = devices->broker;
    if (broker->env->level < SK_LEVEL_6 || sk_mqtt_lane_is_full(broker, &broker->log)) return;
    bool is_early = !connection->clean_disconnect && broker->env->now < connection->since + lasting;
    if (is_early == sk_device_may_be_looping(broker->keyspace, id)) return;
    if (!is_early) log_notice(devices, id, SK_DEVICE_STEADY);
    else if (sk_device_can_loop(broker->keyspace, id)) log_notice(devices, id, SK_DEVICE_FALTERS);
}

static void note_connection(sk_devices *devices, sk_slice id, const sk_mqtt_connection *connection, bool connected)
{
    sk_broker *broker = devices->broker;
    if (!sk_device_get(broker->keyspace, id, &(sk_device){0})) return;
    log_login(devices, id, connection);
    if (!connected) log_end(devices, id, connection);
    // A keep-alive that runs out is no sign of life.
    if (connected || connection->clean_disconnect) sk_presence_heard(devices, id, true);
    note kept = note_of(devices, id);
    kept.left = connected ? 0 : broker->env->now;
    kept.clean_disconnect = connection->clean_disconnect;
    look_soon(devices, id, &kept);
    if (connected) look(devices, id); // it may be gone before the next turn
}

void sk_presence_connection(sk_devices *devices, const sk_mqtt_connection *connection, bool connected)
{
    sk_buffer named = {0};
    note_connection(devices, connection->id, connection, connected);
    if (connected) sk_wills_add(devices, connection);
    if (sk_will_counts(devices, connection, &named))
        note_connection(devices, sk_buffer_slice(&named), connection, connected);
    else if (named.size) sk_presence_changed(devices, sk_buffer_slice(&named));
    if (!connected) sk_wills_remove(devices, connection);
    sk_buffer_deinit(&named);
}

// Its wait goes on through changes of presence, since those may be its gateway's.
static bool keeps_waiting(const sk_broker *broker, sk_slice id)
{
    return sk_device_is_told_sleeper(broker->keyspace, id, broker->totals.level) &&
           !sk_presence_of(broker->keyspace, id).overruled;
}

void sk_presence_changed(sk_devices *devices, sk_slice id)
{
    note kept = note_of(devices, id);
    sk_device device;
    sk_device_get(devices->broker->keyspace, id, &device);
    sk_presence presence = sk_presence_of(devices->broker->keyspace, id);
    devices->awaits_messages |= device.fields[SK_DEVICE_ADOPTED].size && sk_device_every_s(&device);
    if (presence.state != SK_PRESENCE_SLEEPING && !keeps_waiting(devices->broker, id)) kept.listening = kept.paused = 0;
    look_soon(devices, id, &kept);
}

// ---- Comparing. Each function returns when to look again, or SK_NEVER ----

static sk_ns look_at_connection(sk_devices *devices, sk_slice id, sk_presence presence, sk_ns every, note *kept,
                                const sk_mqtt_connection *by_will)
{
    sk_ns now = devices->broker->env->now, awake = sk_earlier(every, awake_max);
    const sk_mqtt_connection *connection = sk_mqtt_find(devices->broker, id);
    bool here = presence.attachment == devices->attachment;
    if (!connection && by_will) {
        // It displaces no connection at another node, so the two nodes would take the device from each other for ever.
        if (!here && presence.attachment && now >= by_will->since + grace) return SK_NEVER;
        connection = by_will;
    }
    if (connection && connection->phase == SK_MQTT_OPEN) {
        log_login(devices, id, connection);
        if (!here && every && connection->client->active < connection->since + awake) return now + awake;
        if (!here) log_notice(devices, id, SK_DEVICE_CONNECTED);
        return SK_NEVER;
    }
    bool is_settled = kept->clean_disconnect && sk_mqtt_must_leave(devices->broker);
    if (kept->left && now < kept->left + grace && (here || !every) && !is_settled) return kept->left + grace;
    if (here && connection) return now + grace; // it is on its way in
    // Its CONNECTED may still be under way, whatever the presence says now.
    if (here || (kept->left && !every))
        log_notice(devices, id, kept->clean_disconnect ? SK_DEVICE_LEFT : SK_DEVICE_BROKEN);
    kept->left = 0;
    return SK_NEVER;
}

static sk_ns look_at_loop(sk_devices *devices, sk_slice id, const sk_mqtt_connection *by_will)
{
    const sk_broker *broker = devices->broker;
    if (!sk_device_may_be_looping(broker->keyspace, id)) return SK_NEVER;
    const sk_mqtt_connection *own = sk_mqtt_find(broker, id), *connection = own ? own : by_will;
    sk_ns lasts_at = connection && connection->phase == SK_MQTT_OPEN ? connection->since + lasting : SK_NEVER;
    if (broker->env->now < lasts_at && sk_device_can_loop(broker->keyspace, id)) return lasts_at;
    log_notice(devices, id, SK_DEVICE_STEADY);
    return broker->env->now + ask_again;
}

static bool is_oldest(const sk_devices *devices)
{
    sk_mqtt_scan first;
    return sk_mqtt_first(&first, devices->broker->keyspace, SK_MQTT_KEY(ATTACHMENT), 0) &&
           first.number == devices->attachment;
}

static sk_ns silent_since(const note *kept)
{
    return kept->heard > kept->listening ? kept->heard : kept->listening;
}

// A node that has not heard the device goes on from the saved silence.
static sk_ns silence_of(const note *kept, sk_ns now)
{
    sk_ns own = now - silent_since(kept), total = kept->silence_ms * SK_MS + (now - kept->learned);
    return !kept->heard && total > own ? total : own;
}

static sk_ns wait_left(const note *kept, sk_ns every, sk_ns now)
{
    sk_ns wait = every * 5 / 2, silence = silence_of(kept, now), left = sk_minus(wait, silence);
    sk_ns to_return =
        sk_min(sk_minus(kept->resumed + sk_min(wait, return_max), now), sk_minus(wait + returns_max, silence));
    return left > to_return ? left : to_return;
}

// Each save waits until the node has listened for a quarter longer, so they are few, and a cut loses a fifth at most.
// After a start they begin within seconds, since the next cut may come as soon. Their first pauses double.
static sk_ns next_save(const sk_devices *devices, const note *kept, sk_ns every)
{
    sk_ns since = silent_since(kept), missed = every * 5 / 4, listened = sk_minus(kept->saved, since);
    if (listened) return kept->saved + (listened < start_max / 2 ? listened : listened / 4);
    if (!kept->heard && kept->began < devices->broker->attachment.since + start_max) return since + grace;
    return since + (missed > missed_min ? missed : missed_min);
}

static void log_silence(sk_devices *devices, sk_slice id, sk_ns silence)
{
    if (devices->broker->env->level < SK_LEVEL_6) return;
    sk_mqtt_log_add(devices->broker,
                    SK_MQTT_RECORD(STEP_PRESENCE, .notice = SK_DEVICE_SILENT, .number = silence / SK_MS, .name = id));
}

static void resume(note *kept, sk_ns now)
{
    sk_ns pause = now - kept->paused;
    kept->listening = sk_earlier(silent_since(kept) + pause, now);
    kept->learned = sk_earlier(kept->learned + pause, now);
    if (kept->saved) kept->saved += pause;
    kept->resumed = now;
    kept->paused = 0;
}

static sk_ns look_at_sleeper(sk_devices *devices, sk_slice id, sk_ns every, note *kept)
{
    const sk_broker *broker = devices->broker;
    sk_ns now = broker->env->now;
    bool counts = sk_device_silence_counts(broker->keyspace, id, broker->totals.level);
    if (!counts && !keeps_waiting(broker, id)) return SK_NEVER;
    uint64_t saved_ms = sk_saved_silence_ms(devices->broker->keyspace, id);
    if (!kept->listening || saved_ms != kept->silence_ms) {
        kept->silence_ms = saved_ms;
        kept->learned = now;
        kept->is_clearing = false;
    }
    if (!kept->listening) kept->began = kept->listening = kept->resumed = now;
    if (!counts && !kept->paused) kept->paused = now;
    if (!counts) return SK_NEVER;
    if (kept->paused) resume(kept, now);
    if (saved_ms && !kept->is_clearing && kept->heard && now < kept->heard + every) {
        kept->is_clearing = true;
        log_silence(devices, id, 0);
    }
    sk_ns left = wait_left(kept, every, now);
    if (!left) {
        if (is_oldest(devices)) log_notice(devices, id, SK_DEVICE_OVERDUE);
        return now + grace;
    }
    if (now >= next_save(devices, kept, every)) {
        kept->saved = now;
        if (is_oldest(devices)) log_silence(devices, id, silence_of(kept, now));
    }
    return sk_earlier(now + left, next_save(devices, kept, every));
}

// No presence names such a device's connection, so this node vouches for it once a period.
static sk_ns look_at_told_connection(sk_devices *devices, sk_slice id, sk_ns every)
{
    if (devices->broker->totals.level < SK_LEVEL_6 || !sk_life_sign_is_connected(devices, id)) return SK_NEVER;
    sk_ns heard = note_of(devices, id).heard, now = devices->broker->env->now;
    if (heard && now < heard + every) return heard + every;
    sk_presence_heard(devices, id, true);
    return now + every;
}

static void look(sk_devices *devices, sk_slice id)
{
    const sk_keyspace *keyspace = devices->broker->keyspace;
    sk_device device;
    bool exists = sk_device_get(keyspace, id, &device), told = device.fields[SK_DEVICE_TOLD].size > 0;
    sk_presence presence = sk_presence_of(keyspace, id);
    sk_ns every = (sk_ns)sk_device_every_s(&device) * SK_S;
    sk_ns due = told && every ? look_at_told_connection(devices, id, every) : SK_NEVER;
    note kept = note_of(devices, id);
    bool is_named = false;
    const sk_mqtt_connection *by_will = exists && !told ? sk_wills_find(devices, id, &is_named) : NULL;
    if (exists && !told) due = look_at_connection(devices, id, presence, every, &kept, by_will);
    else due = sk_earlier(due, sk_deadlines_look(devices, id));
    due = sk_earlier(due, look_at_loop(devices, id, by_will));
    if (is_named && !by_will) due = sk_earlier(due, devices->broker->env->now + ask_again);
    bool lately = kept.heard && devices->broker->env->now < kept.heard + 2 * every;
    bool is_missed = told ? presence.overruled || (!presence.state && keeps_waiting(devices->broker, id))
                          : !presence.attachment && presence.state != SK_PRESENCE_SLEEPING;
    if (lately && is_missed) log_notice(devices, id, SK_DEVICE_HEARD);
    if (every) due = sk_earlier(due, look_at_sleeper(devices, id, every, &kept));
    else kept.heard = 0;
    if (!every) sk_life_sign_forget(devices, id);
    keep(devices, id, &kept, due == SK_NEVER ? 0 : due);
}

// ---- A turn ----

static void scan(sk_devices *devices)
{
    sk_slice id = sk_buffer_slice(&devices->cursor);
    for (size_t i = 0; i < LOOKS_A_TURN && devices->scanning; i++) {
        sk_value row;
        devices->scanning = sk_device_row_after(devices->broker->keyspace, SK_DEVICE_KEY(RECORD, id), &id, &row);
        if (!devices->scanning) break;
        sk_device device = sk_device_read(row.bytes);
        if (sk_device_every_s(&device)) sk_presence_changed(devices, id);
    }
    sk_buffer_deinit(&devices->cursor);
    if (devices->scanning) sk_buffer_append_slice(&devices->cursor, id);
}

// The end of the attachment makes all its devices lost, so the goodbyes that are in their grace go before that.
static void look_before_leaving(sk_devices *devices)
{
    sk_buffer ids = {0};
    sk_slice key;
    sk_value row;
    for (size_t i = 0; sk_tree_at(&devices->due, i, &key, &row) && row.meta <= devices->broker->env->now + grace; i++)
        sk_write_sized(&ids, sk_text_after(key, 8));
    for (sk_reader reader = sk_reader_make(sk_buffer_slice(&ids)); sk_reader_left(&reader);)
        look(devices, sk_read_sized(&reader));
    sk_buffer_deinit(&ids);
}

void sk_presence_turn(sk_devices *devices)
{
    sk_tree_collect(&devices->garbage, GARBAGE_A_TURN);
    if (sk_mqtt_must_leave(devices->broker) && !devices->broker->attachment.leaving) look_before_leaving(devices);
    for (size_t i = 0; i < LOOKS_A_TURN && sk_presence_deadline(devices) <= devices->broker->env->now; i++) {
        if (devices->scanning && i == 0) scan(devices);
        sk_slice key;
        sk_value first;
        uint8_t id[SK_DEVICE_WORD_MAX];
        if (!sk_tree_at(&devices->due, 0, &key, &first) || first.meta > devices->broker->env->now) break;
        memcpy(id, key.data + 8, key.size - 8);
        look(devices, sk_slice_make(id, key.size - 8));
    }
}

sk_ns sk_presence_deadline(const sk_devices *devices)
{
    const sk_broker *broker = devices->broker;
    sk_slice key;
    sk_value first;
    if (devices->attachment != broker->attachment.id) return 0;
    if (!devices->attachment || sk_mqtt_lane_is_full(broker, &broker->log)) return SK_NEVER;
    if (devices->scanning) return 0;
    return sk_tree_at(&devices->due, 0, &key, &first) ? first.meta : SK_NEVER;
}
