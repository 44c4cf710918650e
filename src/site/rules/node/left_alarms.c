#include "site/rules/node/left_alarms.h"

#include "base/hash.h"
#include "base/json_write.h"
#include "base/numbers.h"
#include "base/words.h"
#include "site/rules/state/left.h"
#include "site/rules/state/retired.h"
#include "site/series/format/origin.h"
#include "site/series/state/device_labels.h"
#include "site/series/state/removed_devices.h"
#include "wire/codec.h"

// What a survey has found of the rows that share an alarm.
typedef struct left_group {
    sk_buffer subject;
    bool is_active, is_acknowledged;
    sk_buffer first; // describes the first row that the rule still misses. Empty: there is none
    bool is_series;  // that row is
    size_t others;   // the rows behind that one, which are not examined
    bool has_stand_in;
} left_group;

static bool stop_at_readable(void *context, sk_slice key, sk_slice labels)
{
    const sk_look *look = context;
    return !sk_rule_user_may_read(look->space, look->user, look->space->id, key);
}

static void append_loss(sk_buffer *text, sk_slice label, sk_slice former, sk_slice now)
{
    if (!former.size || sk_slice_equal(former, now)) return;
    sk_buffer_printf(text, ", whose %.*s was ", (int)label.size, (const char *)label.data);
    sk_json_append_string(text, former, SK_JSON_SHORTEST);
}

static void append_series(sk_buffer *text, sk_slice prefix, sk_slice key, sk_slice former, sk_slice present)
{
    sk_buffer_printf(text, "series %.*s%.*s", (int)prefix.size, (const char *)prefix.data, (int)key.size,
                     (const char *)key.data);
    for (sk_slice label, value, now; sk_labels_next(&former, &label, &value);)
        append_loss(text, label, value, sk_labels_get(present, label, &now) ? now : (sk_slice){0});
}

// These two return whether the rule still misses it. Then `text` says what it was.

static bool misses_device(sk_look *look, const sk_rule *rule, sk_slice device, sk_slice row, sk_buffer *text)
{
    sk_device_labels devices = sk_device_labels_of_registered(look->hearing.own);
    sk_slice former[SK_DEVICE_LABEL_COUNT], now[SK_DEVICE_LABEL_COUNT] = {0};
    sk_left_read(row, former);
    if (!look->hearing.may_see(&look->hearing, device) ||
        sk_left_visit(look->hearing.own, rule, device, former, stop_at_readable, look, &look->work))
        return false;
    (void)sk_device_labels_find(&devices, device, now);
    sk_buffer_printf(text, "device %.*s", (int)device.size, (const char *)device.data);
    for (size_t i = 0; i < SK_DEVICE_LABEL_COUNT; i++)
        append_loss(text, sk_slice_text(sk_device_label_name(i)), former[i], now[i]);
    return true;
}

static bool misses_series(sk_look *look, const sk_rule *rule, sk_slice key, sk_slice former, sk_buffer *text)
{
    sk_series series;
    if (!sk_rule_user_may_read(look->space, look->user, look->space->id, key) ||
        !sk_left_by_edit(look->hearing.own, rule, key, former, &look->work) ||
        !sk_series_get(&look->store, key, &series))
        return false;
    append_series(text, sk_slice_text(""), key, former, series.labels);
    return true;
}

static bool is_disabled(const sk_look *look, sk_slice name)
{
    sk_slice key = sk_left_key_of(name), device = name;
    sk_series series;
    sk_device record;
    if (key.size && !sk_series_get(&look->store, key, &series)) return false;
    if (key.size) device = sk_reading_route_of_series(&look->hearing, &series).device;
    return device.size && sk_device_get(look->hearing.own, device, &record) && record.fields[SK_DEVICE_DISABLED].size;
}

static void begin_group(const sk_look *look, const sk_rule *rule, unsigned number, sk_slice name, left_group *group)
{
    sk_left_subject(number, name, &group->subject);
    sk_slice subject = sk_buffer_slice(&group->subject);
    group->is_active = sk_left_alarm_has(look->hearing.own, rule, subject, SK_ALARM_ACTIVE);
    group->is_acknowledged =
        sk_left_alarm_has(look->hearing.own, rule, subject, SK_ALARM_ACTIVE | SK_ALARM_ACKNOWLEDGED);
}

