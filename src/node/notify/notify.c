#include "node/notify/notify.h"

// A worker is not blocked while it works, so a node goes on asking for news of commits for a while.
static const sk_ns eager_time = 10 * SK_S;

void sk_notifier_init(sk_notifier *notifier, sk_router *router, sk_engines *engines)
{
    *notifier = (sk_notifier){.router = router, .engines = engines};
    sk_adverts_init(&notifier->adverts, engines->members);
    sk_subscribers_init(&notifier->subscribers, router->clients, &notifier->adverts);
    sk_waiters_init(&notifier->waiters, router, &notifier->adverts);
    sk_trackers_init(&notifier->trackers, router->clients, router->spaces);
    router->spaces->listeners = &router->clients->interests.count;
    router->spaces->audience = &notifier->subscribers.audience;
}

void sk_notifier_deinit(sk_notifier *notifier)
{
    sk_trackers_deinit(&notifier->trackers);
    sk_waiters_deinit(&notifier->waiters);
    sk_subscribers_deinit(&notifier->subscribers);
    sk_adverts_deinit(&notifier->adverts);
}

// ---- Requests ----

static sk_notice message_of(const sk_request *publish)
{
    bool shard = publish->command->name[0] == 's';
    return (sk_notice){.kind = shard ? SK_NOTICE_SHARD_MESSAGE : SK_NOTICE_MESSAGE,
                       .name = publish->argv[1],
                       .text = publish->argv[2]};
}

uint64_t sk_notifier_receivers(sk_notifier *notifier, const sk_request *publish)
{
    sk_notice message = message_of(publish);
    return sk_subscribers_reached(&notifier->subscribers, &message);
}

// Behind unanswered writes of its connection a message goes through the log with them, which keeps their order.
static bool publish(sk_notifier *notifier, sk_client *client, sk_space *space, const sk_request *request)
{
    sk_broadcast *broadcast = &sk_engine_of(space)->pending.broadcast;
    sk_notice message = message_of(request);
    uint64_t slot = client->slot_first + client->slots.count;
    bool may_follow = sk_client_idle(client) || (client->space == SK_SPACE_SYSTEM && client->publishing == space->id);
    bool direct = may_follow && sk_broadcast_is_ready(broadcast, &message);
    if (direct) {
        client->space = SK_SPACE_SYSTEM; // no data request goes there, so they all wait
        client->publishing = space->id;
        client->last_command = request->command;
        sk_client_open_slot(client, request->command);
    } else if (!sk_keyspace_of(space->machine) || !sk_router_admit(notifier->router, client, request)) {
        return false;
    }
    uint64_t steps = notifier->subscribers.audience.steps;
    if (slot >= client->slot_first)
        sk_client_slot(client, slot)->receivers = (uint32_t)sk_notifier_receivers(notifier, request);
    sk_quota_take(client, (notifier->subscribers.audience.steps - steps) / SK_AUDIENCE_STEPS_OF_UNIT);
    if (direct) sk_broadcast_publish(broadcast, client, slot, &message);
    return true;
}

// Its space is about to open here. False: it has waited for request-timeout.
static bool awaits_space(sk_client *client)
{
    if (!client->blocked_since) client->blocked_since = client->env->now;
    sk_ns end = client->blocked_since + client->env->config.request_timeout;
    if (client->env->now < end) sk_client_hold(client, end);
    return client->env->now < end;
}

