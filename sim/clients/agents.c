#include "sim/clients/agents.h"

#include "base/alloc.h"
#include "sim/roles/role.h"
#include "sim/workload/workload.h"
#include "sim/world/computer.h"

typedef struct agent {
    sim_connection *connection; // NULL: none
    bool waiting;               // for a reply
    bool moves;                 // to another node, before it asks again
    uint64_t wake;              // the number of the event that counts
} agent;

struct sim_agents {
    sim_connections *connections;
    sim_world *world;
    const sim_role *role;
    void *state;
    sk_prng prng;
    uint32_t client;
    const char *missing;
    void *archive; // the state of sim_role_archive, whose agents come behind the others; NULL: there are none
    void *alarms;  // likewise of sim_role_alarms, whose one agent is the last
    void *people;  // likewise of sim_role_receiver, whose agents begin at `first_of_people`
    void *probes;  // likewise of sim_role_probes, whose one agent is `of_probes`
    uint32_t count, first_of_people, of_probes;
    agent list[SIM_AGENTS + SIM_ARCHIVISTS + SIM_PEOPLE + 2];
};

static bool is_operator(const sim_agents *agents, uint32_t index)
{
    return agents->alarms && index + 1 == agents->count;
}

static bool is_of_people(const sim_agents *agents, uint32_t index)
{
    return agents->people && index >= agents->first_of_people && index < agents->first_of_people + SIM_PEOPLE;
}

static bool is_of_probes(const sim_agents *agents, uint32_t index)
{
    return agents->probes && index == agents->of_probes;
}

static sim_role_call call_of(sim_agents *agents, uint32_t index, sk_node_id node)
{
    bool archives = index >= SIM_AGENTS;
    uint32_t first = is_of_people(agents, index) ? agents->first_of_people : archives ? SIM_AGENTS : 0;
    return (sim_role_call){.state = is_operator(agents, index)    ? agents->alarms
                                    : is_of_people(agents, index) ? agents->people
                                    : is_of_probes(agents, index) ? agents->probes
                                    : archives                    ? agents->archive
                                                                  : agents->state,
                           .world = agents->world,
                           .prng = &agents->prng,
                           .agent = index - first,
                           .node = node};
}

static const sim_role *archive_role(const sim_agents *agents)
{
    return agents->world->swarm.history.disk_size ? &sim_role_chatter : &sim_role_archive;
}

static const sim_role *role_at(const sim_agents *agents, uint32_t index)
{
    if (is_of_people(agents, index)) return &sim_role_receiver;
    if (is_of_probes(agents, index)) return &sim_role_probes;
    return index < SIM_AGENTS ? agents->role : is_operator(agents, index) ? &sim_role_alarms : archive_role(agents);
}

static void wake_within(sim_agents *agents, uint32_t index, sk_ns time)
{
    sim_world_push(agents->world, agents->world->now + 1 + sk_prng_below(&agents->prng, time), SIM_WORLD_CLIENT, index,
                   1, ++agents->list[index].wake, NULL);
}

static const sim_role *role_of(const sim_swarm *swarm)
{
    if (swarm->site.on) return &sim_role_site;
    if (swarm->weights[SIM_WORKLOADS_SITE_ROOM]) return &sim_role_room;
    if (swarm->weights[SIM_WORKLOADS_READINGS]) return &sim_role_readings;
    if (swarm->weights[sim_workload_find("queue")]) return &sim_role_queue;
    if (swarm->weights[sim_workload_find("users")]) return &sim_role_users;
    if (swarm->weights[sim_workload_find("transfers")]) return &sim_role_transfers;
    if (swarm->weights[sim_workload_find("rivals")]) return &sim_role_rivals;
    if (swarm->weights[sim_workload_find("leases")]) return &sim_role_leases;
    if (swarm->weights[sim_workload_find("once")]) return &sim_role_once;
    if (swarm->weights[sim_workload_find("bounded")]) return &sim_role_bounded;
    if (swarm->weights[sim_workload_find("acks")]) return &sim_role_acks;
    if (swarm->weights[sim_workload_find("edges")]) return &sim_role_edges;
    if (swarm->weights[sim_workload_find("uplink")]) return &sim_role_uplink;
    if (swarm->weights[sim_workload_find(swarm->mergeable ? "merge-series" : "series")]) return &sim_role_series;
    if (swarm->weights[sim_workload_find("queries")]) return &sim_role_queries;
    if (swarm->weights[sim_workload_find("alarms")]) return &sim_role_rules;
    if (swarm->weights[sim_workload_find("feed")]) return &sim_role_feed;
    return swarm->weights[sim_workload_find(swarm->mergeable ? "merge-pubsub" : "pubsub")] ? &sim_role_pubsub : NULL;
}

