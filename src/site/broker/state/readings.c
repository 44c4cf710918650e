#include "site/broker/state/readings.h"

#include <math.h>

#include "base/assert.h"
#include "base/hash.h"
#include "base/json_read.h"
#include "base/level.h"
#include "base/text.h"
#include "mqtt/topic.h"
#include "site/broker/state/field_path.h"
#include "site/broker/state/link_describe.h"
#include "site/broker/state/link_loss.h"
#include "site/broker/state/member_series.h"
#include "site/broker/state/payload.h"
#include "site/series/format/batcher.h"
#include "site/series/format/labels.h"
#include "site/series/format/text.h"
#include "site/series/state/events.h"
#include "site/series/state/expected_series.h"
#include "site/series/state/series.h"
#include "resp/number.h"

enum { WORDS_RESERVED = 512 }; // enough for most messages
enum { KEY_SIZE_MAX = 1024, LABELS_MAX = SK_LINK_WILDCARDS_MAX + SK_LINK_TAGS_MAX + SK_FIELD_DEPTH_MAX };

typedef struct label {
    sk_slice name, value;
} label;

typedef struct payload_walk {
    sk_readings *out;
    const sk_readings_link *link;
    uint64_t time_ms, arrived_ms;
    sk_batch_twin twin;
    size_t count, unreadable_count, forecast_count; // the last only if the time is far ahead
    const char *loss;                               // why some or all of the payload gave no sample
    bool has_comma;                                 // in a value that would have given one
    sk_slice dropped;                               // the first word that gave no sample, with its name
    size_t label_count, taken_count;                //
    label *labels;                                  // of the whole message; room for LABELS_MAX
    const uint8_t *taken[1 + SK_LINK_TAGS_MAX];     // values in the payload that are its time, or labels
    sk_slice path[SK_FIELD_DEPTH_MAX];              // of the value that is being visited
    sk_buffer path_rooms[SK_FIELD_DEPTH_MAX], tag_rooms[SK_LINK_TAGS_MAX], key, mended, description, batch;
    sk_buffer denied; // the sized keys of series whose fields have no number, by the message's shape
    size_t parents_depth, member_steps;
    bool has_members; // the payload is an object or an array

    // What is the same for most samples of a message.
    bool has_choices;        // its link has a FIELD or a SKIP
    size_t labels_size;      // `key` ends with so many bytes that spell `labels`; 0: it does not
    size_t head_size;        // `batch` begins with a head of this size that describes nothing; 0: it does not
    uint8_t nesting;         // of that head
    bool has_null, has_text; // among the values that are no numbers
} payload_walk;

static sk_slice without_quotes(sk_slice value)
{
    return sk_json_type_of(value) == SK_JSON_STRING ? sk_slice_make(value.data + 1, value.size - 2) : value;
}

// What a string stands for. Only one with escapes needs `room`.
static sk_slice text_of(sk_slice value, sk_buffer *room)
{
    if (!memchr(value.data, '\\', value.size)) return without_quotes(value);
    sk_buffer_clear(room);
    sk_json_append_unquoted(room, value);
    return sk_buffer_slice(room);
}

// ---- Labels ----

// An empty value gives no label.
static size_t add_label(const sk_readings_link *link, label *labels, size_t count, label added)
{
    if (!added.value.size || count == LABELS_MAX) return count;
    size_t at = count;
    for (; link->is_sorted && at && sk_slice_compare(labels[at - 1].name, added.name) > 0; at--)
        labels[at] = labels[at - 1];
    labels[at] = added;
    return count + 1;
}

static void take_topic(payload_walk *all, sk_slice topic)
{
    const sk_readings_link *link = all->link;
    sk_slice names = link->labels.size ? link->labels : sk_slice_text("topic");
    sk_slice filter = link->labels.size ? link->filter : sk_slice_text("#");
    for (sk_slice level, value, name; filter.size;) {
        sk_mqtt_level_take(&filter, &level);
        bool is_rest = sk_mqtt_level_is(level, '#');
        if (is_rest) value = topic;
        else sk_mqtt_level_take(&topic, &value);
        if ((is_rest || sk_mqtt_level_is(level, '+')) && sk_text_next(&names, 0, &name))
            all->label_count = add_label(link, all->labels, all->label_count, (label){name, value});
    }
}

