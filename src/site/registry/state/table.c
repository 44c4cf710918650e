#include "site/registry/state/table.h"

#include "base/assert.h"
#include "base/words.h"
#include "data/tree_memo.h"
#include "mqtt/topic.h"

// ---- Rows ----

// Longer names and groups are never stored, so one that is cut finds nothing.
enum { PART_MAX = SK_DEVICE_TOPIC_MAX + 1 };

typedef struct key_bytes {
    size_t size, group_end;
    uint8_t bytes[2 * PART_MAX + 3];
} key_bytes;

static void add_part(key_bytes *out, sk_slice part)
{
    size_t size = part.size < PART_MAX ? part.size : PART_MAX;
    if (size) memcpy(out->bytes + out->size, part.data, size);
    out->size += size;
    out->bytes[out->size] = 0;
}

static sk_slice spell(key_bytes *out, const sk_device_key *key)
{
    out->bytes[0] = (uint8_t)key->row;
    out->size = 1;
    add_part(out, key->group);
    out->group_end = ++out->size;
    add_part(out, key->name);
    return sk_slice_make(out->bytes, out->size);
}

sk_slice sk_device_digits(char out[SK_DEVICE_DIGITS], uint64_t number)
{
    for (int i = SK_DEVICE_DIGITS; i-- > 0; number >>= 4) out[i] = "0123456789abcdef"[number & 15];
    return sk_slice_make(out, SK_DEVICE_DIGITS);
}

bool sk_device_row_get(const sk_keyspace *keyspace, const sk_device_key *key, sk_value *out)
{
    return sk_device_row_get_in(sk_device_table(keyspace), key, out);
}

bool sk_device_row_get_in(const sk_tree *table, const sk_device_key *key, sk_value *out)
{
    key_bytes text;
    // Rules read these two for each reading.
    if (key->row == SK_DEVICE_ROW_RECORD || key->row == SK_DEVICE_ROW_PRESENCE)
        return sk_tree_recall(table, spell(&text, key), &(sk_tree_guess){0}, out);
    return sk_tree_get(table, spell(&text, key), out);
}

bool sk_device_get_in(const sk_tree *table, sk_slice id, sk_device *out)
{
    sk_value row;
    bool found = sk_device_row_get_in(table, SK_DEVICE_KEY(RECORD, id), &row);
    *out = found ? sk_device_read(row.bytes) : (sk_device){0};
    return found;
}

static bool seek(const sk_tree *table, const sk_device_key *key, bool after, sk_slice *name, sk_value *value)
{
    key_bytes text;
    sk_tree_cursor cursor;
    sk_slice found, from = spell(&text, key);
    from.size += after;
    sk_tree_seek(&cursor, table, from);
    if (!sk_tree_next(&cursor, &found, value) || !sk_text_begins(found, sk_slice_make(text.bytes, text.group_end)))
        return false;
    *name = sk_text_after(found, text.group_end);
    return true;
}

bool sk_device_row_from(const sk_keyspace *keyspace, const sk_device_key *key, sk_slice *name, sk_value *value)
{
    return seek(sk_device_table(keyspace), key, false, name, value);
}

bool sk_device_row_after(const sk_keyspace *keyspace, const sk_device_key *key, sk_slice *name, sk_value *value)
{
    return seek(sk_device_table(keyspace), key, true, name, value);
}

uint64_t sk_device_row_rank(const sk_keyspace *keyspace, const sk_device_key *key)
{
    key_bytes text;
    return sk_tree_rank(sk_device_table(keyspace), spell(&text, key));
}

static uint64_t count_group(const sk_tree *table, const sk_device_key *key)
{
    key_bytes text;
    sk_slice group = spell(&text, key);
    group.size = text.group_end;
    uint64_t before = sk_tree_rank(table, group);
    text.bytes[group.size - 1] = 1;
    return sk_tree_rank(table, group) - before;
}

uint64_t sk_device_row_count(const sk_keyspace *keyspace, const sk_device_key *key)
{
    return count_group(sk_device_table(keyspace), key);
}

bool sk_device_row_after_in(const sk_tree *table, const sk_device_key *key, sk_slice *name, uint64_t *count)
{
    if (count) *count = count_group(table, key);
    return seek(table, key, true, name, NULL);
}

