#include "site/rules/node/outages.h"

static const sk_ns outage_min = 10 * SK_S;

typedef struct space_outage {
    uint32_t space;
    bool has_leader;
    sk_ns counts_at; // while it has none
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

static space_outage *add(sk_outages *outages, const sk_spaces *spaces, uint32_t space)
{
    space_outage *all = (space_outage *)(void *)outages->spaces.data, added = {.space = space};
    for (size_t i = 0; i < outages->spaces.size / sizeof *all; i++) {
        if (sk_spaces_find(spaces, all[i].space)) continue;
        all[i] = added; // in place of a space that was dropped
        return &all[i];
    }
    sk_buffer_append(&outages->spaces, &added, sizeof added);
    return find(outages, space);
}

void sk_outages_follow(sk_outages *outages, const sk_engines *engines)
{
    for (size_t i = 0; i < engines->active_count; i++) {
        const sk_space *space = engines->active[i];
        space_outage *outage = find(outages, space->id);
        bool leads = space->status.role == SK_ROLE_LEADER, has_leader = leads || space->status.leader;
        if (!outage) outage = add(outages, engines->spaces, space->id);
        if (outage->has_leader == has_leader) continue;
        outage->has_leader = has_leader;
        if (!has_leader) outage->counts_at = engines->env->now + outage_min;
        else if (leads && engines->env->now >= outage->counts_at)
            outage->untold_ms = sk_space_clock_now(&space->clock) + 1;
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
