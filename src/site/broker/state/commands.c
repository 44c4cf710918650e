// MQTT PUBLISH, GET, TOPICS, CLIENTS, KICK and the links (docs/programming/mqtt.md). They run on the broker's replicated
// state.
#include "site/broker/state/commands.h"

#include "base/glob.h"
#include "base/level.h"
#include "base/words.h"
#include "mqtt/topic.h"
#include "redis/arguments.h"
#include "redis/maker.h"
#include "redis/table.h"
#include "resp/pairs.h"
#include "site/broker/state/apply.h"
#include "site/broker/state/entity_link.h"
#include "site/broker/state/extension.h"
#include "site/broker/state/link_maker.h"
#include "site/broker/state/link_options.h"
#include "site/broker/state/readers.h"
#include "site/broker/state/restore.h"
#include "site/broker/state/unfed.h"
#include "site/broker/state/unknown_age.h"
#include "site/broker/state/waiting.h"

enum { PAYLOAD_MAX = 8 * 1024 * 1024, LINKS_MAX = 256, COUNT_DEFAULT = 1000, COUNT_MAX = 10000 }; // decide outcomes
enum { MATCHING_STEPS_MAX = 8 * 1024 * 1024, STEPS_FOR_AN_ID = 16 }; // likewise; *word* can search 100,000 clients

static bool check_home(sk_command_call *call)
{
    return call->keyspace->is_default || sk_call_fail(call, "ERR MQTT commands belong to the default space: SELECT 0");
}

static bool check_filter(sk_command_call *call, sk_slice filter)
{
    return check_home(call) && (sk_mqtt_filter_valid(filter) || sk_call_fail(call, "ERR invalid topic filter"));
}

static const sk_mqtt_local *local_of(const sk_command_call *call)
{
    return call->keyspace->querying ? call->keyspace->part_local : NULL;
}

// Every replica keeps the reply to an entry, also to a read in a transaction. So below level 4 that must be word for
// word as an older member gives it.
static bool answers_as_level_3(const sk_command_call *call)
{
    return !call->keyspace->querying && call->context->level < SK_LEVEL_4;
}

static bool answers_as_level_4(const sk_command_call *call)
{
    return !call->keyspace->querying && call->context->level < SK_LEVEL_5;
}

static bool read_publish(sk_command_call *call, sk_mqtt_message *out)
{
    *out = (sk_mqtt_message){.topic = call->argv[2], .payload = call->argv[3]};
    if (!sk_mqtt_topic_valid(out->topic))
        return sk_call_fail(call, "ERR invalid topic: it must be text without + and #");
    if (sk_mqtt_matches(sk_slice_text("$SYS/#"), out->topic)) return sk_call_fail(call, "ERR $SYS is the broker's own");
    if (sk_mqtt_extension_in(NULL)->is_reserved(out->topic))
        return sk_call_fail(call, "ERR below $skein/device/ID only desire and report take messages");
    if (out->payload.size > PAYLOAD_MAX) return sk_call_fail(call, "ERR a message has 8 MiB at most");
    if (call->argc > 4 && call->context->level >= SK_LEVEL_6) out->user = sk_sender_in(call->argv[call->argc - 1]);
    size_t argc = call->argc - (out->user != 0);
    for (size_t i = 4; i < argc; i++) {
        int64_t number;
        if (sk_call_is(call, i, "retain")) {
            out->retain = true;
        } else if (i + 1 < argc && sk_call_is(call, i, "qos")) {
            if (!sk_call_integer_in(call, ++i, 0, 2, &number)) return false;
            out->qos = (uint8_t)number;
        } else if (i + 1 < argc && sk_call_is(call, i, "ex")) {
            if (!sk_call_integer_in(call, ++i, 1, UINT32_MAX, &number)) return false;
            out->expires_ms = call->keyspace->clock_ms + (uint64_t)number * 1000;
        } else {
            return sk_call_fail(call, SK_ERR_SYNTAX);
        }
    }
    return true;
}

