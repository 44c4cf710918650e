#include "server/report/promise_spaces.h"

#include "base/level.h"
#include "node/catalogue/kind.h"
#include "node/catalogue/older_spaces.h"
#include "site/broker/node/link_space.h"
#include "site/broker/state/link_write.h"
#include "site/rules/node/survey.h"
#include "site/rules/state/condition.h"
#include "site/rules/state/retired.h"
#include "site/rules/state/search.h"
#include "site/rules/state/when.h"
#include "site/series/state/selection.h"
#include "site/series/state/slices.h"
#include "site/uplinks/state/members.h"

// This is judged each second. A space whose own rules watch so many of a rule's series is taken to look after them.
enum { WATCHED_ENOUGH = 64 };

#define PRINT(...) sk_promises_print(out, __VA_ARGS__)

typedef struct other_space {
    const sk_space *space, *home;
    const sk_keyspace *keyspace;
    sk_series_store store;
    sk_selector_scope scope;
} other_space;

// Skein cannot know whether that is meant. If the space was there before level 6, the site counted as well with it (P4).
static void add_left_out(const other_space *other, const char *name, const char *who, const char *text,
                         sk_promises *out)
{
    const sk_space *space = other->space;
    if (sk_older_spaces_have(space->all->list[SK_SPACE_SYSTEM]->machine, space->id))
        sk_promises_add(out, (sk_promise){SK_PROMISE_ADVICE, name, "", text});
    else
        sk_promises_add(
            out, (sk_promise){SK_PROMISE_BROKEN, name, PRINT("%s leaves out the space %s", who, space->name), text});
}

// ---- Rules ----

bool sk_promises_series_has_rule(const sk_keyspace *keyspace, sk_slice key)
{
    sk_rule_search search;
    for (sk_rule_search_begin(&search, keyspace, key, false); sk_rule_search_next(&search);) {
        if (search.has_track && !(search.track.flags & SK_TRACK_GONE)) return true;
    }
    return false;
}

// A rule of the same name in the other space counts as watching, since it may be a query, which has no tracks.
static bool leaves_out(const other_space *other, const sk_rule *rule)
{
    if (!sk_rule_is_of_series(rule) || !rule->when.size || rule->keys.size ||
        sk_rule_row_exists(other->keyspace, SK_RULE_ROW(RULE, .name = rule->name)))
        return false;
    sk_syntax syntax = {0};
    sk_selection selection;
    const sk_expr *selector = sk_when_selector(&syntax, rule->when);
    bool is_left_out = false;
    if (selector) sk_selection_begin(&selection, selector, &other->scope, &other->store);
    for (size_t watched = 0; selector && !is_left_out && watched < WATCHED_ENOUGH && sk_selection_step(&selection);) {
        sk_slice key = selection.found.key;
        if (!selection.matches || !sk_rule_user_may_read(other->home, rule->user, other->space->id, key) ||
            sk_series_retired_since(other->keyspace, key, &selection.found.series))
            continue;
        is_left_out = !sk_promises_series_has_rule(other->keyspace, key);
        watched++;
    }
    sk_arena_deinit(&syntax.arena);
    return is_left_out;
}

static void judge_rules(const other_space *other, sk_promises *out)
{
    const char *space = other->space->name;
    sk_rule rule;
    for (size_t i = 0; sk_rule_at(sk_keyspace_of(other->home->machine), i, &rule); i++) {
        if (!leaves_out(other, &rule)) continue;
        const char *name = PRINT("%.*s", (int)rule.name.size, (const char *)rule.name.data);
        sk_slice prefix = sk_buffer_slice(&other->space->prefix);
        const char *remedy =
            sk_protocol_trusts_leader(other->space->protocol)
                ? PRINT("Add it again under the name %.*s%s", (int)prefix.size, (const char *)prefix.data, name)
                : "Give it --every 10s";
        const char *text = PRINT("The rule %s does not watch the matching series of the space %s. %s, or narrow "
                                 "its selector if it is not meant to",
                                 name, space, remedy);
        add_left_out(other, PRINT("unwatched/%s/%s", space, name), "A rule", text, out);
    }
}

// ---- Guards that only the default space has ----

static bool is_fed_by_link(const sk_broker *broker, const sk_space *space)
{
    for (sk_mqtt_scan scan = sk_mqtt_rows(broker->keyspace, SK_MQTT_KEY(LINK), 0); sk_mqtt_scan_next(&scan);) {
        sk_mqtt_route_name link = sk_mqtt_route_parse(scan.value.bytes);
        if (link.kind == SK_MQTT_ROUTE_FOREIGN_SERIES && sk_mqtt_link_space(broker, link, &(size_t){0}) == space)
            return true;
    }
    return false;
}

