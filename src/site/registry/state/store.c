#include "site/registry/state/store.h"

#include "base/assert.h"
#include "base/level.h"
#include "base/words.h"
#include "site/registry/state/absence.h"
#include "site/registry/state/announcement.h"
#include "site/registry/state/announcers.h"
#include "site/broker/state/former_rights.h"
#include "site/broker/state/session.h"
#include "redis/part.h"
#include "site/registry/state/entities.h"
#include "site/registry/state/gateway.h"
#include "site/registry/state/hardware.h"
#include "site/registry/state/hooks.h"
#include "site/registry/state/output_rows.h"
#include "site/registry/state/presence_series.h"
#include "site/registry/state/unheard.h"
#include "site/registry/state/withdrawn.h"
#include "site/series/format/account.h"
#include "site/series/state/removed_devices.h"
#include "site/series/state/reselect.h"
#include "site/series/state/table.h"

// ---- The index ----

typedef void row_visitor(void *context, const sk_device_key *key, uint64_t number);

typedef struct listing {
    row_visitor *visit;
    void *context;
    sk_slice id;
} listing;

static void visit_term(const listing *in, enum sk_device_term letter, sk_slice text)
{
    uint8_t term[1 + SK_DEVICE_TEXT_MAX] = {(uint8_t)letter};
    if (!text.size || text.size > SK_DEVICE_TEXT_MAX) return;
    memcpy(term + 1, text.data, text.size);
    in->visit(in->context, SK_DEVICE_IN(INDEX, sk_slice_make(term, 1 + text.size), in->id), 0);
}

static void visit_expiry(const listing *in, const sk_device *device)
{
    uint64_t expires_ms = sk_device_expires_ms(device);
    char term[1 + SK_DEVICE_DIGITS] = {SK_TERM_EXPIRES};
    if (!expires_ms || !device->fields[SK_DEVICE_CERTIFICATE].size || sk_device_is_revoked(device) ||
        device->fields[SK_DEVICE_DISABLED].size)
        return;
    sk_device_digits(term + 1, expires_ms);
    in->visit(in->context, SK_DEVICE_IN(INDEX, sk_slice_make(term, sizeof term), in->id), expires_ms);
}

// Each row that lists the device, but for its presence. A capability may come twice.
static void visit_rows(const listing *in, const sk_device *device)
{
    const sk_slice *fields = device->fields;
    sk_slice item, name, place = fields[SK_DEVICE_PLACE];
    visit_term(in, SK_TERM_KIND, fields[SK_DEVICE_KIND]);
    visit_term(in, SK_TERM_VIA, fields[SK_DEVICE_VIA]);
    for (size_t size = 1; size <= place.size; size++) {
        if (size == place.size || place.data[size] == '/')
            visit_term(in, SK_TERM_PLACE, sk_slice_make(place.data, size));
    }
    for (sk_slice list = fields[SK_DEVICE_CAPABILITIES]; list.size && sk_text_next(&list, '\n', &item);)
        visit_term(in, SK_TERM_CAPABILITY, item);
    for (sk_slice list = fields[SK_DEVICE_ANNOUNCED]; list.size && sk_text_next(&list, '\n', &item);)
        visit_term(in, SK_TERM_CAPABILITY, item);
    for (sk_slice list = fields[SK_DEVICE_LABELS]; list.size && sk_text_next(&list, '\n', &item);) {
        visit_term(in, SK_TERM_LABEL, item);
        if (sk_text_next(&item, '=', &name)) visit_term(in, SK_TERM_LABEL, name);
    }
    visit_expiry(in, device);
    sk_geo_point point;
    char digits[SK_DEVICE_DIGITS];
    if (!sk_device_point(device, &point)) return;
    uint64_t geohash = (uint64_t)sk_geo_score(point);
    in->visit(in->context, SK_DEVICE_IN(LOCATED, sk_device_digits(digits, geohash), in->id), geohash);
}

static void put_row(void *keyspace, const sk_device_key *key, uint64_t number)
{
    sk_device_row_put(keyspace, key, (sk_slice){0}, number);
}

static void remove_row(void *keyspace, const sk_device_key *key, uint64_t number)
{
    sk_device_row_remove(keyspace, key);
}

