#include "acl/check.h"
#include "acl/topics.h"
#include "base/words.h"
#include "site/registry/node/lending.h"
#include "site/registry/state/table.h"

static bool reads_all(const sk_user *user)
{
    return sk_topics_allow_all(&(sk_topic_caller){.user = user, .name = sk_slice_text(user->name)}, SK_TOPIC_READ,
                               sk_slice_text(SK_DEVICE_TOPICS "#"));
}

// A twin needs the rights that it would need over MQTT.
static sk_denial check_device(const sk_user *user, const sk_request *request)
{
    sk_slice name = sk_slice_text(request->command->name);
    bool writes_all = sk_text_is_among(name, "device|release device|rollout device|entity device|wish device|replace");
    if (writes_all || sk_text_is_among(name, "device|find device|rollouts device|withdrawn") ||
        (request->argc != 3 && sk_text_is_among(name, "device|entities")) ||
        (request->argc == 2 && sk_text_is_among(name, "device|orders"))) {
        bool allows = sk_topics_whole(user) || (!writes_all && reads_all(user));
        return allows ? (sk_denial){0} : sk_deny_argument(SK_DENIED_CHANNEL, request, 1);
    }
    bool reads = sk_text_is_among(name, "device|get device|connections device|orders device|check device|entities");
    const char *leaf = reads                                              ? "/reported"
                       : !strcmp(request->command->name, "device|desire") ? "/desire"
                       : !strcmp(request->command->name, "device|report") ? "/report"
                                                                          : NULL;
    if (!leaf || request->argc <= 2 || sk_topics_whole(user)) return (sk_denial){0};
    sk_buffer topic = {0};
    sk_buffer_append_text(&topic, SK_DEVICE_TOPICS);
    sk_buffer_append_slice(&topic, request->argv[2]);
    sk_buffer_append_text(&topic, leaf);
    bool allows = sk_device_is_word(request->argv[2]) &&
                  sk_topics_allow(&(sk_topic_caller){.user = user, .name = sk_slice_text(user->name)},
                                  reads ? SK_TOPIC_READ : SK_TOPIC_WRITE, sk_buffer_slice(&topic));
    sk_buffer_deinit(&topic);
    return allows ? (sk_denial){0} : sk_deny_argument(SK_DENIED_CHANNEL, request, 2);
}

static bool is_device_option(sk_slice word)
{
    static const char *const options[] = {"kind",  "name",      "manufacturer", "model",        "firmware",
                                          "place", "longitude", "latitude",     "capabilities", "label",
                                          "every", "via",       "user",         "disabled",     "certificate"};
    for (size_t i = 0; i < sizeof options / sizeof *options; i++) {
        if (sk_slice_equal_nocase(word, options[i])) return true;
    }
    return false;
}

// A word that is no option of a device may be a secret in the wrong place, and so may its value.
static bool is_public(const sk_request *request, size_t at)
{
    const char *name = request->command->name;
    if (!strcmp(name, "device|rollout") || !strcmp(name, "device|wish"))
        return at != 4;                                 // a patch may hold a password, or a signed address
    if (!strcmp(name, "device|entity")) return at <= 4; // a command may hold a lock's code
    bool invites = !strcmp(name, "device|invite");
    if (!invites && strcmp(name, "device|add") != 0 && strcmp(name, "device|set") != 0) return true;
    size_t first = invites ? 5 : 3;
    if (at < first) return !invites || (at > 2 && request->argv[at].size < 16);
    if ((at - first) % 2) return is_device_option(request->argv[at - 1]);
    return is_device_option(request->argv[at]) || sk_slice_equal_nocase(request->argv[at], "sha256");
}

const sk_part_rights sk_registry_rights = {
    .of_user = check_device, .of_keys = sk_device_check_lending, .audited = "device|export", .is_public = is_public};