void sk_device_row_put(sk_keyspace *keyspace, const sk_device_key *key, sk_slice bytes, uint64_t number)
{
    key_bytes text;
    SK_ASSERT(key->group.size < PART_MAX && key->name.size < PART_MAX);
    sk_metadata_put(&keyspace->metadata, SK_TABLE_DEVICES, spell(&text, key), bytes, number);
    keyspace->machine.work += 1 + bytes.size / SK_WORK_BYTES;
}

void sk_device_row_remove(sk_keyspace *keyspace, const sk_device_key *key)
{
    key_bytes text;
    sk_metadata_remove(&keyspace->metadata, SK_TABLE_DEVICES, spell(&text, key));
    keyspace->machine.work++;
}

bool sk_device_get(const sk_keyspace *keyspace, sk_slice id, sk_device *out)
{
    return sk_device_get_in(sk_device_table(keyspace), id, out);
}

uint64_t sk_devices_expiring(const sk_keyspace *keyspace, uint64_t before_ms, uint64_t *first_ms)
{
    char term[1 + SK_DEVICE_DIGITS] = {SK_TERM_EXPIRES};
    sk_device_digits(term + 1, before_ms);
    key_bytes text;
    sk_slice start = spell(&text, SK_DEVICE_GROUP(INDEX, sk_slice_make(term, 1))), key;
    sk_tree_cursor cursor;
    sk_value row;
    sk_tree_seek(&cursor, sk_device_table(keyspace), start);
    bool has_any = sk_tree_next(&cursor, &key, &row) && sk_text_begins(key, sk_slice_make(start.data, 2));
    *first_ms = has_any ? row.meta : 0;
    return sk_device_row_rank(keyspace, SK_DEVICE_GROUP(INDEX, sk_slice_make(term, sizeof term))) -
           sk_tree_rank(sk_device_table(keyspace), start);
}

// ---- Presence ----

static const char presence_terms[SK_PRESENCE_STATES][10] = {"sunknown", "sonline", "ssleeping", "soffline", "slost"};

const char *sk_presence_name(enum sk_presence_state state)
{
    return presence_terms[state] + 1;
}

sk_slice sk_presence_term(enum sk_presence_state state)
{
    return sk_slice_text(presence_terms[state]);
}

sk_presence sk_presence_of(const sk_keyspace *keyspace, sk_slice id)
{
    return sk_presence_in(sk_device_table(keyspace), id);
}

sk_presence sk_presence_in(const sk_tree *table, sk_slice id)
{
    sk_value row;
    if (!sk_device_row_get_in(table, SK_DEVICE_KEY(PRESENCE, id), &row)) return (sk_presence){0};
    sk_reader reader = sk_reader_make(row.bytes);
    uint64_t state = sk_read_varint(&reader);
    sk_presence presence = {.state = (enum sk_presence_state)(state % SK_PRESENCE_STATES),
                            .by_will = state >= SK_PRESENCE_STATES};
    presence.since_ms = sk_read_varint(&reader);
    presence.attachment = sk_read_varint(&reader);
    if (sk_reader_left(&reader)) presence.overruled = (enum sk_presence_state)sk_read_u8(&reader);
    return presence;
}

void sk_presence_put_row(sk_keyspace *keyspace, sk_slice id, sk_presence presence, uint64_t silence_ms)
{
    uint8_t bytes[3 * SK_VARINT_SIZE_MAX + 1];
    uint64_t state = presence.state + (presence.by_will ? SK_PRESENCE_STATES : 0);
    uint8_t *end = sk_put_varint(sk_put_varint(sk_put_varint(bytes, state), presence.since_ms), presence.attachment);
    if (presence.overruled) *end++ = (uint8_t)presence.overruled;
    sk_device_row_put(keyspace, SK_DEVICE_KEY(PRESENCE, id), sk_slice_make(bytes, (size_t)(end - bytes)), silence_ms);
}

// ---- Topics ----

enum sk_device_topic sk_device_topic_of(sk_slice topic, sk_slice *id)
{
    if (!sk_text_begins(topic, sk_slice_text(SK_DEVICE_TOPICS))) return SK_DEVICE_TOPIC_OTHER;
    sk_slice rest = sk_text_after(topic, sizeof SK_DEVICE_TOPICS - 1);
    sk_mqtt_level_take(&rest, id);
    if (sk_slice_equal(rest, sk_slice_text("report"))) return SK_DEVICE_TOPIC_REPORT;
    return sk_slice_equal(rest, sk_slice_text("desire")) ? SK_DEVICE_TOPIC_DESIRE : SK_DEVICE_TOPIC_RESERVED;
}

