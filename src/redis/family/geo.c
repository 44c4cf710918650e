// Geo commands: sorted sets whose scores are the hashes of points (geohash.h).
#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "redis/arguments.h"
#include "redis/family/geohash.h"
#include "redis/keyspace/admit.h"
#include "redis/keyspace/zset.h"
#include "redis/table.h"

// ---- Arguments and replies ----

static bool parse_point(sk_command_call *call, size_t at, sk_geo_point *out)
{
    if (!sk_call_double(call, at, NULL, &out->longitude) || !sk_call_double(call, at + 1, NULL, &out->latitude))
        return false;
    if (sk_geo_valid(*out)) return true;
    sk_reply_errorf(&call->reply, "ERR invalid longitude,latitude pair %f,%f", out->longitude, out->latitude);
    return false;
}

static bool parse_unit(sk_command_call *call, size_t at, double *unit_m)
{
    if (sk_call_is(call, at, "m")) *unit_m = 1;
    else if (sk_call_is(call, at, "km")) *unit_m = 1000;
    else if (sk_call_is(call, at, "ft")) *unit_m = 0.3048;
    else if (sk_call_is(call, at, "mi")) *unit_m = 1609.34;
    else return sk_call_fail(call, "ERR unsupported unit provided. please use M, KM, FT, MI");
    return true;
}

static bool find_member(sk_command_call *call, const sk_branch *set, size_t at, sk_geo_point *out)
{
    double score;
    if (!sk_zset_get(call->keyspace, set, call->argv[at], &score)) return false;
    *out = sk_geo_point_of(score);
    return true;
}

static void reply_degrees(sk_reply *reply, double degrees)
{
    char text[32];
    size_t size = (size_t)snprintf(text, sizeof text, "%.17f", degrees);
    while (text[size - 1] == '0') size--;
    text[size - (text[size - 1] == '.')] = 0;
    if (reply->resp == 2) sk_reply_text(reply, text);
    else sk_buffer_printf(reply->out, ",%s\r\n", text);
}

static void reply_point(sk_reply *reply, sk_geo_point point)
{
    sk_reply_array(reply, 2);
    reply_degrees(reply, point.longitude);
    reply_degrees(reply, point.latitude);
}

static void reply_distance(sk_reply *reply, double distance)
{
    char text[32];
    snprintf(text, sizeof text, "%.4f", distance);
    sk_reply_text(reply, text);
}

// ---- Single members ----

void sk_run_geoadd(sk_command_call *call)
{
    bool only_new = false, only_old = false, count_moved = false, changing = false;
    size_t first = 2;
    sk_geo_point point;
    sk_branch *set;
    int64_t count = 0;
    for (;; first++) {
        if (sk_call_is(call, first, "nx")) only_new = true;
        else if (sk_call_is(call, first, "xx")) only_old = true;
        else if (sk_call_is(call, first, "ch")) count_moved = true;
        else break;
    }
    if (first == call->argc || (call->argc - first) % 3 || (only_new && only_old)) {
        sk_reply_error(&call->reply, SK_ERR_SYNTAX);
        return;
    }
    for (size_t at = first; at < call->argc; at += 3) {
        if (!parse_point(call, at, &point)) return;
    }
    if (sk_call_collection(call, call->argv[1], SK_TYPE_ZSET, &set) == SK_WRONG) return;
    for (size_t at = first; at < call->argc && parse_point(call, at, &point); at += 3) {
        double score = sk_geo_score(point), old;
        bool there = sk_zset_get(call->keyspace, set, call->argv[at + 2], &old);
        if (there ? only_new || old == score : only_old) continue;
        if (!changing) set = sk_collection_begin(call->keyspace, call->argv[1], SK_TYPE_ZSET);
        changing = true;
        sk_zset_put(call->keyspace, set, call->argv[at + 2], score);
        count += !there || count_moved;
    }
    if (changing) sk_collection_end(call->keyspace);
    sk_reply_integer(&call->reply, count);
}

static void reply_members(sk_command_call *call, void (*found)(sk_reply *, sk_geo_point), void (*absent)(sk_reply *))
{
    sk_branch *set;
    sk_geo_point point;
    if (sk_call_collection(call, call->argv[1], SK_TYPE_ZSET, &set) == SK_WRONG) return;
    sk_reply_array(&call->reply, call->argc - 2);
    for (size_t at = 2; at < call->argc; at++) {
        if (find_member(call, set, at, &point)) found(&call->reply, point);
        else absent(&call->reply);
    }
}