sim_agents *sim_agents_open(sim_connections *connections, uint32_t client)
{
    const sim_role *role = role_of(&connections->world->swarm);
    if (!role) return NULL;
    sim_agents *agents = sk_alloc(sizeof *agents);
    *agents = (sim_agents){.connections = connections,
                           .world = connections->world,
                           .role = role,
                           .state = sk_alloc_zeroed(role->state_size),
                           .client = client,
                           .missing = "the agents are at work"};
    sk_prng_init(&agents->prng, ~agents->world->swarm.seed);
    if (agents->world->swarm.history.on && !agents->world->risk)
        agents->archive = sk_alloc_zeroed(archive_role(agents)->state_size);
    if (agents->world->swarm.site.has_operator) agents->alarms = sk_alloc_zeroed(sim_role_alarms.state_size);
    agents->count = SIM_AGENTS + (agents->archive ? SIM_ARCHIVISTS : 0);
    if (agents->world->swarm.site.has_people) agents->people = sk_alloc_zeroed(sim_role_receiver.state_size);
    agents->first_of_people = agents->count;
    if (agents->people) agents->count += SIM_PEOPLE;
    if (agents->world->swarm.site.has_probes) agents->probes = sk_alloc_zeroed(sim_role_probes.state_size);
    if (agents->probes) agents->of_probes = agents->count++;
    if (agents->alarms) agents->count++;
    for (uint32_t i = 0; i < agents->count; i++) wake_within(agents, i, SK_S);
    return agents;
}

void sim_agents_close(sim_agents *agents)
{
    if (agents) sk_free(agents->state);
    if (agents) sk_free(agents->archive);
    if (agents) sk_free(agents->alarms);
    if (agents) sk_free(agents->people);
    if (agents) sk_free(agents->probes);
    sk_free(agents);
}

static void hang_up(sim_agents *agents, agent *one)
{
    if (!one->connection) return;
    one->connection->client_open = false;
    sim_connection_send(agents->connections, one->connection, true, (sk_slice){0}, true, 100 * SK_US);
    one->connection = NULL;
    one->waiting = false;
}

void sim_agents_call_back(sim_agents *agents)
{
    agents->missing = "the agents are at work";
    for (uint32_t i = 0; i < agents->count; i++) {
        hang_up(agents, &agents->list[i]);
        wake_within(agents, i, SK_S / 2);
    }
}

static void ask(sim_agents *agents, uint32_t index)
{
    agent *one = &agents->list[index];
    bool fresh = !one->connection;
    sk_buffer bytes = {0};
    if (fresh) {
        sk_node_id to = (sk_node_id)sk_prng_between(&agents->prng, 1, agents->world->computer_count);
        if (!sim_computer_up(&agents->world->computers[to]) || agents->world->computers[to].identity.witness) return;
        one->connection = sim_connection_open(agents->connections, agents->client, to);
        one->connection->agent = index + 1;
        sk_buffer_append_text(&bytes, "CLIENT REPLY SKIP\r\nHELLO 3\r\n");
    }
    size_t before = bytes.size;
    sim_role_call call = call_of(agents, index, one->connection->to);
    call.fresh = fresh;
    role_at(agents, index)->ask(&call, &bytes);
    one->waiting = bytes.size > before;
    if (bytes.size)
        sim_connection_send(agents->connections, one->connection, true, sk_buffer_slice(&bytes), false, 100 * SK_US);
    sk_buffer_deinit(&bytes);
}

