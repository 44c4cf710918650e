#include "node/client/share.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "node/router/route.h"
#include "node/state.h"

enum { OF_ONE = 4 };

static const char loading[] = "-LOADING this node is taking over the state of another: try again\r\n";

void sk_share_init(sk_share *share)
{
    *share = (sk_share){0};
    sk_ring_init(&share->queue, sizeof(sk_share_read));
}

static sk_share_read *read_at(const sk_share *share, size_t index)
{
    return sk_ring_at(&share->queue, index);
}

void sk_share_deinit(sk_share *share)
{
    for (size_t i = 0; i < share->queue.count; i++) sk_free(read_at(share, i)->command);
    sk_ring_deinit(&share->queue);
}

// ---- Shares ----

void sk_share_take(sk_client *client, uint64_t units)
{
    sk_node *node = client->node;
    if (client->share.round != node->round) client->share.taken = 0;
    client->share.round = node->round;
    client->share.taken += units;
    node->round_work += units;
}

bool sk_share_is_left(const sk_client *client)
{
    const sk_node *node = client->node;
    return client->share.round != node->round || client->share.taken < node->config.turn_work_max / OF_ONE;
}

static bool all_taken(const sk_node *node)
{
    return node->round_work >= node->config.turn_work_max;
}

static void begin_round(sk_node *node)
{
    node->round++;
    node->round_work = 0;
}

bool sk_share_may_run(const sk_client *client)
{
    return !client->share.queue.count && !client->wait && sk_share_is_left(client) && !all_taken(client->node) &&
           !sk_client_is_behind(client);
}

// ---- What waits ----

void sk_share_queue(sk_client *client, const sk_share_read *read, sk_slice command)
{
    SK_ASSERT(client->handle);
    sk_share_read *kept = sk_ring_push(&client->share.queue);
    *kept = *read;
    kept->command = sk_alloc(command.size);
    kept->size = command.size;
    memcpy(kept->command, command.data, command.size);
    if (sk_list_empty(&client->working)) sk_list_push_back(&client->node->working, &client->working);
}

void sk_share_drop(sk_client *client)
{
    sk_share share = client->share;
    sk_share_init(&client->share);
    // the last may free the client
    for (size_t i = 0; i < share.queue.count; i++) sk_client_complete(client, read_at(&share, i)->slot);
    sk_share_deinit(&share);
}

void sk_share_leave(sk_space *space)
{
    const sk_node *node = space->node;
    for (sk_list *at = node->clients.next; at != &node->clients; at = at->next) {
        sk_client *client = SK_CONTAINER(at, sk_client, link);
        if (!client->share.queue.count || client->space != space->id) continue;
        sk_share share = client->share;
        sk_share_init(&client->share);
        for (size_t i = 0; i < share.queue.count; i++) {
            const sk_share_read *one = read_at(&share, i);
            sk_route_leave(space, client, one->slot, one->resp, false, sk_slice_make(one->command, one->size),
                           one->deadline);
        }
        sk_share_deinit(&share);
    }
}

// ---- Rounds ----

static void run_next(sk_client *client)
{
    sk_share_read one = *read_at(&client->share, 0);
    sk_ring_pop_front(&client->share.queue, 1);
    sk_space *space = sk_node_space(client->node, client->space);
    SK_ASSERT(space && !space->closing); // else it has left
    if (space->status.loading) sk_client_answer(client, one.slot, sk_slice_text(loading));
    else
        sk_reads_run_now(space, client, one.slot, one.resp, one.routing, sk_slice_make(one.command, one.size),
                         one.deadline);
    sk_free(one.command);
}

// True: there is more, for the next round.
static bool work_for(sk_client *client)
{
    while (client->wait || client->share.queue.count) {
        // Until it has read its replies. Those of this turn have not been given to it yet.
        if (client->wait ? client->draining : sk_client_is_behind(client)) return !client->draining;
        if (!sk_share_is_left(client) || all_taken(client->node)) return true;
        if (client->wait) sk_wait_poll(client);
        else run_next(client);
    }
    return false;
}

static void move_all(sk_list *from, sk_list *to)
{
    while (!sk_list_empty(from)) {
        sk_list *first = from->next;
        sk_list_remove(first);
        sk_list_push_back(to, first);
    }
}

bool sk_share_work(sk_node *node)
{
    bool more = false;
    sk_list asked, rest, served;
    sk_list_init(&asked);
    sk_list_init(&rest);
    sk_list_init(&served);
    begin_round(node);
    sk_waits_due(node);
    move_all(&node->working, &asked);
    while (!sk_list_empty(&asked)) {
        sk_client *client = SK_CONTAINER(asked.next, sk_client, working);
        sk_list_remove(&client->working);
        bool late = all_taken(node);
        if (client->wait && client->wait->when != SK_WAIT_SLICES) sk_wait_poll(client);
        else more |= work_for(client);
        if (!sk_list_empty(&client->working)) continue; // it was told meanwhile
        if (client->wait && client->wait->when == SK_WAIT_TOLD) {
            sk_list_push_back(&node->idle, &client->working);
            if (client->wait->deadline < node->idle_until) node->idle_until = client->wait->deadline;
        } else if (client->wait || client->share.queue.count) {
            sk_list_push_back(late ? &rest : &served, &client->working);
        }
    }
    more |= !sk_list_empty(&node->working);
    // Who came too late in this round is first in the next.
    move_all(&rest, &node->working);
    move_all(&served, &node->working);
    begin_round(node);
    return more;
}
