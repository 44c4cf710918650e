#include "site/protection/state/owned.h"

#include "base/boards.h"
#include "base/glob.h"
#include "base/words.h"
#include "site/broker/state/route.h"
#include "site/rules/state/definition.h"
#include "site/series/format/labels.h"
#include "site/series/state/record.h"

#define STAMP_ROW sk_slice_text("r")

static const sk_tree *rows_of(const sk_keyspace *keyspace)
{
    return &keyspace->metadata.tables[SK_TABLE_PROTECTION];
}

static sk_slice stream_row(sk_buffer *out, sk_slice key)
{
    sk_buffer_set(out, sk_slice_text("s"));
    sk_buffer_append_slice(out, key);
    return sk_buffer_slice(out);
}

void sk_site_streams_refresh(sk_keyspace *keyspace)
{
    uint64_t stamp = sk_rule_row_number(keyspace, SK_RULE_ROW(SERIAL, .id = 0)) << 16 |
                     sk_rule_row_count(keyspace, SK_RULE_ROW(RULE, .id = 0));
    sk_value row;
    if (sk_tree_get(rows_of(keyspace), STAMP_ROW, &row) && row.meta == stamp) return;
    sk_metadata_clear(&keyspace->metadata, SK_TABLE_PROTECTION);
    sk_metadata_put(&keyspace->metadata, SK_TABLE_PROTECTION, STAMP_ROW, (sk_slice){0}, stamp);
    sk_buffer name = {0};
    sk_rule rule;
    for (size_t i = 0; sk_rule_at(keyspace, i, &rule); i++, keyspace->machine.work++) {
        sk_slice stream = rule.texts[SK_RULE_TO];
        if (stream.size)
            sk_metadata_put(&keyspace->metadata, SK_TABLE_PROTECTION, stream_row(&name, stream), (sk_slice){0}, 0);
    }
    sk_buffer_deinit(&name);
}

static bool is_stream_of_rule(const sk_keyspace *keyspace, sk_slice key)
{
    sk_buffer name = {0};
    bool is_listed = sk_tree_get(rows_of(keyspace), stream_row(&name, key), &(sk_value){0});
    sk_buffer_deinit(&name);
    return is_listed;
}

// It looks at the first `count` links only.
static bool is_stream_of_link(const sk_keyspace *keyspace, sk_slice key, size_t count)
{
    for (sk_mqtt_scan scan = sk_mqtt_rows(keyspace, SK_MQTT_KEY(LINK), 0); count && sk_mqtt_scan_next(&scan); count--) {
        sk_mqtt_route_name link = sk_mqtt_route_parse(scan.value.bytes);
        if (link.kind == SK_MQTT_ROUTE_STREAM && sk_slice_equal(sk_link_target(link), key)) return true;
    }
    return false;
}

static uint64_t bytes_of_stream(const sk_keyspace *keyspace, sk_slice key)
{
    sk_value value;
    bool is_stream = sk_tree_get(&keyspace->keys, key, &value) && (value.tag & SK_TYPE_MASK) == SK_TYPE_STREAM;
    return is_stream ? sk_keyspace_entry_bytes(key, &value) : 0;
}

uint64_t sk_site_streams_bytes(const sk_keyspace *keyspace)
{
    uint64_t bytes = 0;
    sk_tree_cursor cursor;
    sk_tree_seek(&cursor, rows_of(keyspace), sk_slice_text("s"));
    for (sk_slice row; sk_tree_next(&cursor, &row, NULL) && sk_text_take(&row, "s");)
        bytes += bytes_of_stream(keyspace, row);
    size_t earlier = 0;
    for (sk_mqtt_scan scan = sk_mqtt_rows(keyspace, SK_MQTT_KEY(LINK), 0); sk_mqtt_scan_next(&scan); earlier++) {
        sk_mqtt_route_name link = sk_mqtt_route_parse(scan.value.bytes);
        if (link.kind != SK_MQTT_ROUTE_STREAM) continue;
        sk_slice key = sk_link_target(link);
        if (!is_stream_of_rule(keyspace, key) && !is_stream_of_link(keyspace, key, earlier))
            bytes += bytes_of_stream(keyspace, key);
    }
    return bytes;
}

static bool has_name(const sk_value *series)
{
    sk_slice labels = sk_series_part(sk_value_branch(series), SK_PART_LABELS);
    return sk_labels_get(labels, sk_slice_text("__name__"), &(sk_slice){0});
}

static bool is_site_series(const sk_keyspace *keyspace, const sk_value *series)
{
    if (has_name(series)) return true;
    sk_slice source = sk_series_part(sk_value_branch(series), SK_PART_SOURCE);
    sk_value raw;
    return source.size && sk_keyspace_look(keyspace, source, &raw) && sk_is_series(&raw) && has_name(&raw);
}

bool sk_is_site_data(const sk_keyspace *keyspace, sk_slice key, const sk_value *value, enum sk_key_type *type)
{
    bool is_boards = keyspace->is_default && sk_slice_equal(key, sk_slice_text(SK_BOARDS_KEY));
    *type = is_boards ? SK_TYPE_ZSET : SK_TYPE_STREAM;
    if (value) *type = value->tag & SK_TYPE_MASK;
    if (*type == SK_TYPE_SERIES) return is_site_series(keyspace, value);
    if (*type == SK_TYPE_STREAM) return is_stream_of_rule(keyspace, key) || is_stream_of_link(keyspace, key, SIZE_MAX);
    return *type == SK_TYPE_ZSET && is_boards;
}

bool sk_is_site_note(sk_slice key, enum sk_key_type type)
{
    static const struct {
        const char *pattern;
        enum sk_key_type type;
    } notes[] = {
        {"connector:*", SK_TYPE_STRING},       {"float:*", SK_TYPE_STRING},       {"bridge:*", SK_TYPE_STRING},
        {"bridge:*#*", SK_TYPE_STREAM},        {"service:*", SK_TYPE_HASH},       {"setup:plain-port", SK_TYPE_STRING},
        {"uplink:*:rejected", SK_TYPE_STREAM}, {"rule:*:errors", SK_TYPE_STREAM},
    };
    for (size_t i = 0; key.size && i < sizeof notes / sizeof *notes; i++) {
        if (type != notes[i].type || key.data[0] != (uint8_t)notes[i].pattern[0]) continue;
        if (sk_glob_match(sk_slice_text(notes[i].pattern), key, false)) return true;
    }
    return false;
}
