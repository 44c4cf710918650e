// Connection commands: PING, HELLO, AUTH, SELECT, RESET and the like.
#include "server/command/family.h"

#include "base/alloc.h"
#include "base/phrases.h"
#include "base/version.h"
#include "node/access/login.h"
#include "node/client/credential.h"
#include "node/client/rights.h"
#include "node/client/spare.h"
#include "node/client/wait.h"
#include "resp/number.h"

#define WRONGPASS "WRONGPASS invalid username-password pair or user is disabled."

void sk_node_run_ping(sk_node_call *call)
{
    if (call->argc > 2) {
        sk_call_wrong_arity(call);
    } else if (call->argc == 2) {
        sk_reply_bulk(&call->reply, call->argv[1]);
    } else {
        sk_reply_simple(&call->reply, "PONG");
    }
}

void sk_node_run_echo(sk_node_call *call)
{
    sk_reply_bulk(&call->reply, call->argv[1]);
}

// ---- AUTH and HELLO ----

// What a HELLO asks for.
typedef struct greeting {
    sk_node *node;
    uint8_t resp; // 0: it is an AUTH
    char name[SK_CLIENT_NAME_MAX];
} greeting;

typedef struct pending_login {
    sk_login login;
    greeting hello;
    const sk_client *client;
    const char *command;
    char user[SK_USER_NAME_MAX + 1];
} pending_login;

static const sk_ns login_timeout = 10 * SK_S;

static void greet(sk_client *client, const greeting *hello, sk_reply *reply)
{
    if (*hello->name || client->names) memcpy(sk_client_names_own(client)->name, hello->name, sizeof hello->name);
    reply->resp = client->resp = hello->resp;
    sk_reply_map(reply, 10);
    sk_reply_text(reply, "server");
    sk_reply_text(reply, "redis");
    sk_reply_text(reply, "version");
    sk_reply_text(reply, SK_REDIS_VERSION);
    sk_reply_text(reply, "proto");
    sk_reply_integer(reply, reply->resp);
    sk_reply_text(reply, "id");
    sk_reply_integer(reply, (int64_t)client->id);
    sk_reply_text(reply, "mode");
    sk_reply_text(reply, "standalone");
    sk_reply_text(reply, "role");
    sk_reply_text(reply, sk_role_is_master(hello->node) ? "master" : "replica");
    sk_reply_text(reply, "modules");
    sk_reply_array(reply, 0);
    sk_reply_text(reply, "skein");
    sk_reply_text(reply, SK_VERSION);
    sk_reply_text(reply, "node");
    sk_reply_integer(reply, client->env->identity.node);
    sk_reply_text(reply, "level");
    sk_reply_integer(reply, client->env->level);
}

static void end_login(const pending_login *pending, sk_client *client, sk_reply *reply)
{
    uint32_t id = sk_login_user(&pending->login);
    if (!id) {
        sk_reply_error(reply, WRONGPASS);
        return;
    }
    if (sk_client_lacks_place(client, (sk_applicant){.user = id, .credential = SK_CREDENTIAL_PASSWORD})) {
        sk_reply_error(reply, "ERR " SK_PHRASE_TOO_MANY_CLIENTS);
        return;
    }
    client->credential.kind = SK_CREDENTIAL_PASSWORD;
    sk_client_log_in(client, id, pending->command);
    const sk_user *user = sk_client_user(client);
    if (!sk_subscriptions_are_allowed(client, user) || !sk_client_may_go_on_monitoring(client, user))
        sk_client_close(client);
    if (pending->hello.resp) greet(client, &pending->hello, reply);
    else sk_reply_simple(reply, "OK");
}

static enum sk_wait_result poll_login(sk_wait *wait, sk_reply *reply, bool late)
{
    const pending_login *pending = SK_CONTAINER(wait, pending_login, login.wait);
    if (pending->login.done) end_login(pending, wait->client, reply);
    else if (late) sk_reply_error(reply, "TRYAGAIN too many logins are waiting: the password was not checked");
    return pending->login.done || late ? SK_WAIT_DONE : SK_WAIT_ON;
}

static void log_refusal(const pending_login *pending)
{
    const sk_client *client = pending->client;
    sk_refusal_source source = {
        .context = "toplevel", .address = client->address, .command = pending->command, .client = client->id};
    sk_denial denial = {.what = SK_DENIED_LOGIN, .object = sk_slice_text("AUTH")};
    sk_users_log_refusal(client->all->users, pending->user, &denial, &source);
}

// A guess also counts if its client leaves during the hashing: a remembered password would have been answered at once.
static void close_login(sk_wait *wait)
{
    pending_login *pending = SK_CONTAINER(wait, pending_login, login.wait);
    if (sk_login_has_failed(&pending->login)) log_refusal(pending);
    sk_login_end(&pending->login);
    sk_free(pending);
}

