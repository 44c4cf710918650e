#include "site/rules/node/outages.h"

static const sk_ns outage_min = 10 * SK_S;

typedef struct space_outage {
    uint32_t space;
    bool has_leader, sees_election;
    uint64_t epoch;
    sk_ns counts_at;  // while it has no leader
    sk_ns settles_at; // a leader that goes before then may not have told of the outage before it
    uint64_t untold_ms;
} space_outage;

static space_outage *find(const sk_outages *outages, uint32_t space)
{
    space_outage *all = (space_outage *)(void *)outages->spaces.data;
    for (size_t i = 0; i < outages->spaces.size / sizeof *all; i++) {
        if (all[i].space == space) return &all[i];
    }
    return NULL;
}

static space_outage *add(sk_outages *outages, const sk_spaces *spaces, const sk_space *space)
{
    space_outage *all = (space_outage *)(void *)outages->spaces.data;
    space_outage added = {.space = space->id, .epoch = space->status.epoch};
    for (size_t i = 0; i < outages->spaces.size / sizeof *all; i++) {
        if (sk_spaces_find(spaces, all[i].space)) continue;
        all[i] = added; // in place of a space that was dropped
        return &all[i];
    }
    sk_buffer_append(&outages->spaces, &added, sizeof added);
    return find(outages, space->id);
}

static void follow(space_outage *outage, const sk_space *space, sk_ns now)
{
    bool leads = space->status.role == SK_ROLE_LEADER;
    bool has_leader = leads || (space->status.leader && space->applied_epoch == space->status.epoch);
    outage->sees_election |= !space->status.leader && space->status.epoch != outage->epoch;
    outage->epoch = space->status.epoch;
    if (outage->has_leader == has_leader) return;
    outage->has_leader = has_leader;
    if (!has_leader) {
        if (now >= outage->settles_at) outage->counts_at = now + outage_min;
        return;
    }
    bool has_counted = now >= outage->counts_at;
    if (has_counted && leads) outage->untold_ms = sk_space_clock_now(&space->clock) + 1;
    outage->settles_at = has_counted && !leads && outage->sees_election ? now + outage_min : 0;
    outage->sees_election = false;
}

void sk_outages_follow(sk_outages *outages, const sk_engines *engines)
{
    for (size_t i = 0; i < engines->active_count; i++) {
        const sk_space *space = engines->active[i];
        space_outage *outage = find(outages, space->id);
        follow(outage ? outage : add(outages, engines->spaces, space), space, engines->env->now);
    }
}

uint64_t sk_outage_untold(const sk_outages *outages, uint32_t space)
{
    const space_outage *outage = find(outages, space);
    return outage ? outage->untold_ms : 0;
}

void sk_outage_told(sk_outages *outages, uint32_t space, uint64_t end_ms)
{
    space_outage *outage = find(outages, space);
    if (outage && outage->untold_ms == end_ms) outage->untold_ms = 0;
}

void sk_outages_deinit(sk_outages *outages)
{
    sk_buffer_deinit(&outages->spaces);
}
