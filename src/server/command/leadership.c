// NODE LEADERS, TRANSFER, PROFILE and PARTITIONS; CLIENT MAINT_NOTIFICATIONS.
#include "server/command/family.h"

#include <stdio.h>
#include "node/lead/preference.h"
#include "resp/number.h"

static void pair_thousandths(sk_reply *reply, const char *name, uint32_t value)
{
    char text[16];
    snprintf(text, sizeof text, "%u.%03u", value / 1000, value % 1000);
    sk_pair_text(reply, name, text);
}

enum { PROFILE_PAIRS = 7 };

static void pairs_of_profile(sk_reply *reply, const sk_vitals *vitals)
{
    if (vitals->profile.has_battery) pair_thousandths(reply, "battery", vitals->profile.battery);
    else sk_pair_text(reply, "battery", "none");
    sk_pair_text(reply, "charging", vitals->profile.charging ? "yes" : "no");
    pair_thousandths(reply, "drain", vitals->profile.drain);
    pair_thousandths(reply, "processor", vitals->profile.processor);
    sk_pair_text(reply, "level", sk_energy_level_name(vitals->level));
    sk_pair_text(reply, "at_risk", sk_risk_name(vitals->risk.cause));
    sk_pair_integer(reply, "risk_within_s", vitals->risk.within_s);
}

// ---- NODE LEADERS ----

static void reply_member(sk_reply *reply, const sk_node *node, const sk_member_health *member)
{
    sk_reply_map(reply, member->known ? 8 + PROFILE_PAIRS : 2);
    sk_pair_integer(reply, "id", member->id);
    sk_pair_text(reply, "state", sk_liveness_name(sk_health_verdict(&node->health, member->id)));
    if (!member->known) return;
    sk_fitness fitness = sk_fitness_of(&member->vitals, node->health.count);
    pairs_of_profile(reply, &member->vitals);
    sk_pair_integer(reply, "priority", member->vitals.priority);
    pair_thousandths(reply, "fitness", fitness.total);
    pair_thousandths(reply, "energy_factor", fitness.energy);
    pair_thousandths(reply, "processor_factor", fitness.processor);
    pair_thousandths(reply, "disk_factor", fitness.disk);
    pair_thousandths(reply, "links_factor", fitness.links);
}

static void pair_excluded(sk_reply *reply, const sk_health *health, const sk_space *space)
{
    size_t count = 0;
    for (size_t i = 0; i < health->count; i++) count += sk_lead_exclusion(space, health->list[i].id) != NULL;
    sk_reply_text(reply, "excluded");
    sk_reply_array(reply, count);
    for (size_t i = 0; i < health->count; i++) {
        if (sk_lead_exclusion(space, health->list[i].id)) sk_reply_integer(reply, health->list[i].id);
    }
}

static void reply_leader(sk_reply *reply, const sk_node *node, const sk_space *space)
{
    const sk_tenure *tenure = sk_lead_tenure(&node->lead, space);
    char why[SK_LEAD_WHY_MAX];
    sk_lead_why(&node->lead, space, why, sizeof why);
    sk_reply_map(reply, 7);
    sk_pair_text(reply, "name", space->name);
    sk_pair_integer(reply, "ordered", !space->protocol->refuses.leader);
    sk_pair_integer(reply, "leader", space->protocol->refuses.leader ? 0 : space->status.leader);
    sk_pair_integer(reply, "for_ms", tenure ? (node->env.now - tenure->since) / SK_MS : 0);
    sk_pair_integer(reply, "lazy", tenure && sk_space_leads(space) ? tenure->policy.lazy : 0);
    sk_pair_text(reply, "why", why);
    pair_excluded(reply, &node->health, space);
}

void sk_node_run_node_leaders(sk_node_call *call)
{
    const sk_node *node = call->node;
    sk_reply *reply = &call->reply;
    sk_reply_map(reply, 2);
    sk_reply_text(reply, "spaces");
    sk_reply_array(reply, node->spaces.count);
    for (size_t i = 0; i < node->spaces.count; i++) reply_leader(reply, node, node->spaces.list[i]);
    sk_reply_text(reply, "nodes");
    sk_reply_array(reply, node->health.count);
    for (sk_node_id id = 1; id <= SK_NODE_ID_MAX; id++) {
        const sk_member_health *member = sk_health_member(&node->health, id);
        if (member) reply_member(reply, node, member);
    }
}

// ---- NODE TRANSFER id [space] ----

// Without a name, all spaces whose protocol lets `to` lead are meant.
static bool is_meant(const sk_node_call *call, const sk_space *space, sk_node_id to)
{
    if (space->closing || space->protocol->refuses.leader) return false;
    return call->argc == 3 ? !sk_lead_exclusion(space, to) : sk_slice_equal(call->argv[3], sk_slice_text(space->name));
}

