// ACL: shows and changes the users (docs/manual/users.md).
#include "server/command/family.h"

#include <stdlib.h>
#include "acl/category.h"
#include "acl/rules.h"
#include "base/words.h"
#include "node/access/change.h"
#include "node/client/rights.h"
#include "server/command/config.h"
#include "node/env/operator.h"
#include "node/env/secret.h"
#include "redis/arguments.h"
#include "resp/number.h"

enum { PASSWORD_BITS_DEFAULT = 256, PASSWORD_BITS_MAX = 4096, LOG_SHOWN_DEFAULT = 10 };

// For subcommands with one optional argument. True: answered with an error.
static bool has_too_many(sk_node_call *call)
{
    if (call->argc > 3)
        sk_reply_errorf(&call->reply, "ERR unknown subcommand or wrong number of arguments for '%.*s'. Try ACL HELP.",
                        SK_CALL_TEXT(call->argv[1]));
    return call->argc > 3;
}

static void reply_and_free(sk_reply *reply, sk_buffer *text)
{
    sk_reply_bulk(reply, sk_buffer_slice(text));
    sk_buffer_deinit(text);
}

// ---- Changes ----

static void change(sk_node_call *call, enum sk_user_change_kind kind)
{
    if (sk_call_too_many(call, 2)) return;
    if (sk_request_size(&(sk_request){.argc = call->argc, .argv = call->argv}) > SK_USER_TABLE_SIZE_MAX)
        sk_reply_error(&call->reply, "ERR All users together have at most 256 KiB of rules");
    else sk_change_users(&call->node->access, call->client, call->slot, kind, call->argc - 2, call->argv + 2);
}

void sk_node_run_acl_setuser(sk_node_call *call)
{
    change(call, SK_USERS_SET);
}

void sk_node_run_acl_deluser(sk_node_call *call)
{
    change(call, SK_USERS_DELETE);
}

void sk_node_run_acl_load(sk_node_call *call)
{
    sk_operator *outside = call->node->env.config.outside;
    sk_buffer text = {0};
    if (!outside || !outside->has_acl_file)
        sk_reply_error(&call->reply, "ERR This Redis instance is not configured to use an ACL file: set aclfile");
    else if (!outside->ops->read_users(outside, &text)) sk_reply_errorf(&call->reply, "ERR %s", outside->problem);
    else
        sk_change_users(&call->node->access, call->client, call->slot, SK_USERS_LOAD, 1,
                        &(sk_slice){text.data, text.size});
    sk_buffer_deinit(&text);
}

// ---- Listing ----

static int compare_names(const void *a, const void *b)
{
    return strcmp((*(const sk_user *const *)a)->name, (*(const sk_user *const *)b)->name);
}

static size_t sort_users(const sk_node_call *call, const sk_user *out[SK_USERS_MAX])
{
    const sk_user_table *table = &call->node->users.table;
    for (size_t i = 0; i < table->count; i++) out[i] = &table->users[i];
    qsort(out, table->count, sizeof *out, compare_names);
    return table->count;
}

void sk_node_run_acl_users(sk_node_call *call)
{
    const sk_user *users[SK_USERS_MAX];
    size_t count = sort_users(call, users);
    sk_reply_array(&call->reply, count);
    for (size_t i = 0; i < count; i++) sk_reply_text(&call->reply, users[i]->name);
}

void sk_node_run_acl_list(sk_node_call *call)
{
    const sk_user *users[SK_USERS_MAX];
    size_t count = sort_users(call, users);
    sk_reply_array(&call->reply, count);
    for (size_t i = 0; i < count; i++) {
        sk_buffer line = {0};
        sk_rules_print(users[i], &line);
        reply_and_free(&call->reply, &line);
    }
}

void sk_node_run_acl_ended(sk_node_call *call)
{
    sk_reply_bulk(&call->reply, sk_buffer_slice(&call->node->users.table.ended));
}

