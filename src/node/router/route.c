#include "node/router/router.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/words.h"
#include "eval/routed_script.h"
#include "node/router/scripts.h"
#include "redis/family/generic.h"
#include "redis/table.h"

static const sk_part_routing sk_no_routing;
#define PART(name, has_state, bytes, rights, eval, routing) extern const sk_part_routing routing;
#include "redis/parts.def"

const sk_part_routing *sk_routing_of(const sk_command *command)
{
#define PART(name, has_state, bytes, rights, eval, routing) &routing,
    static const sk_part_routing *const parts[] = {
        &sk_no_routing,
#include "redis/parts.def"
    };
    return parts[sk_command_part(command)];
}

void sk_router_init(sk_router *router, sk_clients *clients, sk_spaces *spaces, sk_parking *parking)
{
    *router = (sk_router){.env = clients->env, .clients = clients, .spaces = spaces, .parking = parking};
    sk_databases_init(&router->databases, clients, spaces);
}

void sk_router_deinit(sk_router *router)
{
    sk_databases_deinit(&router->databases);
    sk_free(router->argv);
    sk_buffer_deinit(&router->part_argv);
    sk_buffer_deinit(&router->part_words);
}

// ---- What a space can honour ----

static void refuse_need(const sk_command *command, const char *need, const sk_space *space, sk_reply *refusal)
{
    sk_reply_errorf(refusal,
                    "ERR '%s' with these arguments needs %s, which space '%s' (%s) does not support: "
                    "use a " SK_PROTOCOL_DEFAULT " space",
                    command->name, need, space->name, space->protocol->name);
}

static bool honoured(const sk_space *space, const sk_command *command, size_t argc, const sk_slice *argv,
                     sk_reply *refusal)
{
    if (sk_routing_of(command)->suits) return sk_routing_of(command)->suits(space, command, refusal);
    if (!space->kind->unsupported) return true;
    const char *need = sk_command_has_key_patterns(command, argc, argv)
                           ? "several keys in one step"
                           : space->kind->unsupported(&(sk_request){command, argc, argv});
    if (need) refuse_need(command, need, space, refusal);
    return !need;
}

// ---- One space, chosen by SELECT ----

void sk_route_reply_dropped(const sk_client *client, sk_reply *reply)
{
    sk_reply_errorf(reply,
                    "ERR the space that SELECT %u chose has been dropped: SELECT another, or 0 for the routed view",
                    client->selected);
}

static enum sk_route_result bound_space(sk_router *router, const sk_client *client, sk_route *out, sk_reply *refusal)
{
    if (client->bound == SK_SPACE_UNMADE) return SK_ROUTE_WAIT;
    sk_space *space = sk_spaces_find(router->spaces, client->bound);
    if (client->bound >= SK_SPACE_FIRST_ID &&
        !sk_space_record_is_open(sk_catalogue_by_id(&router->spaces->cache.known, client->bound))) {
        sk_route_reply_dropped(client, refusal);
        return SK_ROUTE_REFUSED;
    }
    if (!space || space->closing) return SK_ROUTE_WAIT;
    out->space = space;
    return SK_ROUTE_GO;
}

// Even after SELECT default, the default space takes no keys of other spaces.
static bool own_keys(const sk_router *router, const sk_command *command, size_t argc, const sk_slice *argv,
                     sk_reply *refusal)
{
    const sk_catalogue *known = &router->spaces->cache.known;
    for (sk_key key = {0}; sk_command_next_key(command, argc, argv, &key);) {
        const sk_space_record *owner = sk_catalogue_owner(known, argv[key.at]);
        if (!owner) continue;
        sk_reply_errorf(refusal, "ERR this key belongs to space '%s', not to the default one: SELECT 0 routes it there",
                        owner->name);
        return false;
    }
    return true;
}

// ---- The routed view ----