// MQTT PUBLISH topic payload [QOS n] [RETAIN] [EX seconds]
void sk_run_mqtt_publish(sk_command_call *call)
{
    sk_mqtt_message message;
    if (!check_home(call) || !read_publish(call, &message)) return;
    sk_mqtt_totals totals = sk_mqtt_totals_of(call->keyspace);
    if (message.retain && sk_mqtt_retained_is_full(call->keyspace, &totals, &message)) {
        sk_reply_error(&call->reply, "OOM retained messages take a quarter of the default space's memory-max");
        return;
    }
    if (sk_mqtt_waiting_refuses(call->keyspace, &totals, message.topic, SK_MQTT_UNCHECKED)) {
        sk_reply_error(&call->reply,
                       "OOM messages that wait for links take a quarter of the default space's memory-max");
        return;
    }
    if (call->context->level >= SK_LEVEL_4 && !sk_link_copies_fit(call->keyspace, &message)) {
        sk_reply_error(&call->reply,
                       "OOM its copies for linked streams exceed an eighth of the default space's memory-max");
        return;
    }
    sk_mqtt_change change;
    sk_buffer bytes = {0};
    sk_mqtt_message_write(&bytes, &message);
    sk_mqtt_change_begin_in(&change, call->keyspace, call->context);
    sk_mqtt_publish_accepted(&change, sk_buffer_slice(&bytes));
    sk_mqtt_finish(&change);
    sk_buffer_deinit(&bytes);
    sk_reply_simple(&call->reply, "OK");
}

// MQTT RESTORE packets [SESSION id seconds]
void sk_run_mqtt_restore(sk_command_call *call)
{
    int64_t expiry_s = 0;
    bool is_session =
        call->argc == 6 && sk_call_is(call, 3, "session") && call->argv[4].size && sk_mqtt_string_valid(call->argv[4]);
    if (!check_home(call) || (is_session && !sk_call_integer_in(call, 5, 1, UINT32_MAX, &expiry_s))) return;
    const char *refusal = is_session || call->argc == 3
                              ? sk_mqtt_restore_refused(call->keyspace, call->argv[2], is_session)
                              : SK_ERR_SYNTAX;
    if (refusal) {
        sk_reply_error(&call->reply, refusal);
        return;
    }
    sk_mqtt_change change;
    sk_mqtt_change_begin_in(&change, call->keyspace, call->context);
    bool added = is_session ? sk_mqtt_restore_session(&change, call->argv[2], call->argv[4], (uint32_t)expiry_s)
                            : sk_mqtt_restore_retained(&change, call->argv[2]);
    sk_mqtt_finish(&change);
    sk_reply_integer(&call->reply, added);
}

// [AFTER name] [COUNT n], from argument `at` on. `from` gets the least name to list.
static bool read_page(sk_command_call *call, size_t at, sk_buffer *from, int64_t *count)
{
    *count = COUNT_DEFAULT;
    size_t after = 0;
    for (; at < call->argc; at += 2) {
        bool counts = sk_call_is(call, at, "count");
        if (at + 1 == call->argc || (!counts && !sk_call_is(call, at, "after")))
            return sk_call_fail(call, SK_ERR_SYNTAX);
        if (counts && !sk_call_integer_in(call, at + 1, 1, COUNT_MAX, count)) return false;
        if (!counts) after = at + 1;
    }
    if (after) sk_buffer_append_slice(from, call->argv[after]);
    if (after) sk_buffer_append_byte(from, 0);
    return true;
}

// A walk that runs in slices sees this node's own retained messages as of its start, like the table.
static sk_mqtt_local snapshot_local(const sk_command_call *call)
{
    sk_mqtt_local *own = (sk_mqtt_local *)(uintptr_t)local_of(call), copy = {0};
    if (own)
        copy = (sk_mqtt_local){.overlay = sk_tree_snapshot(&own->overlay), .merged = sk_tree_snapshot(&own->merged)};
    copy.overlay.garbage = copy.merged.garbage = call->keyspace->garbage; // which outlives the walk
    return copy;
}

static bool is_current(const sk_command_call *call, const sk_mqtt_retained *one)
{
    return (!one->message.expires_ms || one->message.expires_ms > call->context->clock_ms) &&
           !sk_mqtt_may_have_expired(call->keyspace, &one->message, one->stamp.sequence);
}

// MQTT GET filter [AFTER topic] [COUNT n]
void sk_run_mqtt_get(sk_command_call *call)
{
    sk_buffer from = {0}, pairs = {0};
    int64_t count_max, count = 0;
    if (!check_filter(call, call->argv[2]) || !read_page(call, 3, &from, &count_max)) return;
    sk_reply body = {.out = &pairs, .resp = call->reply.resp, .end = call->context->reply_max};
    sk_mqtt_local local = snapshot_local(call);
    for (enum sk_mqtt_walked walked = SK_MQTT_WALK_PASSED;
         walked != SK_MQTT_WALK_ENDED && count < count_max && !body.over;) {
        sk_mqtt_retained found;
        sk_keyspace_pace(call->keyspace, 1 + from.size / SK_WORK_STEPS);
        walked = sk_mqtt_retained_next(call->keyspace, &local, call->argv[2], &from, &found);
        call->steps += SK_WORK_STEPS;
        if (walked != SK_MQTT_WALK_FOUND || !is_current(call, &found)) continue;
        sk_reply_bulk(&body, found.message.topic);
        sk_reply_bulk(&body, found.message.payload);
        count++;
    }
    sk_reply_map(&call->reply, (size_t)count);
    sk_reply_ready(&call->reply, sk_buffer_slice(&pairs));
    call->reply.over |= body.over;
    sk_tree_drop(&local.overlay);
    sk_tree_drop(&local.merged);
    sk_buffer_deinit(&from);
    sk_buffer_deinit(&pairs);
}

