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

static void complain(sk_look *look, const sk_rule *rule, sk_slice subject, sk_slice device,
                     const sk_slice former[SK_DEVICE_LABEL_COUNT])
{
    sk_device_labels devices = sk_device_labels_of_registered(look->hearing.own);
    sk_slice now[SK_DEVICE_LABEL_COUNT] = {0};
    sk_buffer text = {0};
    (void)sk_device_labels_find(&devices, device, now);
    sk_buffer_append_slice(&text, device);
    for (size_t i = 0; i < SK_DEVICE_LABEL_COUNT; i++) {
        if (!former[i].size || sk_slice_equal(former[i], now[i])) continue;
        sk_buffer_printf(&text, ", whose %s was ", sk_device_label_name(i));
        sk_json_append_string(&text, former[i], SK_JSON_SHORTEST);
    }
    sk_buffer_append_text(&text, ". Correct the rule or the device, or acknowledge this if you meant it");
    sk_look_complain(look, rule, subject, "no longer watches the device ", sk_buffer_slice(&text));
    sk_buffer_deinit(&text);
}

// False: the row has done its job.
static bool follow_row(sk_look *look, const sk_rule *rule, sk_slice subject, sk_slice device, sk_value row)
{
    const sk_keyspace *keyspace = look->hearing.own;
    sk_slice former[SK_DEVICE_LABEL_COUNT];
    sk_device record;
    sk_left_read(row.bytes, former);
    if (alarm_has(look, rule, subject, SK_ALARM_ACTIVE | SK_ALARM_ACKNOWLEDGED) ||
        !look->hearing.may_see(&look->hearing, device) ||
        sk_left_visit(keyspace, rule, device, former, stop_at_readable, look, &look->work))
        return false;
    // Devices that are out of service must not take all rows.
    if (sk_device_get(keyspace, device, &record) && record.fields[SK_DEVICE_DISABLED].size)
        return sk_rule_row_count(keyspace, SK_RULE_ROW(LEFT, .id = rule->id)) <= SK_LEFT_MAX / 2;
    // The same change has emptied the rule or a part of it, and one alarm is enough for as long as that lasts.
    if (look->has_complained_of_rule && row.meta != SK_LEFT_AFTER_COMPLAINT &&
        !alarm_has(look, rule, subject, SK_ALARM_ACTIVE))
        return true;
    if (rule->watches == SK_RULE_QUERY) sk_look_needs(look, SK_SURVEY_SOON); // no step of a query brings a survey
    complain(look, rule, subject, device, former);
    return true;
}

void sk_left_alarms_find(sk_look *look, const sk_rule *rule)
{
    sk_buffer subject = {0};
    sk_slice device;
    sk_value row;
    for (uint64_t i = 0; sk_rule_row_at(look->hearing.own, SK_RULE_ROW(LEFT, .id = rule->id), i, &device, &row); i++) {
        sk_buffer_set(&subject, sk_slice_text(SK_SUBJECT_LEFT));
        sk_buffer_append_slice(&subject, device);
        if (!follow_row(look, rule, sk_buffer_slice(&subject), device, row))
            sk_findings_change(look->findings, &(sk_finding){.name = device, .kind = SK_FOUND_LEFT});
    }
    sk_buffer_deinit(&subject);
}
