#include "kit/advice.h"

#include <stdio.h>
#include <string.h>

// If one command begins with another, the longer one must stand first.
static const struct translation {
    const char *command, *line;
} translations[] = {
    {"SPACE LIST", "skein space list"},
    {"SPACE INFO", "skein space show NAME"},
    {"SPACE CREATE", "skein space add NAME prefix PREFIX protocol raft"},
    {"SPACE ALTER", "skein space alter NAME ..."},
    {"SPACE DROP", "skein space remove NAME force"},
    {"NODE LIST", "skein member list --json"},
    {"NODE LEVEL RAISE", "sudo skein-setup --upgrade (without the package: skein call NODE LEVEL RAISE)"},
    {"NODE LEVEL", "skein call NODE LEVEL"},
    {"RULE DROP", "skein rule remove NAME"},
    {"RULE CREATE", "skein rule add NAME ... --replace"},
    {"a comparison, ABOVE", "skein rule add NAME 'temperature > -15'"},
    {"ALARM LIST", "skein alarm list"},
    {"DEVICE SET", "skein device set ID OPTION VALUE"},
    {"DEVICE HELP", "skein help device"},
    {"UNLINK it", "skein link remove FILTER"},
    {"MQTT LINKINFO", "skein link show FILTER"},
    {"MQTT CLIENTS", "skein call MQTT CLIENTS"},
    {"MQTT KICK", "skein call MQTT KICK ID FORGET"},
    {"CLIENT LIST", "skein call CLIENT LIST"},
    {"FUNCTION LOAD", "skein call FUNCTION LOAD \"$(cat FILE)\""},
    {"FEED START", "skein call FEED START"},
    {"FLUSHDB", "skein call FLUSHDB"},
};

const char *sk_advice_for(const char *text)
{
    const char *first = NULL, *line = NULL;
    // Advice follows a colon or a semicolon; a command before that is the one that has failed.
    text += strcspn(text, ":;");
    for (size_t i = 0; i < sizeof translations / sizeof *translations; i++) {
        const char *found = strstr(text, translations[i].command);
        if (!found || (first && first <= found)) continue;
        first = found;
        line = translations[i].line;
    }
    return line && !strstr(text, "skein ") ? line : NULL;
}

void sk_advice_print(const char *error)
{
    const char *line = sk_advice_for(error);
    if (line) fprintf(stderr, "With skein, that is: %s\n", line);
}
