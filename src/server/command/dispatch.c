// The RESP dialect: from a client's bytes to running commands.
#include "server/command/command.h"

#include <stdio.h>

#include "acl/user_maker.h"
#include "base/assert.h"
#include "node/client/dialect.h"
#include "node/client/prefetch.h"
#include "node/space/site_keys.h"
#include "redis/table.h"
#include "node/client/rights.h"
#include "server/command/family.h"
#include "server/command/guard.h"
#include "server/command/lock_scripts.h"
#include "server/command/needed_level.h"
#include "server/command/once.h"
#include "node/members/level.h"
#include "resp/too_large.h"
#include "site/protection/node/flush.h"
#include "wire/connectors.h"

// What a node command is charged, in units of work. One that takes longer charges the rest itself.
enum {
    REPLY_BYTES_OF_UNIT = 64,
    // Unless it is a fast one: for finding its subcommand, and for one walk through the clients.
    UNITS_OF_COMMAND = 8,
    CLIENTS_OF_UNIT = 256,
};

static void error_reply(sk_client *client, const char *text)
{
    uint64_t number = sk_client_open_slot(client, NULL);
    sk_reply reply = {.out = sk_client_reply_at(client, number), .resp = client->resp};
    sk_reply_error(&reply, text);
    sk_client_complete(client, number);
}

static void refuse_framing(sk_client *client, const sk_resp_parser *parser)
{
    char text[160];
    bool too_large = sk_resp_is_too_large(parser);
    if (too_large)
        snprintf(text, sizeof text, "%s: a request has at most %zu bytes (request-size-max)", parser->error,
                 parser->limits.request_size_max);
    error_reply(client, too_large ? text : parser->error);
}

static void node_request(sk_node *node, sk_client *client, const sk_node_command *command, size_t argc,
                         const sk_slice *argv)
{
    client->last_command = &command->row;
    client->blocked_since = 0;
    uint64_t number = sk_client_open_slot(client, &command->row);
    sk_node_call call = {.node = node,
                         .client = client,
                         .argc = argc,
                         .argv = argv,
                         .slot = number,
                         .reply = {.out = sk_client_reply_at(client, number), .resp = client->resp}};
    size_t size = call.reply.out->size;
    command->run(&call);
    // the subcommand, if any
    sk_client_slot(client, number)->command = call.rejected ? NULL : client->last_command;
    if (call.rejected) sk_statistics_rejected(&node->clients.statistics, client->last_command);
    if (call.reply.out->size > size) sk_quota_take(client, (call.reply.out->size - size) / REPLY_BYTES_OF_UNIT);
    if (!(command->row.flags & SK_COMMAND_FAST))
        sk_quota_take(client, UNITS_OF_COMMAND + node->clients.count / CLIENTS_OF_UNIT);
    if (call.deferred || client->wait) {
        client->exclusive = true;
        client->writing = false;
        return;
    }
    sk_client_complete(client, number);
}

// True: one of its gates has answered it.
static bool is_kept(sk_client *client, const sk_request *request, sk_reply *reply)
{
    for (size_t i = 0; i < SK_GATES; i++) {
        sk_gate *gate = client->gates[i];
        if (gate && gate->ops->keeps(gate, client, request, reply)) return true;
    }
    return false;
}

// Whether one of the node's own commands needs the data or the messages of a space.
static bool needs_data(const sk_command *row)
{
    return !strcmp(row->family, "pubsub") || !strcmp(row->family, "transactions") || !strcmp(row->family, "generic");
}

// False: the request waits while the cluster's level rises. One that it cannot reach loses its command, and gets an
// error in `refusal`.
static bool meets_level(sk_node *node, sk_client *client, sk_request *asked, bool once, sk_reply *refusal)
{
    unsigned level = sk_needed_level(node, asked, once);
    char why[SK_LEVEL_WHY_MAX] = "TRYAGAIN the cluster's level is still rising: certainly not applied";
    enum sk_level_answer answer = sk_level_admit(&node->members, level, why, sizeof why);
    if (answer == SK_LEVEL_REACHED) return true;
    if (answer == SK_LEVEL_WAIT && sk_client_block(client, SK_SPACE_SYSTEM)) return false;
    asked->command = NULL;
    sk_reply_error(refusal, why);
    return true;
}

// The same for a request that depends on which spaces exist (router/databases.h).
static bool has_database(sk_node *node, sk_client *client, sk_request *asked, sk_reply *refusal)
{
    enum sk_hold hold = sk_databases_hold(&node->router.databases, client, asked, refusal);
    if (hold != SK_HOLD_REFUSED) return hold == SK_HOLD_PASS;
    sk_client_fail_transaction(node, client, asked->command);
    asked->command = NULL;
    return true;
}

