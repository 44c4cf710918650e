// Lua 5.1 pattern matching that charges a step per character examined, because one match can take exponential time. For
// this folder only.
#ifndef SK_SCRIPT_PATTERN_H
#define SK_SCRIPT_PATTERN_H

#include "eval/lua/engine.h"

enum { SK_PATTERN_CAPTURES_MAX = 32 };
enum { SK_CAPTURE_OPEN = -1, SK_CAPTURE_POSITION = -2 }; // instead of a size

typedef struct sk_pattern {
    lua_State *lua;
    sk_script_engine *engine;
    const char *text, *text_end;
    const char *pattern_end;
    int depth;
    int count; // captures
    struct {
        const char *begin;
        ptrdiff_t size;
    } captures[SK_PATTERN_CAPTURES_MAX];
} sk_pattern;

// Where a match that begins at `at` ends, or NULL. `pattern` without its '^'. Captures are those of this match. Raises
// if it is malformed.
const char *sk_pattern_match(sk_pattern *in, const char *at, const char *pattern);
// Pushes one capture of the match from begin to end; the first is all of it if there are none. Raises if there is no
// such one.
void sk_pattern_push(sk_pattern *in, int index, const char *begin, const char *end);
// Pushes all captures, or all of the match if there are none. How many.
int sk_pattern_push_all(sk_pattern *in, const char *begin, const char *end);

#endif