// Takes the last level off the topic, if the filter's # stands for it. Empty: it does not.
static sk_slice take_leaf(sk_slice filter, sk_slice *topic)
{
    size_t fixed = 0, slashes = 0, start = 0;
    for (size_t i = 0; i < filter.size; i++) fixed += filter.data[i] == '/';
    for (size_t i = 0; i < topic->size; i++) {
        if (topic->data[i] != '/') continue;
        slashes++;
        start = i + 1;
    }
    if (slashes < fixed) return (sk_slice){0};
    sk_slice leaf = sk_text_after(*topic, start);
    topic->size = start - (start > 0);
    return leaf;
}

static void take_tags(payload_walk *all, sk_slice json)
{
    sk_slice options = all->link->options;
    sk_link_option tag;
    for (size_t count = 0; count < SK_LINK_TAGS_MAX && sk_link_option_next(&options, &tag);) {
        if (tag.kind != SK_LINK_TAG) continue;
        sk_buffer *room = &all->tag_rooms[count++];
        sk_slice value = sk_field_find(json, tag.second);
        all->out->work += json.size / 64;
        enum sk_json_type type = sk_json_type_of(value);
        if (type == SK_JSON_NONE || type == SK_JSON_NULL || type == SK_JSON_ARRAY || type == SK_JSON_OBJECT) continue;
        all->taken[all->taken_count++] = value.data;
        all->label_count =
            add_label(all->link, all->labels, all->label_count, (label){tag.first, text_of(value, room)});
    }
}

// ---- Samples ----

// Which FIELD has chosen a value.
typedef struct field_choice {
    sk_slice name; // behind AS
    sk_field_roles roles;
} field_choice;

static bool has_choices(const sk_readings_link *link)
{
    sk_link_option one;
    for (sk_slice options = link->options; sk_link_option_next(&options, &one);) {
        if (one.kind == SK_LINK_FIELD || one.kind == SK_LINK_SKIP) return true;
    }
    return false;
}

static enum sk_field_match choose(payload_walk *all, size_t depth, field_choice *out)
{
    const sk_readings_link *link = all->link;
    enum sk_field_match best = link->chooses ? SK_FIELD_MISSES : SK_FIELD_MATCHES;
    *out = (field_choice){0};
    for (size_t i = 0; i < depth; i++) out->roles.is_named[i] = true;
    sk_link_option one;
    for (sk_slice options = link->options; all->has_choices && sk_link_option_next(&options, &one);) {
        bool skips = one.kind == SK_LINK_SKIP;
        if (!skips && (one.kind != SK_LINK_FIELD || best == SK_FIELD_MATCHES)) continue;
        field_choice found = {.name = one.second};
        enum sk_field_match match = sk_field_match(one.first, one.second.size, all->path, depth, &found.roles);
        if (skips && match == SK_FIELD_MATCHES) return SK_FIELD_MISSES;
        if (skips || match <= best) continue;
        best = match;
        *out = found;
    }
    all->out->work += link->options.size / 256;
    return best;
}

static sk_slice separator_of(const sk_readings_link *link)
{
    return link->separator.size ? link->separator : sk_slice_text("_");
}

static void append_part(payload_walk *all, sk_slice part)
{
    if (all->key.size) sk_buffer_append_slice(&all->key, separator_of(all->link));
    sk_key_append_word(&all->key, part);
}

// False, here and below: the key would be too long. That is found before it is copied, since many values may lie below
// one long name.
static bool append_labels(sk_buffer *key, const label *labels, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (key->size + labels[i].value.size > KEY_SIZE_MAX) return false;
        sk_buffer_append_byte(key, i ? ',' : '{');
        sk_buffer_append_slice(key, labels[i].name);
        sk_buffer_append_byte(key, '=');
        sk_key_append_word(key, labels[i].value);
    }
    if (count) sk_buffer_append_byte(key, '}');
    return key->size <= KEY_SIZE_MAX;
}

