#include "server/command/guard.h"

#include "acl/category.h"
#include "base/glob.h"
#include "node/client/rights.h"
#include "server/command/family.h"
#include "node/users/audited.h"

enum { AUDITED_SIZE_MAX = 1024 };

// With its subcommand's row, if it has one.
static sk_request resolve(const sk_node *node, const sk_request *request)
{
    sk_request resolved = *request;
    if (!request->command || !(request->command->flags & SK_COMMAND_NODE) || request->argc < 2) return resolved;
    const sk_node_command *sub = sk_node_command_find_sub(node->commands, request->command->name, request->argv[1]);
    if (sub) resolved.command = &sub->row;
    return resolved;
}

// The list ends with NULL.
static bool is_listed(const sk_command *row, const char *const *names)
{
    while (*names && strcmp(*names, row->name) != 0) names++;
    return *names != NULL;
}

// ---- Rights ----

// A node that cannot know whether there are users still shows its state, so that an operator can see what it lacks.
static bool runs_without_users(const sk_node *node, const sk_request *request)
{
    const uint32_t harmless = 1u << SK_CATEGORY_CONNECTION | 1u << SK_CATEGORY_STATUS | 1u << SK_CATEGORY_TRANSACTION;
    const sk_command *row = request->command;
    if (!row) return true;
    if (!strcmp(row->name, "auth") || (!strcmp(row->name, "hello") && request->argc > 4)) return false;
    if (row->flags & SK_COMMAND_NO_AUTH) return true;
    if (node->access.awaits_first || (row->flags & SK_COMMAND_ADMIN) || row->keys[0].first) return false;
    return sk_categories_of(row) & harmless;
}

// An invalid request gets its own error, but only after a login.
static bool is_allowed(sk_client *client, const sk_request *request, sk_reply *refusal)
{
    if (request->command)
        return sk_client_allows(client, request, sk_client_queued(client) < 0 ? "toplevel" : "multi", NULL, refusal);
    if (sk_client_user(client)) return true;
    sk_buffer_clear(refusal->out);
    sk_denial_reply(&(sk_denial){.what = SK_DENIED_LOGIN}, NULL, NULL, refusal);
    return false;
}

enum sk_guard_verdict sk_guard(sk_node *node, sk_client *client, const sk_request *request, sk_reply *scratch)
{
    sk_request resolved = resolve(node, request);
    if (node->users.known || runs_without_users(node, &resolved)) {
        if (is_allowed(client, &resolved, scratch)) return SK_GUARD_PASS;
    } else if (sk_client_block(client, SK_SPACE_SYSTEM)) {
        return SK_GUARD_WAIT;
    } else { // blocked_since stays, so that the rest of a pipeline does not wait again
        if (sk_catalogue_cache_lost(&node->spaces.cache)) sk_buffer_append_text(scratch->out, SK_REPLY_LIST_LOST);
        else sk_reply_error(scratch, SK_ERR_USERS_UNKNOWN);
    }
    sk_client_fail_transaction(node, client, resolved.command);
    sk_client_refuse(client, resolved.command, scratch->out);
    return SK_GUARD_REFUSED;
}

void sk_guard_monitor(const sk_node *node, const sk_client *client, const sk_request *request)
{
    sk_request resolved = resolve(node, request);
    // A mistyped subcommand may have been meant to take a secret.
    if ((resolved.command->flags & SK_COMMAND_NODE) &&
        SK_CONTAINER(resolved.command, sk_node_command, row)->run == sk_node_run_container)
        return;
    sk_monitors_show(client->all, client->selected, client->address, &resolved);
}

// ---- Audit ----

