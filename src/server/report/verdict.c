#include "server/report/verdict.h"

#include <inttypes.h>
#include "node/engine/behind.h"
#include "node/engine/byzantine.h"
#include "node/observe/json.h"
#include "server/command/runner.h"
#include "server/report/promise_gateways.h"
#include "server/report/promise_kinds.h"
#include "server/report/promises.h"
#include "site/registry/state/table.h"
#include "site/rules/state/alarm.h"
#include "site/rules/state/unknown.h"

#define ALL_ROWS      "promises"
#define PUBLIC_ROWS   "public_promises"
#define ALL_ADVICE    "advice"
#define PUBLIC_ADVICE "public_advice"

enum { ROWS_MAX = 256, NEWS_MAX = 8 };

typedef struct alarm_counts {
    uint64_t of[SK_ALARM_CLOSED];
    uint64_t own_firing; // those of rules on health, which the promises tell better
    uint64_t unknown;    // subjects of rules, also in the minute before their alarms
    bool is_urgent;      // one fires that is more than information
} alarm_counts;

static void count_alarms(const sk_space *space, alarm_counts *counts)
{
    const sk_keyspace *keyspace = space->closing || space->status.remote ? NULL : sk_keyspace_of(space->machine);
    sk_rule rule;
    for (size_t i = 0; keyspace && sk_rule_at(keyspace, i, &rule); i++) {
        uint64_t firing = sk_alarm_count(keyspace, &rule, SK_ALARM_FIRING);
        for (enum sk_alarm_state state = 0; state < SK_ALARM_CLOSED; state++)
            counts->of[state] += sk_alarm_count(keyspace, &rule, state);
        counts->unknown += sk_rule_unknown_count(keyspace, &rule);
        if (rule.watches == SK_RULE_HEALTH) counts->own_firing += firing;
        counts->is_urgent |= firing && rule.severity != SK_SEVERITY_INFO;
    }
}

static uint64_t holding(const alarm_counts *counts)
{
    return counts->of[SK_ALARM_FIRING] + counts->of[SK_ALARM_SEEN] + counts->unknown;
}

void sk_verdict_tell_peers(sk_node *node)
{
    sk_site_vitals *site = &sk_health_own(&node->health)->site, before = *site;
    alarm_counts counts = {0};
    for (size_t i = SK_SPACE_DEFAULT + 1; i < node->spaces.count; i++) {
        if (sk_space_leads(node->spaces.list[i])) count_alarms(node->spaces.list[i], &counts);
    }
    site->alarmed = holding(&counts) != 0;
    sk_runner_tell(node, sk_health_own(&node->health));
    node->health.news |= site->version != before.version || site->working != before.working;
}

static bool is_catching_up(const sk_space *space)
{
    const sk_engine *engine = sk_engine_of(space);
    if (space->closing || (sk_space_is_seated(space) && !sk_engine_is_behind(engine, &space->status))) return false;
    return !sk_byzantine_is_outsider(engine);
}

// Only the end is announced. The beginning goes with the vitals that a new link causes, and an election need not be told.
void sk_verdict_note_progress(sk_node *node)
{
    sk_vitals *own = sk_health_own(&node->health);
    bool catching_up = false;
    for (size_t i = 0; !node->env.identity.witness && i < node->spaces.count; i++)
        catching_up |= is_catching_up(node->spaces.list[i]);
    node->health.news |= own->catching_up && !catching_up;
    own->catching_up = catching_up;
}

// ---- The report ----

typedef struct news {
    const char *lines[NEWS_MAX]; // the worst first
    size_t count;
} news;

static void add_news(news *all, const char *line)
{
    for (size_t i = 0; i < all->count; i++) {
        if (!strcmp(all->lines[i], line)) return;
    }
    if (all->count < NEWS_MAX) all->lines[all->count++] = line;
}

static void add_count(news *all, sk_promises *list, uint64_t count, const char *noun, const char *rest)
{
    if (count) add_news(all, sk_promises_print(list, "%" PRIu64 " %s%s %s", count, noun, count > 1 ? "s" : "", rest));
}