static bool spell_key(payload_walk *all, size_t depth, const field_choice *chosen)
{
    label labels[LABELS_MAX];
    uint8_t spelt[KEY_SIZE_MAX];
    sk_buffer *key = &all->key;
    size_t count = all->label_count, spelt_size = all->labels_size;
    if (spelt_size) memcpy(spelt, key->data + key->size - spelt_size, spelt_size);
    all->labels_size = 0;
    memcpy(labels, all->labels, count * sizeof *labels);
    sk_buffer_set(key, all->link->name);
    if (chosen->name.size) append_part(all, chosen->name);
    for (size_t i = 0; i < depth; i++) {
        if (chosen->roles.labels[i].size)
            count = add_label(all->link, labels, count, (label){chosen->roles.labels[i], all->path[i]});
        if (!chosen->roles.is_named[i]) continue;
        if (key->size + all->path[i].size > KEY_SIZE_MAX) return false;
        append_part(all, all->path[i]);
    }
    if (!key->size) sk_buffer_append_text(key, "value");
    size_t name_size = key->size;
    bool has_own_labels = count > all->label_count;
    if (spelt_size && !has_own_labels) sk_buffer_append(key, spelt, spelt_size);
    else if (!append_labels(key, labels, count)) return false;
    if (key->size > KEY_SIZE_MAX) return false;
    if (!has_own_labels) all->labels_size = key->size - name_size;
    return true;
}

static bool has_key(const payload_walk *all)
{
    sk_reader words = sk_reader_make(sk_buffer_slice(&all->out->words));
    for (size_t i = 0; i < all->count; i++, sk_read_sized(&words)) {
        if (sk_slice_equal(sk_read_sized(&words), sk_buffer_slice(&all->key))) return true;
    }
    return false;
}

// `word`: of a state, in place of the value; else empty. Returns the value, or the word's number.
static double begin_batch(payload_walk *all, size_t depth, double value, sk_slice word)
{
    const sk_readings_link *link = all->link;
    sk_buffer_clear(&all->description);
    if (link->describes) {
        all->out->work += link->options.size / 64;
        sk_description description = sk_link_description_of(link, all->path, depth);
        sk_description_write(&all->description, &description);
    }
    const char *error = word.size ? sk_description_take_word(&all->description, word, &value) : NULL;
    SK_ASSERT(!error);
    sk_buffer_clear(&all->batch);
    sk_batch_begin(&all->batch, &(sk_batch_head){.timing = all->out->has_own_time ? (sk_batch_timing){0} : link->timing,
                                                 .twin = all->twin,
                                                 .nesting = all->nesting,
                                                 .retention_ms = link->retention_ms,
                                                 .labels_in_key = true,
                                                 .changed_ms = link->changed_ms,
                                                 .former_retention_ms = link->former_retention_ms,
                                                 .description = sk_buffer_slice(&all->description)});
    all->head_size = link->describes ? 0 : all->batch.size;
    return value;
}

uint8_t sk_reading_nesting(const sk_slice *path, size_t depth)
{
    enum { BARE = 1, MEMBER, DEEPER };
    if (depth < 2) return depth ? MEMBER : BARE;
    uint64_t hash = 0;
    for (size_t i = 0; i + 1 < depth; i++) hash = sk_hash64(hash, path[i].data, path[i].size);
    return (uint8_t)(DEEPER + (uint32_t)hash % (SK_BATCH_NESTING_MAX + 1 - DEEPER));
}

// Only the default space has the links, whose edits need it.
static bool records_nesting(const sk_readings_link *link)
{
    return link->level >= SK_LEVEL_6 && link->keyspace && link->keyspace->is_default;
}

// A value that is NaN gives a batch without a sample.
static void write_batch(payload_walk *all, size_t depth, double value, sk_slice word)
{
    if (records_nesting(all->link)) {
        uint8_t nesting = sk_reading_nesting(all->path, all->has_members ? depth : 0);
        if (nesting != all->nesting) all->head_size = 0;
        all->nesting = nesting;
    }
    if (all->head_size) all->batch.size = all->head_size;
    else value = begin_batch(all, depth, value, word);
    if (!isnan(value)) sk_batch_add(&all->batch, 0, (sk_sample){all->time_ms, value});
    sk_write_sized(&all->out->words, sk_buffer_slice(&all->batch));
}

static bool get_series(const payload_walk *all, sk_series *out)
{
    sk_series_store store = sk_series_store_of(all->link->keyspace);
    all->out->work++;
    return sk_series_get(&store, sk_buffer_slice(&all->key), out);
}

static bool has_series(const payload_walk *all)
{
    return get_series(all, &(sk_series){0});
}

