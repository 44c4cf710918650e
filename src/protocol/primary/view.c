#include "protocol/primary/view.h"

#include <inttypes.h>
#include <stdio.h>
#include "base/assert.h"

enum {
    MAX_LAG_DEFAULT = 100000,
    MAX_LAG_MAX = 10000000,
    TIMEOUT_MS_MIN = 50,
    TIMEOUT_MS_MAX = 3600000,
    DIGITS_MAX = 18
};

// Reads "1,2,3". Returns how many numbers there are; 0 if the text is malformed or has more than `max`.
static size_t read_list(sk_slice text, uint64_t *out, size_t max)
{
    size_t count = 0, digits = 0;
    uint64_t value = 0;
    for (size_t i = 0; i <= text.size; i++) {
        if (i < text.size && text.data[i] != ',') {
            if (text.data[i] < '0' || text.data[i] > '9' || ++digits > DIGITS_MAX) return 0;
            value = value * 10 + (uint64_t)(text.data[i] - '0');
            continue;
        }
        if (!digits || count == max) return 0;
        out[count++] = value;
        value = digits = 0;
    }
    return count;
}

static size_t read_nodes(sk_slice text, uint64_t *out, size_t max)
{
    size_t count = read_list(text, out, max);
    for (size_t i = 0; i < count; i++) {
        if (!out[i] || out[i] > SK_NODE_ID_MAX) return 0;
        for (size_t k = 0; k < i; k++) {
            if (out[k] == out[i]) return 0;
        }
    }
    return count;
}

// An absent option leaves `out` as it is.
static bool read_number(sk_space_options options, const char *name, uint64_t min, uint64_t max, uint64_t *out)
{
    sk_slice text = sk_space_option(options, name);
    return !text.data || (read_list(text, out, 1) && *out >= min && *out <= max);
}

// The index of the option's value in `words`; 0 if it is absent, -1 if it is none of them.
static int read_word(sk_space_options options, const char *name, const char *const *words)
{
    sk_slice text = sk_space_option(options, name);
    for (int i = 0; words[i]; i++) {
        if (!text.data || sk_slice_equal_nocase(text, words[i])) return i;
    }
    return -1;
}

// ---- Settings ----

// Two ALTERs can each be valid and conflict together. So options are compared only when they are given, and a
// conflict that gets through is resolved here.
const char *sk_primary_settings_read(sk_space_options options, sk_primary_settings *out)
{
    *out = (sk_primary_settings){.min_copies = 2, .max_lag = MAX_LAG_DEFAULT};
    uint64_t timeout_ms = 0;
    int replication = read_word(options, "replication", (const char *const[]){"sync", "semi-sync", "async", NULL});
    int failover = read_word(options, "failover", (const char *const[]){"automatic", "manual", NULL});
    out->node_count = read_nodes(sk_space_option(options, "nodes"), out->nodes, SK_PRIMARY_NODES_MAX);
    if (!out->node_count) return "OPTION nodes must list the 1 to 5 nodes that hold a copy, as in OPTION nodes 1,2";
    if (replication < 0) return "OPTION replication is sync, semi-sync or async";
    if (failover < 0) return "OPTION failover is automatic or manual";
    if (!read_number(options, "min-copies", 1, SK_PRIMARY_NODES_MAX, &out->min_copies))
        return "OPTION min-copies is from 1 to 5";
    if (!read_number(options, "max-lag", 1, MAX_LAG_MAX, &out->max_lag))
        return "OPTION max-lag is from 1 to 10000000 writes";
    if (!read_number(options, "timeout-ms", TIMEOUT_MS_MIN, TIMEOUT_MS_MAX, &timeout_ms))
        return "OPTION timeout-ms is from 50 to 3600000";
    if (!read_number(options, "primary", 0, SK_NODE_ID_MAX, &out->named) ||
        !read_number(options, "force-primary", 0, SK_NODE_ID_MAX, &out->forced))
        return "OPTION primary and OPTION force-primary take a node's number, or 0 for none";
    out->replication = (enum sk_primary_replication)replication;
    out->manual = failover == 1;
    out->timeout = timeout_ms * SK_MS;
    if (out->min_copies > out->node_count) out->min_copies = out->node_count;
    if (out->replication == SK_PRIMARY_ASYNC) out->min_copies = 1;
    else out->max_lag = 0;
    if (!sk_primary_settings_list(out, out->named)) out->named = out->manual ? out->nodes[0] : 0;
    return NULL;
}

bool sk_primary_settings_list(const sk_primary_settings *settings, uint64_t node)
{
    for (size_t i = 0; i < settings->node_count; i++) {
        if (settings->nodes[i] == node) return true;
    }
    return false;
}

static bool can_hold_data(sk_membership members, uint64_t node)
{
    for (const sk_member *member = members.list; member < members.list + members.count; member++) {
        if (member->id == node) return member->role == SK_MEMBER_VOTER || member->role == SK_MEMBER_LEARNER;
    }
    return false;
}

