#include "redis/arguments.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/prng.h"
#include "redis/keyspace/collection.h"
#include "resp/number.h"

bool sk_call_fail_subcommand(sk_command_call *call, const char *container)
{
    sk_reply_errorf(&call->reply, "ERR unknown subcommand or wrong number of arguments for '%.*s'. Try %s HELP.",
                    SK_QUOTED(call->argv[1]), container);
    return false;
}

bool sk_call_at_least(sk_command_call *call, size_t index, int64_t least, const char *error, int64_t *out)
{
    if (sk_number_parse(call->argv[index], out) && *out >= least) return true;
    sk_reply_error(&call->reply, error ? error : "ERR value is out of range, must be positive");
    return false;
}

uint32_t sk_expiry_condition_of(sk_slice word)
{
    if (sk_slice_equal_nocase(word, "nx")) return SK_IF_NONE;
    if (sk_slice_equal_nocase(word, "xx")) return SK_IF_SET;
    if (sk_slice_equal_nocase(word, "gt")) return SK_IF_LATER;
    return sk_slice_equal_nocase(word, "lt") ? SK_IF_EARLIER : 0;
}

bool sk_expiry_conditions_hold(uint32_t conditions, uint64_t old, uint64_t new)
{
    if ((conditions & SK_IF_NONE) && old) return false;
    if ((conditions & SK_IF_SET) && !old) return false;
    if ((conditions & SK_IF_LATER) && (!old || new <= old)) return false;
    return !((conditions & SK_IF_EARLIER) && old && new >= old);
}

bool sk_call_double(sk_command_call *call, size_t index, const char *error, double *out)
{
    if (sk_double_parse(call->argv[index], out)) return true;
    sk_reply_error(&call->reply, error ? error : SK_ERR_NOT_FLOAT);
    return false;
}

// ---- Of the first key that has any ----

bool sk_call_many_pop(sk_command_call *call, const char *first, const char *last, sk_many_pop *out)
{
    int64_t keys;
    *out = (sk_many_pop){.wanted = -1};
    if (!sk_call_at_least(call, 1, 1, "ERR numkeys should be greater than 0", &keys)) return false;
    size_t at = keys < (int64_t)call->argc ? (size_t)keys + 2 : call->argc;
    bool good = at < call->argc;
    if (good) {
        out->last = sk_slice_equal_nocase(call->argv[at], last);
        good = out->last || sk_slice_equal_nocase(call->argv[at], first);
    }
    for (at++; good && at < call->argc; at += 2) {
        good = out->wanted < 0 && at + 1 < call->argc && sk_slice_equal_nocase(call->argv[at], "count");
        if (good && !sk_call_at_least(call, at + 1, 1, "ERR count should be greater than 0", &out->wanted))
            return false;
    }
    if (!good) sk_reply_error(&call->reply, SK_ERR_SYNTAX);
    out->keys = (size_t)keys;
    if (out->wanted < 0) out->wanted = 1;
    return good;
}

bool sk_call_first_filled(sk_command_call *call, const sk_many_pop *pop, enum sk_key_type type, sk_slice *key,
                          sk_branch **out)
{
    for (size_t i = 0; i < pop->keys; i++) {
        *key = call->argv[2 + i];
        enum sk_found found = sk_call_collection(call, *key, type, out);
        if (found != SK_ABSENT) return found == SK_FOUND;
    }
    sk_reply_null_array(&call->reply);
    return false;
}

// ---- At random ----

