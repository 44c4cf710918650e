#include "site/broker/state/sources.h"

#include "base/words.h"
#include "mqtt/topic.h"
#include "site/broker/state/entity_link.h"
#include "site/series/format/labels.h"

enum { CUTS_MAX = 5 }; // a name is cut only at its first so many separators; it decides outcomes

typedef struct guess {
    sk_source_search *search;
    const sk_readings_link *link;
    sk_slice labels, separator, pattern;
    bool is_renamed;
    sk_buffer topic, with_leaf;
} guess;

bool sk_source_link_get(const sk_keyspace *keyspace, uint64_t number, sk_slice *row, sk_readings_link *out)
{
    sk_value value;
    if (!sk_mqtt_get(keyspace, SK_MQTT_KEY1(LINK, number), &value)) return false;
    sk_mqtt_route_name name = sk_mqtt_route_parse(*row = value.bytes);
    if (name.kind != SK_MQTT_ROUTE_SERIES || sk_link_is_of_entities(name)) return false;
    *out = sk_readings_link_of(name, 0);
    return true;
}

bool sk_source_is_declared(const sk_keyspace *keyspace, sk_mqtt_routes routes)
{
    uint64_t number = sk_entity_link_get(keyspace, &(sk_value){0});
    for (size_t i = 0; i < routes.count; i++) {
        if (routes.list[i].kind == SK_MQTT_ROUTE_SERIES && routes.list[i].number == number) return true;
    }
    return false;
}

bool sk_source_feeds(sk_source_search *search, const sk_readings_link *link, const sk_reading_source *source)
{
    sk_buffer key = {0};
    bool feeds = sk_readings_key_of(link, source, &key) && sk_slice_equal(sk_buffer_slice(&key), search->key);
    search->work += 1 + link->options.size / 256;
    sk_buffer_deinit(&key);
    return feeds;
}

bool sk_source_replay(sk_source_search *search, sk_readings_link link, const sk_mqtt_message *message,
                      uint64_t *time_ms)
{
    sk_readings readings;
    sk_batch batch;
    sk_sample sample;
    link.level = SK_LEVEL_6;
    link.keyspace = search->keyspace;
    (void)sk_readings_init(&readings, &link, message, message->arrived_ms);
    size_t at = 1;
    while (at < readings.argc && !sk_slice_equal(readings.argv[at], search->key)) at += 2;
    bool feeds = at < readings.argc;
    *time_ms =
        feeds && sk_batch_open(&batch, readings.argv[at + 1]) && sk_batch_next(&batch, &sample) ? sample.time : 0;
    search->work += 1 + readings.work + readings.argc;
    sk_readings_deinit(&readings);
    return feeds;
}

// Puts the labels' values in place of the filter's wildcards. False: the key has none for a +. That level could be
// empty, but far more likely the series is a program's, such as a set-point.
static bool spell_topic(guess *in)
{
    sk_slice names = in->link->labels.size ? in->link->labels : sk_slice_text("topic");
    sk_slice filter = in->link->labels.size ? in->link->filter : sk_slice_text("#");
    for (bool is_first = true, has_more = true; has_more; is_first = false) {
        sk_slice level = {0}, name;
        has_more = filter.size && memchr(filter.data, '/', filter.size);
        sk_text_next(&filter, '/', &level);
        bool is_rest = sk_mqtt_level_is(level, '#');
        if ((is_rest || sk_mqtt_level_is(level, '+')) &&
            !(sk_text_next(&names, 0, &name) && sk_labels_get(in->labels, name, &level))) {
            if (!is_rest) return false;
            level = (sk_slice){0};
        }
        if (!is_first && (level.size || !is_rest)) sk_buffer_append_byte(&in->topic, '/');
        sk_buffer_append_slice(&in->topic, level);
    }
    return true;
}

static void try_source(guess *in, const sk_reading_source *source)
{
    if (sk_mqtt_topic_valid(source->topic) && sk_mqtt_matches(in->link->filter, source->topic) &&
        sk_source_feeds(in->search, in->link, source))
        in->search->visit(in->search, source);
}

