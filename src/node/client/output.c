// The end of a turn for clients, and the end of their connections.
#include "node/client/client.h"

#include <stdio.h>
#include "acl/indirect.h"
#include "base/assert.h"
#include "node/client/dialect.h"
#include "node/client/rights.h"

enum { UNITS_OF_WRITE = 32 }; // a system call, and the network stack behind it

static void drop_queued_reads(sk_client *client)
{
    sk_task read;
    // Counted beforehand, because completing the last slot frees the client.
    for (size_t left = client->queued_reads.count; left && sk_quota_next(client, &read); left--) {
        sk_client_complete(client, read.slot);
        sk_task_free(&read);
    }
}

// Requests that a space already has go on. The client's wait and queued reads end now.
void sk_client_gone(sk_client *client)
{
    client->handle = NULL;
    sk_place_leave(&client->all->places, &client->place);
    if (!sk_client_has_slots(client)) {
        sk_client_free(client);
        return;
    }
    sk_client_memory_forget(client);
    sk_list_remove(&client->blocked);
    sk_list_remove(&client->held_link);
    sk_list_remove(&client->line);
    sk_list_remove(&client->dirty);
    bool waits = client->wait, queued = client->queued_reads.count;
    uint64_t slot = waits ? client->wait->slot : 0;
    if (waits && client->wait->when != SK_WAIT_SLICES) sk_client_waited(client, slot);
    sk_wait_end(client);
    sk_list_remove(&client->working);
    sk_buffer_deinit(&client->out);
    client->reply_in = &client->out; // none is being made
    client->reply_from = 0;
    sk_buffer_deinit(&client->pushes);
    if (client->slots.count == 0) sk_client_free(client);
    // Completing the last slot frees the client.
    else if (waits) sk_client_complete(client, slot);
    if (queued) drop_queued_reads(client);
}

bool sk_client_block(sk_client *client, uint32_t space)
{
    client->blocked_by = space;
    if (!client->blocked_since) client->blocked_since = client->env->now;
    if (client->env->now - client->blocked_since >= client->env->config.request_timeout) return false;
    if (sk_list_empty(&client->blocked)) sk_list_push_back(&client->all->blocked, &client->blocked);
    return true;
}

void sk_client_unblock(sk_client *client)
{
    sk_list_remove(&client->blocked);
    client->resume = true;
    sk_client_touch(client);
}

void sk_client_hold(sk_client *client, sk_ns until)
{
    if (sk_list_empty(&client->held_link)) sk_list_push_back(&client->all->held, &client->held_link);
    client->all->held_until = sk_earlier(client->all->held_until, until);
}

void sk_clients_release(sk_clients *clients)
{
    clients->held_until = SK_NEVER;
    while (!sk_list_empty(&clients->held)) {
        sk_client *client = SK_CONTAINER(clients->held.next, sk_client, held_link);
        sk_list_remove(&client->held_link);
        client->resume = true;
        sk_client_touch(client);
    }
}

static void hang_up(sk_client *client)
{
    client->host->ops->client_close(client->host, client->handle, &client->out);
    client->out = (sk_buffer){0};
    sk_client_gone(client);
}

static size_t weight_of(const sk_client *client)
{
    return client->memory + (client->handle && client->dialect->shared ? client->dialect->shared(client) : 0);
}

static void evict(sk_client *client, const char *limit_name, size_t limit)
{
    sk_log(
        client->env->sink, SK_LOG_WARN,
        "msg=\"client closed: clients hold too much memory together, and it holds most\" client=%s bytes=%zu limit=%zu",
        client->address, weight_of(client), limit);
    client->all->shed++;
    bool hears = !client->out.size; // no use telling a client that does not read
    sk_buffer_deinit(&client->out);
    char why[200];
    snprintf(why, sizeof why,
             "clients of this node hold more than %s (%zu bytes) together, and this one holds most: "
             "send smaller requests, or fewer at once",
             limit_name, limit);
    if (hears) client->dialect->farewell(client, why);
    hang_up(client);
}

bool sk_clients_crowd(const sk_clients *clients)
{
    return clients->memory > clients->env->config.clients_memory_max;
}

// Frees empty output buffers on the way, so that nobody is closed for capacity that it does not use.
static sk_client *greatest(sk_clients *clients)
{
    sk_client *found = NULL;
    for (sk_list *at = clients->list.next; at != &clients->list; at = at->next) {
        sk_client *client = SK_CONTAINER(at, sk_client, link);
        if (!client->out.size && !client->draining) sk_buffer_deinit(&client->out);
        sk_client_memory_count(client);
        if (client->handle && (!found || weight_of(client) > weight_of(found))) found = client;
    }
    return found;
}

// A search for each of thousands would take seconds.
static void shed_from(sk_clients *clients, size_t weight)
{
    for (sk_list *at = clients->list.next; at != &clients->list && sk_clients_crowd(clients);) {
        sk_client *client = SK_CONTAINER(at, sk_client, link);
        at = at->next;
        if (!client->handle || weight_of(client) < weight) continue;
        evict(client, "clients-memory-max", clients->env->config.clients_memory_max);
    }
}