static bool is_forecast(const payload_walk *all)
{
    sk_series series;
    return all->link->keyspace && get_series(all, &series) && sk_description_is_forecast(series.description);
}

static void add(payload_walk *all, size_t depth, const field_choice *chosen, double value, sk_slice word)
{
    size_t count = all->count - (all->link->is_blind ? all->unreadable_count : 0); // words displace no reading
    bool is_full = count == sk_readings_max(all->link);
    if (!is_full && !spell_key(all, depth, chosen)) {
        all->loss = "the key of a series would have more than 1024 bytes";
        return;
    }
    if (is_full || (count >= SK_READINGS_MAX && !has_series(all))) {
        all->loss = SK_LINK_OVERFLOW;
        return;
    }
    if (all->link->level >= SK_LEVEL_4 && has_key(all))
        all->loss = "two of its fields go to one series: tell them apart with FIELD ... AS, or SEPARATOR";
    all->forecast_count += sk_twin_is_far_ahead(all->twin) && is_forecast(all);
    if (!all->count++) sk_buffer_reserve(&all->out->words, WORDS_RESERVED);
    sk_write_sized(&all->out->words, sk_buffer_slice(&all->key));
    write_batch(all, depth, value, word);
}

static bool hears_unreadable(const sk_readings_link *link)
{
    return link->keyspace || link->is_blind;
}

static void write_unreadable(payload_walk *all)
{
    const sk_readings_link *link = all->link;
    bool has_own_time = all->out->has_own_time;
    sk_batch_head head = {.is_unreadable = true};
    // A blind link also tells the time of arrival, since the message may have waited for long.
    bool tells_time = link->is_blind || (link->level >= SK_LEVEL_6 && has_own_time);
    if (sk_twin_is_far_ahead(all->twin)) head.twin = all->twin;
    if (tells_time && (!all->twin.other_ms || head.twin.other_ms)) head.unread_ms = all->time_ms;
    if (link->is_blind && !has_own_time) head.timing = link->timing;
    // A time that is near the arrival is no stuck clock's, so it tells the order as well.
    else if (link->is_blind && all->time_ms + SK_SERIES_OLD_MS >= all->arrived_ms)
        head.timing = (sk_batch_timing){.step_ms = 1, .repeatable = true};
    sk_buffer_clear(&all->batch);
    all->head_size = 0;
    sk_batch_begin(&all->batch, &head);
    sk_write_sized(&all->out->words, sk_buffer_slice(&all->batch));
}

// Only a series that exists is told, so that the other words of a message cost no write.
static void tell_unreadable(payload_walk *all, size_t depth, bool may_make_series)
{
    const sk_readings_link *link = all->link;
    if ((link->is_blind ? all->unreadable_count : all->count) == sk_readings_max(link)) return;
    sk_slice key = sk_buffer_slice(&all->key);
    bool exists = link->is_blind || has_series(all);
    if (!exists && all->count >= SK_READINGS_MAX) return;
    if (!(exists || (may_make_series && sk_series_is_expected(link->keyspace, key))) || has_key(all)) return;
    all->count++;
    all->unreadable_count++;
    sk_write_sized(&all->out->words, key);
    if (exists) write_unreadable(all);
    else write_batch(all, depth, NAN, (sk_slice){0});
}

// A sensor's null or error may make a series, but not the word by which a device says that it is there.
static void add_unreadable(payload_walk *all, size_t depth, const field_choice *chosen, sk_slice text)
{
    bool is_presence = sk_slice_equal_nocase(text, "online") || sk_slice_equal_nocase(text, "offline");
    *(sk_slice_equal(text, sk_slice_text("null")) ? &all->has_null : &all->has_text) = true;
    if (hears_unreadable(all->link) && spell_key(all, depth, chosen)) tell_unreadable(all, depth, !is_presence);
}

// ---- Fields that a message's shape leaves without a number ----

// Its series is told last, since a later number may have the same key.
static void deny(payload_walk *all, size_t depth, const field_choice *chosen)
{
    const sk_readings_link *link = all->link;
    bool hears = link->is_blind || (link->keyspace && link->level >= SK_LEVEL_6);
    if (!hears || all->denied.size > SK_READINGS_PAYLOAD_MAX || !spell_key(all, depth, chosen)) return;
    if (link->is_blind || has_series(all)) sk_write_sized(&all->denied, sk_buffer_slice(&all->key));
}

