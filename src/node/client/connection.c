// Opening and freeing clients, and counting the memory that they hold.
#include "node/client/client.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "data/mergeable.h"
#include "node/client/dialect.h"
#include "node/client/interest.h"

enum { PLACED_AT_FIRST = 16 }; // see sk_client.placed_max

void sk_clients_init(sk_clients *clients, sk_env *env, sk_users *users)
{
    *clients = (sk_clients){.env = env, .users = users, .next_id = 1, .idle_until = SK_NEVER, .held_until = SK_NEVER};
    sk_list_init(&clients->list);
    sk_list_init(&clients->dirty);
    sk_list_init(&clients->later);
    sk_list_init(&clients->working);
    sk_list_init(&clients->idle);
    sk_list_init(&clients->blocked);
    sk_list_init(&clients->held);
    sk_list_init(&clients->line);
    sk_list_init(&clients->monitors);
    sk_places_init(&clients->places, env->config.clients_max);
    sk_interests_init(&clients->interests, env->config.seed);
    sk_statistics_init(&clients->statistics, env->now);
    sk_slow_log_init(&clients->slow_log);
}

void sk_clients_deinit(sk_clients *clients)
{
    while (!sk_list_empty(&clients->list)) sk_client_free(SK_CONTAINER(clients->list.next, sk_client, link));
    sk_interests_deinit(&clients->interests);
    sk_statistics_deinit(&clients->statistics);
    sk_latency_events_deinit(&clients->latency);
    sk_slow_log_deinit(&clients->slow_log);
    sk_buffer_deinit(&clients->silent);
}

void sk_clients_speak(sk_clients *clients, const sk_dialect *dialect, void *room)
{
    size_t i = 0;
    while (i < SK_DIALECTS_MAX && clients->spoken[i].dialect) i++;
    SK_ASSERT(i < SK_DIALECTS_MAX);
    clients->spoken[i].dialect = dialect;
    clients->spoken[i].room = room;
}

static void *room_of(const sk_clients *clients, const sk_dialect *dialect)
{
    for (size_t i = 0; i < SK_DIALECTS_MAX; i++) {
        if (clients->spoken[i].dialect == dialect) return clients->spoken[i].room;
    }
    return NULL;
}

static void init_slots(sk_client *client)
{
    client->resp = 2;
    client->slot_first = 1;
    client->placed_max = PLACED_AT_FIRST;
    sk_ring_init(&client->slots, sizeof(sk_reply_slot));
    sk_list_init(&client->working);
    sk_list_init(&client->blocked);
    sk_list_init(&client->held_link);
    sk_list_init(&client->line);
    sk_list_init(&client->monitor);
    sk_ring_init(&client->queued_reads, sizeof(sk_task));
}

static sk_client *open_client(sk_clients *clients, const sk_dialect *dialect, void *handle, const char *address)
{
    size_t address_size = strnlen(address, SK_ADDRESS_SIZE_MAX - 1);
    sk_client *client = sk_alloc_zeroed(dialect->slotless ? offsetof(sk_client, address) + address_size + 1
                                                          : sizeof *client + dialect->state_size);
    client->dialect = dialect;
    client->env = clients->env;
    client->all = clients;
    client->host = clients->env->host;
    client->handle = handle;
    client->id = clients->next_id++;
    memcpy(client->address, address, address_size);
    client->opened = client->active = clients->env->now;
    client->caller.user = SK_USER_ANONYMOUS;
    sk_list_init(&client->dirty);
    if (sk_client_has_slots(client)) init_slots(client);
    sk_list_push_back(&clients->list, &client->link);
    clients->count++;
    clients->connections++;
    dialect->open(client, room_of(clients, dialect));
    sk_client_memory_count(client);
    return client;
}

sk_client *sk_client_open(sk_clients *clients, const sk_dialect *dialect, void *handle, const char *address)
{
    uint32_t most = clients->env->config.clients_max;
    bool must_log_in = clients->users->known && !sk_user_by_id(&clients->users->table, SK_USER_ANONYMOUS);
    if (dialect->slotless || must_log_in) most += sk_connections_beyond(most); // see spare.h
    if (clients->count - clients->extra_count >= most || clients->env->stopping) {
        clients->rejected++;
        return NULL;
    }
    return open_client(clients, dialect, handle, address);
}

sk_client *sk_client_open_extra(sk_clients *clients, const sk_dialect *dialect, void *handle, const char *address)
{
    if (clients->env->stopping) return NULL;
    sk_client *client = open_client(clients, dialect, handle, address);
    client->needs_no_place = true;
    clients->extra_count++;
    return client;
}