// The least topic from `from` on that has a retained or a recent message.
static bool next_topic(const sk_command_call *call, sk_slice from, sk_slice *out)
{
    const sk_mqtt_local *local = local_of(call);
    sk_mqtt_scan scan;
    bool found = sk_mqtt_first(&scan, call->keyspace, SK_MQTT_NAME(RETAINED, from), 0);
    if (found) *out = scan.name;
    for (int i = 0; local && i < 2; i++) {
        sk_tree_cursor cursor;
        sk_slice topic;
        sk_tree_seek(&cursor, i ? &local->merged : &local->recent, from);
        if (!sk_tree_next(&cursor, &topic, NULL) || (found && sk_slice_compare(topic, *out) >= 0)) continue;
        *out = topic;
        found = true;
    }
    return found;
}

// False: its retained message is gone, and it has had no other.
static bool reply_topic(const sk_command_call *call, sk_slice topic, bool whole, sk_reply *reply)
{
    const sk_mqtt_local *local = local_of(call);
    uint64_t now_ms = call->context->clock_ms;
    sk_mqtt_retained kept = {0};
    sk_value recent = {0};
    bool retained = sk_mqtt_retained_get(call->keyspace, local, topic, &kept) && is_current(call, &kept);
    bool heard = local && sk_tree_get(&local->recent, topic, &recent);
    if (!retained && !heard) return false;
    const uint8_t *at = recent.bytes.data;
    const char *const names[] = {"retained", "messages", "age", "size"};
    const uint64_t values[] = {retained, recent.meta, heard && now_ms > sk_get_u64(at) ? now_ms - sk_get_u64(at) : 0,
                               heard ? sk_get_u64(at + 8) : kept.message.payload.size};
    sk_reply_map(reply, 6);
    sk_pair_bytes(reply, "name", topic);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        sk_reply_text(reply, names[i]);
        sk_reply_integer(reply, (int64_t)values[i]);
    }
    sk_slice payload = kept.message.payload;
    if (heard) payload = sk_slice_make(at + SK_MQTT_RECENT_HEAD, recent.bytes.size - SK_MQTT_RECENT_HEAD);
    sk_pair_bytes(reply, "payload", whole ? payload : sk_mqtt_payload_shown(payload));
    return true;
}

// MQTT TOPICS topic WHOLE
static void reply_whole_topic(sk_command_call *call)
{
    if (!check_home(call)) return;
    const sk_mqtt_local *local = local_of(call);
    if (local) local->watch(local->broker);
    if (!reply_topic(call, call->argv[2], true, &call->reply)) sk_reply_null(&call->reply);
}

// Cuts `name` to the branch that it lies in, if there is one below the first `depth` bytes, and sets `from` behind all
// that it then stands for.
static bool pass_name(sk_slice *name, size_t depth, sk_buffer *from)
{
    const uint8_t *slash = name->size > depth ? memchr(name->data + depth, '/', name->size - depth) : NULL;
    if (slash) name->size = (size_t)(slash - name->data) + 1;
    sk_buffer_set(from, *name);
    sk_buffer_append_byte(from, slash ? 0xff : 0); // no UTF-8 has the former
    return slash;
}

// MQTT TOPICS [branch [AFTER name] [COUNT n]]: one level of the tree. It seeks past the branches.
void sk_run_mqtt_topics(sk_command_call *call)
{
    if (call->argc == 4 && sk_call_is(call, 3, "whole") && !answers_as_level_3(call)) {
        reply_whole_topic(call);
        return;
    }
    sk_slice branch = call->argc > 2 ? call->argv[2] : sk_slice_text("");
    sk_buffer after = {0}, from = {0}, list = {0};
    int64_t count_max, count = 0;
    if (branch.size && branch.data[branch.size - 1] != '/' && !sk_call_fail(call, "ERR a branch ends with /")) return;
    if (!check_home(call) || !read_page(call, 3, &after, &count_max)) return;
    sk_slice name = sk_slice_make(after.data, after.size ? after.size - 1 : 0);
    if (after.size && sk_slice_compare(name, branch) >= 0) pass_name(&name, branch.size, &from);
    else sk_buffer_append_slice(&from, branch);
    const sk_mqtt_local *local = local_of(call);
    if (local) local->watch(local->broker);
    sk_reply body = {.out = &list, .resp = call->reply.resp, .end = call->context->reply_max};
    while (count < count_max && !body.over && next_topic(call, sk_buffer_slice(&from), &name) &&
           sk_text_begins(name, branch)) {
        call->steps += (size_t)2 * SK_WORK_STEPS;
        if (!pass_name(&name, branch.size, &from)) {
            count += reply_topic(call, name, false, &body);
            continue;
        }
        sk_reply_map(&body, 1);
        sk_pair_bytes(&body, "name", name);
        count++;
    }
    sk_reply_array(&call->reply, (size_t)count);
    sk_reply_ready(&call->reply, sk_buffer_slice(&list));
    call->reply.over |= body.over;
    sk_buffer_deinit(&after);
    sk_buffer_deinit(&from);
    sk_buffer_deinit(&list);
}

