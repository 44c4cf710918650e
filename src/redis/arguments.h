// Argument parsing shared by several families, with Redis's checks in Redis's order.
#ifndef SK_REDIS_ARGUMENTS_H
#define SK_REDIS_ARGUMENTS_H

#include "redis/keyspace/collection.h"

// Is there an argument at this index, and is it this word? Case does not matter.
static inline bool sk_call_is(const sk_command_call *call, size_t index, const char *word)
{
    return index < call->argc && sk_slice_equal_nocase(call->argv[index], word);
}

// The same, with at least so many arguments after it.
static inline bool sk_call_option(const sk_command_call *call, size_t index, const char *word, size_t values)
{
    return index + values < call->argc && sk_call_is(call, index, word);
}

// Replies an error and returns false.
static inline bool sk_call_fail(sk_command_call *call, const char *error)
{
    sk_reply_error(&call->reply, error);
    return false;
}
// The same with Redis's error for a subcommand with wrong options.
bool sk_call_fail_subcommand(sk_command_call *call, const char *container);

static inline bool sk_call_integer_in(sk_command_call *call, size_t index, int64_t least, int64_t most, int64_t *out)
{
    if (!sk_call_integer(call, index, out)) return false;
    return (*out >= least && *out <= most) || sk_call_fail(call, SK_ERR_NOT_INTEGER);
}

// An argument for "%.*s" in an error, cut to a bounded length.
#define SK_QUOTED(slice) (int)((slice).size < 4000 ? (slice).size : 4000), (const char *)(slice).data

// These return false after replying an error.

// An integer >= `least`. `error` is the reply for any failure; NULL selects Redis's messages for `least` 0.
bool sk_call_at_least(sk_command_call *call, size_t index, int64_t least, const char *error, int64_t *out);
bool sk_call_double(sk_command_call *call, size_t index, const char *error, double *out);

// NX, XX, GT and LT of EXPIRE and HEXPIRE.
enum sk_expiry_condition { SK_IF_NONE = 1 << 0, SK_IF_SET = 1 << 1, SK_IF_LATER = 1 << 2, SK_IF_EARLIER = 1 << 3 };
uint32_t sk_expiry_condition_of(sk_slice word); // 0: none of them
// No deadline (0) counts as one infinitely far away.
bool sk_expiry_conditions_hold(uint32_t conditions, uint64_t old, uint64_t new);

// numkeys key... FIRST|LAST [COUNT count], from argv[1] on: LMPOP and ZMPOP.
typedef struct sk_many_pop {
    size_t keys;
    bool last;
    int64_t wanted;
} sk_many_pop;
bool sk_call_many_pop(sk_command_call *call, const char *first, const char *last, sk_many_pop *out);
// Finds the first of these keys that exists. False, after replying, if it has the wrong type or there is none.
bool sk_call_first_filled(sk_command_call *call, const sk_many_pop *pop, enum sk_key_type type, sk_slice *key,
                          sk_branch **out);

// [count [WORD]] behind the key, and random indexes: SRANDMEMBER, HRANDFIELD, ZRANDMEMBER.
typedef struct sk_draw {
    bool single; // no count was given
    bool pairs;  // WORD was given
    int64_t wanted;
    size_t size;
    uint64_t *index; // below the number of elements, ascending if they are all different
} sk_draw;
bool sk_draw_parse(sk_command_call *call, const char *pairs, sk_draw *out);
// Draws the indexes and replies the array header. False if the reply is already complete.
bool sk_draw_begin(sk_command_call *call, sk_draw *draw, uint64_t elements);
void sk_draw_end(sk_draw *draw);
// The header for `count` pairs. In RESP3 each pair is its own array.
void sk_reply_pairs(sk_reply *reply, size_t count);
// For elements that were counted while they were replied: puts their head at `begin`, the output's size before them.
void sk_reply_insert_head(sk_reply *reply, size_t begin, void (*head)(sk_reply *, size_t), size_t count);

#endif