// False: the row has done its job.
static bool follow_row(sk_look *look, const sk_rule *rule, sk_slice name, sk_value row, left_group *group)
{
    if (group->is_acknowledged) return false;
    // The same change has emptied the rule or a part of it, and one alarm is enough for as long as that lasts.
    if (look->has_complained_of_rule && !(row.meta & SK_LEFT_AFTER_COMPLAINT) && !group->is_active) return true;
    if (sk_text_begins(name, sk_slice_text(SK_LEFT_GROUP))) return group->has_stand_in = true;
    if (group->first.size) {
        group->others++;
        return true;
    }
    if (is_disabled(look, name)) return true;
    sk_slice key = sk_left_key_of(name);
    group->is_series = key.size;
    return key.size ? misses_series(look, rule, key, row.bytes, &group->first)
                    : misses_device(look, rule, name, row.bytes, &group->first);
}

// A long key or label may cut the text short, so the number comes first. It leaves `group` zeroed.
static void end_group(sk_look *look, const sk_rule *rule, left_group *group)
{
    sk_buffer text = {0};
    if (group->first.size) {
        if (group->has_stand_in) sk_buffer_append_text(&text, "many devices or series, such as ");
        else if (group->others) sk_buffer_printf(&text, "up to %zu devices or series, such as ", group->others + 1);
        sk_buffer_append_text(&text, "the ");
        sk_buffer_append_slice(&text, sk_buffer_slice(&group->first));
        sk_buffer_printf(&text, ". Correct the rule or the %s, or acknowledge this if you meant it",
                         group->is_series ? "labels" : "device");
        sk_look_complain(look, rule, sk_buffer_slice(&group->subject), "no longer watches ", sk_buffer_slice(&text));
    } else if (group->has_stand_in) {
        sk_look_complain(look, rule, sk_buffer_slice(&group->subject),
                         "has lost devices or series to new labels, and cannot tell whether they are back. ",
                         sk_slice_text("Check what it watches, and acknowledge this"));
    }
    // No step of a query brings a survey.
    if ((group->first.size || group->has_stand_in) && rule->watches == SK_RULE_QUERY)
        sk_look_needs(look, SK_SURVEY_SOON);
    sk_buffer_deinit(&text);
    sk_buffer_deinit(&group->subject);
    sk_buffer_deinit(&group->first);
    *group = (left_group){0};
}

void sk_left_alarms_find(sk_look *look, const sk_rule *rule)
{
    left_group groups[1 + SK_LEFT_GROUPS_MAX] = {0}; // the first serves each row that is alone
    sk_slice name;
    sk_value row;
    for (uint64_t i = 0; sk_rule_row_at(look->hearing.own, SK_RULE_ROW(LEFT, .id = rule->id), i, &name, &row); i++) {
        unsigned number = (unsigned)sk_min(row.meta & SK_LEFT_GROUP_BITS, SK_LEFT_GROUPS_MAX);
        left_group *group = &groups[number];
        if (!group->subject.size) begin_group(look, rule, number, name, group);
        if (!follow_row(look, rule, name, row, group))
            sk_findings_change(look->findings, &(sk_finding){.name = name, .kind = SK_FOUND_LEFT});
        if (!number) end_group(look, rule, group);
    }
    for (size_t i = 1; i <= SK_LEFT_GROUPS_MAX; i++) end_group(look, rule, &groups[i]);
}

// ---- Inputs whose labels change in another space's log ----

// Labels may be long, so those that this survey has yet to write count too. They leave room for the other rows about
// inputs (sk_look_has_room_for_rows).
static bool has_room_for_labels(const sk_look *look)
{
    const sk_keyspace *keyspace = look->hearing.own;
    uint64_t max = keyspace->limits.memory_max, coming = look->findings->changes.size;
    if (!max || look->inputs->by_group.tree.count <= SK_LOOK_FEW_INPUTS) return true;
    return sk_rule_table(keyspace)->bytes + coming < max / 16 && sk_keyspace_bytes(keyspace) < max - max / 4;
}

static void put_labels(sk_look *look, const sk_watched_input *input, sk_slice labels)
{
    sk_buffer name = {0};
    sk_write_u64(&name, 0);
    sk_write_u64(&name, sk_hash64(0, labels.data, labels.size));
    sk_write_varint(&name, input->space);
    sk_buffer_append_slice(&name, input->key);
    sk_finding row = {true, sk_buffer_slice(&name), labels, .kind = SK_FOUND_SENSOR};
    if (!sk_findings_keep(look->findings, look->hearing.own, row.kind, row.name) && has_room_for_labels(look))
        (void)sk_findings_add(look->findings, look->hearing.own, &row);
    sk_buffer_deinit(&name);
}