static const sk_slice *cut(sk_router *router, const sk_command *command, size_t argc, const sk_slice *argv,
                           size_t prefix_size)
{
    if (argc > router->argv_capacity) {
        router->argv = sk_realloc(router->argv, argc * sizeof *router->argv);
        router->argv_capacity = argc;
    }
    memcpy(router->argv, argv, argc * sizeof *argv);
    for (sk_key key = {0}; sk_command_next_key(command, argc, argv, &key);) {
        sk_slice whole = argv[key.at];
        SK_ASSERT(whole.size >= prefix_size);
        router->argv[key.at] = sk_slice_make(whole.data + prefix_size, whole.size - prefix_size);
    }
    return router->argv;
}

static bool whole_refused(const sk_catalogue *known, const sk_command *command, sk_reply *refusal)
{
    if (!(command->flags & SK_COMMAND_WHOLE_SPACE) || strcmp(command->name, "flushall") != 0) return false;
    if (!sk_catalogue_created(known)) { // else databases.c has taken it
        if (!sk_catalogue_has_databases(known)) return false;
        sk_reply_error(refusal, "ERR FLUSHALL of several databases cannot be part of a transaction: send it alone");
        return true;
    }
    sk_reply_errorf(refusal,
                    "ERR FLUSHALL would empty %zu other spaces too: FLUSHDB empties the default space, SELECT n and "
                    "FLUSHDB another, SPACE DROP name FORCE drops one",
                    sk_catalogue_created(known));
    return true;
}

static void cross_space(const sk_space_record *one, const sk_space_record *other, sk_reply *refusal)
{
    sk_reply_errorf(refusal,
                    "CROSSSPACE keys of spaces '%s' and '%s' in one command: spaces are replicated separately, so send "
                    "one command per space, between MULTI and EXEC if they belong together",
                    one ? one->name : "default", other ? other->name : "default");
}

// False: the error has been replied.
static bool routes_script(const sk_router *router, const sk_command *command, const sk_space_record *owner,
                          sk_reply *refusal)
{
    const sk_protocol *protocol = sk_protocol_find(owner->protocol);
    if (!protocol || !sk_scripts_run_in(protocol))
        sk_reply_errorf(refusal,
                        "ERR a script names keys by itself, and space '%s' (%s) runs no scripts: "
                        "use a " SK_PROTOCOL_DEFAULT " space, or commands such as DELIFEQ and SET with IFEQ",
                        owner->name, owner->protocol);
    else if (router->env->level < SK_LEVEL_6 || !sk_script_is_routable(command))
        sk_reply_errorf(refusal,
                        "ERR a script names keys by itself, which would be without the prefix of space '%s' there: "
                        "SELECT that space (SPACE LIST has its number), then %s",
                        owner->name, command->name);
    else return true;
    return false;
}

static enum sk_route_result routed_space(sk_router *router, const sk_command *command, size_t argc,
                                         const sk_slice *argv, sk_route *out, sk_reply *refusal)
{
    const sk_catalogue *known = &router->spaces->cache.known;
    // A channel picks its space as a key does, but keeps its whole name.
    const sk_space_record *owner = command->flags & SK_COMMAND_PUBLISH ? sk_catalogue_owner(known, argv[1]) : NULL;
    bool first = true;
    for (sk_key key = {0}; sk_command_next_key(command, argc, argv, &key); first = false) {
        const sk_space_record *one = sk_catalogue_owner(known, argv[key.at]);
        if (!first && one != owner) {
            cross_space(owner, one, refusal);
            return SK_ROUTE_REFUSED;
        }
        owner = one;
    }
    if (!owner) return SK_ROUTE_GO; // the default space
    if (sk_routing_of(command)->stays && sk_routing_of(command)->stays(&(sk_request){command, argc, argv}))
        return SK_ROUTE_GO;
    if (sk_routing_of(command)->elsewhere) return sk_routing_of(command)->elsewhere(router, owner, argv, refusal);
    bool is_script = !strcmp(command->family, "scripting");
    if (is_script && !routes_script(router, command, owner, refusal)) return SK_ROUTE_REFUSED;
    if (sk_command_has_key_patterns(command, argc, argv)) {
        sk_reply_errorf(refusal,
                        "ERR the patterns of BY and GET are not routed: SELECT space '%s' and leave out its prefix",
                        owner->name);
        return SK_ROUTE_REFUSED;
    }
    sk_space *space = sk_spaces_find(router->spaces, owner->id);
    if (!space || space->closing) return SK_ROUTE_WAIT;
    out->space = space;
    out->argv = cut(router, command, argc, argv, owner->prefix.size);
    if (is_script)
        sk_routed_script_mark(command, router->argv, space->status.remote ? NULL : sk_keyspace_of(space->machine),
                              sk_keyspace_of(router->spaces->list[SK_SPACE_DEFAULT]->machine), &router->part_words);
    if (command->flags & SK_COMMAND_NAMES_KEYS) out->reply_prefix = owner->prefix;
    return SK_ROUTE_GO;
}