// ---- Messages and presence ----

void sk_device_publish(sk_mqtt_change *change, sk_slice id, const char *leaf, sk_slice payload, bool retain)
{
    sk_buffer topic = {0}, bytes = {0};
    sk_buffer_printf(&topic, SK_DEVICE_TOPICS "%.*s/%s", (int)id.size, (const char *)id.data, leaf);
    sk_mqtt_message message = {.topic = sk_buffer_slice(&topic), .payload = payload, .qos = 1, .retain = retain};
    sk_mqtt_message_write(&bytes, &message);
    if (payload.size || sk_mqtt_get(change->keyspace, SK_MQTT_NAME(RETAINED, message.topic), &(sk_value){0}))
        sk_mqtt_publish_logged(change, sk_buffer_slice(&bytes), false);
    sk_buffer_deinit(&topic);
    sk_buffer_deinit(&bytes);
}

void sk_device_tell_rollout(sk_mqtt_change *change, sk_slice id)
{
    enum { AT_ONCE_MS = 1 };
    sk_value pending; // its number is 0 while it only waits for its turn
    if (sk_device_row_get(change->keyspace, SK_DEVICE_KEY(PENDING, id), &pending)
            ? pending.meta || !sk_device_get(change->keyspace, id, &(sk_device){0})
            : sk_device_row_get(change->keyspace, SK_DEVICE_KEY(UPDATED, id), &pending))
        sk_mqtt_plan(change, SK_MQTT_TASK_ROLLOUT, id, 0, AT_ONCE_MS);
}

static void tell_nodes(sk_mqtt_change *change, sk_slice id)
{
    sk_device_tell_rollout(change, id);
    sk_outputs_wake(change, id);
    sk_mqtt_tell(change, SK_MQTT_RECORD(EVENT_DEVICE, .name = id));
}

static void tell_parts(sk_keyspace *keyspace, sk_slice id)
{
    SK_EACH_PART (part, keyspace, hooks[SK_PART_registry])
        ((const sk_registry_hooks *)part->hooks[SK_PART_registry])->loss_changes(keyspace, id);
}

static const enum sk_device_field label_fields[SK_DEVICE_LABEL_COUNT] = {SK_DEVICE_KIND, SK_DEVICE_NAME,
                                                                         SK_DEVICE_PLACE};

// `now` is NULL if the device is removed. Its series then keep their labels, so policies and uplinks have nothing to follow
// until the id is in use again.
static void tell_labels(sk_mqtt_change *change, sk_slice id, const sk_device *old, const sk_device *now)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_slice former[SK_DEVICE_LABEL_COUNT];
    bool are_same = true;
    for (size_t i = 0; i < SK_DEVICE_LABEL_COUNT; i++) {
        former[i] = old->fields[label_fields[i]];
        are_same &= sk_slice_equal(former[i], now ? now->fields[label_fields[i]] : (sk_slice){0});
    }
    sk_buffer room = {0};
    bool follows = now && change->totals.level >= SK_LEVEL_6;
    bool returns = follows && sk_removed_device_take(keyspace, id, former, &room);
    if (returns || (follows && !are_same))
        sk_reselect_device(keyspace, id, former, keyspace->clock_ms + (uint64_t)change->totals.wall_offset_ms);
    if (returns && sk_hardware_is_spare(keyspace, id)) follows = false; // those labels were other hardware's
    SK_EACH_PART (part, keyspace, hooks[SK_PART_registry]) {
        const sk_registry_hooks *hooks = part->hooks[SK_PART_registry];
        if (!are_same) hooks->labels_change(keyspace, id, follows ? former : NULL);
    }
    sk_buffer_deinit(&room);
}

// Removed devices may take as much memory as the registry itself.
static uint64_t removed_count_max(const sk_keyspace *keyspace)
{
    enum { REMOVED_BYTES = 256 }; // of its labels and absences, usually. It decides outcomes
    return sk_mqtt_bytes_max(keyspace) / REMOVED_BYTES;
}

