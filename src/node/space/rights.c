#include "node/space/rights.h"

#include <stdio.h>
#include "node/space/site_keys.h"
#include "node/users/audited.h"
#include "redis/keyspace/data.h"
#include "redis/transaction.h"

static bool allows(const sk_space *space, uint32_t user, sk_node_id origin, const sk_request *request,
                   sk_refusal_source source, const char *head, sk_reply *refusal)
{
    sk_users *users = space->all->users;
    sk_key_scope scope = sk_users_scope(users, space->id);
    if (!sk_acl_check(sk_user_by_id(&users->table, user), &scope, request).what) return true;
    char address[16];
    snprintf(address, sizeof address, "node:%u", origin);
    source.address = address;
    return refusal && sk_users_allow(users, user, &scope, request, &source, head, refusal);
}

static bool allows_encoded(const sk_space *space, uint32_t user, sk_node_id origin, sk_slice command,
                           const char *context, sk_reply *refusal)
{
    sk_request_read read;
    sk_request_read_begin(&read, command);
    const sk_command *row = read.request.command; // without one it fails anyway
    bool good = !row || allows(space, user, origin, &read.request,
                               (sk_refusal_source){.context = context, .command = row->name}, NULL, refusal);
    sk_request_read_end(&read);
    return good;
}

// Watches neither change nor return data.
static bool allows_each(const sk_space *space, uint32_t user, sk_node_id origin, sk_transaction *transaction,
                        sk_reply *refusal)
{
    sk_slice command;
    const char *context = transaction->answer == SK_ANSWER_ONCE ? "toplevel" : "multi";
    if (transaction->answer == SK_ANSWER_TICKET) return true;
    for (uint64_t ticket; sk_transaction_next_watch(transaction, &command, &ticket);) continue;
    while (sk_transaction_next(transaction, &command)) {
        if (!allows_encoded(space, user, origin, command, context, refusal)) return false;
    }
    return true;
}

bool sk_space_allows(const sk_space *space, sk_caller caller, sk_node_id origin, sk_slice command, sk_buffer *refusal)
{
    const sk_user_table *table = &space->all->users->table;
    const sk_user *user = sk_user_by_id(table, caller.user);
    sk_reply reply = {.out = refusal, .resp = 2};
    sk_transaction transaction;
    if (table->version < space->controls.users_version) {
        sk_reply_error(&reply, SK_ERR_USERS_UNKNOWN);
        return false;
    }
    if (user && (user->unrestricted || user->changed <= caller.version)) return true;
    if (space->id == SK_SPACE_SYSTEM) { // its entries are not the commands that clients sent
        sk_reply_error(&reply, "TRYAGAIN the user was changed meanwhile: certainly not applied, try again");
        return false;
    }
    if (sk_transaction_read(command, &transaction) == 0)
        return allows_each(space, caller.user, origin, &transaction, &reply);
    return allows_encoded(space, caller.user, origin, command, "toplevel", &reply);
}

bool sk_space_allows_call(const sk_space *space, const sk_envelope *script, const sk_request *call, sk_reply *refusal)
{
    if (script->caller.user == SK_USER_NODE) return true;
    if (!allows(space, script->caller.user, script->origin, call,
                (sk_refusal_source){.context = "lua", .command = "eval"}, "ERR ACL failure in script:", refusal))
        return false;
    if (refusal && !sk_site_keys_allow(space->all, space->id,
                                       sk_user_by_id(&space->all->users->table, script->caller.user), *call)) {
        sk_reply_error(refusal, SK_ERR_SITE_KEY);
        return false;
    }
    // Without a reply it is only a question, from redis.acl_check_cmd.
    if (!refusal) return true;
    sk_site_keys_audit(space->all, space->id, script->caller.user, *call, "script", "script");
    sk_audited_script_call(space->all->users, script->caller.user, script->origin, call);
    return true;
}

bool sk_space_allows_request(const sk_space *space, sk_caller caller, const sk_request *request, sk_reply *refusal)
{
    if (!space->all->users->known) {
        sk_reply_error(refusal, SK_ERR_USERS_UNKNOWN);
        return false;
    }
    sk_refusal_source source = {.context = "toplevel", .command = request->command->name};
    return !space->all->users->table.version ||
           allows(space, caller.user, space->env->identity.node, request, source, NULL, refusal);
}

static bool user_may(const void *owner, uint32_t user, sk_slice command)
{
    const sk_space *space = owner;
    return allows_encoded(space, user, space->env->identity.node, command, "toplevel", NULL);
}

void sk_space_lend_rights(const sk_space *space, sk_command_context *context)
{
    context->user_may = user_may;
    context->owner = space;
    context->prefix = sk_buffer_slice(&space->prefix);
    const sk_space *site = space->index > SK_SPACE_DEFAULT ? space->all->list[SK_SPACE_DEFAULT] : NULL;
    if (site && !site->status.remote && !sk_space_is_loading(site)) context->site = site->machine;
}