static void log_in(sk_node_call *call, sk_slice user, sk_slice password, const greeting *hello)
{
    static const sk_wait_ops ops = {.poll = poll_login, .close = close_login};
    pending_login *pending = sk_alloc_zeroed(sizeof *pending);
    pending->hello = *hello;
    pending->client = call->client;
    pending->command = call->client->last_command->name;
    // A name that is no user's may be a password in the wrong place, so it is not logged.
    bool exists = sk_user_by_name(&call->node->users.table, user) != NULL;
    sk_call_set_text(pending->user, sizeof pending->user, exists ? user : sk_slice_text("(unknown)"));
    sk_login_begin(&pending->login, &call->node->access, call->client, user, password);
    if (pending->login.done) {
        end_login(pending, call->client, &call->reply);
        close_login(&pending->login.wait);
    } else {
        sk_wait_init(&pending->login.wait, &ops, SK_WAIT_TOLD, call->node->env.now + login_timeout);
        sk_wait_begin(&pending->login.wait, call->client, call->slot);
    }
}

void sk_node_run_auth(sk_node_call *call)
{
    if (call->argc > 3) {
        sk_reply_error(&call->reply, SK_ERR_SYNTAX);
    } else if (call->argc == 2 && sk_user_by_id(&call->node->users.table, SK_USER_DEFAULT)->nopass) {
        sk_reply_error(&call->reply, "ERR AUTH <password> called without any password configured for the default user. "
                                     "Are you sure your configuration is correct?");
    } else {
        log_in(call, call->argc == 3 ? call->argv[1] : sk_slice_text("default"), call->argv[call->argc - 1],
               &(greeting){0});
    }
}

// HELLO [protocol [AUTH user password] [SETNAME name]]: nothing changes unless all of it is right.
void sk_node_run_hello(sk_node_call *call)
{
    int64_t protocol = call->client->resp;
    if (call->argc >= 2) {
        if (!sk_number_parse(call->argv[1], &protocol)) {
            sk_reply_error(&call->reply, "ERR Protocol version is not an integer or out of range");
            return;
        }
        if (protocol < 2 || protocol > 3) {
            sk_reply_error(&call->reply, "NOPROTO unsupported protocol version");
            return;
        }
    }
    const sk_slice *name = NULL, *user = NULL;
    for (size_t i = 2; i < call->argc;) {
        size_t left = call->argc - i - 1;
        if (left >= 2 && sk_slice_equal_nocase(call->argv[i], "auth")) {
            user = &call->argv[i + 1];
            i += 3;
        } else if (left >= 1 && sk_slice_equal_nocase(call->argv[i], "setname")) {
            name = &call->argv[i + 1];
            if (!sk_client_name_ok(call, *name)) return;
            i += 2;
        } else {
            sk_reply_errorf(&call->reply, "ERR Syntax error in HELLO option '%.*s'", SK_CALL_TEXT(call->argv[i]));
            return;
        }
    }
    greeting hello = {.node = call->node, .resp = (uint8_t)protocol};
    sk_call_set_text(hello.name, sizeof hello.name,
                     name ? *name : sk_slice_text(sk_client_names_of(call->client)->name));
    if (user) log_in(call, user[0], user[1], &hello);
    else if (sk_client_user(call->client)) greet(call->client, &hello, &call->reply);
    else
        sk_reply_error(&call->reply, "NOAUTH HELLO must be called with the client already authenticated, otherwise the "
                                     "HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client "
                                     "and select the RESP protocol version at the same time");
}

// ---- The connection's state ----

void sk_node_run_monitor(sk_node_call *call)
{
    call->node->clients.monitor_row = call->client->last_command;
    sk_list_remove(&call->client->monitor);
    sk_list_push_back(&call->node->clients.monitors, &call->client->monitor);
    sk_reply_simple(&call->reply, "OK");
}

void sk_node_run_select(sk_node_call *call)
{
    const char *error = sk_databases_select(&call->node->router.databases, call->client, call->argv[1]);
    if (error) sk_reply_error(&call->reply, error);
    else sk_reply_simple(&call->reply, "OK");
}

void sk_node_run_quit(sk_node_call *call)
{
    sk_reply_simple(&call->reply, "OK");
    sk_client_close(call->client);
}

// Keeps the library's name and version.
void sk_node_run_reset(sk_node_call *call)
{
    sk_client *client = call->client;
    if (client->names) memset(client->names->name, 0, sizeof client->names->name);
    client->selected = client->bound = 0;
    client->unsettled = client->reads_here = false;
    client->read_mode = SK_READS_DEFAULT;
    client->staleness_ms = 0;
    client->maintenance = SK_MAINTENANCE_OFF;
    client->used = (sk_used_spaces){0};
    client->reply_mode = SK_REPLY_ON;
    client->caller.user = SK_USER_ANONYMOUS;
    sk_list_remove(&client->monitor);
    sk_client_set_gate(client, SK_GATE_SUBSCRIBER, NULL);
    sk_client_set_gate(client, SK_GATE_TRACKING, NULL);
    sk_client_set_gate(client, SK_GATE_TRANSACTION, NULL);
    client->resp = call->reply.resp = 2;
    sk_call_speak(call);
    sk_reply_simple(&call->reply, "RESET");
}
