#include "site/registry/state/newcomer.h"

#include "base/words.h"
#include "redis/part.h"
#include "site/broker/state/link_options.h"
#include "site/broker/state/readers.h"
#include "site/registry/state/announcers.h"
#include "site/series/state/index.h"
#include "site/series/state/removed_devices.h"
#include "site/series/state/table.h"

enum { SERIES_ASKED = 64 };

// ---- Series ----

bool sk_newcomer_may_take(const sk_keyspace *keyspace, const sk_newcomer *newcomer)
{
    sk_slice maker, former = sk_announcer_former_topic(keyspace, newcomer->id);
    if (!sk_announcer_finds_series(keyspace, newcomer->id, &maker)) return true;
    if (former.size) return newcomer->may_write(keyspace, newcomer->rights, former);
    if (sk_account_is(maker, SK_ACCOUNT_CALLER)) // a program, which may well feed another's device
        return newcomer->is_expected || (sk_account_is(newcomer->account, SK_ACCOUNT_LOGIN) &&
                                         sk_slice_equal(sk_account_name(maker), sk_account_name(newcomer->account)));
    return maker.size ? sk_slice_equal(maker, newcomer->account) : newcomer->is_expected;
}

static bool is_retired(const sk_keyspace *keyspace, sk_slice key, const sk_series *series)
{
    SK_EACH_PART (part, keyspace, hooks[SK_PART_series]) {
        const sk_series_hooks *hooks = part->hooks[SK_PART_series];
        if (hooks->retired_since) return hooks->retired_since(&keyspace->metadata.tables[SK_TABLE_RULES], key, series);
    }
    return false;
}

// The id has series, and nobody has fed them since they were retired, as they are when their device is removed.
static bool is_vacated(const sk_keyspace *keyspace, sk_slice id)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_slice keys[SERIES_ASKED];
    sk_series series;
    size_t count = sk_series_of_device(&store, id, keys, SERIES_ASKED).count;
    for (size_t i = 0; i < count; i++) {
        if (sk_series_get(&store, keys[i], &series) && !is_retired(keyspace, keys[i], &series)) return false;
    }
    return count > 0;
}

// ---- Topics ----

static bool lends(const sk_keyspace *keyspace, const void *rights, sk_slice topic)
{
    return !sk_mqtt_rights_version(keyspace) || sk_mqtt_rights_allow(rights, SK_TOPIC_WRITE, topic);
}

static bool reaches(sk_slice rule, sk_slice id, sk_slice filter)
{
    const sk_mqtt_rights rights = {.rules = rule, .name = id, .client_id = id};
    return sk_mqtt_rights_allow_some(&rights, SK_TOPIC_WRITE, filter) ||
           sk_mqtt_rights_allow_some(&rights, SK_TOPIC_READ, filter);
}

// Whether a rule opens topics of the filter to this very id, and not to any.
static bool gains(const sk_mqtt_rights *lent, sk_slice filter)
{
    const sk_slice any = sk_slice_text("+"); // no filter has it as plain text
    for (sk_slice rest = lent->rules, rule; sk_text_next_word(&rest, &rule);) {
        if (reaches(rule, lent->name, filter) && !reaches(rule, any, filter)) return true;
    }
    return false;
}

static bool gains_below(const sk_mqtt_rights *lent, sk_slice prefix)
{
    sk_buffer filter = {0};
    sk_buffer_append_slice(&filter, prefix);
    sk_buffer_append_text(&filter, "/#");
    bool does = gains(lent, sk_buffer_slice(&filter));
    sk_buffer_deinit(&filter);
    return does;
}

// The roots that are known to be shared, and what all of the USER's devices listen to, such as cmnd/tasmotas/#.
static bool gains_common_topics(const sk_mqtt_rights *lent)
{
    if (sk_text_is_among(lent->name, SK_DEVICE_SHARED_ROOTS) && gains_below(lent, lent->name)) return true;
    for (sk_slice rest = lent->rules, rule; sk_text_next_word(&rest, &rule);) {
        if (sk_text_take(&rule, "topic-read=") && !memchr(rule.data, '%', rule.size) && gains(lent, rule)) return true;
    }
    return false;
}

static bool names_devices(sk_mqtt_route_name link)
{
    if (!sk_link_makes_series(link.kind)) return false;
    for (sk_slice rest = sk_readings_link_of(link, 0).labels, label; sk_text_next(&rest, 0, &label);) {
        if (sk_text_is_among(label, "device")) return true;
    }
    return false;
}

static bool has_readings_below(const sk_keyspace *keyspace, sk_slice level)
{
    sk_buffer prefix = {0};
    sk_tree_cursor cursor;
    sk_slice first;
    sk_buffer_printf(&prefix, "%c%.*s/", SK_DEVICE_ROW_FEED, (int)level.size, (const char *)level.data);
    sk_tree_seek(&cursor, sk_device_table(keyspace), sk_buffer_slice(&prefix));
    bool has = sk_tree_next(&cursor, &first, NULL) && sk_text_begins(first, sk_buffer_slice(&prefix));
    sk_buffer_deinit(&prefix);
    return has;
}

// Those on which this site hears other devices.
static bool gains_used_topics(const sk_keyspace *keyspace, const sk_mqtt_rights *lent)
{
    for (sk_slice prefix = {0}; sk_device_row_after(keyspace, SK_DEVICE_KEY(ADOPTION, prefix), &prefix, NULL);) {
        if (gains_below(lent, prefix)) return true;
    }
    for (sk_mqtt_scan row = sk_mqtt_rows(keyspace, SK_MQTT_KEY(LINK), 0); sk_mqtt_scan_next(&row);) {
        sk_mqtt_route_name link = sk_mqtt_route_parse(row.value.bytes);
        if (names_devices(link) && gains(lent, link.filter)) return true;
    }
    return has_readings_below(keyspace, lent->name) && gains_below(lent, lent->name);
}

// ---- Invitations ----

const char *sk_newcomer_refusal(const sk_keyspace *keyspace, sk_slice id, const sk_invitation *invitation)
{
    static const char foreign_topics[] = "this id would get the topics of other devices: choose another";
    sk_mqtt_user lender = sk_mqtt_user_named(keyspace, sk_device_read(invitation->device).fields[SK_DEVICE_USER]);
    const sk_mqtt_rights lent = {lender.rules, lender.unrestricted, id, id};
    if (gains_common_topics(&lent)) return foreign_topics;
    if (is_vacated(keyspace, id)) return NULL;
    bool was_removed = sk_removed_device_find(sk_series_table(keyspace), id, (sk_slice[SK_DEVICE_LABEL_COUNT]){{0}});
    if (!was_removed && gains_used_topics(keyspace, &lent)) return foreign_topics;
    return sk_newcomer_may_take(keyspace, &(sk_newcomer){id, .is_expected = was_removed, lends, &lent})
               ? NULL
               : "the series of this id are another's: choose another id, or use skein device add";
}
