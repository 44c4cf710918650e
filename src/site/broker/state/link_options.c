#include "site/broker/state/link_options.h"

#include "base/level.h"
#include "base/time_zone.h"
#include "base/words.h"
#include "mqtt/topic.h"
#include "resp/pairs.h"
#include "site/broker/state/field_path.h"
#include "site/broker/state/link_maker.h"
#include "resp/number.h"
#include "site/series/format/description.h"

enum { FILTER_AT = 2, NAME_AT = 4, OPTIONS_AT = 5 };
enum { WORD_SIZE_MAX = 256, SEPARATOR_SIZE_MAX = 4, OPTIONS_MAX = 128 }; // they decide outcomes
enum { RETENTION = 1, TIME = 2 };                                        // stored in places of their own

static const struct keyword {
    const char *word;
    uint8_t kind, values, most; // most 0: the last one counts
} keywords[] = {
    {"RETENTION", RETENTION, 1, 0},
    {"TIME", TIME, 1, 0},
    {"GATHER", SK_LINK_GATHER, 1, 1},
    {"ZONE", SK_LINK_ZONE, 1, 1},
    {"FIELD", SK_LINK_FIELD, 1, 32},
    {"SKIP", SK_LINK_SKIP, 1, 16},
    {"TAG", SK_LINK_TAG, 2, SK_LINK_TAGS_MAX},
    {"SEPARATOR", SK_LINK_SEPARATOR, 1, 1},
    {"SORTED", SK_LINK_SORTED, 0, 1},
    {"LEAF", SK_LINK_LEAF, 0, 1},
    {"OWN", SK_LINK_OWN, 0, 1},
    {"DESCRIBE", SK_LINK_DESCRIBE, 1, 64},
};

enum { KEYWORDS = sizeof keywords / sizeof *keywords };

// ---- As stored ----

bool sk_link_option_next(sk_slice *options, sk_link_option *out)
{
    if (!options->size) return false;
    sk_reader in = sk_reader_make(*options);
    out->kind = (enum sk_link_option_kind)sk_read_u8(&in);
    out->first = sk_read_sized(&in);
    out->second = sk_read_sized(&in);
    *options = sk_slice_make(in.at, sk_reader_left(&in));
    return !in.bad;
}

static void note_option(sk_readings_link *link, sk_link_option option)
{
    int64_t ms;
    switch (option.kind) {
    case SK_LINK_GATHER:
        if (sk_number_parse(option.first, &ms) && ms >= 0 && ms <= SK_LINK_GATHER_MS_MAX)
            link->gather_ms = (uint32_t)ms;
        break;
    case SK_LINK_CHANGED:
        if (option.first.size != 8 || option.second.size != 8) break;
        link->changed_ms = sk_get_u64(option.first.data);
        link->former_retention_ms = sk_get_u64(option.second.data);
        break;
    case SK_LINK_ZONE: link->zone = option.first; break;
    case SK_LINK_SEPARATOR: link->separator = option.first; break;
    case SK_LINK_FIELD:
        link->chooses = true;
        link->is_sorted |= sk_field_next_label(&option.first, &(sk_slice){0});
        break;
    case SK_LINK_TAG:
    case SK_LINK_SORTED: link->is_sorted = true; break;
    case SK_LINK_LEAF: link->has_leaf = true; break;
    case SK_LINK_OWN: link->is_own = true; break;
    case SK_LINK_DESCRIBE:
        link->describes = true;
        link->level = SK_LEVEL_5;
        break;
    case SK_LINK_SKIP: break;
    }
}

sk_readings_link sk_readings_link_of(sk_mqtt_route_name row, uint64_t retention_ms)
{
    sk_readings_link link = {.filter = row.filter, .retention_ms = retention_ms, .level = SK_LEVEL_3};
    sk_slice rest = row.name;
    sk_text_next(&rest, 0, &link.name);
    sk_text_next(&rest, 0, &link.time);
    link.labels = rest;
    for (sk_slice label; rest.size && rest.data[0];) sk_text_next(&rest, 0, &label);
    if (!rest.size) return link;
    link.labels.size -= rest.size;
    link.has_options = true;
    link.level = SK_LEVEL_4;
    link.gather_ms = SK_LINK_GATHER_MS;
    link.options = rest = sk_text_after(rest, 1);
    sk_link_option option;
    for (size_t count = 0; count < OPTIONS_MAX && sk_link_option_next(&rest, &option); count++)
        note_option(&link, option);
    link.options.size -= rest.size;
    return link;
}

