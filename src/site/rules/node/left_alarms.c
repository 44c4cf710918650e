#include "site/rules/node/left_alarms.h"

#include "base/json_write.h"
#include "site/rules/state/left.h"
#include "site/series/state/device_labels.h"

static bool alarm_has(const sk_look *look, const sk_rule *rule, sk_slice subject, unsigned flags)
{
    sk_alarm alarm;
    bool has =
        sk_alarm_get(look->hearing.own, rule->id, SK_ALARM_ABSENCE, subject, &alarm) && (alarm.flags & flags) == flags;
    sk_alarm_deinit(&alarm);
    return has;
}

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

// These two return whether the rule still misses it. Then `text` says what it was, and what to correct.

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
    sk_buffer_append_text(text, ". Correct the rule or the device");
    return true;
}

static bool misses_series(sk_look *look, const sk_rule *rule, sk_slice key, sk_slice former, sk_slice *device,
                          sk_buffer *text)
{
    sk_series series;
    if (!sk_rule_user_may_read(look->space, look->user, look->space->id, key) ||
        !sk_left_by_edit(look->hearing.own, rule, key, former, &look->work) ||
        !sk_series_get(&look->store, key, &series))
        return false;
    *device = sk_reading_route_of_series(&look->hearing, &series).device;
    sk_buffer_printf(text, "series %.*s", (int)key.size, (const char *)key.data);
    for (sk_slice label, value, now; sk_labels_next(&former, &label, &value);)
        append_loss(text, label, value, sk_labels_get(series.labels, label, &now) ? now : (sk_slice){0});
    sk_buffer_append_text(text, ". Correct the rule or the labels");
    return true;
}

// False: the row has done its job. `text` is empty room.
static bool follow_row(sk_look *look, const sk_rule *rule, sk_slice subject, sk_slice name, sk_value row,
                       sk_buffer *text)
{
    const sk_keyspace *keyspace = look->hearing.own;
    sk_slice key = sk_left_key_of(name), device = name;
    sk_device record;
    if (alarm_has(look, rule, subject, SK_ALARM_ACTIVE | SK_ALARM_ACKNOWLEDGED) ||
        !(key.size ? misses_series(look, rule, key, row.bytes, &device, text)
                   : misses_device(look, rule, device, row.bytes, text)))
        return false;
    // Devices that are out of service must not take all rows.
    if (device.size && sk_device_get(keyspace, device, &record) && record.fields[SK_DEVICE_DISABLED].size)
        return sk_rule_row_count(keyspace, SK_RULE_ROW(LEFT, .id = rule->id)) <= SK_LEFT_MAX / 2;
    // The same change has emptied the rule or a part of it, and one alarm is enough for as long as that lasts.
    if (look->has_complained_of_rule && row.meta != SK_LEFT_AFTER_COMPLAINT &&
        !alarm_has(look, rule, subject, SK_ALARM_ACTIVE))
        return true;
    if (rule->watches == SK_RULE_QUERY) sk_look_needs(look, SK_SURVEY_SOON); // no step of a query brings a survey
    sk_buffer_append_text(text, ", or acknowledge this if you meant it");
    sk_look_complain(look, rule, subject, "no longer watches the ", sk_buffer_slice(text));
    return true;
}

void sk_left_alarms_find(sk_look *look, const sk_rule *rule)
{
    sk_buffer subject = {0}, text = {0};
    sk_slice name;
    sk_value row;
    for (uint64_t i = 0; sk_rule_row_at(look->hearing.own, SK_RULE_ROW(LEFT, .id = rule->id), i, &name, &row); i++) {
        sk_buffer_set(&subject, sk_slice_text(SK_SUBJECT_LEFT));
        sk_buffer_append_slice(&subject, name);
        sk_buffer_clear(&text);
        if (!follow_row(look, rule, sk_buffer_slice(&subject), name, row, &text))
            sk_findings_change(look->findings, &(sk_finding){.name = name, .kind = SK_FOUND_LEFT});
    }
    sk_buffer_deinit(&subject);
    sk_buffer_deinit(&text);
}
