// The texts that a set-up reads and edits: `key = value` lines, addresses and lists of listeners. There is no I/O here.
// Results live in the arena, or are one of the arguments.
#ifndef SK_CLI_SETUP_TEXTS_H
#define SK_CLI_SETUP_TEXTS_H

#include "base/arena.h"

const char *sk_setup_format(sk_arena *arena, const char *format, ...) __attribute__((format(printf, 2, 3)));
const char *sk_setup_keep(sk_arena *arena, sk_slice text);
bool sk_setup_matches(const char *text, const char *pattern); // an extended regular expression

// What follows "KEY =" in the first line that begins so, in either case. NULL: there is none.
const char *sk_setup_line_get(sk_arena *arena, const char *text, const char *key);
// Replaces the key's line, or adds one. A NULL value removes it. All other lines stay as they are.
const char *sk_setup_line_set(sk_arena *arena, const char *text, const char *key, const char *value);
const char *sk_setup_quoted(sk_arena *arena, const char *value); // in quotes, if a part would be read as a comment
const char *sk_setup_replace(sk_arena *arena, const char *text, const char *old, const char *with);

const char *sk_setup_host_of(sk_arena *arena, const char *address);                // empty if the address has no host
const char *sk_setup_address(sk_arena *arena, const char *host, const char *port); // with brackets for IPv6

// `listeners` is a value of mqtt-listeners. Its plain port is the one that --plain-port has added; NULL: there is none.
const char *sk_setup_plain_port(sk_arena *arena, const char *listeners);
const char *sk_setup_with_plain_port(sk_arena *arena, const char *listeners, const char *port); // adds a missing port
const char *sk_setup_without_plain_port(sk_arena *arena, const char *listeners);
bool sk_setup_is_free_port(const char *port); // needs no privilege, and is none of Skein's own

#endif
