#include "node/lead/lead.h"

#include <stdio.h>
#include "base/alloc.h"
#include "base/assert.h"
#include "node/lead/moving.h"
#include "node/lead/preference.h"
#include "node/lead/spare.h"

static const sk_ns drain_look_interval = 10 * SK_MS;

static const char *const reasons[] = {
    [SK_HANDOVER_OPERATOR] = "operator's request",
    [SK_HANDOVER_STOP] = "stopping",
    [SK_HANDOVER_BATTERY] = "low battery",
    [SK_HANDOVER_PRIORITY] = "priority",
    [SK_HANDOVER_FITNESS] = "fitness",
    [SK_HANDOVER_RISK] = "at risk",
};

void sk_lead_init(sk_lead *lead, sk_health *health, sk_cluster *cluster)
{
    *lead = (sk_lead){.env = health->env, .health = health, .cluster = cluster};
}

void sk_lead_deinit(sk_lead *lead)
{
    sk_free(lead->tenures);
}

// ---- Tenures ----

static void follow_spaces(sk_lead *lead)
{
    const sk_spaces *spaces = lead->cluster->spaces;
    bool same = lead->count == spaces->count;
    for (size_t i = 0; same && i < lead->count; i++) same = lead->tenures[i].space == spaces->list[i]->id;
    if (same) return;
    sk_tenure *tenures = sk_alloc(spaces->count * sizeof *tenures);
    for (size_t i = 0, old = 0; i < spaces->count; i++) {
        uint32_t id = spaces->list[i]->id;
        while (old < lead->count && lead->tenures[old].space < id) old++;
        tenures[i] =
            old < lead->count && lead->tenures[old].space == id ? lead->tenures[old] : (sk_tenure){.space = id};
    }
    sk_free(lead->tenures);
    lead->tenures = tenures;
    lead->count = spaces->count;
}

static void follow_leader(sk_lead *lead, const sk_space *space, sk_tenure *tenure)
{
    const sk_status *status = &space->status;
    sk_ns now = lead->env->now;
    if (!status->leader) return;
    if (status->leader != tenure->leader || status->epoch != tenure->epoch) {
        sk_elections_count(&tenure->elections, lead->health, space, tenure->leader);
        *tenure = (sk_tenure){.space = space->id,
                              .leader = status->leader,
                              .epoch = status->epoch,
                              .since = now,
                              .predecessor = tenure->leader,
                              .unrivalled_at = now,
                              .policy = tenure->policy,
                              .elections = tenure->elections};
    }
    tenure->elections.led_at = now;
    // The predecessor's announcement may arrive after the new leader's first message.
    if (tenure->reason || now > tenure->since + lead->env->config.timing.election_max) return;
    const sk_vitals *before = sk_health_vitals(lead->health, tenure->predecessor);
    if (!before || before->successor != tenure->leader) return;
    tenure->reason = before->reason;
}

const sk_tenure *sk_lead_tenure(const sk_lead *lead, const sk_space *space)
{
    const sk_tenure *tenure = space->index < lead->count ? &lead->tenures[space->index] : NULL;
    return tenure && tenure->space == space->id && tenure->leader && tenure->leader == space->status.leader ? tenure
                                                                                                            : NULL;
}

// ---- Hand-overs ----

const char *sk_lead_exclusion(const sk_space *space, sk_node_id to)
{
    if (space->protocol->refuses.chosen_leader) return space->protocol->refuses.chosen_leader;
    return space->protocol->cannot_lead ? space->protocol->cannot_lead(space->replica, to) : NULL;
}

const char *sk_lead_obstacle(const sk_lead *lead, const sk_space *space, sk_node_id to)
{
    const sk_member_health *member = sk_health_member(lead->health, to);
    if (!member) return "is not a member";
    sk_peer_status status = space->protocol->peer_status(space->replica, to);
    const char *exclusion = sk_lead_exclusion(space, to);
    if (exclusion) return exclusion;
    if (member->witness) return "is a witness";
    if (!status.votes || !member->votes) return "does not vote";
    if (to != lead->env->identity.node && !sk_health_is_available(lead->health, to))
        return "is unreachable or stopping";
    if (sk_space_leads(space) && status.recovering) return "is being refilled";
    return member->has_majority ? NULL : "does not reach a majority";
}

