// SUBSCRIBE and its relatives, and PUBSUB. PUBLISH is a data command (notify/notify.c).
#include "server/command/family.h"

#include "base/glob.h"
#include "redis/arguments.h"

static enum sk_advert_kind kind_of(const char *command)
{
    if (command[0] == 'p') return SK_ADVERT_PATTERN;
    return !strcmp(command, "ssubscribe") || !strcmp(command, "sunsubscribe") ? SK_ADVERT_SHARD : SK_ADVERT_CHANNEL;
}

// A confirmation is a push of the command, a name, and the number of subscriptions afterwards.
static void begin_confirmation(sk_node_call *call, const sk_slice *name)
{
    sk_call_speak(call);
    sk_reply_push(&call->reply, 3);
    sk_reply_text(&call->reply, call->client->last_command->name);
    if (name) sk_reply_bulk(&call->reply, *name);
    else sk_reply_null(&call->reply);
}

static void end_confirmation(sk_node_call *call, enum sk_advert_kind kind)
{
    const sk_client *client = call->client;
    size_t plain = sk_subscription_count(client, SK_ADVERT_CHANNEL) + sk_subscription_count(client, SK_ADVERT_PATTERN);
    sk_reply_integer(&call->reply, (int64_t)(kind == SK_ADVERT_SHARD ? sk_subscription_count(client, kind) : plain));
}

void sk_node_run_subscribe(sk_node_call *call)
{
    sk_notifier *notifier = &call->node->notifier;
    enum sk_advert_kind kind = kind_of(call->client->last_command->name);
    size_t bytes = 0;
    for (size_t i = 1; i < call->argc; i++) bytes += call->argv[i].size;
    if (!sk_adverts_have_room(&notifier->adverts, call->argc, bytes)) {
        sk_reply_errorf(
            &call->reply,
            "ERR this node has no room for so many names of channels and patterns: it takes %zu bytes of them",
            sk_adverts_bytes_max(&notifier->adverts));
        return;
    }
    for (size_t i = 1; i < call->argc; i++) {
        begin_confirmation(call, &call->argv[i]);
        sk_subscribe(&notifier->subscribers, call->client, kind, call->argv[i]);
        end_confirmation(call, kind);
    }
}

void sk_node_run_unsubscribe(sk_node_call *call)
{
    enum sk_advert_kind kind = kind_of(call->client->last_command->name);
    size_t count = call->argc > 1 ? call->argc - 1 : sk_subscription_count(call->client, kind);
    for (size_t i = 0; i < count; i++) {
        sk_slice name = call->argc > 1 ? call->argv[1 + i] : sk_subscription_first(call->client, kind);
        begin_confirmation(call, &name);
        sk_unsubscribe(&call->node->notifier.subscribers, call->client, kind, name);
        end_confirmation(call, kind);
    }
    if (count) return;
    begin_confirmation(call, NULL);
    end_confirmation(call, kind);
}

// ---- PUBSUB: about all nodes that this one has a link to ----

static enum sk_advert_kind asked_kind(const sk_node_call *call)
{
    return (call->argv[1].data[0] | 0x20) == 's' ? SK_ADVERT_SHARD : SK_ADVERT_CHANNEL;
}

// Counts the different names of a kind, and replies them if there is a `reply`. `pattern` may be NULL. SIZE_MAX:
// matching it takes too long.
static size_t list_names(const sk_node_call *call, uint8_t kind, const sk_slice *pattern, sk_reply *reply)
{
    const sk_adverts *adverts = &call->node->notifier.adverts;
    sk_slice prefix = sk_slice_make(&kind, 1), advert;
    size_t count = 0;
    uint64_t steps = 0, matching = 0;
    for (size_t table = 0; table < adverts->members->slot_end; table++) {
        sk_tree_cursor cursor;
        sk_tree_seek(&cursor, &adverts->tables[table], prefix);
        while (matching < SK_NAMES_STEPS_MAX && sk_adverts_next(&cursor, prefix, &advert, NULL)) {
            sk_slice name = sk_slice_make(advert.data + 1, advert.size - 1);
            size_t first = 0;
            while (first < table && !sk_adverts_get(adverts, first, advert)) first++;
            steps += SK_NAME_STEPS * (1 + (uint64_t)first);
            if (first < table) continue;
            if (pattern && sk_glob_match_within(*pattern, name, SK_GLOB_STEPS_MAX, &matching) != SK_GLOB_MATCHES)
                continue;
            if (reply) sk_reply_bulk(reply, name);
            count++;
        }
    }
    call->node->notifier.subscribers.audience.steps += steps + matching;
    if (call->client) sk_quota_take(call->client, (steps + matching) / SK_AUDIENCE_STEPS_OF_UNIT);
    return matching < SK_NAMES_STEPS_MAX ? count : SIZE_MAX;
}

void sk_node_run_pubsub_channels(sk_node_call *call)
{
    if (call->argc > 3) {
        sk_command_reply_arity(&call->reply, sk_row_of_request(call->node->commands, call->argc, call->argv));
        return;
    }
    size_t begin = call->reply.out->size;
    size_t count = list_names(call, (uint8_t)asked_kind(call), call->argc == 3 ? &call->argv[2] : NULL, &call->reply);
    if (count != SIZE_MAX) {
        sk_reply_insert_head(&call->reply, begin, sk_reply_array, count);
        return;
    }
    call->reply.out->size = begin;
    sk_reply_errorf(&call->reply, "ERR matching this pattern takes more than %d steps: use a simpler one, or none",
                    SK_NAMES_STEPS_MAX);
}

void sk_node_run_pubsub_numpat(sk_node_call *call)
{
    sk_reply_integer(&call->reply, (int64_t)list_names(call, SK_ADVERT_PATTERN, NULL, NULL));
}

void sk_node_run_pubsub_numsub(sk_node_call *call)
{
    sk_reply_array(&call->reply, 2 * (call->argc - 2));
    for (size_t i = 2; i < call->argc; i++) {
        sk_reply_bulk(&call->reply, call->argv[i]);
        sk_reply_integer(&call->reply, (int64_t)sk_subscribers_of(&call->node->notifier.subscribers, asked_kind(call),
                                                                  call->argv[i]));
    }
}

void sk_pubsub_describe(sk_audience *audience, const sk_request *pubsub, sk_reply *reply)
{
    sk_node *node = SK_CONTAINER(audience, sk_node, notifier.subscribers.audience);
    sk_node_command_find_sub(node->commands, "pubsub", pubsub->argv[1])
        ->run(&(sk_node_call){.node = node, .argc = pubsub->argc, .argv = pubsub->argv, .reply = *reply});
}
