#include "sim/clients/greedy.h"

#include <inttypes.h>
#include "sim/world/computer.h"

enum {
    VALUE_SIZE = 6000,
    READS_MAX = 120,        // requests in one go
    VALUES_MAX = 300,       // that each of them reads
    VALUES_TOO_MANY = 1500, // for one reply: it would be larger than the memory of all clients
    CONNECTIONS_MAX = 40,
    BEGUN_MAX = 60000, // bytes of a request that is never finished
};

static void write_bytes(sk_buffer *out, size_t size)
{
    memset(sk_buffer_reserve(out, size + 2), 'x', size);
    out->size += size;
}

static void write_reads(sk_buffer *out, sk_prng *prng)
{
    uint64_t reads = sk_prng_between(prng, 1, READS_MAX);
    uint64_t values = sk_prng_chance(prng, 1, 3) ? 1 : sk_prng_between(prng, 2, VALUES_MAX);
    if (sk_prng_chance(prng, 1, 8)) {
        reads = 1;
        values = VALUES_TOO_MANY;
    }
    sk_buffer_printf(out, "*3\r\n$3\r\nSET\r\n$2\r\ngv\r\n$%d\r\n", VALUE_SIZE);
    write_bytes(out, VALUE_SIZE);
    sk_buffer_append_text(out, "\r\n");
    for (uint64_t i = 0; i < reads; i++) {
        sk_buffer_append_text(out, "MGET");
        for (uint64_t v = 0; v < values; v++) sk_buffer_append_text(out, " gv");
        sk_buffer_append_text(out, "\r\n");
    }
}

static void write_beginning(sk_buffer *out, sk_prng *prng)
{
    sk_buffer_append_text(out, "*3\r\n$3\r\nSET\r\n$2\r\ngu\r\n$1000000\r\n");
    write_bytes(out, (size_t)sk_prng_below(prng, BEGUN_MAX));
}

static void come(sim_connections *connections, uint32_t client, sk_node_id to, sk_slice bytes, bool deaf)
{
    sim_connection *made = sim_connection_open(connections, client, to);
    made->greedy = true;
    made->deaf = deaf;
    sim_connection_send(connections, made, true, bytes, false, 100 * SK_US);
}

void sim_greedy_check(sim_connections *connections, const sim_computer *computer)
{
    enum { UNIT = 1024, BEGUN = 2 * 1024 * 1024 };
    // A turn has two rounds, and the last reply of each may exceed its quota (node/client/quota.c).
    size_t held = 0, made = 2 * (connections->world->swarm.turn_work_max * UNIT + BEGUN);
    sk_list *buffered = &connections->buffered[computer->id];
    for (sk_list *at = buffered->next, *next; at != buffered; at = next) {
        next = at->next;
        const sim_connection *connection = SK_CONTAINER(at, sim_connection, buffered);
        if (connection->refused || (!connection->input.size && !connection->waiting)) sk_list_remove(at);
        if (!connection->node_open) continue;
        held += connection->input.size + (connection->waiting ? connection->waiting->size : 0);
    }
    if (held > SIM_GREEDY_MEMORY_MAX + made)
        sim_world_fail(connections->world, SIM_VERDICT_WRONG, "clients hold %zu bytes of node %" PRIu32 "'s memory",
                       held, computer->id);
}

void sim_greedy_act(sim_connections *connections, uint32_t client, sk_prng *prng)
{
    sim_world *world = connections->world;
    const bool *on = world->swarm.fault;
    bool costly = on[SIM_FAULT_CLIENT_COSTLY], unread = on[SIM_FAULT_CLIENT_UNREAD],
         unfinished = on[SIM_FAULT_CLIENT_UNFINISHED];
    if (!(costly || unread || unfinished) || !sk_prng_chance(prng, 1, 100)) return;
    sk_node_id to = (sk_node_id)sk_prng_between(prng, 1, world->computer_count);
    if (!sim_computer_up(&world->computers[to])) return;
    sk_buffer bytes = {0};
    if (unfinished && (!(costly || unread) || sk_prng_chance(prng, 1, 2))) {
        sim_world_count(world, SIM_FAULT_CLIENT_UNFINISHED);
        write_beginning(&bytes, prng);
        for (uint64_t left = sk_prng_between(prng, 1, CONNECTIONS_MAX); left; left--)
            come(connections, client, to, sk_buffer_slice(&bytes), false);
    } else if (costly || unread) {
        bool deaf = unread && (!costly || sk_prng_chance(prng, 1, 2));
        sim_world_count(world, deaf ? SIM_FAULT_CLIENT_UNREAD : SIM_FAULT_CLIENT_COSTLY);
        write_reads(&bytes, prng);
        come(connections, client, to, sk_buffer_slice(&bytes), deaf);
    }
    sk_buffer_deinit(&bytes);
}

void sim_greedy_closed(sim_connection *connection)
{
    connection->client_open = false;
    sim_connection_let_go(connection);
}

void sim_greedy_leave(sim_connections *connections)
{
    for (sk_list *at = connections->all.next, *next; at != &connections->all; at = next) {
        next = at->next;
        sim_connection *connection = SK_CONTAINER(at, sim_connection, link);
        if (!connection->greedy || !connection->client_open) continue;
        connection->client_open = false;
        sim_connection_send(connections, connection, true, (sk_slice){0}, true, 100 * SK_US);
    }
}

void sim_greedy_output(sim_connection *connection, sk_buffer *out)
{
    if (connection->deaf) connection->waiting = out;
    else sk_buffer_consume(out, out->size);
    sim_connection_note_buffered(connection);
}