static bool is_urgent(enum sk_handover reason)
{
    return reason == SK_HANDOVER_STOP || reason == SK_HANDOVER_BATTERY || reason == SK_HANDOVER_RISK;
}

// A leaving node serves nobody, so it must not wait with its hand-over until the others have taken its vote.
static enum sk_handover reason_for(const sk_health *health, const sk_vitals *leader, const sk_vitals *other)
{
    const sk_member_health *member = sk_health_member(health, leader->id);
    return member && member->leaving ? SK_HANDOVER_STOP : sk_handover_reason(leader, other, health->count);
}

// The best of the nodes that `leader` has a reason to hand over to; NULL: none. `failed` is the last choice.
static const sk_vitals *find_successor(const sk_lead *lead, const sk_space *space, const sk_vitals *leader,
                                       sk_node_id failed)
{
    const sk_health *health = lead->health;
    const sk_vitals *best = NULL;
    for (size_t i = 0; i < health->count; i++) {
        const sk_vitals *other = &health->list[i].vitals;
        if (!health->list[i].known || other == leader) continue;
        enum sk_handover reason = reason_for(health, leader, other);
        if (!reason || sk_lead_obstacle(lead, space, other->id)) continue;
        if (!is_urgent(reason) && sk_health_link(health, other->id).flapping) continue;
        if (!best || best->id == failed || (other->id != failed && sk_ranks_above(other, best, health->count)))
            best = other;
    }
    return best;
}

void sk_lead_transfer(sk_lead *lead, sk_space *space, sk_node_id to, enum sk_handover reason)
{
    SK_ASSERT(reason != SK_HANDOVER_NONE && !space->protocol->refuses.leader);
    const sk_node_config *config = &lead->env->config;
    sk_vitals *own = sk_health_own(lead->health);
    if (own->successor != to || own->reason != reason) {
        own->successor = to;
        own->reason = reason;
        sk_health_announce(lead->health);
        sk_log(lead->env->sink, SK_LOG_INFO, "msg=\"handing leadership over\" to=%u reason=\"%s\"", to,
               reasons[reason]);
    }
    sk_ns within = config->timing.election_max;
    lead->successor_until = lead->env->now + 2 * within;
    if (lead->draining) within = sk_earlier(within, config->leadership.drain_timeout / 2); // leaves time for another
    sk_space_touch(space);
    sk_engine_step(sk_engine_of(space),
                   (sk_event){.kind = SK_EVENT_TRANSFER, .transfer = {.to = to, .within = within}});
}

// Returns whether another node should lead this space.
static bool consider_handover(sk_lead *lead, sk_space *space, sk_tenure *tenure)
{
    const sk_node_config *config = &lead->env->config;
    const sk_vitals *own = sk_health_own(lead->health), *successor = find_successor(lead, space, own, tenure->tried);
    sk_ns now = lead->env->now, dwell = config->leadership.dwell;
    if (!successor) {
        tenure->unrivalled_at = now;
        return false;
    }
    enum sk_handover reason = reason_for(lead->health, own, successor);
    bool due =
        is_urgent(reason) ? lead->draining || now >= tenure->retry_at : dwell && now >= tenure->unrivalled_at + dwell;
    if (!due || space->status.transferring) return true;
    tenure->tried = successor->id;
    tenure->unrivalled_at = now;
    tenure->retry_at = now + 2 * config->timing.election_max;
    sk_lead_transfer(lead, space, successor->id, reason);
    return true;
}