static void keep_labels(sk_mqtt_change *change, sk_slice id, const sk_device *device, bool is_withdrawn)
{
    if (change->totals.level < SK_LEVEL_6) return;
    sk_slice labels[SK_DEVICE_LABEL_COUNT];
    for (size_t i = 0; i < SK_DEVICE_LABEL_COUNT; i++) labels[i] = device->fields[label_fields[i]];
    sk_removed_devices_sweep(change->keyspace, removed_count_max(change->keyspace) / 2);
    sk_removed_device_put(change->keyspace, id, labels, is_withdrawn);
}

static void retire(sk_mqtt_change *change, sk_slice id)
{
    if (change->totals.level < SK_LEVEL_5) return;
    uint64_t wall_ms = change->keyspace->clock_ms + (uint64_t)change->totals.wall_offset_ms;
    SK_EACH_PART (part, NULL, hooks[SK_PART_registry])
        ((const sk_registry_hooks *)part->hooks[SK_PART_registry])->retires(change->keyspace, id, wall_ms);
}

// A probe that has broken in its season off sends no reading that would revive its series.
static void change_service(sk_mqtt_change *change, sk_slice id, bool is_disabled)
{
    sk_keyspace *keyspace = change->keyspace;
    if (is_disabled) retire(change, id);
    if (change->totals.level < SK_LEVEL_6) return;
    sk_value last;
    if (!sk_device_row_get(keyspace, SK_DEVICE_KEY(SERVICE, id), &last)) last.meta = 1; // disabled below level 6
    uint64_t wall_ms = keyspace->clock_ms + (uint64_t)change->totals.wall_offset_ms;
    sk_device_row_put(keyspace, SK_DEVICE_KEY(SERVICE, id), (sk_slice){0}, wall_ms);
    if (is_disabled) return;
    SK_EACH_PART (part, keyspace, hooks[SK_PART_registry])
        ((const sk_registry_hooks *)part->hooks[SK_PART_registry])->returns(keyspace, id, last.meta);
}

static void visit_presence(const listing *in, sk_presence presence)
{
    char digits[SK_DEVICE_DIGITS];
    in->visit(in->context, SK_DEVICE_IN(INDEX, sk_presence_term(presence.state), in->id), 0);
    if (presence.attachment)
        in->visit(in->context, SK_DEVICE_IN(CONNECTED, sk_device_digits(digits, presence.attachment), in->id), 0);
}

static void put_presence(sk_mqtt_change *change, sk_slice id, sk_presence presence, uint64_t silence_ms)
{
    if (!presence.since_ms) presence.since_ms = change->keyspace->clock_ms + (uint64_t)change->totals.wall_offset_ms;
    sk_presence_put_row(change->keyspace, id, presence, silence_ms);
    visit_presence(&(listing){put_row, change->keyspace, id}, presence);
}

bool sk_device_is_told_sleeper(const sk_keyspace *keyspace, sk_slice id, uint64_t level)
{
    sk_device device;
    return level >= SK_LEVEL_6 && sk_device_get(keyspace, id, &device) && device.fields[SK_DEVICE_TOLD].size &&
           sk_device_every_s(&device);
}

void sk_presence_set(sk_mqtt_change *change, sk_slice id, enum sk_presence_state state, uint64_t attachment)
{
    sk_presence old = sk_presence_of(change->keyspace, id);
    if (old.state == state && old.attachment == attachment && !old.overruled) return;
    visit_presence(&(listing){remove_row, change->keyspace, id}, old);
    sk_unheard_follow_presence(change, id, old, state);
    if (old.state != state) sk_absence_presence_ends(change, id, old);
    sk_presence presence = {state, old.state == state ? old.since_ms : 0, attachment, .by_will = old.by_will};
    // A gateway's will and its return follow each power cut, and say nothing of the device's silence.
    sk_value row = {0};
    if (sk_device_is_told_sleeper(change->keyspace, id, change->totals.level))
        (void)sk_device_row_get(change->keyspace, SK_DEVICE_KEY(PRESENCE, id), &row);
    put_presence(change, id, presence, row.meta);
    if ((old.state == SK_PRESENCE_LOST) != (state == SK_PRESENCE_LOST)) tell_parts(change->keyspace, id);
    sk_presence_series_follow(change, id, state == SK_PRESENCE_LOST);
    if (old.state != state) sk_device_publish(change, id, "presence", sk_slice_text(sk_presence_name(state)), true);
    tell_nodes(change, id);
}

