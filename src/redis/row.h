// Short words for the rows of commands, for the two tables alone (redis/table.c and server/command/table.c).
#ifndef SK_REDIS_ROW_H
#define SK_REDIS_ROW_H

#include "redis/part.h"

#define READ        SK_COMMAND_READ
#define WRITE       SK_COMMAND_WRITE
#define DENY_OOM    SK_COMMAND_DENY_OOM
#define FAST        SK_COMMAND_FAST
#define RMW         SK_COMMAND_RMW
#define MULTI_KEY   SK_COMMAND_MULTI_KEY
#define WHOLE_SPACE SK_COMMAND_WHOLE_SPACE
#define SLICED      SK_COMMAND_SLICED
#define NAMES_KEYS  SK_COMMAND_NAMES_KEYS
#define SEARCHES    SK_COMMAND_SEARCHES
#define WALKS       SK_COMMAND_WALKS
#define COUNTED     SK_COMMAND_COUNTED
#define BLOCKING    SK_COMMAND_BLOCKING
#define PUBLISH     SK_COMMAND_PUBLISH
#define PARENT      SK_COMMAND_PARENT
#define NO_SCRIPT   SK_COMMAND_NO_SCRIPT
#define LISTS       SK_COMMAND_LISTS
#define FINDS       SK_COMMAND_FINDS
#define OF(part)    (SK_COMMAND_OF * SK_PART_##part)

#define LOOK    SK_KEY_LOOK
#define CHANGE  SK_KEY_CHANGE
#define REPLACE SK_KEY_REPLACE
#define REMOVE  SK_KEY_REMOVE
#define ACCESS  SK_KEY_ACCESS
#define INSERT  SK_KEY_INSERT
#define UPDATE  SK_KEY_UPDATE
#define DELETE  SK_KEY_DELETE

#define BRACES(...)                  {__VA_ARGS__}
#define NO_KEYS                      BRACES({0})
#define KEY(use_)                    BRACES({.first = 1, .last = 1, .step = 1, .use = use_})
#define SECOND_KEY(use_)             BRACES({.first = 2, .last = 2, .step = 1, .use = use_})
#define KEY_PAIR(use_)               BRACES({.first = 1, .last = 2, .step = 1, .use = use_})
#define COUNTED_PAIRS(use_)          BRACES({.first = 2, .step = 2, .counted = 1, .use = use_})
#define KEYS(use_)                   BRACES({.first = 1, .last = -1, .step = 1, .use = use_})
#define KEYS_AND_TIMEOUT(use_)       BRACES({.first = 1, .last = -2, .step = 1, .use = use_})
#define KEYS_AND_VALUES(use_)        BRACES({.first = 1, .last = -1, .step = 2, .use = use_})
#define KEYS_AND_SAMPLES(use_)       BRACES({.first = 1, .last = -1, .step = 3, .use = use_})
#define COUNTED_KEYS(counted_, use_) BRACES({.first = counted_ + 1, .step = 1, .counted = counted_, .use = use_})
#define KEY_AND_COUNTED(first_, counted_, use_)               \
    BRACES({.first = 1, .last = 1, .step = 1, .use = first_}, \
           {.first = counted_ + 1, .step = 1, .counted = counted_, .use = use_})
#define KEY_AND_MORE(first_, others_) \
    BRACES({.first = 1, .last = 1, .step = 1, .use = first_}, {.first = 2, .last = -1, .step = 1, .use = others_})
#define SECOND_KEY_AND_MORE(first_, others_) \
    BRACES({.first = 2, .last = 2, .step = 1, .use = first_}, {.first = 3, .last = -1, .step = 1, .use = others_})
#define LINKED_STREAM     BRACES({.first = 4, .last = 4, .step = 1, .use = CHANGE | INSERT})
#define STREAM_KEYS(use_) BRACES({.first = 1, .last = -1, .step = 1, .use = use_, .word = SK_KEY_WORD_STREAMS})
#define KEY_AND_STORE(options_)                                      \
    BRACES({.first = 1, .last = 1, .step = 1, .use = LOOK | ACCESS}, \
           {.first = options_, .last = options_, .step = 1, .use = REPLACE | UPDATE, .word = SK_KEY_WORD_STORE})
#define NAME_AND_STREAM                                                \
    BRACES({.first = 2, .last = 2, .step = 1, .use = CHANGE | INSERT}, \
           {.first = 3, .last = 3, .step = 1, .use = CHANGE | ACCESS | DELETE, .word = SK_KEY_WORD_STREAM})
#define RULE_KEYS                                                      \
    BRACES({.first = 2, .last = 2, .step = 1, .use = CHANGE | INSERT}, \
           {.first = 3, .last = 3, .step = 1, .use = LOOK, .word = SK_KEY_WORD_TO})
#define TWO_KEYS(first_, second_) \
    BRACES({.first = 1, .last = 1, .step = 1, .use = first_}, {.first = 2, .last = 2, .step = 1, .use = second_})

#endif