void sk_mqtt_reply_client(sk_reply *reply, const sk_mqtt_client_facts *client)
{
    sk_reply_map(reply, client->omits_user ? 8 : 9);
    sk_pair_bytes(reply, "id", client->id);
    sk_pair_bytes(reply, "address", client->address);
    const char *const names[] = {"node", "expiry", "will", "subscriptions", "backlog"};
    const uint64_t values[] = {client->node, client->expiry_s, client->has_will, client->subscriptions,
                               client->backlog};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        sk_reply_text(reply, names[i]);
        sk_reply_integer(reply, (int64_t)values[i]);
    }
    sk_reply_text(reply, "dropped");
    if (client->is_here) sk_reply_integer(reply, (int64_t)client->dropped);
    else sk_reply_null(reply);
    if (client->omits_user) return;
    sk_pair_bytes(reply, "user", client->user);
}

static void reply_session(sk_command_call *call, sk_slice id, const sk_mqtt_session *session, sk_reply *reply)
{
    sk_value attachment, here;
    const sk_mqtt_local *local = local_of(call);
    bool is_here = local && sk_tree_get(&local->ids, id, &here);
    bool connected = sk_mqtt_get(call->keyspace, SK_MQTT_KEY1(ATTACHMENT, session->attachment), &attachment);
    uint64_t subscriptions = sk_mqtt_count(call->keyspace, SK_MQTT_KEY1(SUBSCRIPTION, session->number));
    if (is_here) subscriptions += local->unlogged(here.meta);
    sk_mqtt_reply_client(reply, &(sk_mqtt_client_facts){
                                    id, session->address, connected ? sk_mqtt_value_number(&attachment) : 0,
                                    session->expiry_s, subscriptions, sk_mqtt_backlog(call->keyspace, session->number),
                                    session->will.size, is_here, is_here ? local->dropped(here.meta) : 0,
                                    sk_mqtt_user_name(call->keyspace, session->user), answers_as_level_3(call)});
    call->steps += (size_t)(subscriptions + 2) * SK_WORK_STEPS;
}

// What every match begins with.
static sk_slice literal_part(sk_slice pattern)
{
    size_t size = 0;
    while (size < pattern.size && !strchr("*?[\\", pattern.data[size])) size++;
    return sk_slice_make(pattern.data, size);
}

// MQTT CLIENTS [pattern [AFTER id] [COUNT n]]
void sk_run_mqtt_clients(sk_command_call *call)
{
    sk_buffer from = {0}, list = {0};
    int64_t count_max;
    if (!check_home(call) || !read_page(call, 3, &from, &count_max)) return;
    sk_slice pattern = call->argc > 2 ? call->argv[2] : sk_slice_text("*");
    sk_slice prefix = literal_part(pattern);
    sk_slice first = sk_slice_compare(prefix, sk_buffer_slice(&from)) > 0 ? prefix : sk_buffer_slice(&from);
    const sk_mqtt_local *local = local_of(call);
    sk_reply body = {.out = &list, .resp = call->reply.resp};
    sk_mqtt_scan scan = sk_mqtt_rows(call->keyspace, SK_MQTT_NAME(SESSION, first), 0);
    sk_tree_cursor others;
    sk_slice other_id = {0};
    sk_value other = {0};
    if (local) sk_tree_seek(&others, &local->ids, first);
    bool has_row = sk_mqtt_scan_next(&scan), has_other = local && sk_tree_next(&others, &other_id, &other);
    size_t count = 0;
    uint64_t steps = 0;
    while (count < (size_t)count_max && (has_row || has_other) && steps <= MATCHING_STEPS_MAX) {
        int order = !has_other ? -1 : !has_row ? 1 : sk_slice_compare(scan.name, other_id);
        sk_mqtt_session session;
        sk_slice id = order <= 0 ? scan.name : other_id;
        if (!sk_text_begins(id, prefix)) break;
        steps += STEPS_FOR_AN_ID;
        enum sk_glob_result result = sk_glob_match_within(pattern, id, MATCHING_STEPS_MAX, &steps);
        if (result == SK_GLOB_GAVE_UP) steps += MATCHING_STEPS_MAX;
        if (result == SK_GLOB_MATCHES) {
            if (order > 0) {
                count += local->reply_client(other.meta, &body);
            } else if (sk_mqtt_session_read(scan.value.bytes, &session)) {
                reply_session(call, scan.name, &session, &body);
                count++;
            }
        }
        if (order <= 0) has_row = sk_mqtt_scan_next(&scan);
        if (order >= 0) has_other = sk_tree_next(&others, &other_id, &other);
    }
    call->steps += (size_t)steps;
    if (steps > MATCHING_STEPS_MAX) {
        sk_reply_error(&call->reply,
                       "ERR this pattern takes too long for so many clients: begin it without a wildcard");
    } else {
        sk_reply_array(&call->reply, count);
        sk_reply_ready(&call->reply, sk_buffer_slice(&list));
    }
    sk_buffer_deinit(&from);
    sk_buffer_deinit(&list);
}