// Up to SK_READINGS_MAX.
static size_t count_of(sk_slice text, char byte)
{
    size_t count = 0;
    for (const uint8_t *at; text.size && count < SK_READINGS_MAX && (at = memchr(text.data, byte, text.size)); count++)
        text = sk_text_after(text, (size_t)(at - text.data) + 1);
    return count;
}

// No parent in the link's paths lies deeper. It is 0 for most links, which then pay nothing for the next function.
static size_t parents_depth_of(const sk_readings_link *link)
{
    bool has_paths = (link->chooses || link->describes) && (link->is_blind || link->level >= SK_LEVEL_6);
    return has_paths ? count_of(link->options, '.') : 0;
}

// The value at `depth` has no members. The link's paths say which it should have: the key door_battery may as well be
// that of a field beside `door`, which this message merely omits.
static void deny_members(payload_walk *all, size_t depth, bool has_elements)
{
    sk_link_option one;
    field_choice chosen;
    for (sk_slice options = all->link->options; sk_link_option_next(&options, &one);) {
        if (one.kind != SK_LINK_FIELD && one.kind != SK_LINK_DESCRIBE) continue;
        size_t below = sk_field_complete(one.first, all->path, depth);
        if (!below || (has_elements && sk_number_parse(all->path[depth], &(int64_t){0}))) continue;
        if (choose(all, below, &chosen) == SK_FIELD_MATCHES) deny(all, below, &chosen);
    }
    all->out->work += all->link->options.size / 256;
}

// The value at `depth` is null. The series tell which members it has had.
static void deny_former_members(payload_walk *all, size_t depth, const field_choice *chosen)
{
    if (!records_nesting(all->link) || depth == SK_FIELD_DEPTH_MAX || !spell_key(all, depth, chosen)) return;
    sk_member_search search = {sk_buffer_slice(&all->key), separator_of(all->link),
                               sk_reading_nesting(all->path, depth + 1), SK_READINGS_KNOWN_MAX - all->member_steps};
    size_t steps = sk_member_series_find(all->link->keyspace, search, &all->denied);
    all->member_steps += steps;
    all->out->work += steps;
}

static void tell_denied(payload_walk *all)
{
    for (sk_reader keys = sk_reader_make(sk_buffer_slice(&all->denied)); sk_reader_left(&keys);) {
        sk_buffer_set(&all->key, sk_read_sized(&keys));
        tell_unreadable(all, 0, false);
    }
}

// ---- Values ----

static bool read_number(sk_slice text, double *out)
{
    bool is_word = text.size && text.data[0] > '9';
    bool yes = is_word && (sk_slice_equal_nocase(text, "true") || sk_slice_equal_nocase(text, "on"));
    *out = yes;
    if (is_word && (yes || sk_slice_equal_nocase(text, "false") || sk_slice_equal_nocase(text, "off"))) return true;
    bool hexadecimal = text.size && (memchr(text.data, 'x', text.size) || memchr(text.data, 'X', text.size));
    return !hexadecimal && sk_sample_parse(text, out) && isfinite(*out);
}

// From level 6 on without the blanks that pad a number in quotes, as Arduino's dtostrf does. A word keeps its own.
static sk_slice number_text(const payload_walk *all, sk_slice value)
{
    sk_slice text = without_quotes(value);
    if (text.size == value.size || all->link->level < SK_LEVEL_6) return text;
    sk_slice trimmed = sk_text_trim(text);
    return trimmed.size && trimmed.data[0] <= '9' ? trimmed : text;
}

// Such as "26011E23". Programs that print an exponent give it a sign, or the number a point.
static bool is_hexadecimal_id(const payload_walk *all, sk_slice value)
{
    if (sk_json_type_of(value) != SK_JSON_STRING) return false;
    sk_slice text = number_text(all, value);
    size_t digits = 0, letters = 0;
    for (size_t i = 0; i < text.size; i++) {
        digits += text.data[i] >= '0' && text.data[i] <= '9';
        letters += text.data[i] == 'e' || text.data[i] == 'E';
    }
    return letters && text.size >= 4 && digits + letters == text.size;
}

