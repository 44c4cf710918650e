#include "node/client/client_memory.h"

#include "node/state.h"

// bytes that every connection needs; buffers above that may be twice as large as what is in them
enum { OF_EACH = 2048, LARGE = 64 * 1024 };

static size_t held_by(const sk_client *client)
{
    size_t input = client->input_left > LARGE ? 2 * client->input_left : client->input_left;
    size_t arguments = client->parser.argv_capacity * (sizeof *client->parser.argv + sizeof *client->parser.offsets);
    size_t gates = 0;
    for (size_t i = 0; i < SK_GATES; i++) gates += client->gates[i] ? client->gates[i]->memory : 0;
    return OF_EACH + gates + client->out.capacity + client->pushes.capacity + client->held + input + arguments;
}

void sk_client_memory_count(sk_client *client)
{
    if (!client->handle) return;
    size_t now = held_by(client);
    client->node->clients_memory += now - client->memory;
    client->memory = now;
}

void sk_client_memory_forget(sk_client *client)
{
    client->node->clients_memory -= client->memory;
    client->memory = 0;
}

bool sk_node_clients_crowd(const sk_node *node)
{
    return node->clients_memory > node->config.clients_memory_max;
}

static sk_client *greatest(sk_node *node)
{
    sk_client *found = NULL;
    for (sk_list *at = node->clients.next; at != &node->clients; at = at->next) {
        sk_client *client = SK_CONTAINER(at, sk_client, link);
        sk_client_memory_count(client);
        if (!found || client->memory > found->memory) found = client;
    }
    return found;
}

void sk_client_memory_shed(sk_node *node)
{
    while (sk_node_clients_crowd(node)) {
        sk_client *client = greatest(node);
        if (!sk_node_clients_crowd(node)) return; // some had read what they were given
        node->shed++;
        sk_client_evict(client);
    }
}