// False: the error has been replied.
static bool may_transfer(sk_node_call *call, sk_node_id to)
{
    sk_node *node = call->node;
    bool found = false;
    for (size_t i = 0; i < node->spaces.count; i++) {
        const sk_space *space = node->spaces.list[i];
        if (!is_meant(call, space, to)) continue;
        found = true;
        if (!sk_space_leads(space) || to == node->env.identity.node) continue;
        const char *obstacle = sk_lead_obstacle(&node->lead, space, to);
        if (!obstacle && sk_health_vitals(&node->health, to)->level > sk_health_own(&node->health)->level)
            obstacle = "is low on battery and would hand it back";
        if (!obstacle && sk_handover_reason(sk_health_vitals(&node->health, to), sk_health_own(&node->health),
                                            node->health.count) == SK_HANDOVER_RISK)
            obstacle = "is at risk and would hand it back";
        if (!obstacle) continue;
        sk_reply_errorf(&call->reply, "ERR node %u cannot lead space %s: it %s", to, space->name, obstacle);
        return false;
    }
    if (!found) sk_reply_error(&call->reply, "ERR no such space, or its protocol has no leader");
    return found;
}

void sk_node_run_node_transfer(sk_node_call *call)
{
    sk_node *node = call->node;
    int64_t to, begun = 0;
    if (call->argc > 4) {
        sk_call_wrong_arity(call);
        return;
    }
    if (!sk_number_parse(call->argv[2], &to) || to < 1 || to > SK_NODE_ID_MAX ||
        !sk_health_member(&node->health, (sk_node_id)to)) {
        sk_reply_errorf(&call->reply, "ERR '%.*s' is not the number of a member", SK_CALL_TEXT(call->argv[2]));
        return;
    }
    if (!may_transfer(call, (sk_node_id)to)) return;
    for (size_t i = 0; to != node->env.identity.node && i < node->spaces.count; i++) {
        sk_space *space = node->spaces.list[i];
        if (!is_meant(call, space, (sk_node_id)to) || !sk_space_leads(space)) continue;
        sk_lead_transfer(&node->lead, space, (sk_node_id)to, SK_HANDOVER_OPERATOR);
        begun++;
    }
    sk_reply_integer(&call->reply, begun);
}

// ---- NODE PROFILE [AUTO | name value ...] ----

static bool parse_thousandths(sk_slice text, uint32_t max, uint32_t *out)
{
    double value;
    if (!sk_double_parse(text, &value) || !(value >= 0 && value * 1000 <= max)) return false;
    *out = (uint32_t)(value * 1000 + 0.5);
    return true;
}

static bool parse_field(sk_slice name, sk_slice value, sk_profile *profile)
{
    if (sk_slice_equal_nocase(name, "drain")) return parse_thousandths(value, SK_PROFILE_DRAIN_MAX, &profile->drain);
    if (sk_slice_equal_nocase(name, "processor")) return parse_thousandths(value, SK_PROFILE_FULL, &profile->processor);
    if (sk_slice_equal_nocase(name, "charging")) {
        profile->charging = sk_slice_equal_nocase(value, "yes");
        return profile->charging || sk_slice_equal_nocase(value, "no");
    }
    if (!sk_slice_equal_nocase(name, "battery")) return false;
    profile->has_battery = !sk_slice_equal_nocase(value, "none");
    return !profile->has_battery || parse_thousandths(value, SK_PROFILE_FULL, &profile->battery);
}

static bool has_copy(const sk_space *space)
{
    return !space->closing && !space->status.remote && space->status.role != SK_ROLE_WITNESS;
}

static void pair_spaces(sk_reply *reply, const sk_spaces *spaces, bool led)
{
    sk_buffer names = {0};
    for (size_t i = 0; i < spaces->count; i++) {
        const sk_space *space = spaces->list[i];
        if (has_copy(space) && (!led || space->protocol->refuses.leader || sk_space_leads(space)))
            sk_buffer_printf(&names, "%s%s", names.size ? "," : "", space->name);
    }
    sk_reply_text(reply, led ? "writes" : "holds");
    sk_reply_bulk(reply, sk_buffer_slice(&names));
    sk_buffer_deinit(&names);
}

enum { PLACE_PAIRS = 4 };

// What an agent on this machine takes over from its node.
static void pairs_of_place(sk_reply *reply, const sk_node *node)
{
    sk_pair_text(reply, "labels", node->env.config.labels);
    sk_pair_text(reply, "location", node->env.config.location);
    pair_spaces(reply, &node->spaces, false);
    pair_spaces(reply, &node->spaces, true);
}