// Without a file there is nothing to do: every change is durable already.
void sk_node_run_acl_save(sk_node_call *call)
{
    sk_operator *outside = call->node->env.config.outside;
    if (!outside || !outside->has_acl_file) {
        sk_reply_simple(&call->reply, "OK");
        return;
    }
    const sk_user *users[SK_USERS_MAX];
    sk_buffer text = {0};
    for (size_t i = 0, count = sort_users(call, users); i < count; i++) {
        sk_rules_print(users[i], &text);
        sk_buffer_append_byte(&text, '\n');
    }
    sk_call_await_save(call, outside->ops->save_users(outside, sk_buffer_slice(&text)));
    sk_buffer_deinit(&text);
}

// "databases" is left out if all are allowed, so that clients of Redis 7 get the fields that they know.
static size_t field_count(const sk_selector *selector)
{
    return selector->spaces.size ? 4 : 3;
}

static void reply_fields(sk_reply *reply, const sk_selector *selector)
{
    static const char *const names[] = {"commands", "keys", "channels", "databases"};
    const sk_buffer *lists[] = {&selector->commands, &selector->keys, &selector->channels, &selector->spaces};
    for (size_t i = 0; i < field_count(selector); i++) {
        sk_reply_text(reply, names[i]);
        sk_reply_bulk(reply, sk_buffer_slice(lists[i]));
    }
}

void sk_node_run_acl_getuser(sk_node_call *call)
{
    sk_reply *reply = &call->reply;
    const sk_user *user = sk_user_by_name(&call->node->users.table, call->argv[2]);
    if (!user) {
        sk_reply_null(reply);
        return;
    }
    sk_reply_map(reply, (user->topics.size ? 4 : 3) + field_count(user->selectors));
    sk_reply_text(reply, "flags");
    sk_reply_set(reply, user->nopass ? 3 : 2);
    sk_reply_text(reply, user->on ? "on" : "off");
    if (user->nopass) sk_reply_text(reply, "nopass");
    sk_reply_text(reply, "sanitize-payload");
    sk_reply_text(reply, "passwords");
    sk_reply_array(reply, user->password_count);
    for (size_t i = 0; i < user->password_count; i++) {
        sk_buffer text = {0};
        sk_rules_print_password(user, i, &text);
        reply_and_free(reply, &text);
    }
    reply_fields(reply, user->selectors);
    sk_reply_text(reply, "selectors");
    sk_reply_array(reply, user->selector_count - 1);
    for (size_t i = 1; i < user->selector_count; i++) {
        sk_reply_map(reply, field_count(&user->selectors[i]));
        reply_fields(reply, &user->selectors[i]);
    }
    if (!user->topics.size) return;
    sk_reply_text(reply, "topics");
    sk_reply_bulk(reply, sk_buffer_slice(&user->topics));
}

// ---- Questions ----

void sk_node_run_acl_whoami(sk_node_call *call)
{
    sk_reply_text(&call->reply, sk_users_name(&call->node->users, call->client->caller.user));
}

void sk_node_run_acl_cat(sk_node_call *call)
{
    if (has_too_many(call)) return;
    if (call->argc == 2) {
        sk_reply_array(&call->reply, SK_CATEGORIES);
        for (unsigned i = 0; i < SK_CATEGORIES; i++)
            sk_reply_text(&call->reply, sk_category_name((enum sk_category)i) + 1);
        return;
    }
    uint32_t bit = sk_category_bit(call->argv[2]);
    if (!bit) {
        sk_reply_errorf(&call->reply, "ERR Unknown category '%.*s'", SK_CALL_TEXT(call->argv[2]));
        return;
    }
    size_t begin = call->reply.out->size, count = 0;
    for (size_t i = 0; i < sk_row_count(call->node->commands); i++) {
        const sk_command *row = sk_row_at(call->node->commands, i);
        if (!(sk_categories_of(row) & bit)) continue;
        sk_reply_text(&call->reply, row->name);
        count++;
    }
    sk_reply_insert_head(&call->reply, begin, sk_reply_array, count);
}

