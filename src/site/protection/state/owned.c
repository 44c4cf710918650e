#include "site/protection/state/owned.h"

#include "base/boards.h"
#include "base/glob.h"
#include "base/words.h"
#include "site/broker/state/route.h"
#include "site/rules/state/definition.h"
#include "site/series/format/labels.h"
#include "site/series/state/index.h"
#include "site/series/state/record.h"

#define STAMP_ROW sk_slice_text("r")

enum { LISTED = 1, ADOPTED = 2 }; // a rule or link of this space writes it; a link of the default space has done so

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

static uint64_t writers_of(const sk_keyspace *keyspace, sk_slice key)
{
    sk_buffer name = {0};
    sk_value row;
    bool is_listed = sk_tree_get(rows_of(keyspace), stream_row(&name, key), &row);
    sk_buffer_deinit(&name);
    return is_listed ? row.meta : 0;
}

static void set_writer(sk_keyspace *keyspace, sk_slice key, uint64_t writer, bool writes)
{
    uint64_t former = writers_of(keyspace, key), writers = writes ? former | writer : former & ~writer;
    if (writers == former) return;
    sk_buffer name = {0};
    if (writers)
        sk_metadata_put(&keyspace->metadata, SK_TABLE_PROTECTION, stream_row(&name, key), (sk_slice){0}, writers);
    else sk_metadata_remove(&keyspace->metadata, SK_TABLE_PROTECTION, stream_row(&name, key));
    sk_buffer_deinit(&name);
    keyspace->machine.work++;
}

void sk_site_streams_refresh(sk_keyspace *keyspace)
{
    uint64_t stamp = sk_rule_row_number(keyspace, SK_RULE_ROW(SERIAL, .id = 0)) << 16 |
                     sk_rule_row_count(keyspace, SK_RULE_ROW(RULE, .id = 0));
    sk_value row;
    sk_slice name;
    if (sk_tree_get(rows_of(keyspace), STAMP_ROW, &row) && row.meta == stamp) return;
    sk_metadata_put(&keyspace->metadata, SK_TABLE_PROTECTION, STAMP_ROW, (sk_slice){0}, stamp);
    for (uint64_t i = rows_of(keyspace)->count;
         sk_tree_at(rows_of(keyspace), --i, &name, &row) && sk_text_take(&name, "s");)
        set_writer(keyspace, name, LISTED, false);
    sk_rule rule;
    for (size_t i = 0; sk_rule_at(keyspace, i, &rule); i++, keyspace->machine.work++) {
        if (rule.texts[SK_RULE_TO].size) set_writer(keyspace, rule.texts[SK_RULE_TO], LISTED, true);
    }
    for (sk_mqtt_scan scan = sk_mqtt_rows(keyspace, SK_MQTT_KEY(LINK), 0); sk_mqtt_scan_next(&scan);) {
        sk_mqtt_route_name link = sk_mqtt_route_parse(scan.value.bytes);
        if (link.kind == SK_MQTT_ROUTE_STREAM) set_writer(keyspace, sk_link_target(link), LISTED, true);
    }
}

void sk_site_streams_outdate(sk_keyspace *keyspace)
{
    sk_metadata_put(&keyspace->metadata, SK_TABLE_PROTECTION, STAMP_ROW, (sk_slice){0}, UINT64_MAX);
}

void sk_site_stream_adopt(sk_keyspace *keyspace, sk_slice key)
{
    set_writer(keyspace, key, ADOPTED, true);
}

void sk_site_stream_disown(sk_keyspace *keyspace, sk_slice key)
{
    set_writer(keyspace, key, ADOPTED, false);
}

bool sk_site_stream_is_adopted(const sk_keyspace *keyspace, sk_slice key)
{
    return writers_of(keyspace, key) & ADOPTED;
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
    if (*type == SK_TYPE_STREAM) return writers_of(keyspace, key) != 0;
    return *type == SK_TYPE_ZSET && is_boards;
}

// Programs use braces too, as in cart{user=7}. So it takes the label `device`, or the name of a series that exists.
bool sk_is_name_of_series(const sk_keyspace *keyspace, sk_slice key)
{
    if (!key.size || key.size > SK_LABELS_SIZE_MAX || key.data[key.size - 1] != '}') return false;
    sk_series_store store = sk_series_store_of(keyspace);
    sk_buffer room = {0};
    sk_slice labels = sk_labels_of_key(key, &room) ? sk_buffer_slice(&room) : (sk_slice){0}, label, name;
    bool is_name = sk_labels_next(&labels, &label, &name) && labels.size &&
                   (sk_labels_get(labels, sk_slice_text("device"), &(sk_slice){0}) ||
                    sk_series_with_label(&store, label, name, NULL, 0));
    sk_buffer_deinit(&room);
    return is_name;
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