// MQTT KICK id [FORGET]
void sk_run_mqtt_kick(sk_command_call *call)
{
    bool forget = call->argc == 4 && sk_call_is(call, 3, "forget");
    if (!check_home(call) || (call->argc > 3 && !forget && !sk_call_fail(call, SK_ERR_SYNTAX))) return;
    sk_mqtt_change change;
    sk_mqtt_loaded loaded = {0};
    sk_mqtt_change_begin_in(&change, call->keyspace, call->context);
    sk_mqtt_tell(&change, SK_MQTT_RECORD(EVENT_KICKED, .name = call->argv[2]));
    if (sk_mqtt_session_load(call->keyspace, call->argv[2], &loaded) && loaded.session.attachment)
        sk_mqtt_session_end(&change, &loaded, SK_MQTT_ENDING_UNHEARD);
    if (forget && sk_mqtt_session_load(call->keyspace, call->argv[2], &loaded))
        sk_mqtt_session_remove(&change, &loaded);
    sk_buffer_deinit(&loaded.bytes);
    sk_mqtt_finish(&change);
    sk_reply_simple(&call->reply, "OK");
}

// filter CHANNELS, filter STREAM key and `more` arguments, or filter SERIES name and, if `more`, any.
static bool read_link(sk_command_call *call, sk_slice filter, size_t more, sk_mqtt_route_name *out)
{
    *out = (sk_mqtt_route_name){.kind = SK_MQTT_ROUTE_CHANNELS, .filter = filter};
    if (!check_filter(call, out->filter)) return false;
    if (call->argc == 4 && sk_call_is(call, 3, "channels")) return true;
    bool foreign = sk_call_is(call, 3, "routed-series"); // node/router/route.c
    if ((foreign || sk_call_is(call, 3, "series")) && (more ? call->argc >= 5 : call->argc == 5)) {
        out->kind = foreign ? SK_MQTT_ROUTE_FOREIGN_SERIES : SK_MQTT_ROUTE_SERIES;
        out->name = call->argv[4];
        return true;
    }
    foreign = sk_call_is(call, 3, "routed-stream");
    if (call->argc != 5 + more || !(foreign || sk_call_is(call, 3, "stream"))) return sk_call_fail(call, SK_ERR_SYNTAX);
    out->kind = foreign ? SK_MQTT_ROUTE_FOREIGN : SK_MQTT_ROUTE_STREAM;
    out->name = call->argv[4];
    return true;
}

// The key's space may have changed since it was linked.
static sk_mqtt_route_name other_kind(sk_mqtt_route_name route)
{
    route.kind = route.kind == SK_MQTT_ROUTE_STREAM           ? SK_MQTT_ROUTE_FOREIGN
                 : route.kind == SK_MQTT_ROUTE_FOREIGN        ? SK_MQTT_ROUTE_STREAM
                 : route.kind == SK_MQTT_ROUTE_SERIES         ? SK_MQTT_ROUTE_FOREIGN_SERIES
                 : route.kind == SK_MQTT_ROUTE_FOREIGN_SERIES ? SK_MQTT_ROUTE_SERIES
                                                              : route.kind;
    return route;
}

static void forget_health(sk_mqtt_change *change, uint64_t link)
{
    sk_value row;
    if (sk_mqtt_get(change->keyspace, SK_MQTT_KEY1(LINK, link), &row))
        sk_mqtt_remove(change, SK_MQTT_KEY1(LINK_HEALTH, sk_link_id(sk_mqtt_route_parse(row.bytes))));
}

