// The site's time: NODE CLOCK shows it, and NODE SETTIME confirms or corrects it where no clock can.
#include "server/command/family.h"

#include "node/members/wall.h"
#include "node/space/timekeeper.h"
#include "redis/keyspace/site_time.h"
#include "resp/number.h"

void sk_node_run_node_clock(sk_node_call *call)
{
    sk_members *members = &call->node->members;
    sk_wall wall = sk_wall_look(members);
    sk_reply_map(&call->reply, 5);
    sk_pair_integer(&call->reply, "site", wall.now_ms);
    sk_pair_integer(&call->reply, "machine", sk_wall_own_ms(members));
    sk_pair_integer(&call->reply, "agreed", wall.agreed);
    sk_pair_integer(&call->reply, "guessed", wall.is_guess);
    sk_pair_integer(&call->reply, "counted", wall.is_counted);
}

// Returns NULL if the time may be set, or else the error.
static const char *check_time(sk_node_call *call, const sk_wall *wall, uint64_t now_ms)
{
    const sk_keyspace *keyspace = sk_keyspace_of(call->node->spaces.list[SK_SPACE_DEFAULT]->machine);
    bool forces = call->argc == 4 && sk_slice_equal_nocase(call->argv[3], "force");
    bool is_near = now_ms + SK_WALL_APART_MS >= wall->now_ms && now_ms <= wall->now_ms + SK_WALL_APART_MS;
    if (call->argc > 3 && !forces) return SK_ERR_SYNTAX;
    if (now_ms < SK_WALL_BEGIN_MS || now_ms >= SK_WALL_END_MS)
        return "ERR the time is in milliseconds since 1970, and lies between the years 2020 and 2099";
    if (!keyspace || call->node->env.identity.witness) return "ERR a witness keeps no time: ask another node";
    if (is_near) return NULL;
    if (!wall->is_guess && !wall->runs_slow && (wall->true_ms || !(wall->in_doubt || wall->is_counted)))
        return "ERR the site goes by the clocks of its machines: set those";
    uint64_t stored_ms = wall->is_guess ? sk_outage_latest(keyspace).dark.from_ms : wall->now_ms;
    if (!forces && now_ms < stored_ms)
        return "ERR the site has stored later times: check the date and the zone, or force it";
    if (!forces && now_ms > wall->now_ms + SK_WALL_LEAP_MAX_MS)
        return "ERR that is more than 30 days ahead of the site's time: check the date, or force it";
    return NULL;
}

void sk_node_run_node_settime(sk_node_call *call)
{
    sk_space *home = call->node->spaces.list[SK_SPACE_DEFAULT];
    sk_proposals *proposals = &sk_engine_of(home)->pending.proposals;
    sk_wall wall = sk_wall_look(&call->node->members);
    int64_t now_ms;
    if (!sk_number_parse(call->argv[2], &now_ms)) now_ms = 0;
    const char *error = check_time(call, &wall, (uint64_t)now_ms);
    // A time that has waited for a leader is no longer true.
    if (!error && (!home->status.leader || sk_proposals_full(proposals)))
        error = "TRYAGAIN the site takes no writes just now";
    if (error) {
        sk_reply_error(&call->reply, error);
        return;
    }
    sk_buffer order = {0};
    sk_timekeeper_write_owners_time(&order, (uint64_t)now_ms);
    (void)sk_proposals_add(
        proposals, &(sk_proposal){.task = {.command = sk_buffer_slice(&order), .resp = 2}, .control = true}, NULL);
    sk_space_touch(home);
    sk_buffer_deinit(&order);
    sk_reply_simple(&call->reply, "OK");
}
