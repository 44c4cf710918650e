#include "server/report/outage.h"

#include "base/numbers.h"
#include "node/cluster/voters.h"
#include "node/members/wall.h"
#include "node/space/other_times.h"
#include "node/space/timekeeper.h"
#include "server/report/trouble.h"
#include "site/rules/state/definition.h"

static const sk_ns gap_min = 10 * SK_S, look_pause = SK_S;
static const uint64_t for_ever_s = UINT32_MAX;

// ---- Storing ----

// Appends nothing, and returns false, if all disks on this side work.
static bool explain_disks(const sk_health *health, sk_buffer *why)
{
    size_t failing = 0, full = 0, named = 0;
    for (const sk_member_health *one = health->list; one < health->list + health->count; one++) {
        if (!one->on_our_side || !one->vitals.disk_fails) continue;
        failing++;
        full += (one->vitals.troubles & SK_TROUBLE_BIT(disk_full)) != 0;
    }
    if (!failing) return false;
    sk_buffer_append_text(why, failing > 1 ? "the disks of nodes " : "the disk of node ");
    for (sk_node_id id = 1; id <= SK_NODE_ID_MAX; id++) {
        const sk_member_health *one = sk_health_member(health, id);
        if (!one || !one->on_our_side || !one->vitals.disk_fails) continue;
        named++;
        sk_buffer_printf(why, "%s%u", named == 1 ? "" : named == failing ? " and " : ", ", id);
    }
    if (full == failing) sk_buffer_append_text(why, failing > 1 ? " are full" : " is full");
    else sk_buffer_append_text(why, failing > 1 ? " take no writes" : " takes no writes");
    return true;
}

// A node passes writes on to the leader, and does not hear when that one's disk refuses them.
static const char *why_not(const sk_node *node, size_t index)
{
    const sk_space *space = node->spaces.list[index];
    sk_space_facts facts = sk_facts_of_space(node, index, false);
    if (facts.only_behind) facts.why_not = NULL; // the leader stores readings meanwhile
    const sk_vitals *leader = sk_health_vitals(&node->health, facts.status.leader);
    if (leader && leader->disk_fails) return "its leader's disk takes no writes";
    if (facts.status.role != SK_ROLE_WITNESS) return facts.why_not;
    bool is_led = facts.status.leader && sk_peer_linked(&node->members, facts.status.leader);
    return is_led && !sk_voters_disks_prevent_commit(&node->health, space) ? NULL : "no leader takes writes";
}

bool sk_space_stores(const sk_node *node, size_t index, sk_buffer *why)
{
    const char *reason = why_not(node, index);
    if (!reason || !why) return !reason;
    if (!sk_members_reach_majority(&node->members) || !node->health.partitions.quorum)
        sk_buffer_append_text(why, "it is without a majority");
    else if (!explain_disks(&node->health, why)) sk_buffer_append_text(why, reason);
    return false;
}

// ---- This node's gap ----

// The seconds since that member's gap ended.
static uint64_t gap_age_s(const sk_node *node, const sk_member_health *member)
{
    int64_t heard_ms = member == node->health.list ? 0 : (int64_t)(node->env.now / SK_MS) - member->vitals.taken_ms;
    return member->vitals.site.gap_age_s + (heard_ms > 0 ? (uint64_t)heard_ms / 1000 : 0);
}

static void shorten_first_gap(sk_node *node)
{
    sk_gap *gap = &node->gap;
    for (const sk_member_health *one = node->health.list + 1; one < node->health.list + node->health.count; one++) {
        if (!one->on_our_side || !one->known) continue;
        sk_ns before =
            one->vitals.site.gap_s ? sk_minus(gap_age_s(node, one) * SK_S, node->env.now - gap->ended) : SK_GAP_MEMORY;
        if (before > gap->ended_before) gap->ended_before = before;
    }
}

// A machine without a clock battery learns the time only a while after its start. So the length is worked out anew each
// time, and is never 0, which would say that this node has seen the site store. A lone guess gives no length, since the
// leader would record an outage that is too short, and never correct it.
static uint64_t first_gap_s(sk_node *node, sk_ns age)
{
    if (!node->gap.last_write_ms) return for_ever_s;
    if (sk_wall_guesses_alone(&node->members)) return 1;
    uint64_t ended_ms = sk_minus(sk_wall_look(&node->members).now_ms, age / SK_MS);
    uint64_t length_s = sk_min(sk_minus(ended_ms, node->gap.last_write_ms) / 1000, for_ever_s);
    return length_s ? length_s : 1;
}

static void write_vitals(sk_node *node)
{
    const sk_gap *gap = &node->gap;
    sk_site_vitals *site = &sk_health_own(&node->health)->site;
    sk_ns now = node->env.now, age = now - gap->ended + gap->ended_before, length = gap->length;
    bool is_first = gap->is_first;
    // A short gap, such as that of an election, does not make the last long one forgotten.
    if (!gap->stores && (gap->began == node->env.started || now >= gap->began + gap_min)) {
        is_first = gap->began == node->env.started;
        length = now - gap->began;
        age = 0;
    }
    bool is_told = age < SK_GAP_MEMORY && node->env.level >= SK_LEVEL_5;
    site->gap_s = !is_told ? 0 : is_first ? first_gap_s(node, age) : length / SK_S;
    site->gap_age_s = is_told ? age / SK_S : 0;
}