static const char *missing(sim_agents *agents, uint32_t index)
{
    sim_role_call call = call_of(agents, SIM_AGENTS, 0);
    const char *what = agents->archive ? archive_role(agents)->missing(&call) : NULL;
    call = call_of(agents, agents->count - 1, 0);
    if (!what && agents->alarms) what = sim_role_alarms.missing(&call);
    call = call_of(agents, agents->first_of_people, 0);
    if (!what && agents->people) what = sim_role_receiver.missing(&call);
    call = call_of(agents, agents->of_probes, 0);
    if (!what && agents->probes) what = sim_role_probes.missing(&call);
    if (index >= SIM_AGENTS) return what ? what : agents->missing;
    call = call_of(agents, index, 0);
    const char *own = agents->role->missing(&call);
    return own ? own : what;
}

// Once all is healed nobody gives up any more, so a client that is never woken makes the run stuck.
void sim_agents_wake(sim_agents *agents, const sim_event *event, bool founded)
{
    agent *one = &agents->list[event->a];
    if (event->c != one->wake) return;
    if (agents->world->healed && agents->missing) agents->missing = missing(agents, event->a);
    if (one->moves) hang_up(agents, one);
    one->moves = false;
    if (!agents->missing || (!agents->world->healed && sk_prng_chance(&agents->prng, 1, one->waiting ? 8 : 100)))
        hang_up(agents, one);
    if (!agents->missing) return;
    if (!one->waiting && founded && !agents->world->trials) ask(agents, event->a);
    wake_within(agents, event->a, sk_prng_chance(&agents->prng, 1, 3) ? 5 * SK_MS : 500 * SK_MS);
}

void sim_agents_output(sim_agents *agents, sim_connection *connection, sk_buffer *out)
{
    uint32_t index = connection->agent - 1;
    sim_role_call call = call_of(agents, index, connection->to);
    call.left = !connection->client_open;
    bool ignored;
    call.moves = call.left ? &ignored : &agents->list[index].moves;
    sk_buffer *replies = &connection->replies;
    sk_buffer_append_slice(replies, sk_buffer_slice(out));
    sk_buffer_consume(out, out->size);
    for (int whole = 1; whole && replies->size;) {
        sk_resp_value value;
        size_t used = 0;
        whole = sk_resp_value_parse(sk_buffer_slice(replies), &value, &used);
        if (whole < 0) {
            sim_world_fail(agents->world, SIM_VERDICT_WRONG, "agent %u got bytes that are no reply", call.agent);
            used = replies->size;
        } else if (!whole) {
            used = 0; // a long reply comes in parts
        } else if (agents->missing && role_at(agents, index)->hear(&call, &value) && !call.left) {
            agents->list[index].waiting = false;
            sk_ns pause = sk_prng_chance(&agents->prng, 2, 3) ? 2 * SK_MS : 300 * SK_MS;
            wake_within(agents, index, agents->role->eager && value.type != SK_RESP_FAILURE ? 100 * SK_US : pause);
        }
        sk_resp_value_deinit(&value);
        sk_buffer_consume(replies, used);
    }
}

void sim_agents_closed(sim_agents *agents, sim_connection *connection)
{
    agent *one = &agents->list[connection->agent - 1];
    one->connection = NULL;
    one->waiting = connection->client_open = false;
    sim_connection_let_go(connection);
}

void sim_agents_node_stopped(sim_agents *agents, sk_node_id id)
{
    if (!agents || !agents->role->node_stopped) return;
    sim_role_call call = call_of(agents, 0, id);
    agents->role->node_stopped(&call);
}

const char *sim_agents_missing(const sim_agents *agents)
{
    return agents ? agents->missing : NULL;
}