static void add_titles(news *all, const sk_promises *list, enum sk_promise_state state)
{
    for (size_t i = 0; i < list->rows.count; i++) {
        if (sk_promises_at(list, i)->state == state) add_news(all, sk_promises_at(list, i)->title);
    }
}

// This node may have no copy of that space.
static void add_others_alarms(news *all, const sk_node *node, sk_promises *list)
{
    for (const sk_member_health *one = node->health.list + 1; one < node->health.list + node->health.count; one++) {
        if (one->on_our_side && one->vitals.site.alarmed)
            add_news(all, sk_promises_print(list, "An alarm holds in a space that node %u leads", one->id));
    }
}

// Disabling is how an owner retires a dead device, so those do not count. Behind many others they are not looked for.
static uint64_t count_lost(const sk_keyspace *home)
{
    enum { LOOKED_AT_MAX = 1000 };
    sk_slice term = sk_presence_term(SK_PRESENCE_LOST), id = {0};
    uint64_t active = 0, retired = 0;
    sk_device device;
    while (active < LOOKED_AT_MAX && sk_device_row_after(home, SK_DEVICE_IN(INDEX, term, id), &id, NULL)) {
        if (sk_device_get(home, id, &device) && device.fields[SK_DEVICE_DISABLED].size) retired++;
        else active++;
    }
    return sk_device_row_count(home, SK_DEVICE_GROUP(INDEX, term)) - retired;
}

static news gather_news(const sk_node *node, sk_promises *list, const alarm_counts *counts)
{
    const sk_keyspace *home = node->broker.keyspace;
    news all = {0};
    if (list->no_writes || list->no_room) add_news(&all, sk_promises_at(list, 0)->title);
    add_count(&all, list, counts->of[SK_ALARM_FIRING] - counts->own_firing, "alarm", "firing");
    add_count(&all, list, home ? count_lost(home) : 0, "device", "lost");
    add_titles(&all, list, SK_PROMISE_BROKEN);
    if (!all.count) add_count(&all, list, counts->own_firing, "alarm", "firing");
    if (!holding(counts)) add_others_alarms(&all, node, list);
    add_count(&all, list, counts->of[SK_ALARM_SEEN], "alarm", "acknowledged, and not over");
    if (!all.count) add_count(&all, list, counts->unknown, "watched value", "unknown");
    add_titles(&all, list, SK_PROMISE_NOTED);
    return all;
}

static bool repeats_public_name(const sk_promises *list, size_t index)
{
    for (size_t i = 0; i < index; i++) {
        const char *earlier = sk_promises_listed_at(list, i)->public_name;
        if (earlier && !strcmp(earlier, sk_promises_listed_at(list, index)->public_name)) return true;
    }
    return false;
}

// False: the public form has no such row.
static bool get_row(const sk_promises *list, size_t index, bool is_public, sk_promise *out)
{
    const sk_listed_promise *listed = sk_promises_listed_at(list, index);
    *out = listed->row;
    if (!is_public || !listed->public_name) return true;
    out->name = listed->public_name;
    out->text = listed->public_text;
    return !repeats_public_name(list, index);
}

static void write_rows(const sk_promises *list, bool is_public, sk_buffer *json)
{
    static const char *const states[] = {[SK_PROMISE_KEPT] = "kept",
                                         [SK_PROMISE_WAIVED] = "waived",
                                         [SK_PROMISE_NOTED] = "broken",
                                         [SK_PROMISE_BROKEN] = "broken"};
    sk_json_open(json, is_public ? PUBLIC_ROWS : ALL_ROWS, '[');
    for (size_t i = 0; i < list->rows.count && i < ROWS_MAX; i++) {
        sk_promise row;
        if (!get_row(list, i, is_public, &row) || row.state == SK_PROMISE_ADVICE) continue;
        sk_json_open(json, NULL, '{');
        sk_json_text(json, "name", row.name);
        sk_json_text(json, "state", states[row.state]);
        sk_json_flag(json, "alarm", row.state == SK_PROMISE_BROKEN);
        sk_json_text(json, "text", row.text);
        sk_json_close(json, '}');
    }
    sk_json_close(json, ']');
}