void sk_presence_set_by_will(sk_mqtt_change *change, sk_slice id, bool by_will)
{
    sk_value row;
    sk_device device;
    sk_presence presence = sk_presence_of(change->keyspace, id);
    if (presence.by_will == by_will || !sk_device_get(change->keyspace, id, &device) ||
        !sk_presence_follows_will(&device, presence) ||
        !sk_device_row_get(change->keyspace, SK_DEVICE_KEY(PRESENCE, id), &row))
        return;
    presence.by_will = by_will;
    sk_presence_put_row(change->keyspace, id, presence, row.meta);
    tell_nodes(change, id);
}

// ---- Devices ----

uint64_t sk_devices_bytes(const sk_keyspace *keyspace)
{
    enum { ROW_BYTES = 8 }; // it decides outcomes
    return sk_device_table(keyspace)->bytes + sk_device_table(keyspace)->count * ROW_BYTES;
}

bool sk_devices_are_full(const sk_keyspace *keyspace)
{
    return sk_devices_bytes(keyspace) >= sk_mqtt_bytes_max(keyspace) ||
           sk_removed_devices_count(sk_series_table(keyspace)) > removed_count_max(keyspace);
}

// Copies the record's bytes.
static bool load(const sk_keyspace *keyspace, sk_slice id, sk_buffer *bytes)
{
    sk_value row;
    if (!sk_device_row_get(keyspace, SK_DEVICE_KEY(RECORD, id), &row)) return false;
    sk_buffer_append_slice(bytes, row.bytes);
    return true;
}

static sk_slice if_replaced(const sk_device *old, const sk_device *device, enum sk_device_field field)
{
    return sk_slice_equal(old->fields[field], device->fields[field]) ? (sk_slice){0} : old->fields[field];
}

static void replace(sk_mqtt_change *change, sk_slice id, sk_slice old_bytes, sk_slice bytes)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_device old = sk_device_read(old_bytes), device = sk_device_read(bytes);
    visit_rows(&(listing){remove_row, keyspace, id}, &old);
    visit_rows(&(listing){put_row, keyspace, id}, &device);
    sk_device_row_put(keyspace, SK_DEVICE_KEY(RECORD, id), bytes, 0);
    if (!old_bytes.size) put_presence(change, id, (sk_presence){0}, 0);
    if (!old_bytes.size) sk_absence_device_comes(change, id);
    tell_labels(change, id, &old, &device);
    sk_former_rights_of_device(change, id, if_replaced(&old, &device, SK_DEVICE_USER),
                               if_replaced(&old, &device, SK_DEVICE_VIA));
    if (!sk_orders_apply_to(&device)) sk_orders_suspend(change, id);
    else if (sk_orders_are_of_switches(keyspace, id)) sk_orders_forget(change, id);
    if (sk_presence_of(keyspace, id).state == SK_PRESENCE_LOST) tell_parts(keyspace, id);
    bool is_disabled = device.fields[SK_DEVICE_DISABLED].size;
    if (is_disabled != (old.fields[SK_DEVICE_DISABLED].size > 0)) change_service(change, id, is_disabled);
    // Nothing would ever end this sleep.
    if (!sk_device_every_s(&device) && !device.fields[SK_DEVICE_TOLD].size &&
        sk_presence_of(keyspace, id).state == SK_PRESENCE_SLEEPING)
        sk_presence_set(change, id, SK_PRESENCE_OFFLINE, 0);
    tell_nodes(change, id);
}

void sk_device_save(sk_mqtt_change *change, sk_slice id, const sk_device_draft *draft)
{
    sk_buffer old = {0}, bytes = {0};
    load(change->keyspace, id, &old);
    sk_device_draft_write(draft, &bytes);
    if (!sk_slice_equal(sk_buffer_slice(&old), sk_buffer_slice(&bytes)))
        replace(change, id, sk_buffer_slice(&old), sk_buffer_slice(&bytes));
    sk_buffer_deinit(&old);
    sk_buffer_deinit(&bytes);
}

