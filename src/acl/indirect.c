#include "acl/indirect.h"

#include "acl/check.h"
#include "base/words.h"
#include "mqtt/topic.h"
#include "redis/table.h"
#include "wire/connectors.h"

bool sk_acl_is_administrator(const sk_user *user)
{
    static const sk_command rows[] = {
        {.name = "acl|setuser", .flags = SK_COMMAND_NODE | SK_COMMAND_ADMIN, .family = ""},
        {.name = "config|set", .flags = SK_COMMAND_NODE | SK_COMMAND_ADMIN, .family = ""}};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        if (!sk_acl_check(user, &(sk_key_scope){0}, &(sk_request){.command = &rows[i]}).what) return true;
    }
    return false;
}

static bool may_store_keys(const sk_user *user)
{
    static const char *const ways[] = {"set", "hset", "lpush", "rpush", "sadd", "zadd", "xadd"};
    for (size_t i = 0; i < sizeof ways / sizeof *ways; i++) {
        if (sk_acl_allows_command(user, sk_command_find(sk_slice_text(ways[i])))) return true;
    }
    return false;
}

bool sk_acl_is_program(const sk_user *user)
{
    return user && !user->unrestricted && may_store_keys(user) &&
           !sk_text_begins(sk_slice_text(user->name), sk_slice_text(SK_CONNECTOR_USER)) &&
           !sk_acl_is_administrator(user);
}

bool sk_acl_runs_bridge(const sk_user *user, sk_slice topic)
{
    if (!user || !sk_mqtt_matches(sk_slice_text("$SYS/broker/connection/+/state"), topic)) return false;
    sk_slice rest = sk_text_after(topic, sizeof "$SYS/broker/connection/" - 1), id, usual = sk_slice_text("skein.");
    sk_mqtt_level_take(&rest, &id);
    sk_buffer key = {0};
    sk_buffer_append_text(&key, "bridge:");
    sk_buffer_append_slice(&key, sk_text_begins(id, usual) ? sk_text_after(id, usual.size) : id);
    const sk_slice argv[] = {sk_slice_text("set"), sk_buffer_slice(&key), sk_slice_text("")};
    sk_request set = {sk_command_find(argv[0]), 3, argv};
    bool runs = !sk_acl_check(user, &(sk_key_scope){.one_is_zero = true}, &set).what;
    sk_buffer_deinit(&key);
    return runs;
}