void sk_run_geopos(sk_command_call *call)
{
    reply_members(call, reply_point, sk_reply_null_array);
}

static void reply_geohash(sk_reply *reply, sk_geo_point point)
{
    char text[SK_GEO_TEXT_SIZE];
    sk_geo_text(point, text);
    sk_reply_bulk(reply, sk_slice_make(text, sizeof text));
}

void sk_run_geohash(sk_command_call *call)
{
    reply_members(call, reply_geohash, sk_reply_null);
}

void sk_run_geodist(sk_command_call *call)
{
    sk_branch *set;
    sk_geo_point a, b;
    double unit_m = 1;
    if (call->argc > 5) {
        sk_reply_error(&call->reply, SK_ERR_SYNTAX);
        return;
    }
    if (call->argc == 5 && !parse_unit(call, 4, &unit_m)) return;
    if (sk_call_collection(call, call->argv[1], SK_TYPE_ZSET, &set) == SK_WRONG) return;
    if (!find_member(call, set, 2, &a) || !find_member(call, set, 3, &b)) sk_reply_null(&call->reply);
    else reply_distance(&call->reply, sk_geo_distance_m(a, b) / unit_m);
}

// ---- Searches: arguments ----

typedef struct geo_match {
    sk_slice member;
    double score, distance_m;
    size_t order; // in which it was found: decides between equal distances, whatever qsort does
} geo_match;

typedef struct geo_search {
    sk_branch *set; // NULL: no such key
    sk_geo_area area;
    double unit_m;
    bool by_options; // GEOSEARCH: options give the area
    bool from_member, from_point, by_radius;
    bool with_distance, with_hash, with_point;
    bool sorted, descending, any;
    int64_t wanted;     // 0: all
    size_t destination; // index of that key; 0: reply the members
    bool store_distance;
    geo_match *matches;
    size_t count, capacity;
} geo_search;

static bool parse_member(sk_command_call *call, size_t at, geo_search *search)
{
    search->from_member = true;
    return !search->set || find_member(call, search->set, at, &search->area.centre) ||
           sk_call_fail(call, "ERR could not decode requested zset member");
}

static bool parse_radius(sk_command_call *call, size_t at, geo_search *search)
{
    double radius;
    if (!sk_call_double(call, at, "ERR need numeric radius", &radius)) return false;
    if (radius < 0) return sk_call_fail(call, "ERR radius cannot be negative");
    if (!parse_unit(call, at + 1, &search->unit_m)) return false;
    search->area.east_m = search->area.north_m = radius * search->unit_m;
    search->by_radius = true;
    return true;
}

static bool parse_box(sk_command_call *call, size_t at, geo_search *search)
{
    double width, height;
    if (!sk_call_double(call, at, "ERR need numeric width", &width)) return false;
    if (!sk_call_double(call, at + 1, "ERR need numeric height", &height)) return false;
    if (width < 0 || height < 0) return sk_call_fail(call, "ERR height or width cannot be negative");
    if (!parse_unit(call, at + 2, &search->unit_m)) return false;
    search->area.east_m = width * search->unit_m / 2;
    search->area.north_m = height * search->unit_m / 2;
    search->area.box = true;
    return true;
}

// These three return how many arguments the option has, itself included. 0: the error has been replied.
static size_t parse_geosearch_option(sk_command_call *call, size_t at, geo_search *search)
{
    if (!search->from_point && sk_call_option(call, at, "frommember", 1))
        return parse_member(call, at + 1, search) ? 2 : 0;
    if (!search->area.box && sk_call_option(call, at, "byradius", 2)) return parse_radius(call, at + 1, search) ? 3 : 0;
    if (!search->by_radius && sk_call_option(call, at, "bybox", 3)) return parse_box(call, at + 1, search) ? 4 : 0;
    if (!search->from_member && sk_call_option(call, at, "fromlonlat", 2)) {
        search->from_point = true;
        return parse_point(call, at + 1, &search->area.centre) ? 3 : 0;
    }
    if (!search->destination || !sk_call_is(call, at, "storedist")) return sk_call_fail(call, SK_ERR_SYNTAX);
    search->store_distance = true;
    return 1;
}