// The node has checked this option. 0: the space has no delay of its own.
static uint64_t commit_delay_ms(sk_space_options options)
{
    sk_slice text = sk_space_option(options, "commit-delay");
    uint64_t ms = 0;
    if (text.size > 2) (void)read_list(sk_slice_make(text.data, text.size - 2), &ms, 1);
    return ms;
}

const char *sk_primary_options_refused(sk_space_options all, sk_space_options given, bool created,
                                       sk_membership members)
{
    sk_primary_settings settings;
    const char *why = sk_primary_settings_read(all, &settings);
    if (why) return why;
    for (size_t i = 0; sk_space_option(given, "nodes").data && i < settings.node_count; i++) {
        if (!can_hold_data(members, settings.nodes[i]))
            return "OPTION nodes lists a node that is not a member, is leaving, or is a witness";
    }
    uint64_t named = 0, min_copies = settings.min_copies;
    (void)read_number(all, "primary", 0, SK_NODE_ID_MAX, &named);
    (void)read_number(all, "min-copies", 1, SK_PRIMARY_NODES_MAX, &min_copies);
    if (named && !sk_primary_settings_list(&settings, named)) return "OPTION primary must be one of OPTION nodes";
    if (settings.forced && (created || !sk_primary_settings_list(&settings, settings.forced)))
        return "OPTION force-primary is for SPACE ALTER, and must be one of OPTION nodes";
    if (min_copies != settings.min_copies)
        return "OPTION min-copies is at most the number of nodes, and 1 with replication async";
    if (sk_space_option(given, "max-lag").data && !settings.max_lag)
        return "OPTION max-lag goes with replication async";
    // Else every write makes the backups look late, and the primary's disk stuck.
    if (settings.timeout && settings.timeout < 4 * commit_delay_ms(all) * SK_MS)
        return "OPTION timeout-ms must be at least four times commit-delay";
    return NULL;
}

// ---- Views ----

bool sk_primary_view_read(sk_space_options options, sk_primary_view *out)
{
    *out = (sk_primary_view){0};
    uint64_t head[5];
    sk_slice text = sk_space_option(options, "view");
    if (!text.data) return true;
    if (read_list(text, head, 5) != 5) return false;
    *out = (sk_primary_view){.epoch = head[0], .primary = head[1], .life = head[2], .slack = head[3], .lag = head[4]};
    out->count = read_nodes(sk_space_option(options, "in-sync"), out->nodes, SK_PRIMARY_VIEW_MAX);
    return out->count == read_list(sk_space_option(options, "in-sync-ids"), out->copies, SK_PRIMARY_VIEW_MAX) &&
           out->epoch && out->slack < out->count && sk_primary_view_copy(out, out->primary);
}

static sk_slice write_list(const uint64_t *list, size_t count, sk_arena *arena)
{
    char text[SK_PRIMARY_VIEW_MAX * 24];
    size_t size = 0;
    SK_ASSERT(count && count <= SK_PRIMARY_VIEW_MAX);
    for (size_t i = 0; i < count; i++)
        size += (size_t)snprintf(text + size, sizeof text - size, "%s%" PRIu64, i ? "," : "", list[i]);
    return sk_arena_copy(arena, sk_slice_make(text, size));
}

sk_space_options sk_primary_view_write(const sk_primary_view *view, bool forced, sk_arena *arena)
{
    const uint64_t head[] = {view->epoch, view->primary, view->life, view->slack, view->lag};
    const sk_slice words[] = {
        sk_slice_text("view"),          write_list(head, 5, arena),
        sk_slice_text("in-sync"),       write_list(view->nodes, view->count, arena),
        sk_slice_text("in-sync-ids"),   write_list(view->copies, view->count, arena),
        sk_slice_text("force-primary"), sk_slice_text("0"),
    };
    return (sk_space_options){.words = memcpy(sk_arena_take(arena, sizeof words), words, sizeof words),
                              .count = forced ? 8 : 6};
}

uint64_t sk_primary_view_copy(const sk_primary_view *view, uint64_t node)
{
    for (size_t i = 0; i < view->count; i++) {
        if (view->nodes[i] == node) return view->copies[i];
    }
    return 0;
}

void sk_primary_view_add(sk_primary_view *view, uint64_t node, uint64_t copy)
{
    SK_ASSERT(view->count < SK_PRIMARY_VIEW_MAX && copy && !sk_primary_view_copy(view, node));
    size_t at = view->count++;
    for (; at && view->nodes[at - 1] > node; at--) {
        view->nodes[at] = view->nodes[at - 1];
        view->copies[at] = view->copies[at - 1];
    }
    view->nodes[at] = node;
    view->copies[at] = copy;
}

bool sk_primary_view_same_rule(const sk_primary_view *a, const sk_primary_view *b)
{
    for (size_t i = 0; i < a->count; i++) {
        if (sk_primary_view_copy(b, a->nodes[i]) != a->copies[i]) return false;
    }
    return a->count == b->count && a->slack == b->slack && a->lag == b->lag;
}