void sk_lead_why(const sk_lead *lead, const sk_space *space, char *out, size_t size)
{
    const sk_health *health = lead->health;
    if (space->protocol->refuses.leader || !space->status.leader) {
        snprintf(out, size, "%s",
                 space->protocol->refuses.leader ? space->protocol->refuses.leader
                 : health->partitions.quorum     ? "no leader is known here"
                                                 : "this side has no quorum");
        return;
    }
    if (space->protocol->why_leader) {
        snprintf(out, size, "%s", space->protocol->why_leader);
        return;
    }
    char origin[64] = "elected";
    const sk_tenure *tenure = sk_lead_tenure(lead, space);
    if (tenure && tenure->reason)
        snprintf(origin, sizeof origin, "handed over by node %u (%s)", tenure->predecessor, reasons[tenure->reason]);
    const sk_vitals *leader = sk_health_vitals(health, space->status.leader);
    const sk_vitals *successor = leader ? find_successor(lead, space, leader, 0) : NULL;
    if (!successor) {
        snprintf(out, size, "%s; %s", origin,
                 leader ? "no available node is clearly better" : "it has not reported its health");
        return;
    }
    enum sk_handover reason = reason_for(health, leader, successor);
    snprintf(out, size, "%s; node %u is preferred (%s)%s", origin, successor->id, reasons[reason],
             is_urgent(reason)                    ? " and is taking over"
             : lead->env->config.leadership.dwell ? " and takes over if that lasts for leader-dwell"
                                                  : ", but leader-dwell is 0");
}

// ---- A turn ----

// A weak node campaigns last rather than never, because it may have the only complete log.
static sk_policy choose_policy(sk_lead *lead)
{
    const sk_leadership_config *config = &lead->env->config.leadership;
    const sk_health *health = lead->health;
    const sk_vitals *own = &health->list[0].vitals;
    sk_node_id lazy = sk_spare_lazy(health, lead->lazy, lead->env->now >= lead->lazy_since + config->dwell);
    if (lazy != lead->lazy) lead->lazy_since = lead->env->now;
    lead->lazy = lazy;
    sk_policy policy = {.lazy = lazy, .lazy_interval = config->lazy_interval};
    bool reluctant = own->stopping || own->level != SK_ENERGY_NORMAL || own->risk.cause || own->priority == 0;
    const sk_vitals *better =
        reluctant ? find_successor(lead, lead->cluster->spaces->list[SK_SPACE_DEFAULT], own, 0) : NULL;
    if (better) policy.campaign = SK_CAMPAIGN_LAST;
    return policy;
}

// Returns whether a hand-over by this node is wanted or under way.
static bool steer(sk_lead *lead, sk_space *space, sk_tenure *tenure, sk_policy policy)
{
    if (space->closing || space->protocol->refuses.leader) return false;
    follow_leader(lead, space, tenure);
    if (policy.campaign != tenure->policy.campaign || policy.lazy != tenure->policy.lazy) {
        tenure->policy = policy;
        sk_space_touch(space);
        sk_engine_step(sk_engine_of(space), (sk_event){.kind = SK_EVENT_POLICY, .policy = policy});
    }
    if (sk_space_leads(space)) return consider_handover(lead, space, tenure);
    return !space->status.leader && sk_health_is_available(lead->health, tenure->tried); // it may need our vote
}

void sk_lead_turn(sk_lead *lead)
{
    sk_health *health = lead->health;
    sk_spaces *spaces = lead->cluster->spaces;
    sk_ns now = lead->env->now;
    if (!health->changed && !spaces->status_changed && now < sk_lead_deadline(lead)) return;
    health->changed = false;
    if (lead->env->stopping) return;
    sk_vitals *own = sk_health_own(health);
    own->disk_us = (uint32_t)(lead->cluster->engines->sync_latency / SK_US);
    if (now >= lead->successor_until) own->successor = 0;
    sk_cluster_rest(lead->cluster, sk_spare_should_rest(health), lead->env->config.leadership.voters_min);
    follow_spaces(lead);
    sk_policy policy = choose_policy(lead);
    bool busy = false;
    for (size_t i = 0; i < lead->count; i++) busy |= steer(lead, spaces->list[i], &lead->tenures[i], policy);
    if (!lead->draining) return;
    busy |= sk_moving_notify(lead->cluster->clients, health);
    lead->draining = busy && now < lead->drain_until;
    lead->drain_look_at = now + drain_look_interval;
}

sk_ns sk_lead_deadline(const sk_lead *lead)
{
    return lead->draining ? lead->drain_look_at : SK_NEVER;
}

void sk_lead_drain(sk_lead *lead)
{
    sk_ns timeout = lead->env->config.leadership.drain_timeout;
    if (!timeout || lead->env->stopping || sk_health_own(lead->health)->stopping) return;
    sk_health_own(lead->health)->stopping = true;
    sk_health_announce(lead->health);
    lead->draining = true;
    lead->drain_until = lead->env->now + timeout;
}