bool sk_notifier_admit(sk_notifier *notifier, sk_client *client, const sk_request *request)
{
    const sk_command *command = request->command;
    sk_blocking blocking;
    bool blocks = (command->flags & SK_COMMAND_BLOCKING) && sk_blocking_parse(request, &blocking);
    if (!blocks && !(command->flags & SK_COMMAND_PUBLISH)) return sk_router_admit(notifier->router, client, request);
    sk_buffer *refusal = &client->env->scratch;
    sk_buffer_clear(refusal);
    sk_route route;
    enum sk_route_result result = sk_route_find(notifier->router, client, command, request->argc, request->argv, &route,
                                                &(sk_reply){.out = refusal, .resp = client->resp});
    if (blocks && result == SK_ROUTE_WAIT && awaits_space(client)) return false;
    if (blocks) client->blocked_since = 0;
    if (result == SK_ROUTE_WAIT) sk_buffer_append_text(refusal, SK_REPLY_SPACES_CHANGING);
    if (result != SK_ROUTE_GO) return sk_client_refuse(client, command, refusal);
    if (!blocks) return publish(notifier, client, route.space, request);
    if (!sk_keyspace_of(route.space->machine))
        return sk_router_admit(notifier->router, client, request); // is refused there
    if (route.space->status.remote) {
        sk_buffer_printf(refusal,
                         "-ERR this node has no copy of space '%s': send blocking commands to a node that has one\r\n",
                         route.space->name);
        return sk_client_refuse(client, command, refusal);
    }
    if (!sk_client_idle(client)) return false;
    client->last_command = command;
    sk_waiters_add(&notifier->waiters, client, route.space,
                   &(sk_request){.command = command, .argc = request->argc, .argv = route.argv}, &blocking);
    return true;
}

// ---- Peers and turns ----

void sk_notifier_receive(sk_notifier *notifier, const sk_peer *peer, sk_slice adverts)
{
    sk_reader frame = sk_reader_make(adverts);
    sk_slice name;
    for (uint64_t number; sk_adverts_receive(&notifier->adverts, peer, &frame, &name, &number);) {
        if (name.data[0] == SK_ADVERT_QUEUE) sk_waiters_advert(&notifier->waiters, name, number);
    }
}

static void take_notices(sk_notifier *notifier, sk_space *space)
{
    sk_slice rest = sk_buffer_slice(&space->notices);
    for (sk_notice notice; sk_notice_take(&rest, &notice);) {
        if (notice.kind >= SK_NOTICE_TOPIC) continue; // the broker has had it
        if (notice.kind >= SK_NOTICE_MESSAGE) {
            sk_subscribers_deliver(&notifier->subscribers, &notice);
        } else {
            sk_waiters_notice(&notifier->waiters, space, &notice);
            sk_trackers_notice(&notifier->trackers, space, &notice);
            sk_key_events_deliver(&notifier->subscribers, space, &notice);
        }
    }
    sk_buffer_reset(&space->notices, SK_SPACE_SCRATCH_KEPT);
}

// Tells all replicas which keys this node's clients use, so that they evict others.
static void report_reads(sk_space *space)
{
    sk_engine *engine = sk_engine_of(space);
    if (space->closing || space->env->stopping || sk_proposals_full(&engine->pending.proposals)) return;
    sk_buffer order = {0};
    sk_controls_write_reads(&order, space->machine);
    sk_engine_submit_control(engine, sk_buffer_slice(&order));
    sk_buffer_deinit(&order);
}

void sk_notifier_turn(sk_notifier *notifier)
{
    sk_engines *engines = notifier->engines;
    if (*engines->spaces->listeners) engines->eager_until = engines->env->now + eager_time;
    sk_subscribers_turn(&notifier->subscribers);
    for (size_t i = 0; i < engines->active_count; i++) {
        if (engines->active[i]->notices.size) take_notices(notifier, engines->active[i]);
        if (sk_eviction_report_is_due(engines->active[i]->machine)) report_reads(engines->active[i]);
    }
    sk_waiters_turn(&notifier->waiters);
    sk_trackers_turn(&notifier->trackers);
    sk_adverts_flush(&notifier->adverts);
}

sk_ns sk_notifier_deadline(const sk_notifier *notifier)
{
    if (notifier->adverts.changes.size || notifier->subscribers.late.size) return 0;
    return sk_earlier(sk_waiters_deadline(&notifier->waiters), sk_trackers_deadline(&notifier->trackers));
}