static bool has_comma(const payload_walk *all, sk_slice value)
{
    return all->link->level >= SK_LEVEL_4 && sk_payload_has_decimal_comma(value);
}

static bool is_state(const payload_walk *all, size_t depth)
{
    if (!all->link->describes) return false;
    sk_description description = sk_link_description_of(all->link, all->path, depth);
    return sk_description_type(&description) == SK_QUANTITY_STATE;
}

static void add_word(payload_walk *all, size_t depth, const field_choice *chosen, sk_slice word)
{
    if (sk_state_word_is_valid(word)) add(all, depth, chosen, 0, word);
    else if (word.size) all->loss = "a state's word is one line of at most 64 bytes";
}

// A value that is no number. `name` is its member's, as the payload spells it, or empty.
static void take_text(payload_walk *all, size_t depth, const field_choice *chosen, sk_slice name, sk_slice value)
{
    bool is_string = sk_json_type_of(value) == SK_JSON_STRING;
    if (is_string && is_state(all, depth)) {
        sk_buffer room = {0};
        add_word(all, depth, chosen, text_of(value, &room));
        sk_buffer_deinit(&room);
        return;
    }
    add_unreadable(all, depth, chosen, without_quotes(value));
    all->has_comma |= has_comma(all, number_text(all, value));
    if (!is_string || all->dropped.size || !sk_link_text_is_word(without_quotes(value))) return;
    sk_slice member = name.size ? sk_slice_make(name.data, (size_t)(value.data + value.size - name.data)) : value;
    all->dropped = memchr(member.data, '\n', member.size) ? value : member;
}

// NOLINTNEXTLINE(misc-no-recursion): at most SK_FIELD_DEPTH_MAX deep
static void visit(payload_walk *all, sk_slice member, sk_slice value, size_t depth)
{
    for (size_t i = 0; i < all->taken_count; i++) {
        if (value.data == all->taken[i]) return;
    }
    field_choice chosen;
    enum sk_field_match match = choose(all, depth, &chosen);
    enum sk_json_type type = sk_json_type_of(value);
    if (match == SK_FIELD_MISSES) return;
    if (depth && depth <= all->parents_depth && type != SK_JSON_OBJECT) deny_members(all, depth, type == SK_JSON_ARRAY);
    if (type != SK_JSON_OBJECT && type != SK_JSON_ARRAY) {
        double number;
        bool is_id = all->link->level >= SK_LEVEL_4 && is_hexadecimal_id(all, value);
        if (match != SK_FIELD_MATCHES || is_id) return;
        if (type == SK_JSON_NULL && all->has_members) deny_former_members(all, depth, &chosen);
        if (read_number(number_text(all, value), &number)) add(all, depth, &chosen, number, (sk_slice){0});
        else take_text(all, depth, &chosen, member, value);
        return;
    }
    if (depth && match == SK_FIELD_MATCHES) deny(all, depth, &chosen);
    if (depth == SK_FIELD_DEPTH_MAX) {
        all->loss = "it has more than 8 levels";
        return;
    }
    uint8_t digits[SK_NUMBER_SIZE_MAX];
    int64_t index = 0;
    for (sk_slice name, part; sk_json_next(&value, &name, &part); visit(all, name, part, depth + 1)) {
        all->path[depth] = name.size ? text_of(name, &all->path_rooms[depth])
                                     : sk_slice_make(digits, sk_number_format(digits, index++));
    }
    all->path[depth] = (sk_slice){0};
}

// ---- Messages ----

// False: below level 4 a message without its time has no samples.
static bool take_time(payload_walk *all, sk_slice json, sk_slice text)
{
    const sk_readings_link *link = all->link;
    if (!text.size && !link->time.size) return true;
    if (!text.size) {
        text = link->level >= SK_LEVEL_4 ? sk_field_find(json, link->time) : sk_json_member(json, link->time);
        all->taken[all->taken_count++] = text.data;
    }
    sk_payload_time time = sk_payload_time_of(link, without_quotes(text), all->time_ms);
    if (time.is_known) all->time_ms = time.ms;
    all->twin = time.twin;
    if (time.reason) all->out->news = (sk_link_news){time.doubt, .reason = sk_slice_text(time.reason)};
    all->out->has_own_time = time.is_known && !time.is_guess;
    return time.is_known || link->level >= SK_LEVEL_4;
}

