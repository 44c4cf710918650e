#include "node/space/site_keys.h"

#include "acl/indirect.h"
#include "base/numbers.h"
#include "base/words.h"
#include "node/env/audit.h"
#include "redis/part.h"
#include "redis/table.h"

// This node's copy of the key's space, if that is protected. `skipped` gets the size of the prefix that the key has.
static const sk_keyspace *home_of(const sk_spaces *spaces, uint32_t id, sk_slice key, size_t *skipped)
{
    const sk_space_record *owner = id <= SK_SPACE_DEFAULT ? sk_catalogue_owner(spaces->users->catalogue, key) : NULL;
    const sk_space *space = sk_spaces_find(spaces, owner ? owner->id : id ? id : SK_SPACE_DEFAULT);
    const sk_keyspace *keyspace = space && !space->closing ? sk_keyspace_of(space->machine) : NULL;
    *skipped = owner ? owner->prefix.size : 0;
    return keyspace && sk_keyspace_is_protected(keyspace) ? keyspace : NULL;
}

// Strips IFTOKEN from the request. Returns whether the rest is a Redis write other than a script.
static bool unwrap(sk_request *request)
{
    if (request->command->flags & SK_COMMAND_NODE) return false;
    if (request->command->run == sk_run_iftoken && request->argc > SK_FENCED_AT)
        *request = (sk_request){sk_command_find_fenced(request->argc, request->argv), request->argc - SK_FENCED_AT,
                                request->argv + SK_FENCED_AT};
    const sk_command *command = request->command;
    return command && (command->flags & SK_COMMAND_WRITE) && sk_command_part(command) == SK_PART_NONE &&
           command->run != sk_run_eval;
}

bool sk_site_keys_allow(const sk_spaces *spaces, uint32_t space, const sk_user *user, sk_request request)
{
    if (!user || user->unrestricted || !unwrap(&request)) return true;
    for (sk_key key = {0}; sk_request_next_key(&request, &key);) {
        size_t skipped;
        const sk_keyspace *keyspace = home_of(spaces, space, request.argv[key.at], &skipped);
        if (!keyspace) continue;
        SK_EACH_PART (part, keyspace, guards) {
            if (part->guards(keyspace, &request, &key, skipped)) return sk_acl_is_administrator(user);
        }
    }
    return true;
}

static const sk_slice *first_series(const sk_spaces *spaces, uint32_t space, sk_request request)
{
    for (sk_key key = {0}; sk_request_next_key(&request, &key);) {
        size_t skipped;
        sk_value value;
        const sk_keyspace *keyspace = home_of(spaces, space, request.argv[key.at], &skipped);
        sk_slice name = sk_text_after(request.argv[key.at], skipped);
        if (keyspace && (key.use & SK_KEY_HOW) != SK_KEY_LOOK && sk_keyspace_look(keyspace, name, &value) &&
            (value.tag & SK_TYPE_MASK) == SK_TYPE_SERIES && sk_site_owns(keyspace, name, &value))
            return &request.argv[key.at];
    }
    return NULL;
}

bool sk_site_keys_describe(sk_buffer *out, const sk_spaces *spaces, uint32_t space, uint32_t user, sk_request request)
{
    enum { KEY_SHOWN_MAX = 512 };
    const sk_slice *key =
        spaces->users->env->config.audit && unwrap(&request) ? first_series(spaces, space, request) : NULL;
    if (!key) return false;
    sk_buffer_printf(out, "%s%c%s %.*s%s%c", sk_users_name(spaces->users, user), '\0', request.command->name,
                     (int)sk_min(key->size, KEY_SHOWN_MAX), (const char *)key->data, request.argc > 2 ? " ..." : "",
                     '\0');
    return true;
}

void sk_site_keys_audit(const sk_spaces *spaces, uint32_t space, uint32_t user, sk_request request, const char *from,
                        const char *outcome)
{
    sk_buffer text = {0};
    if (!sk_site_keys_describe(&text, spaces, space, user, request)) return;
    const char *name = (const char *)text.data;
    sk_audit(spaces->users->env, &(sk_audit_event){.event = "command",
                                                   .user = name,
                                                   .from = from,
                                                   .what = name + strlen(name) + 1,
                                                   .outcome = outcome,
                                                   .position = *spaces->users->position});
    sk_buffer_deinit(&text);
}