enum sk_route_result sk_route_find(sk_router *router, const sk_client *client, const sk_command *command, size_t argc,
                                   const sk_slice *argv, sk_route *out, sk_reply *refusal)
{
    const sk_part_routing *part = sk_routing_of(command);
    if (part->rewrite) argv = part->rewrite(router, client, &(sk_request){command, argc, argv});
    *out = (sk_route){.space = router->spaces->list[SK_SPACE_DEFAULT], .argv = argv};
    if (sk_catalogue_cache_lost(&router->spaces->cache)) return SK_ROUTE_WAIT;
    const sk_catalogue *known = &router->spaces->cache.known;
    if (whole_refused(known, command, refusal)) return SK_ROUTE_REFUSED;
    if ((command->flags & SK_COMMAND_FINDS) && !client->bound && sk_catalogue_created(known)) {
        sk_reply_errorf(refusal, "ERR in a transaction '%s' reads one space: SELECT it, or send the command alone",
                        command->name);
        return SK_ROUTE_REFUSED;
    }
    if (client->bound ? sk_databases_share(&router->databases, client, command) : !sk_catalogue_created(known))
        return SK_ROUTE_GO;
    if (command->run == sk_run_copy && client->bound >= SK_SPACE_FIRST_ID) {
        out->argv = cut(router, command, argc, argv, 0);
        if (!sk_copy_stays(client->selected, argc, router->argv)) {
            sk_reply_error(refusal, SK_ERR_COPY_LEAVES);
            return SK_ROUTE_REFUSED;
        }
    }
    enum sk_route_result result = client->bound ? bound_space(router, client, out, refusal)
                                                : routed_space(router, command, argc, argv, out, refusal);
    if (result != SK_ROUTE_GO) return result;
    if (out->space->protocol->refuses.messages && (command->flags & SK_COMMAND_PUBLISH))
        out->space = router->spaces->list[SK_SPACE_DEFAULT];
    if (client->bound == SK_SPACE_DEFAULT && !own_keys(router, command, argc, argv, refusal)) return SK_ROUTE_REFUSED;
    if (out->space->protocol->refuses.linearizable_reads && client->read_mode == SK_READS_LINEARIZABLE &&
        (command->flags & SK_COMMAND_READ)) {
        sk_reply_errorf(refusal,
                        "ERR READMODE %s: space '%s' %s. READMODE default reads "
                        "what this node has merged",
                        client->staleness_ms ? "bounded" : "linearizable", out->space->name,
                        out->space->protocol->refuses.linearizable_reads);
        return SK_ROUTE_REFUSED;
    }
    const sk_space *space = out->space;
    if (sk_engine_of(space)->byzantine && space->status.role == SK_ROLE_HALTED &&
        (client->read_mode != SK_READS_LOCAL || !space->applied || (command->flags & SK_COMMAND_WRITE))) {
        sk_reply_errorf(refusal, "CLUSTERDOWN space '%s' does not run here, certainly not applied: %s", space->name,
                        space->status.why);
        return SK_ROUTE_REFUSED;
    }
    return honoured(out->space, command, argc, argv, refusal) ? SK_ROUTE_GO : SK_ROUTE_REFUSED;
}
