#include "node/client/wait.h"

#include "base/assert.h"

void sk_wait_init(sk_wait *wait, const sk_wait_ops *ops, enum sk_wait_when when, sk_ns deadline)
{
    wait->ops = ops;
    wait->when = when;
    wait->deadline = deadline;
    sk_list_init(&wait->interests);
}

void sk_wait_begin(sk_wait *wait, sk_client *client, uint64_t slot)
{
    SK_ASSERT(!client->wait);
    wait->client = client;
    wait->slot = slot;
    client->wait = wait;
    client->writing = false;
    if (client->handle) {
        sk_wait_look(wait);
    } else { // the connection has gone
        sk_wait_end(client);
        sk_client_complete(client, slot);
    }
}

void sk_wait_look(sk_wait *wait)
{
    sk_client *client = wait->client;
    sk_list_remove(&client->working);
    sk_list_push_back(&client->all->working, &client->working);
}

void sk_waits_told(const sk_interests *interests, const sk_topic *topic)
{
    for (sk_interest *one = NULL; (one = sk_interests_next(interests, topic, one));) {
        if (one->wait && one->wait->client) sk_wait_look(one->wait);
    }
}

void sk_wait_poll(sk_client *client)
{
    sk_wait *wait = client->wait;
    uint64_t slot = wait->slot;
    sk_reply reply = {.out = sk_client_reply_at(client, slot), .resp = client->resp};
    size_t size = reply.out->size;
    bool late = wait->deadline <= client->env->now;
    enum sk_wait_result result = wait->ops->poll(wait, &reply, late);
    wait->replied |= reply.out->size > size;
    if (result == SK_WAIT_ON) {
        SK_ASSERT(wait->when == SK_WAIT_SLICES || (wait->deadline > client->env->now && !wait->replied));
        client->writing &= wait->replied;
        client->all->statistics.total.output_bytes += reply.out->size - size;
        if (wait->when == SK_WAIT_SLICES) sk_client_touch(client);
        if (wait->memory) sk_client_memory_count(client);
        return;
    }
    if (wait->when != SK_WAIT_SLICES) sk_client_waited(client, slot);
    sk_wait_end(client);
    if (result == SK_WAIT_DONE) sk_client_complete(client, slot);
    else client->writing = false;
}

// ---- Deadlines of idle waits ----

void sk_waits_due(sk_clients *clients)
{
    if (clients->env->now < clients->idle_until) return;
    clients->idle_until = SK_NEVER;
    sk_list *at = clients->idle.next;
    while (at != &clients->idle) {
        sk_wait *wait = SK_CONTAINER(at, sk_client, working)->wait;
        at = at->next;
        if (wait->deadline <= clients->env->now) sk_wait_look(wait);
        else if (wait->deadline < clients->idle_until) clients->idle_until = wait->deadline;
    }
}

// ---- Pushes ----

void sk_client_push(sk_client *client, sk_slice message)
{
    if (!client->handle || client->flooded) return;
    sk_client_touch(client);
    client->flooded =
        client->out.size + client->held + client->pushes.size + message.size > client->env->config.client_output_max;
    if (client->flooded) return;
    sk_buffer_append_slice(client->writing ? &client->pushes : &client->out, message);
    sk_client_memory_count(client);
}