void sk_left_alarms_remember(sk_look *look, const sk_rule *rule, const sk_watched_input *input, sk_slice stored)
{
    if (input->space == SK_SPACE_DEFAULT || !sk_rule_tells_unknown(rule)) return;
    sk_device_labels devices = sk_device_labels_of(sk_look_site(look));
    sk_buffer room = {0};
    sk_slice labels = sk_device_labels_add(&devices, SK_DEVICE_LABELS_ALL, stored, &room);
    if ((input->space != look->space->id || labels.size > stored.size) &&
        input->key.size + labels.size <= SK_LEFT_NAME_MAX)
        put_labels(look, input, labels);
    sk_buffer_deinit(&room);
}

// False: the row has done its job, unless its series is still an input. The caller frees the two buffers.
static bool follow_labels(sk_look *look, const sk_rule *rule, const sk_condition *condition,
                          const sk_watched_input *input, sk_slice former, sk_buffer room[2])
{
    sk_series_store store;
    sk_series series;
    if (!sk_look_series(look, input, &store, &series)) return false;
    const sk_space *space = sk_spaces_find(look->space->all, input->space);
    const sk_keyspace *keyspace = sk_keyspace_of(space->machine);
    const sk_selector_scope scope = {sk_slice_text(space->name), sk_buffer_slice(&space->prefix),
                                     sk_device_labels_of(sk_look_site(look))};
    sk_slice device = sk_labels_own_device(former), key = input->key, last[SK_DEVICE_LABEL_COUNT];
    sk_slice present = sk_device_labels_add(&scope.devices, SK_DEVICE_LABELS_ALL, series.labels, &room[0]);
    if (sk_device_was_removed_by_user(&scope.devices.removed, device)) return false;
    // A withdrawn device keeps its labels, and its gateway may announce it again with others.
    if (sk_slice_equal(former, present)) return sk_removed_device_find(&scope.devices.removed, device, last);
    sk_series before = series;
    before.labels = former;
    if (!sk_left_query(&scope, condition, key, &before, &series, &look->work) ||
        (keyspace && sk_series_retired_since(keyspace, key, &series)) ||
        !sk_rule_user_may_read(look->space, look->user, input->space, key) ||
        (present.size > series.labels.size && !look->hearing.may_see(&look->hearing, device)))
        return false;
    sk_buffer_set(&room[1], sk_slice_text(SK_LEFT_SERIES));
    sk_buffer_append_slice(&room[1], key);
    sk_slice name = sk_buffer_slice(&room[1]);
    if (space == look->space && sk_rule_row_exists(keyspace, SK_RULE_ROW(LEFT, .id = rule->id, .name = name)))
        return false; // TS.ALTER has told the rule itself
    left_group group = {.is_series = true};
    begin_group(look, rule, 0, name, &group);
    bool stays = !group.is_acknowledged;
    bool is_told = look->has_complained_of_rule && !look->inputs->by_group.tree.count && !group.is_active;
    if (stays && !is_told && !sk_reading_route_of_series(&look->hearing, &series).is_disabled)
        append_series(&group.first, scope.prefix, key, former, present);
    end_group(look, rule, &group);
    return stays;
}

void sk_left_alarms_follow_inputs(sk_look *look, const sk_rule *rule, const sk_condition *condition)
{
    if (!sk_rule_tells_unknown(rule)) return;
    sk_buffer room[2] = {0};
    sk_slice name;
    sk_value row;
    for (uint64_t i = 0; sk_rule_row_at(look->hearing.own, SK_RULE_ROW(SENSOR, .id = rule->id), i, &name, &row); i++) {
        sk_reader reader = sk_reader_make(name);
        if (sk_read_u64(&reader)) break; // ours sort first
        (void)sk_read_u64(&reader);
        sk_watched_input input = {.space = (uint32_t)sk_read_varint(&reader)};
        input.key = sk_text_after(name, name.size - sk_reader_left(&reader));
        if (follow_labels(look, rule, condition, &input, row.bytes, room))
            (void)sk_findings_keep(look->findings, look->hearing.own, SK_FOUND_SENSOR, name);
    }
    sk_buffer_deinit(&room[0]);
    sk_buffer_deinit(&room[1]);
}
