#include "kit/new_site.h"

#include "base/assert.h"
#include "base/level.h"

static const char *const commands[SK_NEW_SITE_PARTS][SK_NEW_SITE_WORDS_MAX] = {
    [SK_NEW_SITE_ARITHMETIC] = {"SPACE", "ALTER", "default", "OPTION", "promql", "sensors"},
    [SK_NEW_SITE_HOME_ASSISTANT] = {"DEVICE", "ADOPT", "HOMEASSISTANT", "APPLIANCES"},
    [SK_NEW_SITE_HOMIE] = {"DEVICE", "ADOPT", "HOMIE", "READINGS"},
    [SK_NEW_SITE_HEALTH] = {"RULE", "CREATE", "health", "HEALTH", "REMIND", "4h"},
    [SK_NEW_SITE_LOST_DEVICES] = {"RULE", "CREATE", "lost-devices", "DEVICES", "FOR", "1m", "REMIND", "4h"},
    [SK_NEW_SITE_PROTECTION] = {"SPACE", "ALTER", "default", "OPTION", "protect-site", "yes"},
    [SK_NEW_SITE_LINK] = {"MQTT", "LINK", "devices/+/#", "SERIES", "", "LEAF", "SORTED", "OWN", "LABELS", "device",
                          "topic"},
};

const char *const *sk_new_site_words(enum sk_new_site_part part)
{
    SK_ASSERT(part < SK_NEW_SITE_PARTS && !commands[part][SK_NEW_SITE_WORDS_MAX - 1]);
    return commands[part];
}

int sk_new_site_add(sk_server *server, enum sk_new_site_part part)
{
    const char *const *words = sk_new_site_words(part);
    bool needs_level_6 = part == SK_NEW_SITE_PROTECTION || part == SK_NEW_SITE_HOME_ASSISTANT;
    if (needs_level_6 && sk_server_ask(server, (const char *const[]){"NODE", "LEVEL", NULL})) return server->code;
    if (needs_level_6 && sk_resp_field(server->reply, "level")->integer < SK_LEVEL_6)
        return part == SK_NEW_SITE_PROTECTION
                   ? 0
                   : sk_server_ask(server, (const char *const[]){words[0], words[1], words[2], "READINGS", NULL});
    bool is_rule = !strcmp(words[0], "RULE");
    if (is_rule && sk_server_ask(server, (const char *const[]){"RULE", "INFO", words[2], NULL}) != SK_EXIT_FAILED)
        return server->code;
    return sk_server_ask(server, words);
}
