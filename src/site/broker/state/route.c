#include "site/broker/state/route.h"

#include "mqtt/topic.h"

// The filters that may match a topic are mostly tried in the order of their rows, so few of them need a seek.
typedef struct search {
    const sk_tree *table;
    sk_buffer *found, *key;
    sk_tree_guess *guess;
    sk_tree_cursor cursor;
    bool placed;  // no row before `row` is of use to the next key
    sk_slice row; // just before the cursor; empty behind the last
    sk_value value;
} search;

static void next_row(search *in)
{
    if (!sk_tree_next(&in->cursor, &in->row, &in->value)) in->row.size = 0;
}

static bool row_goes_on(const search *in)
{
    return in->row.size > in->key->size && memcmp(in->row.data, in->key->data, in->key->size) == 0;
}

// Goes to the least row whose filter begins with the key so far. False: there is none.
static bool find_least(search *in)
{
    if (in->placed && row_goes_on(in)) return true;
    if (in->placed && (!in->row.size || sk_slice_compare(in->row, sk_buffer_slice(in->key)) > 0)) return false;
    sk_tree_seek_near(&in->cursor, in->table, sk_buffer_slice(in->key), in->guess);
    in->placed = true;
    next_row(in);
    return row_goes_on(in);
}

// Takes the routes whose filter is the key so far plus `end`. True: a longer filter begins with the same.
static bool take_filter(search *in, const char *end)
{
    size_t before = in->key->size;
    sk_buffer_append_text(in->key, end);
    size_t size = in->key->size;
    bool more = find_least(in);
    for (; more && !in->row.data[size] && in->row.size >= size + 2; more = row_goes_on(in)) {
        sk_mqtt_route route = {.kind = (enum sk_mqtt_route_kind)in->row.data[size + 1], .number = in->value.meta};
        bool stopped = in->value.bytes.size && in->value.bytes.data[0]; // a link (link_maker.h)
        if (!stopped) sk_buffer_append(in->found, &route, sizeof route);
        next_row(in);
    }
    in->key->size = before;
    return more;
}

// It goes no deeper than the deepest filter. Wildcards sort before most other bytes, so the least row usually rules
// them out.
static void descend(search *in, sk_slice rest, bool wildcards) // NOLINT(misc-no-recursion)
{
    if (!find_least(in)) return;
    uint8_t least = in->row.data[in->key->size];
    if (wildcards && least <= '#') take_filter(in, "#");
    sk_slice level;
    bool more = sk_mqtt_level_take(&rest, &level);
    size_t before = in->key->size;
    for (int plus = wildcards && least <= '+'; plus >= 0; plus--) {
        if (!plus && (!level.size || level.data[0] <= '+')) in->placed = false; // the wildcards may have passed it
        sk_buffer_append_slice(in->key, plus ? sk_slice_text("+") : level);
        if (more) {
            sk_buffer_append_byte(in->key, '/');
            descend(in, rest, true);
        } else if (take_filter(in, "")) {
            take_filter(in, "/#");
        }
        in->key->size = before;
    }
}

static sk_mqtt_routes routes_in(const sk_buffer *found)
{
    return (sk_mqtt_routes){(const sk_mqtt_route *)(const void *)found->data, found->size / sizeof(sk_mqtt_route)};
}

static sk_mqtt_routes find_routes(const sk_keyspace *keyspace, sk_slice topic, sk_buffer *found, sk_buffer *key,
                                  sk_tree_guess *guess)
{
    search in = {.table = sk_mqtt_table(keyspace), .found = found, .key = key, .guess = guess};
    sk_buffer_clear(found);
    sk_buffer_clear(key);
    sk_buffer_append_byte(key, SK_MQTT_ROW_ROUTE);
    descend(&in, topic, topic.data[0] != '$');
    return routes_in(found);
}

sk_mqtt_routes sk_mqtt_routes_of(const sk_keyspace *keyspace, sk_slice topic, sk_buffer *found, sk_buffer *key)
{
    sk_tree_guess guess = {0};
    return find_routes(keyspace, topic, found, key, &guess);
}