// A payload that is one word, such as ON or +5, becomes `number` and leaves `json` empty. False: it is neither.
static bool parse(sk_slice payload, sk_slice *json, double *number)
{
    *json = (sk_slice){0};
    bool is_object = payload.size && payload.data[0] == '{';
    return (!is_object && read_number(sk_text_trim(payload), number)) || sk_json_read(payload, json);
}

// A payload such as LOCK, which is no JSON. False: no DESCRIBE makes it a state.
static bool read_bare_word(payload_walk *all, sk_slice topic, sk_slice word)
{
    field_choice chosen;
    if (!all->link->describes || !word.size || word.data[0] == '{' || word.data[0] == '[') return false;
    if (all->link->has_leaf) all->path[0] = take_leaf(all->link->filter, &topic);
    size_t depth = all->path[0].size > 0;
    if (!is_state(all, depth) || choose(all, depth, &chosen) != SK_FIELD_MATCHES) return false;
    (void)take_time(all, (sk_slice){0}, (sk_slice){0});
    take_topic(all, topic);
    add_word(all, depth, &chosen, word);
    return true;
}

static void read_payload(payload_walk *all, sk_slice topic, sk_slice payload)
{
    sk_slice json, time = {0};
    double number;
    field_choice chosen;
    bool is_read = parse(payload, &json, &number);
    if (!is_read && all->link->level >= SK_LEVEL_4) {
        sk_payload_mend(payload, &all->mended, &time);
        is_read = parse(sk_buffer_slice(&all->mended), &json, &number);
    }
    bool is_comma = !is_read && has_comma(all, sk_buffer_slice(&all->mended));
    if (!is_read && !is_comma && read_bare_word(all, topic, sk_text_trim(payload))) return;
    if (!is_read) json = (sk_slice){0};
    if (!is_read && !is_comma) all->loss = "it is neither a number nor JSON";
    if (!is_read && all->link->level >= SK_LEVEL_6 && sk_payload_resembles_json(payload))
        all->loss = SK_LINK_BROKEN_JSON;
    if ((all->loss && !hears_unreadable(all->link)) || !take_time(all, json, time)) return;
    enum sk_json_type type = sk_json_type_of(json);
    all->has_members = type == SK_JSON_OBJECT || type == SK_JSON_ARRAY;
    if (all->link->has_leaf && !all->has_members) all->path[0] = take_leaf(all->link->filter, &topic);
    size_t depth = all->path[0].size > 0;
    take_topic(all, topic);
    take_tags(all, json);
    all->parents_depth = parents_depth_of(all->link);
    if (json.size) visit(all, (sk_slice){0}, json, depth);
    tell_denied(all);
    bool is_chosen = !json.size && choose(all, depth, &chosen) == SK_FIELD_MATCHES;
    if (is_chosen && is_read) add(all, depth, &chosen, number, (sk_slice){0});
    else if (is_chosen) add_unreadable(all, depth, &chosen, sk_text_trim(payload));
    all->has_comma |= is_chosen && is_comma;
    if (all->has_comma) all->loss = "a value has a comma: send 21.5 for 21,5, or leave the field out with SKIP";
    if (all->count == all->unreadable_count && !all->loss)
        all->loss = all->link->chooses ? "it has no number in a field that FIELD names" : "it has no number";
}