// Not among the promises, where a script may take any state but `kept` and `waived` for a fault.
static void write_advice(const sk_promises *list, bool is_public, sk_buffer *json)
{
    sk_json_open(json, is_public ? PUBLIC_ADVICE : ALL_ADVICE, '[');
    for (size_t i = 0; i < list->rows.count && i < ROWS_MAX; i++) {
        sk_promise row;
        if (!get_row(list, i, is_public, &row) || row.state != SK_PROMISE_ADVICE) continue;
        sk_json_open(json, NULL, '{');
        sk_json_text(json, "name", row.name);
        sk_json_text(json, "text", row.text);
        sk_json_close(json, '}');
    }
    sk_json_close(json, ']');
}

static bool has_names(const sk_promises *list, bool in_advice)
{
    for (size_t i = 0; i < list->rows.count; i++) {
        const sk_listed_promise *listed = sk_promises_listed_at(list, i);
        if (listed->public_name && (listed->row.state == SK_PROMISE_ADVICE) == in_advice) return true;
    }
    return false;
}

// Returns where the value of this member begins, or 0. No text can pass for a member, since its quotes are escaped.
static size_t find_value(const sk_buffer *json, size_t start, const char *member)
{
    const uint8_t *at = memmem(json->data + start, json->size - start, member, strlen(member));
    return at ? (size_t)(at - json->data) + strlen(member) : 0;
}

// The public rows follow the others, and so take their place if all between the two values goes.
static void keep_public(sk_buffer *json, size_t start, const char *all, const char *public)
{
    size_t from = find_value(json, start, all);
    size_t to = from ? find_value(json, from, public) : 0;
    if (!to) return;
    memmove(json->data + from, json->data + to, json->size - to);
    json->size -= to - from;
}

void sk_verdict_hide_names(sk_buffer *json, size_t start)
{
    keep_public(json, start, "\"" ALL_ADVICE "\":", "\"" PUBLIC_ADVICE "\":");
    keep_public(json, start, "\"" ALL_ROWS "\":", "\"" PUBLIC_ROWS "\":");
}

void sk_verdict_write_report(sk_node *node, sk_buffer *json)
{
    if (node->env.identity.witness) return;
    sk_promises list;
    alarm_counts counts = {0};
    sk_verdict_tell_peers(node);
    sk_promises_judge(node, 0, &list);
    sk_promises_judge_gateways(node->broker.keyspace, &node->broker.local, node->spaces.cache.known.founded_level,
                               &list);
    for (size_t i = SK_SPACE_DEFAULT; i < node->spaces.count; i++) {
        count_alarms(node->spaces.list[i], &counts);
        sk_promises_judge_kinds(node->spaces.list[i], &list);
    }
    news all = gather_news(node, &list, &counts);
    sk_json_open(json, "health", '{');
    sk_json_flag(json, "well", !all.count);
    sk_json_flag(json, "urgent", list.no_writes || list.no_room || counts.is_urgent);
    sk_json_flag(json, "leads", sk_space_leads(node->spaces.list[SK_SPACE_DEFAULT]));
    sk_json_open(json, "news", '[');
    for (size_t i = 0; i < all.count; i++) sk_json_text(json, NULL, all.lines[i]);
    sk_json_close(json, ']');
    sk_json_number(json, "shelved", counts.of[SK_ALARM_SHELVED]);
    sk_json_number(json, "resolved", counts.of[SK_ALARM_RESOLVED]);
    write_advice(&list, false, json);
    if (has_names(&list, true)) write_advice(&list, true, json);
    write_rows(&list, false, json);
    if (has_names(&list, false)) write_rows(&list, true, json);
    sk_json_close(json, '}');
    sk_promises_deinit(&list);
}