static void remove_watcher(sk_keyspace *keyspace, sk_slice id, sk_slice topic)
{
    sk_device_row_remove(keyspace, SK_DEVICE_IN(WATCHER, topic, id));
    if (!sk_device_row_count(keyspace, SK_DEVICE_GROUP(WATCHER, topic)))
        sk_device_row_remove(keyspace, SK_DEVICE_KEY(WATCHED, topic));
}

void sk_device_unwatch(sk_keyspace *keyspace, sk_slice id, sk_slice topic)
{
    sk_value row;
    sk_buffer one = {0}, next = {0};
    for (sk_buffer_set(&one, topic); one.size; sk_buffer_set(&one, sk_buffer_slice(&next))) {
        if (!sk_device_row_get(keyspace, SK_DEVICE_IN(WATCHER, sk_buffer_slice(&one), id), &row)) break;
        sk_buffer_set(&next, sk_availability_read(row.bytes).other);
        remove_watcher(keyspace, id, sk_buffer_slice(&one));
    }
    sk_buffer_deinit(&one);
    sk_buffer_deinit(&next);
}

static bool remove_device(sk_mqtt_change *change, sk_slice id, bool retires)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_buffer bytes = {0};
    if (!load(keyspace, id, &bytes)) return false;
    sk_device old = sk_device_read(sk_buffer_slice(&bytes));
    visit_rows(&(listing){remove_row, keyspace, id}, &old);
    visit_presence(&(listing){remove_row, keyspace, id}, sk_presence_of(keyspace, id));
    if (sk_presence_of(keyspace, id).state == SK_PRESENCE_LOST) tell_parts(keyspace, id);
    sk_absence_device_goes(change, id);
    if (retires) retire(change, id);
    sk_device_unwatch(keyspace, id, old.fields[SK_DEVICE_WATCHED]);
    for (sk_slice topic; sk_device_row_from(keyspace, SK_DEVICE_GROUP(ANNOUNCED, id), &topic, NULL);) {
        sk_buffer_set(&change->key, topic);
        sk_announcer_forget(change, id, sk_buffer_slice(&change->key));
    }
    sk_device_row_remove(keyspace, SK_DEVICE_KEY(RECORD, id));
    sk_device_row_remove(keyspace, SK_DEVICE_KEY(PRESENCE, id));
    sk_device_row_remove(keyspace, SK_DEVICE_KEY(UNHEARD, id));
    sk_device_row_remove(keyspace, SK_DEVICE_KEY(DESIRED, id));
    sk_device_row_remove(keyspace, SK_DEVICE_KEY(REPORTED, id));
    if (change->totals.level >= SK_LEVEL_5) {
        sk_orders_forget(change, id);
        sk_entities_forget(change, id);
        sk_device_row_remove(keyspace, SK_DEVICE_KEY(NAMED, id));
        sk_gateway_announce(keyspace, id, (sk_slice){0});
        sk_device_row_remove(keyspace, SK_DEVICE_KEY(RESTORED, id));
        sk_device_row_remove(keyspace, SK_DEVICE_KEY(DEFERRED, id));
    }
    if (change->totals.level >= SK_LEVEL_6) sk_device_row_remove(keyspace, SK_DEVICE_KEY(SERVICE, id));
    keep_labels(change, id, &old, !retires);
    tell_labels(change, id, &old, NULL);
    tell_nodes(change, id);
    // A later device with this id must not inherit the queue, and the will would outlast the device.
    if (sk_device_has_login(&old)) sk_mqtt_session_discard(change, id);
    sk_former_rights_forget(change, sk_account_make((uint8_t[SK_ACCOUNT_SIZE_MAX]){0}, SK_ACCOUNT_DEVICE, id));
    const char *const leaves[] = {"desired", "delta", "presence"};
    for (size_t i = 0; i < sizeof leaves / sizeof *leaves; i++)
        sk_device_publish(change, id, leaves[i], (sk_slice){0}, true);
    sk_buffer_deinit(&bytes);
    return true;
}

bool sk_device_remove(sk_mqtt_change *change, sk_slice id)
{
    return remove_device(change, id, true);
}

