#include "site/rules/node/stamping.h"

#include "node/members/wall.h"
#include "site/rules/state/stale.h"

void sk_stamping_note(const sk_space *space, sk_watched_input *input, uint64_t time)
{
    if (!space->members->wall.runs_slow) {
        input->is_by_clocks = input->is_by_site = false;
        return;
    }
    sk_wall wall = sk_wall_look(space->members);
    if (time + wall.lead_ms + SK_WALL_APART_MS < wall.now_ms) return; // it is late by either
    input->is_by_clocks = time + wall.lead_ms / 2 < wall.now_ms;
    input->is_by_site = !input->is_by_clocks;
}

uint64_t sk_stamping_lag_ms(const sk_space *space, const sk_rule_inputs *inputs)
{
    bool is_by_clocks = false;
    sk_ordered_key at = {0};
    if (!space->members->wall.runs_slow) return 0;
    for (const sk_watched_input *input; (input = sk_inputs_next(&inputs->by_group, &at));) {
        if (input->is_by_site) return 0;
        is_by_clocks |= input->is_by_clocks;
    }
    return is_by_clocks ? sk_wall_look(space->members).lead_ms : 0;
}

bool sk_stamping_is_present(const sk_space *space, const sk_rule_inputs *inputs, uint64_t time)
{
    sk_ordered_key at = {0};
    if (!space->members->wall.runs_slow) return false;
    for (const sk_watched_input *input; (input = sk_inputs_next(&inputs->by_group, &at));) {
        if (input->is_replayed && !input->is_by_clocks) return false;
    }
    sk_wall wall = sk_wall_look(space->members);
    return time + wall.lead_ms + SK_STALE_AGE_MS >= wall.now_ms;
}
