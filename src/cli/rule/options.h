// The options of a rule that `skein rule add` takes as flags. The one list gives that command's flags, the words of its
// request, and the lines of a site's file.
#ifndef SK_CLI_RULE_OPTIONS_H
#define SK_CLI_RULE_OPTIONS_H

#include "kit/request.h"

enum sk_rule_option_kind {
    SK_OPTION_TEXT,
    SK_OPTION_TIME,
    SK_OPTION_TIME_OR_OFF,
    SK_OPTION_NUMBERS, // one, or two with a comma between them, which are two words in the request
    SK_OPTION_TIMES,   // likewise; one stands for both
    SK_OPTION_FLAG,
};

// Flag, the name of its value, word of RULE CREATE, field of RULE INFO, kind, help. RULE CREATE has the source's first.
// clang-format off
#define SK_RULE_SOURCE_OPTIONS(X) X("--kind", "KIND", "KIND", "source", TEXT, "with --lost: only devices of this kind")
#define SK_RULE_OPTIONS(X)                                                                                              \
    X("--for", "TIME", "FOR", "for", TIME, "the condition must last so long (default 0; 1m with --lost and --health)")  \
    X("--severity", "LEVEL", "SEVERITY", "severity", TEXT, "info, warning (the default) or critical")                   \
    X("--remind", "TIME", "REMIND", "remind", TIME,                                                                     \
      "a reminder so often until somebody acknowledges (default 4h; 0: none)")                                          \
    X("--say", "TEXT", "SAY", "say", TEXT, "the alarm's text, such as 'Freezer {room} is at {value}'")                  \
    X("--clear", "VALUE", "CLEAR", "clear", NUMBERS, "the alarm ends only at this value; LOW,HIGH for a band")          \
    X("--silent", "TIME", "IDLE", "idle", TIME,                                                                         \
      "a series is silent, or an offline device is away, after so long (default: by its pace)")                         \
    X("--still", "TIME", "STILL", "still", TIME, "an alarm for a series whose value has not changed for so long")       \
    X("--change", "TIME", "CHANGE", "change", TIME, "compare by how much the value has changed in this time")           \
    X("--every", "TIME", "EVERY", "every", TIME, "how often a query is evaluated (default 10s)")                        \
    X("--publish", "TOPIC", "PUBLISH", "publish", TEXT, "also publish each event by MQTT")                              \
    X("--unknown", "WAIT", "UNKNOWN", "unknown_after", TIME_OR_OFF,                                                     \
      "an alarm for what the rule has not known for so long (default 1m), or off")                                      \
    X("--valid", "RANGE", "VALID", "valid", NUMBERS, "LOW,HIGH: other values are a sensor's error codes")                   \
    X("--keep", NULL, "KEEP", "keep", FLAG, "with --switch: switches it back after a restart or a change at the device") \
    X("--refresh", "TIME", "REFRESH", "refresh", TIME, "as --keep, and repeats the command so often, for its timer")    \
    X("--least", "TIME", "LEAST", "least", TIMES, "with --switch: it stays on, and off, at least so long; or ON,OFF")   \
    X("--switch-only", NULL, "SWITCHONLY", "switchonly", FLAG, "with --switch: the condition makes no alarm")             \
    X("--until-ack", NULL, "UNTILACK", "untilack", FLAG, "with --switch: acknowledging switches back, as for a siren")
// clang-format on

typedef struct sk_rule_option {
    const char *flag, *word, *field;
    enum sk_rule_option_kind kind;
} sk_rule_option;

extern const sk_rule_option sk_rule_options[]; // ends with one without a flag

int sk_rule_option_check(const sk_arguments *arguments, const sk_rule_option *option);           // returns an exit code
void sk_rule_option_spell(sk_word_list *words, const sk_rule_option *option, const char *value); // nothing for NULL

#endif