void sk_readings_link_succeed(sk_buffer *out, const sk_readings_link *old, uint64_t retention_ms, uint64_t now_ms)
{
    bool changes = retention_ms != old->retention_ms;
    if (!changes && !old->changed_ms) return;
    sk_write_u8(out, SK_LINK_CHANGED);
    sk_write_varint(out, 8);
    sk_write_u64(out, changes ? now_ms + 1 : old->changed_ms);
    sk_write_varint(out, 8);
    sk_write_u64(out, changes ? old->retention_ms : old->former_retention_ms);
}

// ---- As typed ----

typedef struct typed {
    const struct keyword *keyword;
    sk_slice first, second;
    sk_description_change fields; // of DESCRIBE; not checked yet
} typed;

static void take_fields(size_t argc, const sk_slice *argv, size_t *at, sk_description_change *out)
{
    for (enum sk_description_field field; *at + 1 < argc && sk_description_field_find(argv[*at], SK_LEVEL_5, &field);
         *at += 2)
        (void)sk_description_change_put(out, field, argv[*at + 1]);
}

// Moves `at` behind the option. False at LABELS, at the end, and at anything that is no whole option.
static bool take_typed(size_t argc, const sk_slice *argv, size_t *at, typed *out)
{
    for (const struct keyword *one = keywords; *at < argc && one < keywords + KEYWORDS; one++) {
        if (*at + one->values >= argc || !sk_slice_equal_nocase(argv[*at], one->word)) continue;
        *out = (typed){.keyword = one};
        if (one->values > 0) out->first = argv[*at + 1];
        if (one->values > 1) out->second = argv[*at + 2];
        *at += 1U + one->values;
        if (one->kind == SK_LINK_DESCRIBE) take_fields(argc, argv, at, &out->fields);
        if (one->kind == SK_LINK_FIELD && *at + 1 < argc && sk_slice_equal_nocase(argv[*at], "as") &&
            argv[*at + 1].size) {
            out->second = argv[*at + 1];
            *at += 2;
        }
        return true;
    }
    return false;
}

static size_t find_typed(size_t argc, const sk_slice *argv, uint8_t least, uint8_t most)
{
    typed one;
    if (argc <= OPTIONS_AT || sk_slice_equal_nocase(argv[3], "stream")) return 0;
    for (size_t at = OPTIONS_AT, was = at; take_typed(argc, argv, &at, &one); was = at) {
        if (one.keyword->kind >= least && one.keyword->kind <= most) return was + 1;
    }
    return 0;
}

bool sk_link_needs_level_4(size_t argc, const sk_slice *argv)
{
    return find_typed(argc, argv, TIME + 1, UINT8_MAX) != 0;
}

bool sk_link_needs_level_5(size_t argc, const sk_slice *argv)
{
    return find_typed(argc, argv, SK_LINK_DESCRIBE, SK_LINK_DESCRIBE) ||
           find_typed(argc, argv, SK_LINK_OWN, SK_LINK_OWN);
}

size_t sk_link_zone_at(size_t argc, const sk_slice *argv)
{
    return find_typed(argc, argv, SK_LINK_ZONE, SK_LINK_ZONE);
}

static const char not_plain[] = "ERR a name, field or label has at most 256 bytes, and none of \\ { } , =";
static const char twice[] = "ERR a label is given twice";

static bool is_plain(sk_slice word)
{
    for (size_t i = 0; i < word.size; i++) {
        if (strchr("\\{},=", word.data[i])) return false;
    }
    return word.size <= WORD_SIZE_MAX;
}

static bool is_pattern(sk_slice word)
{
    size_t count = 0;
    if (!word.size || word.data[word.size - 1] == '.') return false;
    for (sk_slice part; sk_text_next(&word, '.', &part); count++) {
        if (!part.size || (part.size > 1 && memchr(part.data, '*', part.size))) return false;
    }
    return count <= SK_FIELD_DEPTH_MAX;
}

static const char *check_option(typed one)
{
    int64_t ms;
    switch (one.keyword->kind) {
    case SK_LINK_GATHER:
        return sk_number_parse(one.first, &ms) && ms >= 0 && ms <= SK_LINK_GATHER_MS_MAX
                   ? NULL
                   : "ERR GATHER takes 0 to 5000 milliseconds";
    case SK_LINK_ZONE:
        return one.first.size <= WORD_SIZE_MAX && sk_tz_read(one.first, &(sk_tz){0})
                   ? NULL
                   : "ERR ZONE takes UTC, an offset such as +02:00, a name of this node's tzdata such as "
                     "Europe/Berlin whose summer time follows a yearly rule, or a rule such as "
                     "CET-1CEST,M3.5.0,M10.5.0/3";
    case SK_LINK_SEPARATOR:
        return one.first.size && one.first.size <= SEPARATOR_SIZE_MAX && is_plain(one.first)
                   ? NULL
                   : "ERR SEPARATOR takes 1 to 4 bytes, and none of \\ { } , =";
    case SK_LINK_TAG:
        return one.first.size && one.second.size && is_plain(one.first) && is_plain(one.second) ? NULL : not_plain;
    case SK_LINK_FIELD:
    case SK_LINK_DESCRIBE:
    case SK_LINK_SKIP:
        if (!is_plain(one.first) || !is_plain(one.second)) return not_plain;
        return is_pattern(one.first) ? NULL : "ERR a path has 1 to 8 parts between dots; * stands for a whole part";
    default: return NULL;
    }
}