void sk_node_run_node_profile(sk_node_call *call)
{
    sk_health *health = &call->node->health;
    if (call->argc == 2) {
        sk_reply_map(&call->reply, PROFILE_PAIRS + 1 + PLACE_PAIRS);
        pairs_of_profile(&call->reply, sk_health_own(health));
        sk_pair_text(&call->reply, "source", health->profile_given ? "command" : "system");
        pairs_of_place(&call->reply, call->node);
        return;
    }
    bool automatic = call->argc == 3 && sk_slice_equal_nocase(call->argv[2], "auto");
    sk_profile profile = health->profile_given ? sk_health_own(health)->profile : (sk_profile){0};
    for (size_t i = 2; !automatic && i < call->argc; i += 2) {
        if (i + 1 < call->argc && parse_field(call->argv[i], call->argv[i + 1], &profile)) continue;
        sk_reply_errorf(&call->reply,
                        "ERR cannot use '%.*s' like this: give AUTO, or any of BATTERY 0..1|none, CHARGING yes|no, "
                        "DRAIN 0..60 (full charges an hour), PROCESSOR 0..1",
                        SK_CALL_TEXT(call->argv[i]));
        return;
    }
    sk_health_set_profile(health, automatic ? NULL : &profile);
    health->news = health->changed = true;
    sk_reply_simple(&call->reply, "OK");
}

// ---- NODE PARTITIONS ----

static void reply_link(sk_reply *reply, const sk_health *health, const sk_member_health *peer)
{
    sk_link_quality link = sk_health_link(health, peer->id);
    sk_reply_map(reply, 7);
    sk_pair_integer(reply, "id", peer->id);
    sk_pair_text(reply, "state", sk_liveness_name(sk_health_verdict(health, peer->id)));
    sk_pair_integer(reply, "on_our_side", peer->on_our_side);
    sk_pair_integer(reply, "heard", link.heard);
    sk_pair_integer(reply, "round_trip_us", link.round_trip / SK_US);
    sk_pair_integer(reply, "loss_ppm", link.loss_ppm);
    sk_pair_integer(reply, "flapping", link.flapping);
}

void sk_node_run_node_partitions(sk_node_call *call)
{
    const sk_health *health = &call->node->health;
    const sk_partitions *partitions = &health->partitions;
    sk_reply *reply = &call->reply;
    sk_ns now = health->env->now;
    sk_reply_map(reply, 10);
    sk_pair_integer(reply, "node", health->list[0].id);
    sk_pair_text(reply, "detector", health->detector.method->name);
    sk_pair_integer(reply, "quorum", partitions->quorum);
    sk_pair_integer(reply, "for_ms", partitions->cut_count ? (now - partitions->since) / SK_MS : 0);
    sk_pair_integer(reply, "ended", partitions->count);
    sk_pair_integer(reply, "last_ms", partitions->last / SK_MS);
    sk_pair_integer(reply, "longest_ms", partitions->longest / SK_MS);
    sk_pair_integer(reply, "total_ms", partitions->total / SK_MS);
    sk_reply_text(reply, "cuts");
    sk_reply_array(reply, partitions->cut_count);
    for (size_t i = 0; i < partitions->cut_count; i++) {
        sk_reply_map(reply, 3);
        sk_pair_integer(reply, "from", partitions->cuts[i].from);
        sk_pair_integer(reply, "to", partitions->cuts[i].to);
        sk_pair_integer(reply, "for_ms", (now - partitions->cuts[i].since) / SK_MS);
    }
    sk_reply_text(reply, "peers");
    sk_reply_array(reply, health->count - 1);
    for (size_t i = 1; i < health->count; i++) reply_link(reply, health, &health->list[i]);
}

// ---- CLIENT MAINT_NOTIFICATIONS ON|OFF [moving-endpoint-type type] ----

// A node has one address for clients, whichever type is asked for. OFF: there is no such type.
static enum sk_maintenance endpoint_type(sk_slice name)
{
    static const char *const types[] = {"internal-ip", "internal-fqdn", "external-ip", "external-fqdn"};
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        if (sk_slice_equal_nocase(name, types[i])) return SK_MAINTENANCE_ADDRESS;
    }
    return sk_slice_equal_nocase(name, "none") ? SK_MAINTENANCE_NO_ADDRESS : SK_MAINTENANCE_OFF;
}

void sk_node_run_client_maintenance(sk_node_call *call)
{
    bool on = sk_slice_equal_nocase(call->argv[2], "on");
    bool typed = call->argc == 5 && sk_slice_equal_nocase(call->argv[3], "moving-endpoint-type");
    enum sk_maintenance type = typed ? endpoint_type(call->argv[4]) : SK_MAINTENANCE_ADDRESS;
    if ((!on && !sk_slice_equal_nocase(call->argv[2], "off")) || (call->argc > 3 && !typed) ||
        type == SK_MAINTENANCE_OFF) {
        sk_reply_error(&call->reply, SK_ERR_SYNTAX);
    } else if (on && call->client->resp != 3) {
        sk_reply_error(&call->reply, "ERR maintenance notifications need RESP3: send HELLO 3 first");
    } else {
        call->client->maintenance = on ? type : SK_MAINTENANCE_OFF;
        sk_reply_simple(&call->reply, "OK");
    }
}