sk_mqtt_routes sk_mqtt_routes_recall(const sk_keyspace *keyspace, sk_slice topic, sk_mqtt_last_routes *last)
{
    if (last->topic.size && sk_slice_equal(sk_buffer_slice(&last->topic), topic)) return routes_in(&last->found);
    sk_mqtt_routes routes = find_routes(keyspace, topic, &last->found, &last->topic, &last->guess);
    sk_buffer_set(&last->topic, topic);
    return routes;
}

bool sk_mqtt_routes_store(sk_mqtt_routes routes, uint8_t qos)
{
    for (size_t i = 0; i < routes.count; i++) {
        enum sk_mqtt_route_kind kind = routes.list[i].kind;
        if (kind == SK_MQTT_ROUTE_FOREIGN || kind == SK_MQTT_ROUTE_FOREIGN_SERIES) continue;
        if (kind == SK_MQTT_ROUTE_STREAM || kind == SK_MQTT_ROUTE_SERIES || (qos && kind != SK_MQTT_ROUTE_CHANNELS))
            return true;
    }
    return false;
}

sk_slice sk_mqtt_route_spell(sk_buffer *out, const sk_mqtt_route_name *route)
{
    sk_buffer_set(out, route->filter);
    sk_buffer_append_byte(out, 0);
    sk_buffer_append_byte(out, (uint8_t)route->kind);
    sk_buffer_append_slice(out, route->name);
    return sk_buffer_slice(out);
}

sk_mqtt_route_name sk_mqtt_route_parse(sk_slice spelled)
{
    size_t size = 0;
    while (size < spelled.size && spelled.data[size]) size++;
    if (size + 2 > spelled.size) return (sk_mqtt_route_name){0};
    return (sk_mqtt_route_name){.kind = (enum sk_mqtt_route_kind)spelled.data[size + 1],
                                .filter = sk_slice_make(spelled.data, size),
                                .name = sk_slice_make(spelled.data + size + 2, spelled.size - size - 2)};
}

uint64_t sk_mqtt_route_add(sk_mqtt_change *change, const sk_mqtt_route_name *route)
{
    return sk_mqtt_route_add_to(change, route, 0);
}

uint64_t sk_mqtt_route_add_to(sk_mqtt_change *change, const sk_mqtt_route_name *route, uint64_t link)
{
    sk_slice name = sk_mqtt_route_spell(&change->key, route);
    sk_value value;
    if (sk_mqtt_get(change->keyspace, SK_MQTT_NAME(ROUTE, name), &value)) return value.meta;
    sk_buffer_clear(&change->routes.topic);
    change->totals.routes++;
    change->totals.qos0_routes += route->kind != SK_MQTT_ROUTE_QUEUE;
    change->totals.routes_version++;
    uint64_t number = link ? link : ++change->totals.sequence;
    sk_mqtt_put(change, SK_MQTT_NAME(ROUTE, name), (sk_slice){0}, number);
    return number;
}

uint64_t sk_mqtt_route_remove(sk_mqtt_change *change, const sk_mqtt_route_name *route)
{
    sk_slice name = sk_mqtt_route_spell(&change->key, route);
    sk_value value;
    if (!sk_mqtt_get(change->keyspace, SK_MQTT_NAME(ROUTE, name), &value)) return 0;
    sk_buffer_clear(&change->routes.topic);
    change->totals.routes--;
    change->totals.qos0_routes -= route->kind != SK_MQTT_ROUTE_QUEUE;
    sk_mqtt_remove(change, SK_MQTT_NAME(ROUTE, name));
    return value.meta;
}

sk_slice sk_link_target(sk_mqtt_route_name link)
{
    const uint8_t *end =
        sk_link_makes_series(link.kind) && link.name.size ? memchr(link.name.data, 0, link.name.size) : NULL;
    return end ? sk_slice_make(link.name.data, (size_t)(end - link.name.data)) : link.name;
}