void sk_device_withdraw(sk_mqtt_change *change, sk_slice id)
{
    uint64_t due_ms = sk_withdrawn_due_ms(change->keyspace);
    if (remove_device(change, id, false) && change->totals.level >= SK_LEVEL_5)
        sk_mqtt_plan(change, SK_MQTT_TASK_RETIRE, id, due_ms - SK_WITHDRAWN_GRACE_MS, due_ms);
}

void sk_device_retire_if_gone(sk_mqtt_change *change, sk_slice id)
{
    if (!sk_device_get(change->keyspace, id, &(sk_device){0})) retire(change, id);
}

// ---- Invitations ----

bool sk_invitation_get(const sk_keyspace *keyspace, sk_slice hash, sk_invitation *out)
{
    sk_value row;
    if (!sk_device_row_get(keyspace, SK_DEVICE_KEY(INVITATION, hash), &row)) return false;
    sk_reader reader = sk_reader_make(row.bytes);
    *out = (sk_invitation){.left = sk_read_varint(&reader), .ends_ms = row.meta};
    if (!out->left) { // no count is 0, so that announces a maker
        out->maker = sk_read_varint(&reader);
        out->generation = sk_read_varint(&reader);
        out->left = sk_read_varint(&reader);
    }
    out->device = sk_read_bytes(&reader, sk_reader_left(&reader));
    return out->ends_ms > keyspace->clock_ms;
}

void sk_invitation_put(sk_keyspace *keyspace, sk_slice hash, const sk_invitation *invitation)
{
    sk_buffer bytes = {0};
    if (invitation->maker) {
        sk_write_varint(&bytes, 0);
        sk_write_varint(&bytes, invitation->maker);
        sk_write_varint(&bytes, invitation->generation);
    }
    sk_write_varint(&bytes, invitation->left);
    sk_buffer_append_slice(&bytes, invitation->device);
    if (!invitation->left) sk_device_row_remove(keyspace, SK_DEVICE_KEY(INVITATION, hash));
    else sk_device_row_put(keyspace, SK_DEVICE_KEY(INVITATION, hash), sk_buffer_slice(&bytes), invitation->ends_ms);
    sk_buffer_deinit(&bytes);
}

// ---- Invariants ----

typedef struct tally {
    const sk_keyspace *keyspace;
    sk_tree rows; // by their place in the table
} tally;

static void expect_row(void *context, const sk_device_key *key, uint64_t number)
{
    tally *found = context;
    sk_value row;
    SK_ASSERT(sk_device_row_get(found->keyspace, key, &row) && row.meta == number);
    uint64_t rank = sk_device_row_rank(found->keyspace, key);
    sk_tree_put(&found->rows, sk_slice_make(&rank, sizeof rank), (sk_value){0});
}

static uint64_t rows_with(const sk_keyspace *keyspace, enum sk_device_row letter)
{
    return sk_device_row_rank(keyspace, &(sk_device_key){.row = letter + 1}) -
           sk_device_row_rank(keyspace, &(sk_device_key){.row = letter});
}

void sk_devices_check(const sk_keyspace *keyspace)
{
    sk_tree_garbage garbage = {0};
    tally found = {.keyspace = keyspace};
    sk_tree_init(&found.rows, &garbage);
    sk_value row;
    for (sk_slice id = {0}; sk_device_row_after(keyspace, SK_DEVICE_KEY(RECORD, id), &id, &row);) {
        sk_device device = sk_device_read(row.bytes);
        visit_rows(&(listing){expect_row, &found, id}, &device);
        visit_presence(&(listing){expect_row, &found, id}, sk_presence_of(keyspace, id));
    }
    SK_ASSERT(found.rows.count == rows_with(keyspace, SK_DEVICE_ROW_INDEX) +
                                      rows_with(keyspace, SK_DEVICE_ROW_LOCATED) +
                                      rows_with(keyspace, SK_DEVICE_ROW_CONNECTED));
    SK_ASSERT(rows_with(keyspace, SK_DEVICE_ROW_RECORD) == rows_with(keyspace, SK_DEVICE_ROW_PRESENCE));
    SK_ASSERT(rows_with(keyspace, SK_DEVICE_ROW_ANNOUNCER) == rows_with(keyspace, SK_DEVICE_ROW_ANNOUNCED));
    sk_tree_drop(&found.rows);
    sk_tree_garbage_deinit(&garbage);
}