static bool unlink_route(sk_mqtt_change *change, sk_mqtt_route_name route)
{
    uint64_t link = sk_mqtt_route_remove(change, &route);
    route = other_kind(route);
    if (!link) link = sk_mqtt_route_remove(change, &route);
    sk_unfed_plan_link(change, link);
    forget_health(change, link);
    sk_mqtt_remove(change, SK_MQTT_KEY1(LINK, link));
    return link != 0;
}

// 0: there is no such link.
static uint64_t number_of(const sk_keyspace *keyspace, sk_mqtt_route_name route)
{
    sk_buffer name = {0};
    sk_value row;
    bool found = sk_mqtt_get(keyspace, SK_MQTT_NAME(ROUTE, sk_mqtt_route_spell(&name, &route)), &row);
    sk_buffer_deinit(&name);
    return found ? row.meta : 0;
}

// Leaves out those that only say when a reading is written and how long it is kept.
static bool next_reading_option(sk_slice *options, sk_link_option *out)
{
    while (sk_link_option_next(options, out)) {
        if (out->kind != SK_LINK_GATHER && out->kind != SK_LINK_CHANGED) return true;
    }
    return false;
}

// Whether the link would make the same of each message if its row had this name.
static bool reads_alike(const sk_keyspace *keyspace, uint64_t link, sk_slice name)
{
    sk_value value;
    if (!sk_mqtt_get(keyspace, SK_MQTT_KEY1(LINK, link), &value)) return false;
    sk_mqtt_route_name row = sk_mqtt_route_parse(value.bytes);
    sk_readings_link old = sk_readings_link_of(row, 0);
    row.name = name;
    sk_readings_link given = sk_readings_link_of(row, 0);
    sk_link_option one, other;
    while (next_reading_option(&old.options, &one)) {
        if (!next_reading_option(&given.options, &other) || one.kind != other.kind ||
            !sk_slice_equal(one.first, other.first) || !sk_slice_equal(one.second, other.second))
            return false;
    }
    return !next_reading_option(&given.options, &other) && sk_slice_equal(old.time, given.time) &&
           sk_slice_equal(old.labels, given.labels) && old.has_options == given.has_options;
}

// NULL, or why the link would never store anything. The router judges other spaces (site/broker/node/routing.c).
static const char *find_flaw(const sk_keyspace *keyspace, const sk_mqtt_route_name *route)
{
    sk_value value;
    if (route->kind == SK_MQTT_ROUTE_CHANNELS) return NULL;
    if (sk_text_begins(route->filter, sk_slice_text("$share/")))
        return "ERR no topic begins with $share: a link takes the filter alone";
    if (sk_text_begins(route->filter, sk_slice_text("$SYS/")) &&
        !sk_mqtt_matches(sk_slice_text("$SYS/broker/connection/#"), route->filter))
        return "ERR the broker's own figures reach no link: read them from /metrics, or with INFO mqtt";
    bool is_taken = route->kind == SK_MQTT_ROUTE_STREAM && sk_keyspace_look(keyspace, route->name, &value) &&
                    (value.tag & SK_TYPE_MASK) != SK_TYPE_STREAM;
    return is_taken ? SK_ERR_LINK_WRONG_TYPE : NULL;
}

// MQTT LINK filter CHANNELS | STREAM key MAXLEN n | SERIES name ...
void sk_run_mqtt_link(sk_command_call *call)
{
    sk_mqtt_route_name route;
    int64_t length = 0;
    sk_link_maker maker = {0};
    unsigned level = call->context->level;
    if (!read_link(call, level >= SK_LEVEL_4 ? sk_link_filter_split(call->argv[2], &maker.user) : call->argv[2], 2,
                   &route))
        return;
    if (route.kind != SK_MQTT_ROUTE_CHANNELS && !sk_link_makes_series(route.kind) &&
        !((sk_call_is(call, 5, "maxlen") || sk_call_fail(call, SK_ERR_SYNTAX)) &&
          sk_call_integer_in(call, 6, 1, INT64_MAX, &length)))
        return;
    // A link that is given again keeps its number, by which messages under way know it.
    uint64_t link = level >= SK_LEVEL_4 ? number_of(call->keyspace, route) : 0, bound = (uint64_t)length;
    if (!link && sk_mqtt_count(call->keyspace, SK_MQTT_KEY(LINK)) >= LINKS_MAX) {
        sk_reply_errorf(&call->reply, "ERR there are %d links already", LINKS_MAX);
        return;
    }
    sk_buffer options = {0};
    const char *error = level >= SK_LEVEL_4 ? find_flaw(call->keyspace, &route) : NULL;
    if (level >= SK_LEVEL_5 && sk_link_is_of_entities(other_kind(route)))
        error = "ERR the readings of devices stay in the default space";
    if (!error && sk_link_makes_series(route.kind))
        error = sk_readings_link_spell(&options, level, call->argc, call->argv, &bound);
    if (error) {
        sk_reply_error(&call->reply, error);
        return;
    }
    sk_value row;
    if (options.size && sk_mqtt_get(call->keyspace, SK_MQTT_KEY1(LINK, link), &row)) {
        sk_readings_link old = sk_readings_link_of(sk_mqtt_route_parse(row.bytes), row.meta);
        int64_t now_ms = sk_call_wall_ms(call);
        sk_readings_link_succeed(&options, &old, bound, now_ms > 0 ? (uint64_t)now_ms : 0);
    }
    sk_mqtt_change change;
    sk_mqtt_change_begin_in(&change, call->keyspace, call->context);
    if (link) {
        if (options.size && !reads_alike(call->keyspace, link, sk_buffer_slice(&options)))
            sk_unfed_plan_link(&change, link);
        forget_health(&change, link);
        change.totals.routes_version++; // so that its copies are renewed
    } else {
        unlink_route(&change, route);
        link = sk_mqtt_route_add(&change, &route);
    }
    sk_link_maker_set(&change, route, maker);
    if (options.size) route.name = sk_buffer_slice(&options);
    sk_mqtt_put(&change, SK_MQTT_KEY1(LINK, link), sk_mqtt_route_spell(&change.value, &route), bound);
    sk_buffer_deinit(&options);
    sk_mqtt_change_end(&change);
    sk_reply_simple(&call->reply, "OK");
}

