// What rules ask of the node below them: about its users, and about their space.
#include "acl/indirect.h"
#include "acl/topics.h"
#include "node/router/router.h"
#include "node/router/zone.h"
#include "site/rules/step/rights.h"

_Static_assert((int)SK_RULE_USER_SITE == (int)SK_USER_NODE, "the node gives the orders of the site's rules");

static const sk_user *user_of(const sk_script_owner *script)
{
    uint32_t id = script->envelope->caller.user;
    const sk_space *space = script->space;
    return sk_user_by_id(&space->all->users->table, id == SK_USER_ANONYMOUS ? SK_USER_DEFAULT : id);
}

static sk_slice user_name(void *owner)
{
    const sk_user *user = user_of(owner);
    return sk_slice_text(user ? user->name : "default");
}

static bool is_administrator(void *owner)
{
    const sk_script_owner *script = owner;
    const sk_user *user = user_of(script);
    return script->envelope->caller.user == SK_USER_NODE || (user && sk_acl_is_administrator(user));
}

static bool is_unrestricted(void *owner)
{
    return sk_topics_all(user_of(owner));
}

static bool next_database(void *owner, size_t *at, const sk_keyspace **out)
{
    const sk_space *space = ((const sk_script_owner *)owner)->space;
    while (space->id == SK_SPACE_DEFAULT && *at < space->all->count) {
        const sk_space *other = space->all->list[(*at)++];
        if (other->id < SK_SPACE_FIRST_ID || other->prefix.size || other->closing) continue;
        if (!sk_protocol_trusts_leader(other->protocol)) continue;
        *out = other->status.remote ? NULL : sk_keyspace_of(other->machine);
        return true;
    }
    return false;
}

static bool may_write(const sk_user *user, const sk_key_scope *scope, sk_slice key)
{
    static const char *const ways[] = {"ts.add",    "ts.madd",   "ts.ingest", "ts.incrby",
                                       "ts.decrby", "ts.create", "ts.alter"};
    for (size_t i = 0; i < sizeof ways / sizeof *ways; i++) {
        const sk_slice argv[] = {sk_slice_text(ways[i]), key, sk_slice_text("1"), sk_slice_text("1")};
        const sk_command *row = sk_command_find(argv[0]);
        if (!sk_acl_check(user, scope, &(sk_request){row, row->arity == -3 ? 3 : 4, argv}).what) return true;
    }
    return false;
}

static bool would_gain(void *owner, sk_slice key, sk_slice other, const sk_request *command)
{
    const sk_space *space = ((const sk_script_owner *)owner)->space;
    const sk_user_table *table = &space->all->users->table;
    sk_key_scope scope = sk_users_scope(space->all->users, space->id);
    sk_key_scope broker = sk_users_scope(space->all->users, SK_SPACE_DEFAULT);
    for (size_t i = 0; i < table->count; i++) {
        const sk_user *user = &table->users[i];
        if (user->unrestricted || !may_write(user, &scope, key) || may_write(user, &scope, other)) continue;
        if (sk_acl_check(user, &broker, command).what) return true;
    }
    return false;
}

static uint64_t users_version(void *owner)
{
    const sk_space *space = ((const sk_script_owner *)owner)->space;
    return space->all->users->table.version;
}

static bool reads_all_series(void *owner, uint32_t id)
{
    const sk_space *space = ((const sk_script_owner *)owner)->space;
    const sk_user *user = sk_user_by_id(&space->all->users->table, id == SK_USER_ANONYMOUS ? SK_USER_DEFAULT : id);
    sk_key_scope scope = sk_users_scope(space->all->users, space->id);
    return user && sk_acl_reads_all_keys(user, &scope) &&
           sk_acl_allows_found(user, &scope, sk_command_find(sk_slice_text("ts.range")), sk_slice_text("*"), NULL);
}

const sk_rule_users sk_rule_node_users = {is_administrator, is_unrestricted, user_name,       next_database,
                                          would_gain,       users_version,   reads_all_series};

// Nodes may differ in their tzdata, so the zone of ALARM QUIET gets this node's rule for it: Europe/Berlin=CET-1CEST,...
static const sk_slice *rewrite(sk_router *router, const sk_client *client, const sk_request *request)
{
    enum { ZONE_AT = 7 };
    const sk_slice *argv = request->argv;
    if (request->argc <= ZONE_AT || strcmp(request->command->name, "alarm|quiet") != 0 ||
        !sk_slice_equal_nocase(argv[ZONE_AT - 1], "zone"))
        return argv;
    sk_buffer_clear(&router->part_words);
    if (!sk_router_spell_zone(router, argv[ZONE_AT], &router->part_words)) return argv;
    sk_buffer_set(&router->part_argv, sk_slice_make(argv, request->argc * sizeof *argv));
    sk_slice *copy = (sk_slice *)(void *)router->part_argv.data;
    copy[ZONE_AT] = sk_buffer_slice(&router->part_words);
    return copy;
}

static bool suits(const sk_space *space, const sk_command *command, sk_reply *refusal)
{
    if (space->protocol->kind == SK_KIND_KEYS && sk_protocol_trusts_leader(space->protocol)) return true;
    sk_reply_errorf(
        refusal,
        "ERR a rule runs once, at a leader that the other nodes trust, which space '%s' (%s) does not have: "
        "use a " SK_PROTOCOL_DEFAULT " or primary space",
        space->name, space->protocol->name);
    return false;
}

const sk_part_routing sk_rules_routing = {.rewrite = rewrite, .suits = suits};

// A device's desired state may hold a key.
static bool is_public(const sk_request *request, size_t at)
{
    bool defines = !strcmp(request->command->name, "rule|create") || !strcmp(request->command->name, "rule|alter");
    return !defines || !request->argv[at].size || request->argv[at].data[0] != '{';
}

const sk_part_rights sk_rules_rights = {.unaudited = "rule|test", .is_public = is_public};