bool sk_readings_init(sk_readings *readings, const sk_readings_link *link, const sk_mqtt_message *message,
                      uint64_t now_ms)
{
    label labels[LABELS_MAX];
    payload_walk all = {
        readings, link, .time_ms = now_ms, .arrived_ms = now_ms, .labels = labels, .has_choices = has_choices(link)};
    sk_slice payload = message->payload;
    if (link->level >= SK_LEVEL_4 && sk_text_begins(payload, sk_slice_text(SK_READINGS_STORED))) payload.size = 0;
    bool fits = payload.size <= SK_READINGS_PAYLOAD_MAX;
    readings->words = (sk_buffer){0};
    readings->news = (sk_link_news){0};
    readings->has_own_time = false;
    readings->work = fits ? payload.size / 64 : 0;
    if (!fits) all.loss = "it has more than 64 KiB";
    else if (payload.size) read_payload(&all, message->topic, payload);
    readings->has_only_words = all.count == all.unreadable_count;
    readings->has_only_nulls = all.has_null && !all.has_text;
    readings->is_whole = !all.loss && (all.count || !payload.size);
    // A time far ahead is in no doubt if all samples keep it, and it comes only once.
    if (all.forecast_count && !all.twin.repeat_ms && all.forecast_count == all.count - all.unreadable_count)
        readings->news = (sk_link_news){0};
    if (all.loss)
        readings->news =
            (sk_link_news){all.has_comma ? SK_LINK_COMMAS : SK_LINK_UNREAD, .reason = sk_slice_text(all.loss)};
    // News borrow from the message, so they cannot quote a payload that was mended.
    if (all.dropped.size && !readings->news.kind && link->level >= SK_LEVEL_5)
        readings->news =
            (sk_link_news){SK_LINK_WORDS, .reason = all.mended.size ? sk_slice_text("a word") : all.dropped};
    readings->news.topic = message->topic;
    sk_reader words = sk_reader_make(sk_buffer_slice(&readings->words));
    readings->argv[0] = sk_slice_text("ts.ingest");
    for (readings->argc = 1; readings->argc < 1 + 2 * all.count;)
        readings->argv[readings->argc++] = sk_read_sized(&words);
    for (size_t i = 0; i < SK_FIELD_DEPTH_MAX; i++) {
        if (all.path_rooms[i].data) sk_buffer_deinit(&all.path_rooms[i]);
    }
    for (size_t i = 0; i < SK_LINK_TAGS_MAX; i++) {
        if (all.tag_rooms[i].data) sk_buffer_deinit(&all.tag_rooms[i]);
    }
    sk_buffer_deinit(&all.key);
    sk_buffer_deinit(&all.mended);
    sk_buffer_deinit(&all.description);
    sk_buffer_deinit(&all.batch);
    sk_buffer_deinit(&all.denied);
    return all.count > 0;
}

void sk_readings_deinit(sk_readings *readings)
{
    sk_buffer_deinit(&readings->words);
}

bool sk_readings_key_of(const sk_readings_link *link, const sk_reading_source *source, sk_buffer *key)
{
    label labels[LABELS_MAX];
    sk_readings unused; // but for its work; it is too large to clear
    unused.work = 0;
    payload_walk all = {&unused, link, .labels = labels, .key = *key, .has_choices = has_choices(link)};
    sk_slice topic = source->topic, value;
    memcpy(all.path, source->path, sizeof all.path);
    if (!source->depth && link->has_leaf) all.path[0] = take_leaf(link->filter, &topic);
    size_t depth = source->depth ? source->depth : all.path[0].size > 0;
    take_topic(&all, topic);
    sk_link_option tag;
    for (sk_slice options = link->options; source->depth && sk_link_option_next(&options, &tag);) {
        if (tag.kind == SK_LINK_TAG && sk_labels_get(source->tags, tag.first, &value))
            all.label_count = add_label(link, labels, all.label_count, (label){tag.first, value});
    }
    field_choice chosen;
    bool is_stored = choose(&all, depth, &chosen) == SK_FIELD_MATCHES && spell_key(&all, depth, &chosen);
    *key = all.key;
    return is_stored;
}

void sk_readings_filter_of(const sk_readings_link *link, sk_slice topic, sk_filter *out)
{
    label labels[LABELS_MAX];
    payload_walk all = {.link = link, .labels = labels};
    take_topic(&all, topic);
    _Static_assert((int)LABELS_MAX <= (int)SK_MATCHERS_MAX, "each label has a matcher");
    for (out->count = 0; out->count < all.label_count; out->count++)
        out->matchers[out->count] = (sk_matcher){.name = labels[out->count].name, .values = labels[out->count].value};
}

// Two bytes of payload can be a write to a series of its own. Values lie between commas, or collectd's colons.
uint64_t sk_readings_work(sk_slice payload)
{
    enum { OF_SAMPLE = 16, PARSED_OF_UNIT = 4 };
    if (payload.size > SK_READINGS_PAYLOAD_MAX) return 0;
    size_t further = count_of(payload, ',');
    if (!further) further = count_of(payload, ':');
    return payload.size / PARSED_OF_UNIT + OF_SAMPLE * further;
}

bool sk_readings_were_stored(sk_slice reply)
{
    return sk_text_begins(reply, sk_slice_text("*1\r\n"));
}
