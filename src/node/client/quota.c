// How processor time is divided among clients, in units of work (protocol/machine.h) and in rounds.
//
// A turn has two rounds: the inputs with the turn's own work, and the work on queued reads. In each round all clients
// together may use turn_work_max, and one client a quarter of that. A client that has used its quota waits for the next
// round, so a thousand costly requests delay only their sender. The last command may exceed the quota; each command has
// a bound of its own.
//
// Requests are read in the order in which the host offers them, so a bound on all of them needs a line to be fair. A
// client joins the line when it has used its quota, or finds the round's budget for input spent. Those who are called
// from the line have a second budget of the same size. So:
//
//   1. A round's input takes at most the two budgets, and one client's quota beyond each.
//   2. Newcomers cannot starve the line, and a client that asks little passes the line unless newcomers are many.
//   3. Those who were called together are all served before anybody else is called, in whatever order they come.
//
// MQTT's input has a budget of its own (site/broker/node/budget.h).
#include "node/client/client.h"

#include "base/assert.h"

enum {
    OF_ONE = 4,
    INPUT_BUDGET = 2,     // times turn_work_max
    UNITS_OF_CALL = 4,    // a turn calls as many clients as would use turn_work_max at this cost each
    PLACED_COST_MAX = 16, // units of a read that counts as cheap
};

void sk_quota_take(sk_client *client, uint64_t units)
{
    if (client->quota.round != client->all->round) client->quota.taken = 0;
    client->quota.round = client->all->round;
    client->quota.taken += units;
    client->all->round_work += units;
}

bool sk_quota_is_left(const sk_client *client)
{
    return client->quota.round != client->all->round ||
           client->quota.taken < client->env->config.turn_work_max / OF_ONE;
}

bool sk_quota_all_taken(const sk_clients *clients)
{
    return clients->round_work >= clients->env->config.turn_work_max;
}

void sk_quota_begin_round(sk_clients *clients)
{
    clients->round++;
    clients->round_work = clients->input_work[0] = clients->input_work[1] = 0;
}

// Those who were called in vain stand in front.
void sk_quota_join_line(sk_client *client)
{
    sk_list *line = &client->all->line;
    client->stalled = true;
    if (!sk_list_empty(&client->line)) return;
    if (client->called) sk_list_push_front(line, &client->line);
    else sk_list_push_back(line, &client->line);
}

uint64_t *sk_quota_admit_input(sk_client *client)
{
    uint64_t *spent = &client->all->input_work[client->called];
    if (!sk_list_empty(&client->line) || *spent >= INPUT_BUDGET * (uint64_t)client->env->config.turn_work_max) {
        sk_quota_join_line(client);
        return NULL;
    }
    client->called = false;
    return spent;
}

void sk_quota_call_line(sk_clients *clients)
{
    sk_list *line = &clients->line;
    bool again = !sk_list_empty(line) && SK_CONTAINER(line->next, sk_client, line)->called;
    for (size_t left = 1 + clients->env->config.turn_work_max / UNITS_OF_CALL; left && !sk_list_empty(line); left--) {
        sk_client *client = SK_CONTAINER(line->next, sk_client, line);
        if (client->called != again) return;
        sk_list_remove(&client->line);
        client->called = true;
        client->host->ops->client_resume(client->host, client->handle);
    }
}

bool sk_quota_may_run(const sk_client *client)
{
    return !client->queued_reads.count && !client->wait && sk_quota_is_left(client) &&
           !sk_quota_all_taken(client->all) && !sk_client_is_behind(client);
}

// Held replies do not count if they wait for one of these reads.
bool sk_quota_is_held_up(const sk_client *client)
{
    if (!sk_client_is_behind(client)) return false;
    for (size_t i = 0; i < client->queued_reads.count; i++) {
        const sk_task *read = sk_ring_at(&client->queued_reads, i);
        if (read->slot == client->slot_first) return client->out.size > SK_CLIENT_OUTPUT_SOFT_MAX;
    }
    return true;
}

void sk_quota_queue(const sk_task *read, uint32_t space)
{
    sk_client *client = read->client;
    SK_ASSERT(client->handle);
    sk_task *queued = sk_ring_push(&client->queued_reads);
    *queued = sk_task_copy(read);
    queued->space = space;
    if (sk_list_empty(&client->working)) sk_list_push_back(&client->all->working, &client->working);
}

bool sk_quota_next(sk_client *client, sk_task *out)
{
    if (!client->queued_reads.count) return false;
    *out = *(sk_task *)sk_ring_at(&client->queued_reads, 0);
    sk_ring_pop_front(&client->queued_reads, 1);
    return true;
}

void sk_client_learn_cost(sk_client *client, uint64_t units)
{
    if (units > PLACED_COST_MAX) client->placed_max = 1;
    else if (client->placed_max < client->env->config.client_pending_max) client->placed_max++;
}