// NULL if this node takes the client's data commands. Without them a connector gets no claim, and so no address.
static const char *why_no_data(const sk_node *node, const sk_client *client)
{
    if (sk_members_is_leaving(&node->members))
        return sk_members_is_retired(&node->members) ? SK_ERR_NODE_RETIRED : SK_ERR_NODE_LEAVING;
    const sk_user *user = node->members.standing == SK_STANDING_UNSURE ? sk_client_user(client) : NULL;
    if (!user || !sk_text_begins(sk_slice_text(user->name), sk_slice_text(SK_CONNECTOR_USER))) return NULL;
    return "CLUSTERDOWN this node has just started, and is asking for a missing member: certainly not applied";
}

// Of a data command. False: it must come again.
static bool admit(sk_node *node, sk_client *client, const sk_request *asked, const sk_once *once)
{
    sk_guard_audit(node, client, asked);
    if (!client->audited.size)
        sk_site_keys_describe(&client->audited, &node->spaces, client->bound, client->caller.user, *asked);
    bool admitted = once ? sk_router_admit_once(&node->router, client, asked, once)
                         : sk_notifier_admit(&node->notifier, client, asked);
    if (client->audited.size) sk_buffer_deinit(&client->audited); // it got no slot
    return admitted;
}

// False: the request must wait for earlier ones. `once`: the ONCE that it came in, or NULL. `room` is for words that the node changes.
static bool request(sk_node *node, sk_client *client, size_t argc, const sk_slice *argv, const sk_once *once,
                    sk_buffer *room)
{
    if (client->exclusive || client->slots.count >= node->env.config.client_pending_max) return false;
    const sk_command *row = sk_command_find(argv[0]);
    const sk_node_command *own = row ? NULL : sk_node_command_find(node->commands, argv[0]);
    if (own && client->slots.count) return false;
    sk_buffer *refusal = &node->env.scratch;
    sk_buffer_clear(refusal);
    sk_reply reply = {.out = refusal, .resp = client->resp};
    sk_request asked = {.argc = argc, .argv = argv};
    if (!own) asked.command = sk_command_select_in(row, argc, argv, &reply);
    else if (sk_command_arity_ok(&own->row, argc)) asked.command = &own->row;
    else sk_command_reply_arity(&reply, &own->row);
    if (client->selected) sk_databases_follow(&node->router.databases, client);
    sk_slice lock_command[SK_LOCK_COMMAND_WORDS_MAX];
    if (asked.command && asked.command->run == sk_run_eval) sk_lock_script_replace(client, &asked, lock_command);
    enum sk_guard_verdict verdict = sk_guard_is_needed(client) ? sk_guard(node, client, &asked, &reply) : SK_GUARD_PASS;
    if (verdict != SK_GUARD_PASS) return verdict == SK_GUARD_REFUSED;
    if (once && asked.command && !sk_once_takes(&asked, &reply)) asked.command = NULL;
    if (node->env.level < SK_LEVEL && !meets_level(node, client, &asked, once != NULL, &reply)) return false;
    if (node->clients.pause_until && asked.command && sk_client_is_paused(client, asked.command)) return false;
    if (asked.command && sk_databases_concern(client, asked.command) && !has_database(node, client, &asked, &reply))
        return false;
    if (asked.command && (asked.command->flags & SK_COMMAND_WRITE) &&
        !sk_protection_prepare(&node->spaces, client, &asked, &reply))
        asked.command = NULL;
    if (client->redirects && asked.command && sk_redirect(node, client, &asked, &reply)) {
        sk_client_fail_transaction(node, client, asked.command);
        return sk_client_refuse(client, asked.command, refusal);
    }
    if (asked.command && sk_command_takes_maker(asked.command) && node->env.level >= SK_LEVEL_6)
        sk_maker_add(&asked, sk_user_as_maker(sk_client_user(client)), room);
    if (asked.command && sk_command_takes_sender(asked.command) && node->env.level >= SK_LEVEL_6)
        sk_sender_add(&asked, sk_user_as_sender(sk_client_user(client)), room);
    size_t wrong = refusal->size;
    if (is_kept(client, &asked, &reply)) {
        sk_buffer_consume(refusal, wrong);
        if (asked.command && sk_text_begins(sk_buffer_slice(refusal), sk_slice_text("+QUEUED")))
            sk_site_keys_audit(&node->spaces, client->bound, client->caller.user, asked, client->address, "queued");
        sk_client_refuse(client, NULL, refusal);
    } else if (!asked.command) {
        return sk_client_refuse(client, own ? &own->row : sk_row_of_request(node->commands, argc, argv), refusal);
    } else if (node->env.identity.witness && (!own || needs_data(&own->row))) {
        sk_reply_error(&reply,
                       "CLUSTERDOWN this node is a witness and has no data: certainly not applied, use another node");
        return sk_client_refuse(client, asked.command, refusal);
    } else if (own) {
        sk_guard_audit(node, client, &asked);
        node_request(node, client, own, argc, argv);
    } else if (why_no_data(node, client)) {
        sk_reply_error(&reply, why_no_data(node, client));
        return sk_client_refuse(client, asked.command, refusal);
    } else if (!admit(node, client, &asked, once)) {
        return false;
    }
    if (asked.command && !sk_list_empty(&node->clients.monitors))
        sk_guard_monitor(node, client, asked.argv == lock_command ? &asked : &(sk_request){asked.command, argc, argv});
    return true;
}