// Closing a small connection gains nothing, and MQTT is the site's own work.
static bool is_large_program(const sk_client *client)
{
    enum { LARGE = 32 * 1024 };
    return client->handle && client->memory >= LARGE && sk_client_has_slots(client) &&
           sk_acl_is_program(sk_client_user(client));
}

void sk_clients_shed_programs(sk_clients *clients, size_t kept)
{
    for (bool is_counted = false; clients->memory > kept; is_counted = true) {
        size_t sum = 0, most = 0;
        for (sk_list *at = clients->list.next; at != &clients->list; at = at->next) {
            const sk_client *client = SK_CONTAINER(at, sk_client, link);
            if (!is_large_program(client)) continue;
            sum += client->memory;
            if (client->memory > most) most = client->memory;
        }
        if (sum <= kept) return;
        if (!is_counted) (void)greatest(clients);
        for (sk_list *at = clients->list.next; is_counted && at != &clients->list && sum > kept;) {
            sk_client *client = SK_CONTAINER(at, sk_client, link);
            at = at->next;
            if (client->memory < most - most / 4 || !is_large_program(client)) continue;
            sum -= client->memory;
            evict(client, "its memory has room for", kept);
        }
    }
}

void sk_clients_shed(sk_clients *clients)
{
    while (sk_clients_crowd(clients)) {
        sk_client *client = greatest(clients);
        if (!client || !sk_clients_crowd(clients)) return; // the recount found enough
        size_t weight = weight_of(client);
        evict(client, "clients-memory-max", clients->env->config.clients_memory_max);
        shed_from(clients, weight - weight / 4);
    }
}

static void flush(sk_client *client)
{
    bool has_slots = sk_client_has_slots(client);
    bool flooded = has_slots && client->flooded;
    if (client->out.size > (has_slots ? client->unhurried : 0) && !client->draining && !flooded) {
        if (has_slots) client->unhurried = 0;
        client->host->ops->client_output(client->host, client->handle, &client->out);
        client->draining = client->out.size > 0;
        if (!client->draining) sk_buffer_reset(&client->out, SK_CLIENT_OUTPUT_KEPT);
    }
    if (flooded || client->out.size > client->env->config.client_output_max) {
        sk_log(client->env->sink, SK_LOG_WARN,
               "msg=\"client closed: it does not read its replies\" client=%s bytes=%zu limit=%zu", client->address,
               client->out.size + (has_slots ? client->held : 0), client->env->config.client_output_max);
        sk_buffer_deinit(&client->out);
        hang_up(client);
        return;
    }
    // CLIENT KILL does not wait for a blocked command.
    if (client->closing && (!has_slots || !client->slots.count || client->wait)) {
        hang_up(client);
        return;
    }
    if (client->stalled && !client->draining) sk_client_reconsider(client);
    if (client->resume) {
        client->resume = false;
        client->host->ops->client_resume(client->host, client->handle);
    }
}

void sk_clients_flush(sk_clients *clients)
{
    if (clients->held_until <= clients->env->now) sk_clients_release(clients);
    size_t slice = 1 + clients->env->config.turn_work_max / UNITS_OF_WRITE;
    for (; slice && !sk_list_empty(&clients->later); slice--)
        sk_client_touch(SK_CONTAINER(clients->later.next, sk_client, dirty));
    while (!sk_list_empty(&clients->dirty)) {
        sk_client *client = SK_CONTAINER(clients->dirty.next, sk_client, dirty);
        flush(client);
        // If flush closed the client, it is freed and off the list.
        if (!sk_list_empty(&clients->dirty) && clients->dirty.next == &client->dirty) sk_list_remove(&client->dirty);
    }
    sk_quota_call_line(clients);
}

void sk_client_drained(sk_client *client)
{
    SK_ASSERT(client->handle && client->out.size == 0);
    client->draining = false;
    if (client->dialect->mostly_silent && client->out.capacity <= SK_CLIENT_OUTPUT_SMALL)
        sk_buffer_deinit(&client->out);
    sk_buffer_reset(&client->out, SK_CLIENT_OUTPUT_KEPT);
    sk_client_memory_count(client);
    if (client->stalled || client->closing) sk_client_touch(client);
}

sk_ns sk_clients_deadline(const sk_clients *clients)
{
    if (!sk_list_empty(&clients->later) || !sk_list_empty(&clients->line)) return 0;
    sk_ns at = sk_earlier(clients->idle_until, clients->held_until);
    for (const sk_list *link = clients->working.next; link != &clients->working; link = link->next) {
        const sk_client *client = SK_CONTAINER(link, sk_client, working);
        // Its queued reads go on when it has read its replies.
        if (!client->wait && (client->draining || sk_quota_is_held_up(client))) continue;
        sk_ns wanted = client->wait ? client->wait->deadline : 0;
        if (wanted < at) at = wanted;
    }
    for (const sk_list *link = clients->blocked.next; link != &clients->blocked; link = link->next) {
        const sk_client *client = SK_CONTAINER(link, sk_client, blocked);
        sk_ns answer_at = client->blocked_since + clients->env->config.request_timeout;
        if (answer_at < at) at = answer_at;
    }
    return at;
}