typedef struct label_set {
    size_t count;
    sk_slice names[2 + SK_LINK_WILDCARDS_MAX + SK_LINK_TAGS_MAX + SK_FIELD_DEPTH_MAX];
} label_set;

static bool add_label(label_set *set, sk_slice name)
{
    for (size_t i = 0; i < set->count; i++) {
        if (sk_slice_equal(set->names[i], name)) return false;
    }
    set->names[set->count++] = name;
    return true;
}

// A sample has the labels of the topic, of all TAGs, and of one FIELD.
static bool labels_differ(size_t count, const sk_slice *labels, sk_slice options)
{
    label_set set = {1, {sk_slice_text("__name__")}};
    bool differ = count || add_label(&set, sk_slice_text("topic"));
    for (size_t i = 0; i < count; i++) differ &= add_label(&set, labels[i]);
    sk_link_option one;
    for (sk_slice rest = options; sk_link_option_next(&rest, &one);)
        differ &= one.kind != SK_LINK_TAG || add_label(&set, one.first);
    for (size_t common = set.count; sk_link_option_next(&options, &one); set.count = common) {
        for (sk_slice label; one.kind == SK_LINK_FIELD && sk_field_next_label(&one.first, &label);)
            differ &= add_label(&set, label);
    }
    return differ;
}

static const char *check_names(sk_slice filter, sk_slice name, sk_slice time, size_t label_count,
                               const sk_slice *labels, sk_slice options)
{
    size_t wildcards = 0;
    for (sk_slice level; filter.size; wildcards += sk_mqtt_level_is(level, '+') || sk_mqtt_level_is(level, '#'))
        sk_mqtt_level_take(&filter, &level);
    if (label_count && (label_count != wildcards || label_count > SK_LINK_WILDCARDS_MAX))
        return "ERR LABELS needs one name for each + and # of the filter, at most 32, and comes last";
    if (!labels_differ(label_count, labels, options)) return twice;
    bool plain = is_plain(name) && is_plain(time);
    for (size_t i = 0; i < label_count; i++) plain &= labels[i].size && is_plain(labels[i]);
    return plain ? NULL : not_plain;
}

typedef struct gathered {
    sk_slice time;
    int64_t retention_ms;
    sk_buffer options;
    uint8_t counts[KEYWORDS];
} gathered;

static const char *gather_description(gathered *all, typed one)
{
    if (all->counts[one.keyword - keywords]++ == one.keyword->most) return "ERR a link has at most 64 DESCRIBE";
    const char *error = check_option(one);
    for (enum sk_description_field field = 0; !error && field < SK_BASIC_FIELDS; field++)
        error = sk_description_check(field, one.fields.texts[field]);
    sk_buffer stored = {0};
    sk_description_edit(&stored, SK_AUTHOR_WRITER, &one.fields);
    if (!error && !stored.size) error = "ERR DESCRIBE takes a path, and then TYPE, UNIT, TITLE or HOLD with a value";
    sk_write_u8(&all->options, SK_LINK_DESCRIBE);
    sk_write_sized(&all->options, one.first);
    sk_write_sized(&all->options, sk_buffer_slice(&stored));
    sk_buffer_deinit(&stored);
    return error;
}

static const char *gather(gathered *all, unsigned level, typed one)
{
    const struct keyword *keyword = one.keyword;
    if (keyword->kind == RETENTION)
        return sk_number_parse(one.first, &all->retention_ms) && all->retention_ms >= 0 ? NULL : SK_ERR_NOT_INTEGER;
    if (keyword->kind == TIME) {
        all->time = one.first;
        return one.first.size ? NULL : SK_ERR_SYNTAX;
    }
    if (level < (keyword->kind == SK_LINK_DESCRIBE || keyword->kind == SK_LINK_OWN ? SK_LEVEL_5 : SK_LEVEL_4))
        return SK_ERR_SYNTAX;
    if (keyword->kind == SK_LINK_DESCRIBE) return gather_description(all, one);
    if (all->counts[keyword - keywords]++ == keyword->most)
        return "ERR a link has at most 32 FIELD, 16 SKIP and 8 TAG, and one of each other option";
    sk_write_u8(&all->options, keyword->kind);
    sk_write_sized(&all->options, one.first);
    sk_write_sized(&all->options, one.second);
    return check_option(one);
}

