#include "site/broker/node/routing.h"

#include "acl/indirect.h"
#include "base/level.h"
#include "base/time_zone.h"
#include "mqtt/topic.h"
#include "node/client/rights.h"
#include "site/broker/state/link_maker.h"
#include "site/broker/state/link_options.h"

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

// 0: the link belongs to the site. Its readings must not end because an administrator leaves.
static uint32_t maker_of(const sk_router *router, const sk_client *client)
{
    const sk_user *user = sk_client_user(client);
    if (router->env->level < SK_LEVEL_4 || !user || user->unrestricted || sk_acl_is_administrator(user)) return 0;
    return client->caller.user == SK_USER_ANONYMOUS ? SK_USER_DEFAULT : client->caller.user;
}

const sk_slice *sk_route_link_words(sk_router *router, const sk_client *client, size_t argc, const sk_slice *argv)
{
    sk_buffer *words = &router->link_words;
    sk_buffer_clear(words);
    sk_buffer_clear(&router->link_argv);
    sk_buffer_append(&router->link_argv, argv, argc * sizeof *argv);
    sk_slice *copy = (sk_slice *)(void *)router->link_argv.data;
    size_t at = sk_link_zone_at(argc, argv);
    bool has_rule = at && sk_tz_is_name(argv[at]) && !sk_tz_read(argv[at], &(sk_tz){0}) &&
                    spell_zone(router->env->host, argv[at], words);
    size_t rule_size = words->size;
    uint32_t maker = maker_of(router, client);
    if (!sk_mqtt_filter_valid(argv[2])) {
        copy[2] = sk_slice_text(""); // as invalid, and no client can name a maker
    } else if (maker) {
        sk_link_filter_append(words, argv[2], maker);
        copy[2] = sk_buffer_part(words, rule_size, words->size - rule_size);
    }
    if (has_rule) copy[at] = sk_buffer_part(words, 0, rule_size);
    return copy;
}

bool sk_route_link_is_taken(const sk_space *space, sk_slice key)
{
    const sk_keyspace *keyspace = space->status.remote ? NULL : sk_keyspace_of(space->machine);
    sk_value value;
    return keyspace && sk_keyspace_look(keyspace, key, &value) && (value.tag & SK_TYPE_MASK) != SK_TYPE_STREAM;
}
