#include "node/router/link.h"

#include "base/time_zone.h"
#include "redis/mqtt/link_options.h"

// Appends NAME=RULE. False: there is no such zone.
static bool spell_zone(sk_node_host *host, sk_slice name, sk_buffer *out)
{
    sk_buffer file = {0};
    sk_slice rule;
    if (host->ops->zone_file) host->ops->zone_file(host, name, &file);
    bool found = sk_tz_rule_of_file(sk_buffer_slice(&file), (int64_t)(host->ops->wall_us(host) / 1000), &rule);
    if (found) sk_buffer_printf(out, "%.*s=%.*s", (int)name.size, name.data, (int)rule.size, rule.data);
    sk_buffer_deinit(&file);
    return found;
}

const sk_slice *sk_route_link_zone(sk_router *router, size_t argc, const sk_slice *argv)
{
    size_t at = sk_link_zone_at(argc, argv);
    if (!at || !sk_tz_is_name(argv[at]) || sk_tz_read(argv[at], &(sk_tz){0})) return argv;
    sk_buffer_clear(&router->zone);
    if (!spell_zone(router->env->host, argv[at], &router->zone)) return argv;
    sk_buffer_clear(&router->link_argv);
    sk_buffer_append(&router->link_argv, argv, argc * sizeof *argv);
    sk_slice *copy = (sk_slice *)(void *)router->link_argv.data;
    copy[at] = sk_buffer_slice(&router->zone);
    return copy;
}

bool sk_route_link_is_taken(const sk_space *space, sk_slice key)
{
    const sk_keyspace *keyspace = space->status.remote ? NULL : sk_keyspace_of(space->machine);
    sk_value value;
    return keyspace && sk_keyspace_look(keyspace, key, &value) && (value.tag & SK_TYPE_MASK) != SK_TYPE_STREAM;
}