static size_t parse_georadius_option(sk_command_call *call, size_t at, geo_search *search)
{
    search->store_distance = sk_call_option(call, at, "storedist", 1);
    search->destination = at + 1;
    bool stores = search->store_distance || sk_call_option(call, at, "store", 1);
    return stores && (call->command->flags & SK_COMMAND_WRITE) ? 2 : sk_call_fail(call, SK_ERR_SYNTAX);
}

static size_t parse_option(sk_command_call *call, size_t at, geo_search *search)
{
    if (sk_call_option(call, at, "count", 1)) {
        if (!sk_call_integer(call, at + 1, &search->wanted)) return 0;
        return search->wanted > 0 ? 2 : sk_call_fail(call, "ERR COUNT must be > 0");
    }
    if (sk_call_is(call, at, "asc") || sk_call_is(call, at, "desc")) {
        search->sorted = true;
        search->descending = sk_call_is(call, at, "desc");
        return 1;
    }
    if (sk_call_is(call, at, "withdist")) search->with_distance = true;
    else if (sk_call_is(call, at, "withhash")) search->with_hash = true;
    else if (sk_call_is(call, at, "withcoord")) search->with_point = true;
    else if (sk_call_is(call, at, "any")) search->any = true;
    else return (search->by_options ? parse_geosearch_option : parse_georadius_option)(call, at, search);
    return 1;
}

static size_t extras_of(const geo_search *search)
{
    return (size_t)search->with_distance + search->with_hash + search->with_point;
}

