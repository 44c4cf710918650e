// A conflict rule (OPTION conflict custom): Lua 5.4 code that turns a register's concurrent values into one. It runs on
// read and its result is never stored, so nodes with the same values agree whatever it computes.
//
//   the text   either gives a function, which is called with the values:      return function(s) return s[1] .. s[2] end
//              or is that function's body, with the values in `s`:            return table.concat(s, ",")
//   s          an array of strings, at least two, ascending bytewise, no two equal
//   answer     a string; anything else is a failure
//
// A rule is pure. Each evaluation has a fresh Lua state with no access to the node, the time or randomness
// (library.h). Its limits:
//
//   steps    an instruction costs one, plus one per 4 KiB in use; a library call is charged by input size, an
//            allocation one per 16 bytes. The limit amounts to a few milliseconds (worst cases: test/unit/rule.c)
//   memory   exceeding it fails the evaluation, never the process
//
// Numbers are 64-bit integers and IEEE 754 doubles. NaN is an error because its sign depends on the processor, and '^'
// is refused because pow() does.
#ifndef SK_REDIS_RULE_H
#define SK_REDIS_RULE_H

#include "base/bytes.h"

enum {
    SK_RULE_SIZE_MAX = 4096, // bytes of the text
    SK_RULE_MEMORY_MAX = 1024 * 1024,
    SK_RULE_STEPS_MAX = 500 * 1000, // of one evaluation
};

// Evaluates a rule. Appends its result to `out`, or returns false and appends an error such as "rule:3: attempt to
// index a nil value". Adds the cost, including a fixed overhead, to *steps.
bool sk_rule_run(sk_slice text, const sk_slice *values, size_t count, uint64_t *steps, sk_buffer *out);

// Validates a new rule: it must be short enough and return a string for at least one sample input. On failure appends
// the reason.
bool sk_rule_check(sk_slice text, sk_buffer *why);

#endif
