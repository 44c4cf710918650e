// The second attempt at a script or transaction that was stopped for the size of its data (eval.h). It runs in slices
// on a fork (redis/keyspace/long_run.h), with a Lua state of its own and the limits below.
#ifndef SK_EVAL_LONG_SCRIPT_H
#define SK_EVAL_LONG_SCRIPT_H

#include "eval/eval.h"

enum {
    SK_LONG_SCRIPT_TIMES = 32, // the units of work and the steps of Lua
    SK_LONG_SCRIPT_CPU_MAX_MS = 20 * 1000,
    SK_LONG_SCRIPT_BYTES_MAX = 64 * 1024 * 1024,
    SK_LONG_SCRIPT_MEMORY_MAX = 256 * 1024 * 1024,
};

typedef struct sk_long_script sk_long_script;

// setup->fork is the space's own machine, with everything applied that was ordered. setup->owner must stay valid until
// sk_long_script_end. The rest is copied.
sk_long_script *sk_long_script_begin(const sk_eval_setup *setup, sk_slice request, size_t memory_max);
bool sk_long_script_slice(sk_long_script *script, uint64_t units); // false: it is complete
sk_slice sk_long_script_entry(const sk_long_script *script);       // what is to be ordered, once it is complete
bool sk_long_script_was_stopped(const sk_long_script *script);
void sk_long_script_end(sk_long_script *script); // at any time; NULL is allowed

#endif
