#include "node/users/audited.h"

#include <stdio.h>
#include "acl/category.h"
#include "acl/check.h"
#include "base/alloc.h"
#include "base/hash.h"
#include "base/words.h"
#include "node/env/audit.h"
#include "node/users/recorded_login.h"
#include "redis/table.h"

enum { ARGUMENT_SIZE_MAX = 160, TEXT_SIZE_MAX = 1200, SIGNED_AT = 5 };

static const sk_ns login_interval = 3600 * SK_S;

// ---- Commands ----

static bool is_named(const sk_request *request, const char *name)
{
    return name && !strcmp(request->command->name, name);
}

// The command inside IFTOKEN or SPACE CALL, or the request itself. It has no row if it is not valid.
static sk_request unwrap(const sk_request *request)
{
    size_t at = is_named(request, "iftoken") ? SK_FENCED_AT : is_named(request, "space|call") ? SIGNED_AT : 0;
    if (!at || at >= request->argc) return *request;
    sk_request inner = {.argc = request->argc - at, .argv = request->argv + at};
    sk_buffer ignored = {0};
    inner.command = sk_command_select(inner.argc, inner.argv, &(sk_reply){.out = &ignored, .resp = 2});
    sk_buffer_deinit(&ignored);
    return inner;
}

static bool is_audited(const sk_request *request)
{
    const sk_command *row = request->command;
    if (!row || (row->flags & SK_COMMAND_NODE)) return false;
    const char *listed = sk_rights_of(row)->audited; // names, with blanks between them
    if (row->run == sk_run_flush || (listed && sk_text_is_among(sk_slice_text(row->name), listed))) return true;
    if (!(row->flags & SK_COMMAND_WRITE) || !strchr(row->name, '|')) return false;
    return !is_named(request, sk_rights_of(row)->unaudited) && (sk_categories_of(row) & 1u << SK_CATEGORY_ADMIN);
}

bool sk_audited_describe(sk_buffer *out, const sk_users *users, uint32_t user, uint32_t database,
                         const sk_request *request)
{
    if (!users->env->config.audit || (request->command->flags & SK_COMMAND_FAST)) return false;
    sk_request inner = unwrap(request);
    if (!is_audited(&inner)) return false;
    sk_buffer_printf(out, "%s%c%s", sk_users_name(users, user), '\0', inner.command->name);
    const sk_part_rights *part = sk_rights_of(inner.command);
    size_t end = is_named(&inner, part->audited_by_name) ? 0 : inner.argc;
    for (size_t at = strchr(inner.command->name, '|') ? 2 : 1; at < end && out->size < TEXT_SIZE_MAX; at++) {
        sk_slice word = !part->is_public || part->is_public(&inner, at) ? inner.argv[at] : sk_slice_text("(redacted)");
        if (!word.size) word = sk_slice_text("\"\"");
        bool is_long = word.size > ARGUMENT_SIZE_MAX; // so that one cannot hide those behind it
        sk_buffer_printf(out, " %.*s%s", is_long ? ARGUMENT_SIZE_MAX : (int)word.size, (const char *)word.data,
                         is_long ? "(cut)" : "");
    }
    if (database) sk_buffer_printf(out, " (database %u)", database);
    sk_buffer_append_byte(out, '\0');
    return true;
}

void sk_audited_script_call(const sk_users *users, uint32_t user, sk_node_id origin, const sk_request *call)
{
    if (call->command->flags & SK_COMMAND_NO_SCRIPT) return; // no call: a rule asks whether its maker has the right
    sk_buffer text = {0};
    if (!sk_audited_describe(&text, users, user, 0, call)) return;
    char from[16];
    snprintf(from, sizeof from, "node:%u", origin);
    const char *name = (const char *)text.data;
    sk_audit(users->env, &(sk_audit_event){.event = "command",
                                           .user = name,
                                           .from = from,
                                           .what = name + strlen(name) + 1,
                                           .outcome = "script",
                                           .position = *users->position});
    sk_buffer_deinit(&text);
}

// ---- Logins ----

void sk_audited_login(sk_users *users, uint32_t user, const char *address, const char *how)
{
    const sk_env *env = users->env;
    if (!env->config.audit) return;
    if (!users->logins) users->logins = sk_alloc_zeroed(SK_RECORDED_LOGINS * sizeof *users->logins);
    sk_slice host = sk_refused_host(address);
    uint64_t hash = sk_hash64(sk_hash64(users->table.version, host.data, host.size), how, strlen(how));
    struct sk_recorded_login *oldest = users->logins;
    for (struct sk_recorded_login *one = users->logins; one < users->logins + SK_RECORDED_LOGINS; one++) {
        if (one->hash == hash && one->user == user && env->now < one->until) return;
        if (one->until < oldest->until) oldest = one;
    }
    size_t lost = env->config.audit->lost;
    sk_audit(env, &(sk_audit_event){.event = "login",
                                    .user = sk_users_name(users, user),
                                    .from = address,
                                    .what = how,
                                    .outcome = "ok",
                                    .position = *users->position,
                                    .routine = true});
    if (env->config.audit->lost == lost) *oldest = (struct sk_recorded_login){hash, user, env->now + login_interval};
}
