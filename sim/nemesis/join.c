// A machine joins, as `skein member add` and `skeind --join` do it: a token, then the JOIN, each retried at any node.
#include "sim/nemesis/private.h"

#include "resp/resp.h"
#include "sim/host/console.h"
#include "sim/host/process.h"

enum { TRIES_MAX = 12 };
static const sk_ns poll_pause = 30 * SK_MS, patience = 500 * SK_MS;

static void ask(sim_nemesis *nemesis)
{
    sim_join *join = &nemesis->join;
    sim_computer *via = &nemesis->world->computers[sim_nemesis_some(nemesis)];
    sim_console *console = &via->consoles[SIM_CONSOLE_JOIN];
    char replaces[24] = "";
    if (join->replaces) snprintf(replaces, sizeof replaces, " REPLACES %u", join->replaces);
    join->via = via->id;
    join->asked = nemesis->world->now;
    if (join->has_token)
        sim_console_ask(via, console, "NODE JOIN %032u nonce %s%s", join->secret,
                        nemesis->world->computers[join->id].address, join->witness ? " WITNESS" : "");
    else
        sim_console_ask(via, console, "NODE TOKEN %032u ID %u%s%s", join->secret, join->id, replaces,
                        join->learner ? " LEARNER" : "");
}

void sim_join_begin(sim_nemesis *nemesis, sk_node_id id, sk_node_id replaces)
{
    sim_world *world = nemesis->world;
    if (id && nemesis->shelf.other && nemesis->shelf.other_of == id) { // it would retire: see sim/study/returns.c
        sim_disk_close(nemesis->shelf.other);
        nemesis->shelf.other = NULL;
    }
    if (!id) {
        id = ++world->computer_count;
        world->computers[id].prng = sk_prng_split(&nemesis->prng);
        sim_computer_init(&world->computers[id], world, id);
        world->computers[id].gone = true;
    }
    nemesis->join = (sim_join){.id = id,
                               .replaces = replaces,
                               .secret = nemesis->join.secret + 1,
                               .learner = !replaces && sk_prng_chance(&nemesis->prng, 1, 5)};
    if (world->swarm.crowd && !replaces) nemesis->join.learner |= id % 3 != 0; // at most nine may vote
    bool may_witness = world->swarm.voters_min == 1 && !world->merging && !nemesis->join.learner;
    nemesis->join.witness =
        replaces ? world->computers[replaces].identity.witness : may_witness && sk_prng_chance(&nemesis->prng, 1, 4);
    ask(nemesis);
    sim_nemesis_mend_later(nemesis, SIM_FAULT_MEMBER_ADD, 0, 0, poll_pause);
}

static void start(sim_nemesis *nemesis, const sk_resp_value *reply)
{
    sim_world *world = nemesis->world;
    sim_computer *computer = &world->computers[nemesis->join.id];
    sk_member_table table;
    if (reply->count != 3 || reply->items[0].integer != computer->id ||
        !sk_member_table_decode(&table, reply->items[2].text) ||
        !sk_member_table_identity(&table, computer->id, reply->items[1].text, &computer->identity)) {
        sim_world_fail(world, SIM_VERDICT_WRONG, "node %u got a wrong answer to its JOIN", computer->id);
        return;
    }
    const sk_member_record *record = sk_member_table_find(&table, computer->id);
    computer->identity.witness = nemesis->join.witness;
    if (record->released) world->computers[record->replaces].forced = true;
    if (sk_prng_chance(&nemesis->prng, 1, 16)) return; // the machine never comes
    sim_nemesis_wipe(nemesis, computer);
    computer->gone = false;
    sim_computer_restart_at(computer, world->now + SK_MS + sk_prng_below(&nemesis->prng, 100 * SK_MS));
}

void sim_join_poll(sim_nemesis *nemesis)
{
    sim_join *join = &nemesis->join;
    const sim_console *console = &nemesis->world->computers[join->via].consoles[SIM_CONSOLE_JOIN];
    sk_resp_value reply = {0};
    size_t used;
    bool answered = console->reply.size && sk_resp_value_parse(sk_buffer_slice(&console->reply), &reply, &used) == 1;
    bool accepted = answered && reply.type != SK_RESP_FAILURE;
    if (accepted && join->has_token) {
        start(nemesis, &reply);
        join->id = 0;
    } else if (answered || !console->client || nemesis->world->now >= join->asked + patience) {
        join->has_token |= accepted;
        if (join->tries++ < TRIES_MAX) ask(nemesis);
        else join->id = 0;
    }
    sk_resp_value_deinit(&reply);
    if (join->id) sim_nemesis_mend_later(nemesis, SIM_FAULT_MEMBER_ADD, 0, 0, poll_pause * (1 + join->tries / 2));
}