void sk_outage_start(sk_node *node)
{
    const sk_own_wall *wall = &node->members.wall;
    sk_wall_start(&node->members);
    sk_other_times_note_spaces(node->spaces.list[SK_SPACE_DEFAULT]);
    node->gap = (sk_gap){.began = node->env.started, .is_first = true};
    if (wall->is_logged) node->gap.last_write_ms = (uint64_t)(wall->logged_ms + (int64_t)(node->env.now / SK_MS));
    write_vitals(node);
}

static bool has_rule_on_health(const sk_keyspace *keyspace)
{
    sk_rule rule;
    for (size_t i = 0; keyspace && sk_rule_at(keyspace, i, &rule); i++) {
        if (rule.watches == SK_RULE_HEALTH) return true;
    }
    return false;
}

void sk_outage_stop(sk_node *node)
{
    if (node->members.peer_count || !node->gap.stores || node->env.level < SK_LEVEL_5) return;
    sk_space *space = node->spaces.list[SK_SPACE_DEFAULT];
    if (!space->clock.leading || !has_rule_on_health(node->broker.keyspace)) return;
    space->clock.entry_wanted = true;
    sk_space_touch(space);
}

static void end_gap(sk_node *node)
{
    sk_gap *gap = &node->gap;
    sk_ns length = node->env.now - gap->began;
    bool is_first = gap->began == node->env.started;
    if (!is_first && length < gap_min) return;
    gap->is_first = is_first;
    gap->length = length;
    gap->ended = node->env.now;
    gap->ended_before = 0;
}

// An idle node without peers may not have looked for a long time. A disk that hangs is noticed only after some seconds.
static sk_ns last_stored_at(const sk_node *node)
{
    sk_ns at = node->members.peer_count ? node->gap.looked_at : node->env.now;
    bool hangs = node->troubles.now & SK_TROUBLE_BIT(disk_hanging);
    for (const sk_member_health *one = node->health.list; one < node->health.list + node->health.count; one++)
        hangs |= one->on_our_side && (one->vitals.troubles & SK_TROUBLE_BIT(disk_hanging));
    if (hangs) at = sk_minus(at, SK_DISK_PATIENCE + look_pause);
    return at > node->env.started ? at : node->env.started + 1; // only the first gap begins at the start
}

static bool write_own_time(sk_space *space, sk_buffer *order)
{
    if (sk_other_times_write_refuted(space, order)) return true;
    if (space->id != SK_SPACE_DEFAULT) return false;
    return sk_other_times_write_kept_time(space, order) || sk_timekeeper_write_lone_guess(space, order);
}

// It is proposed at each look until the record has it, since a change of leader may lose it.
static void report_own_time(sk_space *space)
{
    sk_proposals *proposals = &sk_engine_of(space)->pending.proposals;
    sk_buffer order = {0};
    if (write_own_time(space, &order) && !sk_proposals_full(proposals)) {
        sk_proposal proposal = {.task = {.command = sk_buffer_slice(&order), .resp = 2}, .control = true};
        (void)sk_proposals_add(proposals, &proposal, NULL);
        sk_space_touch(space);
    }
    sk_buffer_deinit(&order);
}

bool sk_outage_turn(sk_node *node)
{
    sk_gap *gap = &node->gap;
    sk_ns now = node->env.now;
    // Until the record has a lone guess, answers lack its note and a power cut loses it.
    sk_ns pause = gap->stores && node->members.wall.lone_to_ms ? look_pause / 10 : look_pause;
    bool is_due = now >= gap->looked_at + pause, stored = gap->stores;
    if (stored && !is_due) return false;
    // A node with peers has a turn at each heartbeat, unless its machine was frozen.
    bool has_slept = node->members.peer_count && now >= gap->looked_at + gap_min + 2 * node->health.detector.period;
    gap->stores = !(stored && has_slept) && sk_space_stores(node, SK_SPACE_DEFAULT, NULL);
    if (stored && !gap->stores) gap->began = last_stored_at(node);
    if (!stored && gap->stores) end_gap(node);
    if (!is_due && stored == gap->stores) return false;
    gap->looked_at = now;
    if (gap->stores && gap->is_first) shorten_first_gap(node);
    write_vitals(node);
    sk_timekeeper_watch_clock(node->spaces.list[SK_SPACE_DEFAULT]);
    for (size_t i = SK_SPACE_DEFAULT + 1; i < node->spaces.count; i++) report_own_time(node->spaces.list[i]);
    if (gap->stores) report_own_time(node->spaces.list[SK_SPACE_DEFAULT]);
    sk_darkness dark;
    if (sk_outage_find_darkness(node, &dark))
        sk_timekeeper_found_dark(node->spaces.list[SK_SPACE_DEFAULT], dark.length / SK_MS, dark.age / SK_MS);
    return true;
}

// ---- The site's ----

bool sk_outage_find_darkness(const sk_node *node, sk_darkness *out)
{
    const sk_health *health = &node->health;
    uint64_t began_s = for_ever_s, ended_s = 0; // ages
    size_t voters = 0;
    for (const sk_member_health *one = health->list; one < health->list + health->count; one++) {
        if (!one->on_our_side || !one->known) continue;
        uint64_t age_s = gap_age_s(node, one);
        began_s = sk_min(began_s, age_s + one->vitals.site.gap_s);
        if (age_s > ended_s) ended_s = age_s;
        voters += one->votes;
    }
    *out = (sk_darkness){sk_minus(began_s, ended_s) * SK_S, ended_s * SK_S};
    return node->gap.stores && voters >= sk_members_majority(&node->members) && began_s < for_ever_s &&
           out->length >= gap_min;
}
