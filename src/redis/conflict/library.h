// The library available to rules: the pure, portable and bounded part of Lua's. For rule.c only.
//
//   globals  assert error ipairs pairs tonumber tostring type      pairs goes through numbers, then strings, ascending; other keys
//                                                                  are an error. tostring gives no addresses, tonumber takes no base
//   string   byte char find len lower rep reverse split sub upper  byte gives one; lower and upper know ASCII; find looks for a text,
//                                                                  not a pattern. split(s, separator), ours, gives an array
//   table    concat insert remove sort unpack                      sort is stable; unpack gives at most 200
//   math     abs ceil floor huge max maxinteger min mininteger tointeger type
//
// Left out: I/O, load, metatables, coroutines, debug, collectgarbage, pcall (it would catch the limits), patterns
// (exponential time), next and string.format (they expose hash order and addresses), random numbers, and libm (rounding
// varies).
#ifndef SK_REDIS_RULE_LIBRARY_H
#define SK_REDIS_RULE_LIBRARY_H

#include <stdint.h>

typedef struct lua_State lua_State;

// Adds the library to the table on top of the stack, and as string methods. May raise.
void sk_rule_library(lua_State *lua);

// rule.c: counts steps of the evaluation. Raises when there are too many.
void sk_rule_charge(lua_State *lua, uint64_t steps);

#endif