const char *sk_readings_link_spell(sk_buffer *out, unsigned level, size_t argc, const sk_slice *argv,
                                   uint64_t *retention_ms)
{
    gathered all = {0};
    const char *error = NULL;
    size_t at = OPTIONS_AT;
    for (typed one; !error && take_typed(argc, argv, &at, &one);) error = gather(&all, level, one);
    if (!error && at < argc && (!sk_slice_equal_nocase(argv[at], "labels") || at + 1 == argc)) error = SK_ERR_SYNTAX;
    at += at < argc;
    if (!error && !all.time.size && sk_link_zone_at(argc, argv))
        error = "ERR ZONE needs TIME, the field that it is for";
    sk_slice filter = sk_link_filter_split(argv[FILTER_AT], &(uint32_t){0});
    if (!error && find_typed(argc, argv, SK_LINK_LEAF, SK_LINK_LEAF) && !memchr(filter.data, '#', filter.size))
        error = "ERR LEAF needs a filter that ends in #";
    if (!error)
        error = check_names(filter, argv[NAME_AT], all.time, argc - at, argv + at, sk_buffer_slice(&all.options));
    for (size_t i = 0; !error && i < 2 + argc - at; i++) {
        sk_buffer_append_slice(out, i == 0 ? argv[NAME_AT] : i == 1 ? all.time : argv[at + i - 2]);
        sk_buffer_append_byte(out, 0);
    }
    if (!error && level >= SK_LEVEL_4) {
        sk_buffer_append_byte(out, 0);
        sk_buffer_append_slice(out, sk_buffer_slice(&all.options));
    }
    *retention_ms = (uint64_t)all.retention_ms;
    sk_buffer_deinit(&all.options);
    return error;
}

// ---- As listed ----

// Each of these returns the number of words. `reply` NULL: it only counts them.

static size_t reply_fields(sk_reply *reply, sk_slice stored)
{
    static const char *const names[SK_BASIC_FIELDS] = {"TYPE", "UNIT", "TITLE", "HOLD"};
    sk_description description = sk_description_of(sk_description_is_valid(stored) ? stored : (sk_slice){0});
    size_t count = 0;
    for (enum sk_description_field field = 0; field < SK_BASIC_FIELDS; field++) {
        sk_slice text = sk_description_get(&description, field);
        if (text.size && reply) sk_pair_bytes(reply, names[field], text);
        count += text.size ? 2 : 0;
    }
    return count;
}

static size_t reply_option(sk_reply *reply, const sk_readings_link *link, sk_link_option one)
{
    const struct keyword *keyword = keywords;
    while (keyword < keywords + KEYWORDS && keyword->kind != one.kind) keyword++;
    if (keyword == keywords + KEYWORDS) return 0;
    bool is_renamed = one.kind == SK_LINK_FIELD && one.second.size;
    if (reply) {
        sk_reply_text(reply, keyword->word);
        if (one.kind == SK_LINK_GATHER) sk_reply_integer(reply, link->gather_ms);
        else if (keyword->values) sk_reply_bulk(reply, one.first);
        if (is_renamed) sk_reply_text(reply, "AS");
        if (is_renamed || keyword->values > 1) sk_reply_bulk(reply, one.second);
    }
    size_t fields = one.kind == SK_LINK_DESCRIBE ? reply_fields(reply, one.second) : 0;
    return 1U + keyword->values + (is_renamed ? 2 : 0) + fields;
}

void sk_readings_link_reply(sk_reply *reply, const sk_readings_link *link)
{
    size_t count = 5 + (link->time.size ? 2U : 0) + (link->labels.size > 0);
    sk_link_option one;
    for (sk_slice rest = link->labels, name; sk_text_next(&rest, 0, &name);) count++;
    for (sk_slice rest = link->options; sk_link_option_next(&rest, &one);) count += reply_option(NULL, link, one);
    sk_reply_array(reply, count);
    sk_reply_bulk(reply, link->filter);
    sk_pair_bytes(reply, "SERIES", link->name);
    sk_pair_integer(reply, "RETENTION", link->retention_ms);
    if (link->time.size) sk_reply_text(reply, "TIME");
    if (link->time.size) sk_reply_bulk(reply, link->time);
    for (sk_slice rest = link->options; sk_link_option_next(&rest, &one);) reply_option(reply, link, one);
    if (link->labels.size) sk_reply_text(reply, "LABELS");
    for (sk_slice rest = link->labels, name; sk_text_next(&rest, 0, &name);) sk_reply_bulk(reply, name);
}