// The pattern gives the parts of the path that are not in the name (field_path.h), and `pieces` the others.
static void try_pieces(guess *in, const sk_slice *pieces, size_t count)
{
    sk_reading_source source = {.topic = sk_buffer_slice(&in->topic), .tags = in->labels};
    const sk_slice *end = pieces + count;
    bool had_wildcard = false;
    in->search->work++;
    for (sk_slice rest = in->pattern, part; source.depth < SK_FIELD_DEPTH_MAX && sk_text_next(&rest, '.', &part);) {
        bool is_label = part.size > 1 && part.data[0] == '+', is_any = sk_slice_equal(part, sk_slice_text("*"));
        if (is_label) {
            if (!sk_labels_get(in->labels, sk_text_after(part, 1), &part)) return;
        } else if (is_any || (!in->is_renamed && (had_wildcard || !rest.size))) {
            if (pieces == end) return;
            part = *pieces++;
        }
        had_wildcard |= is_label || is_any;
        source.path[source.depth++] = part;
    }
    while (pieces < end && source.depth < SK_FIELD_DEPTH_MAX) source.path[source.depth++] = *pieces++;
    try_source(in, &source);
    if (source.depth != 1 || !in->link->has_leaf) return;
    sk_buffer_set(&in->with_leaf, source.topic);
    if (source.topic.size) sk_buffer_append_byte(&in->with_leaf, '/');
    sk_buffer_append_slice(&in->with_leaf, source.path[0]);
    try_source(in, &(sk_reading_source){.topic = sk_buffer_slice(&in->with_leaf)});
}

// Cuts the name at each choice of its separators.
static void try_name(guess *in, sk_slice name)
{
    size_t cuts[CUTS_MAX], cut_count = 0;
    for (size_t at = 0; at < name.size && cut_count < CUTS_MAX; at++) {
        if (!sk_text_begins(sk_text_after(name, at), in->separator)) continue;
        cuts[cut_count++] = at;
        at += in->separator.size - 1;
    }
    if (!name.size || sk_slice_equal(name, sk_slice_text("value"))) try_pieces(in, &name, 0);
    for (unsigned choice = 0; name.size && choice < 1U << cut_count; choice++) {
        sk_slice pieces[CUTS_MAX + 1];
        size_t count = 0, from = 0;
        for (size_t i = 0; i < cut_count; i++) {
            if (!(choice >> i & 1)) continue;
            pieces[count++] = sk_slice_make(name.data + from, cuts[i] - from);
            from = cuts[i] + in->separator.size;
        }
        pieces[count++] = sk_text_after(name, from);
        try_pieces(in, pieces, count);
    }
}

// Takes a part and the separator behind it off the name. False: it does not begin so.
static bool take_part(const guess *in, sk_slice *name, sk_slice part)
{
    if (!part.size) return true;
    if (!sk_text_begins(*name, part)) return false;
    *name = sk_text_after(*name, part.size);
    if (sk_text_begins(*name, in->separator)) *name = sk_text_after(*name, in->separator.size);
    return true;
}

static void try_fields(guess *in, sk_slice name)
{
    if (!spell_topic(in)) return;
    try_name(in, name);
    sk_link_option one;
    for (sk_slice options = in->link->options; sk_link_option_next(&options, &one);) {
        sk_slice rest = name;
        if (one.kind != SK_LINK_FIELD || !take_part(in, &rest, one.second)) continue;
        in->pattern = one.first;
        in->is_renamed = one.second.size > 0;
        try_name(in, rest);
    }
}

void sk_sources_visit(sk_source_search *search, const sk_readings_link *link)
{
    sk_buffer labels = {0};
    sk_slice name;
    guess in = {search, link, .separator = link->separator.size ? link->separator : sk_slice_text("_")};
    if (sk_text_begins(search->key, link->name) && sk_labels_of_key(search->key, &labels)) {
        in.labels = sk_buffer_slice(&labels);
        if (sk_labels_get(in.labels, sk_slice_text("__name__"), &name) && take_part(&in, &name, link->name))
            try_fields(&in, name);
    }
    sk_buffer_deinit(&labels);
    sk_buffer_deinit(&in.topic);
    sk_buffer_deinit(&in.with_leaf);
}