// As if that user sent it on this connection, with its selected space.
void sk_node_run_acl_dryrun(sk_node_call *call)
{
    const sk_user *user = sk_user_by_name(&call->node->users.table, call->argv[2]);
    sk_request request = {.argc = call->argc - 3, .argv = call->argv + 3};
    request.command = sk_row_of_request(call->node->commands, request.argc, request.argv);
    if (!user) {
        sk_reply_errorf(&call->reply, "ERR User '%.*s' not found", SK_CALL_TEXT(call->argv[2]));
    } else if (!request.command) {
        sk_reply_errorf(&call->reply, "ERR Command '%.*s' not found", SK_CALL_TEXT(call->argv[3]));
    } else if (!sk_command_arity_ok(request.command, request.argc)) {
        sk_command_reply_arity(&call->reply, request.command);
    } else {
        sk_key_scope scope = sk_client_scope(call->client);
        sk_denial denial = sk_acl_check(user, &scope, &request);
        if (!denial.what) {
            sk_reply_simple(&call->reply, "OK");
            return;
        }
        sk_buffer text = {0};
        sk_denial_describe(&denial, user, true, &text);
        reply_and_free(&call->reply, &text);
    }
}

void sk_node_run_acl_genpass(sk_node_call *call)
{
    int64_t bits = PASSWORD_BITS_DEFAULT;
    if (has_too_many(call)) return;
    if (call->argc == 3 && (!sk_number_parse(call->argv[2], &bits) || bits < 1 || bits > PASSWORD_BITS_MAX)) {
        sk_reply_error(&call->reply, "ERR ACL GENPASS argument must be the number of bits for the output password, a "
                                     "positive number up to 4096");
        return;
    }
    uint8_t bytes[PASSWORD_BITS_MAX / 8];
    sk_buffer text = {0};
    sk_secret_bytes(&call->node->env, bytes, (size_t)(bits + 7) / 8);
    sk_text_append_hex(&text, bytes, (size_t)(bits + 7) / 8);
    text.size = (size_t)(bits + 3) / 4;
    reply_and_free(&call->reply, &text);
}

// ---- ACL LOG ----

static void reply_refusal(sk_reply *reply, const sk_refusal *refusal, sk_ns now)
{
    sk_reply_map(reply, 10);
    sk_pair_integer(reply, "count", refusal->count);
    sk_pair_text(reply, "reason", sk_denied_name(refusal->what));
    sk_pair_text(reply, "context", refusal->context);
    sk_pair_text(reply, "object", refusal->object);
    sk_pair_text(reply, "username", refusal->user);
    sk_reply_text(reply, "age-seconds");
    sk_reply_double(reply, (double)((now - refusal->last) / SK_MS) / 1000);
    sk_pair_text(reply, "client-info", refusal->client);
    sk_pair_integer(reply, "entry-id", refusal->id);
    sk_pair_integer(reply, "timestamp-created", refusal->first_wall_ms);
    sk_pair_integer(reply, "timestamp-last-updated", refusal->first_wall_ms + (refusal->last - refusal->first) / SK_MS);
}

void sk_node_run_acl_log(sk_node_call *call)
{
    sk_users *users = &call->node->users;
    int64_t wanted = LOG_SHOWN_DEFAULT;
    if (has_too_many(call)) return;
    if (call->argc == 3 && sk_slice_equal_nocase(call->argv[2], "reset")) {
        sk_users_keep_refusals(users, 0);
        sk_reply_simple(&call->reply, "OK");
    } else if (call->argc == 3 && !sk_number_parse(call->argv[2], &wanted)) {
        sk_reply_error(&call->reply, SK_ERR_NOT_INTEGER);
    } else {
        size_t count = wanted < 0 ? 0 : (uint64_t)wanted < users->refusal_count ? (size_t)wanted : users->refusal_count;
        sk_reply_array(&call->reply, count);
        for (const sk_list *at = users->refusals.next; count--; at = at->next)
            reply_refusal(&call->reply, SK_CONTAINER(at, sk_refusal, link), call->node->env.now);
    }
}