// MQTT UNLINK filter CHANNELS | STREAM key | SERIES name
void sk_run_mqtt_unlink(sk_command_call *call)
{
    sk_mqtt_route_name route;
    if (!read_link(call, call->argv[2], 0, &route)) return;
    uint64_t of_entities = sk_entity_link_get(call->keyspace, &(sk_value){0});
    if (sk_mqtt_extension_in(NULL)->has_entities(call->keyspace) &&
        (number_of(call->keyspace, route) == of_entities ||
         number_of(call->keyspace, other_kind(route)) == of_entities)) {
        sk_reply_error(&call->reply,
                       "ERR this link stores the readings of devices: it stays while any device has some");
        return;
    }
    sk_mqtt_change change;
    sk_mqtt_change_begin_in(&change, call->keyspace, call->context);
    bool existed = unlink_route(&change, route);
    sk_mqtt_change_end(&change);
    sk_reply_integer(&call->reply, existed);
}

// As the arguments of MQTT LINK.
static void reply_link(sk_reply *reply, const sk_value *row)
{
    sk_mqtt_route_name route = sk_mqtt_route_parse(row->bytes);
    if (sk_link_makes_series(route.kind)) {
        sk_readings_link link = sk_readings_link_of(route, row->meta);
        sk_readings_link_reply(reply, &link);
        return;
    }
    bool stream = route.kind == SK_MQTT_ROUTE_STREAM || route.kind == SK_MQTT_ROUTE_FOREIGN;
    sk_reply_array(reply, stream ? 5 : 2);
    sk_reply_bulk(reply, route.filter);
    sk_reply_text(reply, stream ? "STREAM" : "CHANNELS");
    if (!stream) return;
    sk_reply_bulk(reply, route.name);
    sk_pair_integer(reply, "MAXLEN", row->meta);
}

void sk_run_mqtt_links(sk_command_call *call)
{
    if (!check_home(call)) return;
    sk_reply_array(&call->reply, (size_t)sk_mqtt_count(call->keyspace, SK_MQTT_KEY(LINK)));
    for (sk_mqtt_scan scan = sk_mqtt_rows(call->keyspace, SK_MQTT_KEY(LINK), 0); sk_mqtt_scan_next(&scan);)
        reply_link(&call->reply, &scan.value);
}

static void reply_tally(sk_reply *reply, const char *name, const sk_link_tally *tally)
{
    sk_reply_text(reply, name);
    sk_reply_map(reply, tally->count ? 4 : 1);
    sk_pair_integer(reply, "count", tally->count);
    if (!tally->count) return;
    sk_pair_integer(reply, "time", tally->last_ms);
    sk_pair_bytes(reply, "topic", tally->topic);
    sk_pair_bytes(reply, "reason", tally->reason);
}