// Between MULTI and EXEC a ONCE stays whole, and is refused.
static bool unwrap(sk_node *node, sk_client *client, size_t argc, const sk_slice *argv)
{
    sk_once once;
    sk_buffer room = {0};
    bool is_once = argc > SK_ONCE_AT && sk_slice_equal_nocase(argv[0], "once") && sk_client_queued(client) < 0 &&
                   sk_once_parse(client, argc, argv, &once);
    size_t at = is_once ? SK_ONCE_AT : 0;
    bool is_taken = request(node, client, argc - at, argv + at, is_once ? &once : NULL, &room);
    if (room.data) sk_buffer_deinit(&room);
    return is_taken;
}

// Returns how much of `input` it has taken.
static size_t take_requests(sk_node *node, sk_client *client, sk_slice input)
{
    sk_resp_parser *parser = sk_client_state(client);
    size_t consumed = 0;
    while (!client->closing && consumed < input.size) {
        if (client->out.size > SK_CLIENT_OUTPUT_SOFT_MAX || node->env.stopping) {
            client->stalled = true;
            break;
        }
        if (!sk_quota_is_left(client)) {
            sk_quota_join_line(client);
            break;
        }
        size_t used = 0;
        sk_resp_verdict verdict =
            sk_resp_parse(parser, sk_slice_make(input.data + consumed, input.size - consumed), &used);
        if (verdict == SK_RESP_MORE) break;
        if (verdict == SK_RESP_ERROR) {
            if (client->slots.count) {
                client->stalled = true;
                break;
            }
            refuse_framing(client, parser);
            consumed = input.size;
            sk_client_close(client);
            break;
        }
        if (parser->argc && sk_resp_is_http(parser->argv[0])) {
            char shown[SK_ADDRESS_SIZE_MAX];
            sk_log(node->env.sink, SK_LOG_WARN, "msg=\"HTTP on the RESP port: closed\" client=%s",
                   sk_log_escape(shown, sizeof shown, sk_slice_text(client->address)));
            consumed = input.size;
            sk_client_close(client);
            break;
        }
        if (parser->argc && !unwrap(node, client, parser->argc, parser->argv)) {
            client->stalled = true;
            client->stalled_at = client->slots.count;
            break;
        }
        consumed += used;
        sk_quota_take(client, 1 + used / SK_WORK_BYTES);
    }
    return consumed;
}

static size_t receive(sk_client *client, sk_slice input)
{
    sk_resp_parser *parser = sk_client_state(client);
    sk_client_prefetch(client);
    sk_prefetch(parser->argv, 1);
    sk_prefetch(parser->offsets, 1);
    sk_prefetch(client->slots.items, sizeof(sk_reply_slot));
    sk_node *node = SK_CONTAINER(client->all, sk_node, clients);
    SK_ASSERT(client->handle);
    client->stalled = false;
    client->active = node->env.now;
    size_t consumed = 0;
    uint64_t *spent = sk_quota_admit_input(client);
    if (spent) {
        uint64_t before = node->clients.round_work;
        consumed = take_requests(node, client, input);
        *spent += node->clients.round_work - before;
    }
    client->input_left = input.size - consumed;
    node->clients.statistics.total.input_bytes += consumed;
    sk_client_memory_count(client);
    return consumed;
}

static void open_parser(sk_client *client, void *room)
{
    sk_resp_limits limits = {.inline_size_max = 64 * 1024,
                             .bulk_size_max = client->env->config.request_size_max,
                             .argument_max = 1024 * 1024,
                             .request_size_max = client->env->config.request_size_max};
    sk_resp_parser_init(sk_client_state(client), &limits);
}

static void close_parser(sk_client *client)
{
    sk_resp_parser_deinit(sk_client_state(client));
}

static size_t parser_memory(const sk_client *client)
{
    const sk_resp_parser *parser = sk_client_state(client);
    return parser->argv_capacity * (sizeof *parser->argv + sizeof *parser->offsets);
}

static void farewell(sk_client *client, const char *why)
{
    sk_buffer_printf(&client->out, "-ERR %s\r\n", why);
}

static void turn_away(sk_buffer *out, enum sk_turned_away reason, const char *why)
{
    sk_buffer_printf(out, "-%s %s\r\n", reason == SK_TURNED_AWAY_DENIED ? "DENIED" : "ERR", why);
}

const sk_dialect sk_resp_dialect = {
    .state_size = sizeof(sk_resp_parser),
    .open = open_parser,
    .receive = receive,
    .memory = parser_memory,
    .farewell = farewell,
    .turn_away = turn_away,
    .close = close_parser,
};