static bool parse_options(sk_command_call *call, size_t at, geo_search *search)
{
    for (size_t taken; at < call->argc; at += taken) {
        if (!(taken = parse_option(call, at, search))) return false;
    }
    if (search->destination && extras_of(search)) {
        sk_reply_errorf(&call->reply, "ERR %s is not compatible with WITHDIST, WITHHASH and WITHCOORD options",
                        search->by_options ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS");
        return false;
    }
    bool has_centre = search->from_member || search->from_point, has_shape = search->by_radius || search->area.box;
    if (search->by_options && !(has_centre && has_shape)) {
        sk_reply_errorf(&call->reply, "ERR exactly one of %s can be specified for %.*s",
                        has_centre ? "BYRADIUS and BYBOX" : "FROMMEMBER or FROMLONLAT", SK_QUOTED(call->argv[0]));
        return false;
    }
    if (search->wanted && !search->any) search->sorted = true;
    return search->wanted || !search->any || sk_call_fail(call, "ERR the ANY argument requires COUNT argument");
}

// ---- Searches ----

enum { CANDIDATES_PER_STEP = 4 }; // a distance costs less than a change

static void consider(geo_search *search, sk_slice key)
{
    geo_match match = {.member = sk_ranked_member(key), .score = sk_ranked_score(key), .order = search->count};
    if (!sk_geo_contains(&search->area, sk_geo_point_of(match.score), &match.distance_m)) return;
    if (search->count == search->capacity) {
        search->capacity = search->capacity ? search->capacity * 2 : 16;
        search->matches = sk_realloc(search->matches, search->capacity * sizeof match);
    }
    search->matches[search->count++] = match;
}

static bool find_matches(sk_command_call *call, geo_search *search)
{
    sk_geo_cover cover;
    uint64_t candidates = 0, candidates_max = CANDIDATES_PER_STEP * sk_call_steps_max(call);
    sk_geo_cover_area(&search->area, &cover);
    for (size_t i = 0; i < cover.count; i++) {
        sk_zset_bounds bounds = {
            .order = SK_BY_SCORE, .min = cover.ranges[i].from, .max = cover.ranges[i].end, .max_open = true};
        uint64_t from, left = sk_zset_resolve(search->set, &bounds, false, &from);
        sk_tree_cursor cursor;
        sk_slice key;
        if (left) sk_tree_seek_at(&cursor, &search->set->tree[1], from);
        while (left-- && sk_tree_next(&cursor, &key, NULL)) {
            call->keyspace->working = search->count * sizeof(geo_match);
            if (++candidates > candidates_max) {
                sk_reply_errorf(&call->reply,
                                "ERR '%s' looks at %d members at most: search a smaller area, or use COUNT with ANY",
                                call->command->name, (int)candidates_max);
                call->keyspace->outgrew = true;
                return false;
            }
            sk_collection_charge(call, 1, 0);
            sk_keyspace_pace(call->keyspace, 1);
            consider(search, key);
            if (search->any && (int64_t)search->count == search->wanted) return true;
        }
    }
    return true;
}

static int nearest_first(const void *left, const void *right, void *keyspace)
{
    sk_keyspace_pace(keyspace, 1);
    const geo_match *a = left, *b = right;
    if (a->distance_m != b->distance_m) return a->distance_m < b->distance_m ? -1 : 1;
    return (a->order > b->order) - (a->order < b->order);
}

static int farthest_first(const void *left, const void *right, void *keyspace)
{
    const geo_match *a = left, *b = right;
    return a->distance_m == b->distance_m ? nearest_first(a, b, keyspace) : nearest_first(b, a, keyspace);
}

// Sorts the matches and keeps as many as are wanted. False: they are too large; replied.
static bool choose_matches(sk_command_call *call, geo_search *search)
{
    uint64_t bytes = 0;
    if (search->sorted && search->count)
        qsort_r(search->matches, search->count, sizeof(geo_match), search->descending ? farthest_first : nearest_first,
                call->keyspace);
    if (search->wanted && search->wanted < (int64_t)search->count) search->count = (size_t)search->wanted;
    for (size_t i = 0; i < search->count; i++) bytes += search->matches[i].member.size;
    return sk_collection_allows_bytes(call, bytes);
}

static void reply_matches(sk_reply *reply, const geo_search *search)
{
    sk_reply_array(reply, search->count);
    for (size_t i = 0; i < search->count && !reply->over; i++) {
        const geo_match *match = &search->matches[i];
        if (extras_of(search)) sk_reply_array(reply, 1 + extras_of(search));
        sk_reply_bulk(reply, match->member);
        if (search->with_distance) reply_distance(reply, match->distance_m / search->unit_m);
        if (search->with_hash) sk_reply_integer(reply, (int64_t)match->score);
        if (search->with_point) reply_point(reply, sk_geo_point_of(match->score));
    }
}

static void store_matches(sk_command_call *call, const geo_search *search)
{
    if (!sk_collection_allows(call, search->count)) return;
    sk_branch *result = sk_collection_open(call->keyspace, SK_TYPE_ZSET);
    for (size_t i = 0; i < search->count; i++) {
        sk_keyspace_pace(call->keyspace, 1);
        const geo_match *match = &search->matches[i];
        sk_zset_put(call->keyspace, result, match->member,
                    search->store_distance ? match->distance_m / search->unit_m : match->score);
    }
    sk_admit_result(call, call->argv[search->destination], SK_TYPE_ZSET, result);
}

static void run_search(sk_command_call *call, size_t options, geo_search *search)
{
    if (parse_options(call, options, search) && find_matches(call, search) && choose_matches(call, search)) {
        if (search->destination) store_matches(call, search);
        else reply_matches(&call->reply, search);
    }
    sk_free(search->matches);
}

void sk_run_georadius(sk_command_call *call)
{
    geo_search search = {0};
    if (sk_call_collection(call, call->argv[1], SK_TYPE_ZSET, &search.set) == SK_WRONG) return;
    if (parse_point(call, 2, &search.area.centre) && parse_radius(call, 4, &search)) run_search(call, 6, &search);
}

void sk_run_georadiusbymember(sk_command_call *call)
{
    geo_search search = {0};
    if (sk_call_collection(call, call->argv[1], SK_TYPE_ZSET, &search.set) == SK_WRONG) return;
    if (!search.set || (parse_member(call, 2, &search) && parse_radius(call, 3, &search))) run_search(call, 5, &search);
}

void sk_run_geosearch(sk_command_call *call)
{
    geo_search search = {.by_options = true};
    if (sk_call_collection(call, call->argv[1], SK_TYPE_ZSET, &search.set) != SK_WRONG) run_search(call, 2, &search);
}

void sk_run_geosearchstore(sk_command_call *call)
{
    geo_search search = {.by_options = true, .destination = 1};
    if (sk_call_collection(call, call->argv[2], SK_TYPE_ZSET, &search.set) != SK_WRONG) run_search(call, 3, &search);
}