bool sk_device_owner_of(sk_slice topic, bool writes, sk_slice *id)
{
    enum sk_device_topic kind = sk_device_topic_of(topic, id);
    if (kind) return !writes || kind == SK_DEVICE_TOPIC_REPORT;
    sk_slice own = sk_slice_text("devices/");
    if (!sk_text_begins(topic, own)) return false;
    topic = sk_text_after(topic, own.size);
    sk_mqtt_level_take(&topic, id);
    return true;
}

const char *sk_convention_name(enum sk_convention convention)
{
    return convention == SK_CONVENTION_HOMIE ? "homie" : "homeassistant";
}

static bool announces(uint64_t adoption, sk_slice rest)
{
    static const struct {
        unsigned adoption;
        char filter[20];
    } forms[] = {
        {SK_CONVENTION_HOME_ASSISTANT, "+/+/config"},
        {SK_CONVENTION_HOME_ASSISTANT, "+/+/+/config"},
        {SK_CONVENTION_HOMIE, "5/+/$state"},
        {SK_CONVENTION_HOMIE, "5/+/$description"},
        {SK_CONVENTION_HOMIE, "+/$state"},
        {SK_CONVENTION_HOMIE, "+/$name"},
        {SK_CONVENTION_HOMIE, "+/$fw/version"},
        {SK_CONVENTION_HOMIE, "+/+/$properties"},
        {SK_CONVENTION_HOMIE, "+/+/+/$settable"},
        {SK_CONVENTION_HOMIE + SK_ADOPTION_READS, "+/+/+/$datatype"},
        {SK_CONVENTION_HOMIE + SK_ADOPTION_READS, "+/+/+/$name"},
        {SK_CONVENTION_HOMIE + SK_ADOPTION_READS, "+/+/+/$unit"},
        {SK_CONVENTION_HOMIE + SK_ADOPTION_READS, "+/+/+/$format"},
    };
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        if ((forms[i].adoption == adoption || forms[i].adoption == adoption % SK_ADOPTION_READS) &&
            sk_mqtt_matches(sk_slice_text(forms[i].filter), rest))
            return true;
    }
    return false;
}

enum sk_convention sk_convention_of(const sk_keyspace *keyspace, sk_slice topic, sk_slice *rest)
{
    sk_value row;
    for (sk_slice prefix = {0}; sk_device_row_after(keyspace, SK_DEVICE_KEY(ADOPTION, prefix), &prefix, &row);) {
        if (topic.size > SK_DEVICE_TOPIC_MAX || topic.size < prefix.size + 2 || !sk_text_begins(topic, prefix) ||
            topic.data[prefix.size] != '/')
            continue;
        *rest = sk_text_after(topic, prefix.size + 1);
        if (announces(row.meta, *rest)) return (enum sk_convention)(row.meta % SK_ADOPTION_READS);
    }
    return SK_CONVENTION_NONE;
}

bool sk_adoption_reads(const sk_keyspace *keyspace, sk_slice topic, sk_slice rest)
{
    sk_value row;
    topic.size -= rest.size + 1;
    return sk_device_row_get(keyspace, SK_DEVICE_KEY(ADOPTION, topic), &row) && row.meta >= SK_ADOPTION_READS;
}

// That list matters only to rules' wishes (zigbee_groups.h), of which there are none below level 6.
static bool lists_groups(const sk_keyspace *keyspace, sk_slice topic)
{
    return sk_text_has_suffix(topic, "/bridge/groups") && sk_device_row_count(keyspace, SK_DEVICE_ROWS(WISHED));
}

bool sk_devices_want(const sk_keyspace *keyspace, sk_slice topic)
{
    sk_slice part;
    if (!sk_device_table(keyspace)->count) return false;
    enum sk_device_topic kind = sk_device_topic_of(topic, &part);
    if (kind) return kind != SK_DEVICE_TOPIC_RESERVED;
    return sk_convention_of(keyspace, topic, &part) || lists_groups(keyspace, topic) ||
           sk_device_row_get(keyspace, SK_DEVICE_KEY(WATCHED, topic), &(sk_value){0});
}