sk_client *sk_clients_find(sk_clients *clients, uint64_t id)
{
    for (sk_list *at = clients->list.next; at != &clients->list; at = at->next) {
        sk_client *client = SK_CONTAINER(at, sk_client, link);
        if (client->id == id && sk_client_has_slots(client) && client->handle && !client->closing) return client;
    }
    return NULL;
}

const sk_client_names *sk_client_names_of(const sk_client *client)
{
    static const sk_client_names none;
    return client->names ? client->names : &none;
}

sk_client_names *sk_client_names_own(sk_client *client)
{
    if (!client->names) client->names = sk_alloc_zeroed(sizeof *client->names);
    return client->names;
}

static void deinit_slots(sk_client *client)
{
    sk_wait_end(client);
    for (int kind = 0; kind < SK_GATES; kind++) sk_client_set_gate(client, (enum sk_gate_kind)kind, NULL);
    for (size_t i = 0; i < client->slots.count; i++) {
        sk_reply_slot *slot = sk_ring_at(&client->slots, i);
        sk_buffer_deinit(&slot->reply);
        sk_buffer_deinit(&slot->key_prefix);
        sk_free(slot->audited);
    }
    sk_ring_deinit(&client->slots);
    for (size_t i = 0; i < client->queued_reads.count; i++) sk_task_free(sk_ring_at(&client->queued_reads, i));
    sk_ring_deinit(&client->queued_reads);
    sk_buffer_deinit(&client->pushes);
    sk_buffer_deinit(&client->audited);
    sk_free(client->names);
    sk_list_remove(&client->monitor);
    sk_list_remove(&client->working);
    sk_list_remove(&client->blocked);
    sk_list_remove(&client->held_link);
    sk_list_remove(&client->line);
}

void sk_client_free(sk_client *client)
{
    if (client->all->tracer) sk_tracer_forget(client->all->tracer, client->id);
    client->dialect->close(client);
    sk_place_leave(&client->all->places, &client->place);
    sk_client_memory_forget(client);
    if (sk_client_has_slots(client)) deinit_slots(client);
    sk_buffer_deinit(&client->out);
    sk_free(client->certified);
    sk_list_remove(&client->link);
    sk_list_remove(&client->dirty);
    client->all->count--;
    client->all->extra_count -= client->needs_no_place;
    sk_free(client);
}

void sk_client_touch(sk_client *client)
{
    if (client->flushed_later) sk_list_remove(&client->dirty);
    client->flushed_later = false;
    if (client->handle && sk_list_empty(&client->dirty)) sk_list_push_back(&client->all->dirty, &client->dirty);
}

void sk_client_touch_later(sk_client *client)
{
    if (!client->handle || !sk_list_empty(&client->dirty)) return;
    client->flushed_later = true;
    sk_list_push_back(&client->all->later, &client->dirty);
}

void sk_client_close(sk_client *client)
{
    client->closing = true;
    sk_client_touch(client);
}

bool sk_client_close_if_overtaking(sk_client *client)
{
    if (client->left_write) sk_client_close(client);
    return client->left_write;
}

void sk_client_set_gate(sk_client *client, enum sk_gate_kind kind, sk_gate *gate)
{
    sk_gate *before = client->gates[kind];
    client->gates[kind] = gate;
    if (before) before->ops->close(before);
}

void sk_wait_end(sk_client *client)
{
    sk_wait *wait = client->wait;
    if (!wait) return;
    client->wait = NULL;
    sk_list_remove(&client->working);
    sk_interests_drop(&client->all->interests, &wait->interests);
    wait->ops->close(wait);
}

// ---- Memory: unfinished or waiting requests, and unread replies ----

// OF_EACH: the fixed cost of a connection. An input buffer above LARGE may have twice the capacity that it uses.
enum { OF_EACH = 2048, LARGE = 64 * 1024 };

static size_t held_by(const sk_client *client)
{
    size_t input = client->input_left > LARGE ? 2 * client->input_left : client->input_left;
    size_t common = OF_EACH + client->out.capacity + input + client->dialect->memory(client);
    if (!sk_client_has_slots(client)) return common;
    size_t gates = 0;
    for (size_t i = 0; i < SK_GATES; i++) gates += client->gates[i] ? client->gates[i]->memory : 0;
    size_t wait = client->wait ? client->wait->memory : 0;
    return common + gates + wait + client->pushes.capacity + client->held;
}

void sk_client_memory_count(sk_client *client)
{
    if (!client->handle) return;
    size_t now = held_by(client);
    client->all->memory += now - client->memory;
    client->memory = now;
}

void sk_client_memory_forget(sk_client *client)
{
    client->all->memory -= client->memory;
    client->memory = 0;
}