bool sk_draw_parse(sk_command_call *call, const char *pairs, sk_draw *out)
{
    *out = (sk_draw){.single = call->argc == 2, .wanted = 1};
    if (out->single) return true;
    const char *problem = NULL;
    if (!pairs && call->argc > 3) problem = SK_ERR_SYNTAX;
    else if (!sk_number_parse(call->argv[2], &out->wanted)) problem = SK_ERR_NOT_INTEGER;
    else if (out->wanted == INT64_MIN)
        problem = "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807";
    else if (call->argc > 4 || (call->argc == 4 && !sk_slice_equal_nocase(call->argv[3], pairs)))
        problem = SK_ERR_SYNTAX;
    else if (call->argc == 4 && (out->wanted < -INT64_MAX / 2 || out->wanted > INT64_MAX / 2))
        problem = "ERR value is out of range";
    out->pairs = call->argc == 4;
    if (problem) sk_reply_error(&call->reply, problem);
    return !problem;
}

// `size` different indexes below `count`, each set of them as likely as any other (Floyd): a bit each.
static void draw_different(sk_prng *prng, uint64_t count, sk_draw *draw)
{
    uint64_t *drawn = sk_alloc_zeroed((size_t)(count / 64 + 1) * sizeof *drawn);
    for (uint64_t top = count - draw->size; top < count; top++) {
        uint64_t pick = sk_prng_below(prng, top + 1);
        if (drawn[pick / 64] >> pick % 64 & 1) pick = top; // greater than all so far
        drawn[pick / 64] |= (uint64_t)1 << pick % 64;
    }
    size_t at = 0;
    for (uint64_t word = 0; word <= count / 64; word++) {
        for (uint64_t bits = drawn[word]; bits; bits &= bits - 1)
            draw->index[at++] = word * 64 + (uint64_t)__builtin_ctzll(bits);
    }
    sk_free(drawn);
}

bool sk_draw_begin(sk_command_call *call, sk_draw *draw, uint64_t elements)
{
    enum { MERGED_DRAWN_MAX = 1 << 20 }; // a mergeable space has no long runs
    uint64_t drawn_max = call->mergespace ? MERGED_DRAWN_MAX : sk_call_steps_max(call);
    sk_prng prng;
    if (draw->single && !elements) {
        sk_reply_null(&call->reply);
        return false;
    }
    uint64_t size = draw->wanted < 0 ? 0 - (uint64_t)draw->wanted : (uint64_t)draw->wanted;
    if (!elements || (draw->wanted > 0 && size > elements)) size = elements;
    if (size > drawn_max) {
        sk_reply_errorf(&call->reply, "ERR value is out of range, at most %d elements may be drawn at once",
                        (int)drawn_max);
        if (call->keyspace) call->keyspace->outgrew = true;
        return false;
    }
    if (size > SK_COLLECTION_STEPS_MAX && call->reply.end && size > call->context->reply_max / strlen("$0\r\n\r\n")) {
        call->reply.over = true;
        return false;
    }
    if (!draw->single && draw->pairs) sk_reply_pairs(&call->reply, (size_t)size);
    else if (!draw->single) sk_reply_array(&call->reply, (size_t)size);
    if (!size) return false;
    sk_prng_init(&prng, call->context->seed);
    draw->size = (size_t)size;
    draw->index = sk_alloc(draw->size * sizeof *draw->index);
    if (draw->wanted > 0) draw_different(&prng, elements, draw);
    for (size_t i = 0; draw->wanted < 0 && i < draw->size; i++) draw->index[i] = sk_prng_below(&prng, elements);
    return true;
}

void sk_draw_end(sk_draw *draw)
{
    sk_free(draw->index);
}

void sk_reply_pairs(sk_reply *reply, size_t count)
{
    sk_reply_array(reply, reply->resp > 2 ? count : count * 2);
}

void sk_reply_insert_head(sk_reply *reply, size_t begin, void (*head)(sk_reply *, size_t), size_t count)
{
    sk_buffer *out = reply->out;
    uint8_t text[SK_NUMBER_SIZE_MAX + 3];
    size_t end = out->size;
    head(reply, count);
    size_t size = out->size - end;
    SK_ASSERT(begin <= end && size <= sizeof text);
    memcpy(text, out->data + end, size);
    memmove(out->data + begin + size, out->data + begin, end - begin);
    memcpy(out->data + begin, text, size);
}
