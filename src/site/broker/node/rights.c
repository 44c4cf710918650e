// The rights that the broker's commands and keys need.
#include "acl/check.h"
#include "acl/topics.h"
#include "base/words.h"
#include "mqtt/topic.h"
#include "site/broker/state/link_maker.h"

// The leader checks a request again after the router has added its user.
static sk_slice link_filter(const sk_request *request)
{
    return sk_link_filter_split(request->argv[2], &(uint32_t){0});
}

static bool changes_link(const sk_request *request)
{
    return (!strcmp(request->command->name, "mqtt|link") || !strcmp(request->command->name, "mqtt|unlink")) &&
           request->argc >= 4 && sk_mqtt_filter_valid(link_filter(request));
}

// A link to series writes keys that begin with its name, and go on as its messages say. MQTT UNLINK names no key, but ends
// what a key is fed with. A link to channels reads and writes all that it matches.
static sk_denial check_target(const sk_selector *selector, const sk_key_scope *scope, const sk_request *request)
{
    if (!strcmp(request->command->name, "mqtt|link") && request->argc > 4) {
        sk_slice kind = request->argv[3], name = request->argv[4], prefix = sk_scope_of(scope, &name).prefix;
        bool series = sk_slice_equal_nocase(kind, "series") || sk_slice_equal_nocase(kind, "routed-series");
        return !series || sk_selector_allows_below(selector, SK_NEED_WRITE, prefix, name)
                   ? (sk_denial){0}
                   : sk_deny_argument(SK_DENIED_KEY, request, 4);
    }
    if (!changes_link(request)) return (sk_denial){0};
    if (request->argc > 4)
        return sk_selector_check_key(selector, scope, request, &(sk_key){.at = 4, .use = SK_KEY_CHANGE});
    sk_slice prefix = sk_mqtt_filter_prefix(link_filter(request));
    bool is_one =
        !sk_mqtt_filter_has_wildcard(link_filter(request)) && sk_selector_allows_channel(selector, prefix, false);
    return is_one || sk_selector_allows_channels(selector, prefix) ? (sk_denial){0}
                                                                   : sk_deny_argument(SK_DENIED_CHANNEL, request, 2);
}

// A link reads every topic of its filter, and one to channels writes them too. Ending it takes the same rights.
static sk_denial check_link(const sk_user *user, const sk_request *request)
{
    if (sk_topics_whole(user)) return (sk_denial){0};
    sk_topic_caller caller = {.user = user, .name = sk_slice_text(user->name)};
    bool writes = sk_slice_equal_nocase(request->argv[3], "channels");
    bool allows = sk_topics_allow_all(&caller, SK_TOPIC_READ, link_filter(request)) &&
                  (!writes || sk_topics_allow_all(&caller, SK_TOPIC_WRITE, link_filter(request)));
    return allows ? (sk_denial){0} : sk_deny_argument(SK_DENIED_CHANNEL, request, 2);
}

// The reply of MQTT GET is not filtered, so a wildcard needs the right to every topic.
static sk_denial check_topics(const sk_user *user, const sk_request *request)
{
    if (changes_link(request)) return check_link(user, request);
    if (!strcmp(request->command->name, "mqtt|topics") || !strcmp(request->command->name, "mqtt|linkinfo"))
        return sk_topics_whole(user) ? (sk_denial){0} : sk_deny_argument(SK_DENIED_CHANNEL, request, 1);
    if (request->argc <= 2) return (sk_denial){0};
    bool writes = !strcmp(request->command->name, "mqtt|publish");
    if (!writes && strcmp(request->command->name, "mqtt|get")) return (sk_denial){0};
    if (sk_topics_whole(user)) return (sk_denial){0};
    sk_topic_caller caller = {.user = user, .name = sk_slice_text(user->name)};
    bool allows = sk_mqtt_topic_valid(request->argv[2]) &&
                  sk_topics_allow(&caller, writes ? SK_TOPIC_WRITE : SK_TOPIC_READ, request->argv[2]);
    return allows ? (sk_denial){0} : sk_deny_argument(SK_DENIED_CHANNEL, request, 2);
}

// A space with OPTION mqtt keeps messages in these keys (site/broker/node/merged.h), so reading them needs every topic. The
// broker acts on them with its own rights, so only a user who may do everything writes them.
static sk_denial check_broker_keys(const sk_user *user, const sk_key_scope *scope, const sk_request *request)
{
    for (sk_key key = {0}; sk_request_next_key(request, &key);) {
        sk_slice name = request->argv[key.at];
        if (!name.size || !memchr(name.data, '#', name.size)) continue;
        sk_key_scope home = sk_scope_of(scope, &name);
        bool is_brokers = sk_text_begins(name, sk_slice_text("#retained/")) ||
                          sk_text_begins(name, sk_slice_text("#spool/")) ||
                          sk_slice_equal(name, sk_slice_text("#links"));
        bool writes =
            (sk_command_key_use(request->command, request->argc, request->argv, &key) & SK_KEY_HOW) != SK_KEY_LOOK;
        if (home.prefix.size && is_brokers && (writes || !sk_topics_whole(user)))
            return sk_deny_argument(SK_DENIED_KEY, request, key.at);
    }
    return (sk_denial){0};
}

const sk_part_rights sk_broker_rights = {check_topics, check_target, check_broker_keys,
                                         .audited_by_name = "mqtt|restore"};