void sk_run_mqtt_linkinfo(sk_command_call *call)
{
    if (answers_as_level_3(call)) {
        sk_reply_errorf(&call->reply, "ERR unknown subcommand '%.*s'. Try MQTT HELP.", SK_QUOTED(call->argv[1]));
        return;
    }
    if (!check_home(call)) return;
    sk_reply *reply = &call->reply;
    sk_reply_array(reply, (size_t)sk_mqtt_count(call->keyspace, SK_MQTT_KEY(LINK)));
    for (sk_mqtt_scan scan = sk_mqtt_rows(call->keyspace, SK_MQTT_KEY(LINK), 0); sk_mqtt_scan_next(&scan);) {
        sk_mqtt_route_name route = sk_mqtt_route_parse(scan.value.bytes);
        sk_link_health health = sk_link_health_of(call->keyspace, sk_link_id(route));
        sk_link_maker maker = sk_link_maker_of(call->keyspace, route);
        bool tells_words = !answers_as_level_4(call);
        sk_reply_map(reply, 10 + tells_words);
        sk_reply_text(reply, "link");
        reply_link(reply, &scan.value);
        sk_pair_integer(reply, "number", scan.number);
        sk_reply_text(reply, "gather");
        sk_reply_integer(reply, sk_link_makes_series(route.kind) ? sk_readings_link_of(route, 0).gather_ms : 0);
        sk_pair_text(reply, "state", maker.is_stopped ? "stopped" : health.is_failing ? "failing" : "ok");
        sk_pair_bytes(reply, "user", sk_mqtt_user_name(call->keyspace, maker.user));
        reply_tally(reply, "failed", &health.tallies[SK_LINK_FAILED]);
        reply_tally(reply, "unread", &health.tallies[SK_LINK_UNREAD]);
        reply_tally(reply, "untimed", &health.tallies[SK_LINK_UNTIMED]);
        reply_tally(reply, "zoneless", &health.tallies[SK_LINK_ZONELESS]);
        reply_tally(reply, "commas", &health.tallies[SK_LINK_COMMAS]);
        if (tells_words) reply_tally(reply, "words", &health.tallies[SK_LINK_WORDS]);
    }
}

void sk_run_mqtt_help(sk_command_call *call)
{
    static const char *const lines[] = {
        "MQTT <subcommand> [<arg> ...]. Subcommands are:",
        "PUBLISH <topic> <payload> [QOS <0|1|2>] [RETAIN] [EX <seconds>]",
        "    Publishes a message; in MULTI or a script together with the other writes.",
        "GET <filter> [AFTER <topic>] [COUNT <n>]",
        "    Returns the topics and payloads of retained messages, in order; 1000 unless COUNT says otherwise.",
        "TOPICS [<branch> [AFTER <name>] [COUNT <n>]]",
        "    Returns one level of the tree of retained topics, and of those with messages since you began to ask.",
        "CLIENTS [<pattern> [AFTER <id>] [COUNT <n>]]",
        "    Returns the cluster's sessions, and this node's connections that have none.",
        "KICK <id> [FORGET]",
        "    Closes a client's connection on whichever node. FORGET also ends its session.",
        "LINK <filter> CHANNELS | STREAM <key> MAXLEN <n>",
        "    Makes these topics channels too, or appends their messages to a stream.",
        "LINK <filter> SERIES <name> [RETENTION <ms>] [TIME <field>] [LABELS <name> ...]",
        "    Makes series of the numbers in their messages. The labels name the filter's wildcards.",
        "UNLINK <filter> CHANNELS | STREAM <key> | SERIES <name>",
        "    Removes a link.",
        "LINKS",
        "    Returns the links.",
        "RESTORE <packets> [SESSION <id> <seconds>]",
        "    Adds a retained message or a session, unless it exists. For skein import mosquitto.",
        "LINK <filter> SERIES <name> ... [GATHER <ms>] [TIME <path> [ZONE <zone>]] [SEPARATOR <text>] [SORTED] [LEAF]",
        "     [FIELD <path> [AS <name>]]... [SKIP <path>]... [TAG <label> <path>]... [LABELS <name> ...]",
        "    Further options of a link to series: when it writes, which fields it takes, and how it names them.",
        "LINKINFO",
        "    Returns each link's state, and how many messages it could not store, read or time, and why.",
        "TOPICS <topic> WHOLE",
        "    Returns one topic with all of its last payload that this node has.",
        "LINK <filter> SERIES <name> ... [DESCRIBE <path> [TYPE <type>] [UNIT <text>] [TITLE <text>] [HOLD <hold>]]...",
        "    Says what a field measures. With TYPE state, words such as LOCK are stored too.",
        "LINK <filter> SERIES <name> ... [OWN]",
        "    Leaves out commands to devices, and the topics of readings that devices have declared.",
    };
    enum { LEVEL_3_LINES = 21, LEVEL_4_LINES = 28 }; // these never change
    size_t count = answers_as_level_4(call) ? LEVEL_4_LINES : sizeof lines / sizeof lines[0];
    sk_reply_lines(&call->reply, lines, answers_as_level_3(call) ? LEVEL_3_LINES : count);
}