// All admin commands are audited, except these: they change nothing, and tools repeat them.
static const char *const unaudited[] = {"acl|dryrun",        "acl|users",       "backup|next",
                                        "backup|sync",       "client|list",     "client|no-evict",
                                        "config|get",        "debug",           "latency|doctor",
                                        "latency|histogram", "latency|history", "latency|latest",
                                        "module|list",       "mqtt|clients",    "scrub|status",
                                        "service|list",      "slowlog|get",     "slowlog|len",
                                        "node|refusals",     "connector|list",  "connector|sync",
                                        "node|costs",        "backup|logins",   "node|lacking",
                                        "backup|lineage",    "backup|sources",  NULL};
// Without arguments, these too.
static const char *const showing[] = {"node|level", "node|profile", NULL};
// Only these are recorded with their arguments.
static const char *const with_arguments[] = {"acl|deluser",      "acl|getuser",
                                             "acl|log",          "acl|setuser",
                                             "client|kill",      "client|unblock",
                                             "config|set",       "connector|remove",
                                             "connector|set",    "connector|test",
                                             "node|demote",      "node|profile",
                                             "node|promote",     "node|remove",
                                             "node|transfer",    "service|fail",
                                             "service|register", "service|remove",
                                             "space|alter",      "space|create",
                                             "space|drop",       NULL};

// The part of an argument that cannot be a password. A word that is no rule may be one that lacks its ">".
static size_t public_size(const sk_request *request, size_t at)
{
    static const char *const words[] = {"on",         "off",       "nopass",      "reset",          "resetpass",
                                        "allkeys",    "resetkeys", "allchannels", "resetchannels",  "allcommands",
                                        "nocommands", "alldbs",    "resetdbs",    "clearselectors", "disconnect",
                                        "resetcerts"};
    sk_slice text = request->argv[at], before = request->argv[at - 1];
    if (!strcmp(request->command->name, "connector|set")) return at <= 4 ? text.size : 0; // its name and kind
    if (!strcmp(request->command->name, "config|set")) {
        bool secret =
            sk_glob_match(sk_slice_text("*pass"), before, true) || sk_glob_match(sk_slice_text("*auth"), before, true);
        return secret ? 0 : text.size;
    }
    if (strcmp(request->command->name, "acl|setuser") != 0 || !text.size) return text.size;
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        if (sk_slice_equal_nocase(text, words[i])) return text.size;
    }
    if (at > 2 && !strchr("><#!+-~%&()", text.data[0]) && !sk_glob_match(sk_slice_text("db=*"), text, true)) return 0;
    for (size_t i = 0; i < text.size; i++) {
        if (strchr("><#!", text.data[i]) && (!i || strchr(" (", text.data[i - 1]))) return i + 1;
    }
    return text.size;
}

void sk_guard_audit(const sk_node *node, sk_client *client, const sk_request *request)
{
    if (!node->env.config.audit || (request->command->flags & SK_COMMAND_FAST)) return;
    sk_request resolved = resolve(node, request);
    if (!(resolved.command->flags & SK_COMMAND_ADMIN)) {
        sk_audited_describe(&client->audited, &node->users, client->caller.user, client->selected, &resolved);
        return;
    }
    if (is_listed(resolved.command, unaudited) || (request->argc == 2 && is_listed(resolved.command, showing))) return;
    const sk_user *user = resolved.command->flags & SK_COMMAND_NO_AUTH ? NULL : sk_client_user(client);
    sk_buffer *out = &client->audited;
    sk_buffer_printf(out, "%s%c%s", user ? user->name : "", '\0', resolved.command->name);
    size_t end = is_listed(resolved.command, with_arguments) ? request->argc : 0;
    for (size_t at = 2; at < end && out->size < 2 * AUDITED_SIZE_MAX; at++) {
        size_t size = public_size(&resolved, at);
        sk_buffer_printf(out, " %.*s%s", (int)(size < AUDITED_SIZE_MAX ? size : AUDITED_SIZE_MAX),
                         size ? (const char *)request->argv[at].data : "",
                         size < request->argv[at].size ? "(redacted)" : "");
    }
    sk_buffer_append_byte(out, '\0');
}