static bool query_reads(const other_space *other, const sk_rule *rule)
{
    sk_condition condition = {0};
    sk_selection all;
    sk_buffer why = {0};
    bool is_query = rule->watches == SK_RULE_QUERY && sk_condition_init(&condition, rule->when, &why), reads = false;
    for (size_t i = 0; is_query && !reads && i < condition.count; i++) {
        sk_selection_begin(&all, condition.selectors[i].expr, &other->scope, &other->store);
        while (!reads && sk_selection_step(&all))
            reads = all.matches && sk_rule_user_may_read(other->home, rule->user, other->space->id, all.found.key);
    }
    sk_condition_deinit(&condition);
    sk_buffer_deinit(&why);
    return reads;
}

static bool lacks_guards(const sk_node *node, const other_space *other)
{
    if (other->keyspace && !is_fed_by_link(&node->broker, other->space)) return false;
    sk_rule rule;
    if (other->keyspace && sk_rule_at(other->keyspace, 0, &rule)) return true;
    for (size_t i = 0; other->store.postings.count && sk_rule_at(sk_keyspace_of(other->home->machine), i, &rule); i++) {
        if (query_reads(other, &rule)) return true;
    }
    return false;
}

static void add_unguarded(const other_space *other, bool is_waived, sk_promises *out)
{
    const char *space = other->space->name;
    const char *text =
        PRINT("Rules on the space %s can miss an alarm unnoticed, if a sensor's last value stays after its link is "
              "edited or its messages change their form%s. %s",
              space, other->space->machine->mergeable ? ", or because of its wrong clock" : "",
              is_waived ? "The site's owner knows"
                        : "Only the default space warns of that. Keep such sensors there, or say skein promise waive "
                          "unguarded");
    sk_promises_add(
        out, (sk_promise){is_waived ? SK_PROMISE_WAIVED : SK_PROMISE_ADVICE, PRINT("unguarded/%s", space), "", text});
}

// ---- Uplinks ----

static bool sends_series(const sk_keyspace *keyspace)
{
    sk_uplink uplink;
    for (size_t i = 0; sk_uplink_at(keyspace, i, &uplink); i++) {
        if (uplink.kind == SK_UPLINK_SERIES) return true;
    }
    return false;
}

static bool would_send(const other_space *other, const sk_uplink *uplink)
{
    sk_slice text = sk_uplink_selector(uplink);
    sk_filter filter;
    bool matches = false;
    if (uplink->kind != SK_UPLINK_SERIES || uplink->keys_size || sk_uplink_filter(uplink, &filter)) return false;
    if (!text.size) {
        sk_series_search search;
        for (sk_series_search_begin(&search, &other->store, &filter, NULL); !matches && sk_series_search_next(&search);)
            matches = search.matches;
        return matches;
    }
    sk_syntax syntax = {0};
    sk_selection selection;
    const sk_expr *selector = sk_selector_parse(&syntax, text, NULL);
    if (selector) sk_selection_begin(&selection, selector, &other->scope, &other->store);
    while (selector && !matches && sk_selection_step(&selection)) matches = selection.matches;
    sk_arena_deinit(&syntax.arena);
    return matches;
}

static void judge_uplinks(const other_space *other, sk_promises *out)
{
    const char *space = other->space->name;
    sk_uplink uplink;
    if (sends_series(other->keyspace)) return;
    for (size_t i = 0; sk_uplink_at(sk_keyspace_of(other->home->machine), i, &uplink); i++) {
        if (!would_send(other, &uplink)) continue;
        const char *text = PRINT("The uplink %s does not send the matching series of the space %s. Add another with "
                                 "--space %s, or replace it by one with --keys '*' if it is not meant to",
                                 uplink.name, space, space);
        add_left_out(other, PRINT("unsent/%s/%s", space, uplink.name), "An uplink", text, out);
    }
}

// It looks only into spaces that all nodes have, so that each judges alike (P2). A mergeable one can have neither rules
// nor uplinks.
void sk_promises_judge_spaces(const sk_node *node, sk_promises *out)
{
    const sk_space *home = node->spaces.list[SK_SPACE_DEFAULT];
    if (node->env.level < SK_LEVEL_6 || node->env.identity.witness || !sk_keyspace_of(home->machine)) return;
    const sk_space_record *record = sk_catalogue_by_id(&node->spaces.cache.known, SK_SPACE_DEFAULT);
    bool is_waived = record && (sk_space_options_waived(record->options) & SK_WAIVED_UNGUARDED);
    for (size_t i = SK_SPACE_DEFAULT + 1; i < node->spaces.count; i++) {
        const sk_space *space = node->spaces.list[i];
        other_space other = {space, home, .keyspace = sk_keyspace_of(space->machine)};
        sk_command_context context;
        sk_space_context(space, 2, &context);
        if (!sk_input_survey_covers(home, space) || !sk_machine_series(space->machine, &context, &other.store))
            continue;
        other.scope = (sk_selector_scope){sk_slice_text(space->name), sk_buffer_slice(&space->prefix),
                                          sk_device_labels_of_registered(sk_keyspace_of(home->machine))};
        if (lacks_guards(node, &other)) add_unguarded(&other, is_waived, out);
        if (!other.keyspace || !other.store.postings.count) continue;
        judge_rules(&other, out);
        judge_uplinks(&other, out);
    }
}
