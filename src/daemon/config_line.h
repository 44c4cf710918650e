// One line of the settings file:    key = value    # comment
//
// A comment begins with # or ; at the start of the line or after a blank. A value in quotes is read as in redis.conf.
#ifndef SK_DAEMON_CONFIG_LINE_H
#define SK_DAEMON_CONFIG_LINE_H

#include "base/bytes.h"

typedef struct sk_config_line {
    char key[64];     // in lower case; empty: the line sets nothing
    sk_buffer value;  // without its quotes; a zero byte follows it
    sk_slice written; // the value as it stands in the line
    sk_slice comment; // with its mark
} sk_config_line;

// `text` is trimmed. Returns NULL, or what is wrong with it. `line` is zeroed or was read before; deinit its value.
const char *sk_config_line_read(sk_config_line *line, sk_slice text);
// Whether the text of a whole file has a directive that only Redis knows.
bool sk_config_is_of_redis(sk_slice text);

#endif
