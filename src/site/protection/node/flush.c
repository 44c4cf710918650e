#include "site/protection/node/flush.h"

#include "acl/indirect.h"
#include "node/catalogue/protection.h"
#include "node/client/rights.h"
#include "node/space/site_keys.h"
#include "redis/keyspace/data.h"
#include "redis/table.h"

#define WORD(text) {(const uint8_t *)(text), sizeof(text) - 1}

static sk_denial check_option(const sk_user *user, const sk_key_scope *scope, const sk_request *request)
{
    const sk_command *command = request->command;
    if (command->run == sk_run_iftoken && request->argc > SK_FENCED_AT)
        command = sk_command_find_fenced(request->argc, request->argv);
    if (!command || command->run != sk_run_flush || request->argc < 2) return (sk_denial){0};
    if (!sk_slice_equal_nocase(request->argv[request->argc - 1], SK_FLUSH_SITE) || sk_acl_is_administrator(user))
        return (sk_denial){0};
    return (sk_denial){SK_DENIED_COMMAND, sk_slice_text(command->name), .why = "SITE is for administrators"};
}

const sk_part_rights sk_protection_rights = {.of_keys = check_option};

static bool is_plain(const sk_request *request)
{
    if (request->argc != 2) return request->argc == 1;
    return sk_slice_equal_nocase(request->argv[1], "sync") || sk_slice_equal_nocase(request->argv[1], "async");
}

static bool prepare_flush(const sk_client *client, sk_request *request, sk_reply *refusal)
{
    static const sk_slice of_one[] = {WORD("flushdb"), WORD(SK_FLUSH_SITE)},
                          of_all[] = {WORD("flushall"), WORD(SK_FLUSH_SITE)};
    const sk_catalogue *catalogue = client->all->users->catalogue;
    bool is_all = !strcmp(request->command->name, "flushall");
    const sk_space_record *space =
        sk_catalogue_by_id(catalogue, is_all || !client->bound ? SK_SPACE_DEFAULT : client->bound);
    if (!space || !sk_site_is_protected(catalogue) || !is_plain(request)) return true;
    const sk_user *user = sk_client_user(client);
    if (sk_space_is_protected(catalogue, space)) {
        if (sk_acl_is_administrator(user)) *request = (sk_request){request->command, 2, is_all ? of_all : of_one};
        return true;
    }
    // Such a space may have series too, and cannot tell them from other keys.
    sk_key_scope scope = sk_client_scope(client);
    if (sk_protocol_find(space->protocol)->kind != SK_KIND_MERGEABLE ||
        sk_acl_writes_key(user, &scope, sk_slice_text("")))
        return true;
    sk_reply_error(refusal, "NOPERM on a site, flushing a crdt or causal space needs the right to all its keys");
    return false;
}

bool sk_protection_prepare(const sk_spaces *spaces, const sk_client *client, sk_request *request, sk_reply *refusal)
{
    if (request->command->run == sk_run_flush) return prepare_flush(client, request, refusal);
    if (sk_site_keys_allow(spaces, client->bound ? client->bound : SK_SPACE_DEFAULT, sk_client_user(client), *request))
        return true;
    sk_reply_error(refusal, SK_ERR_SITE_KEY);
    return false;
}
