#include "node/engine/answers.h"

#include "base/alloc.h"
#include "node/engine/durability.h"

enum { SHORT_MAX = 16 }; // most replies to writes fit

typedef struct held_answer {
    uint64_t after, number;
    size_t size;
    union {
        uint8_t *bytes;
        uint8_t here[SHORT_MAX]; // if it fits
    } reply;
} held_answer;

static void free_reply(held_answer *held)
{
    if (held->size > SHORT_MAX) sk_free(held->reply.bytes);
}

void sk_answers_hold(sk_engine *engine, uint64_t after, uint64_t number, sk_slice reply)
{
    if (!engine->answers.item_size) sk_ring_init(&engine->answers, sizeof(held_answer));
    held_answer *held = sk_ring_push(&engine->answers);
    *held = (held_answer){.after = after, .number = number, .size = reply.size};
    if (reply.size > SHORT_MAX) held->reply.bytes = sk_alloc(reply.size);
    memcpy(reply.size > SHORT_MAX ? held->reply.bytes : held->reply.here, reply.data, reply.size);
}

bool sk_answers_ready(const sk_engine *engine)
{
    if (!engine->answers.count) return false;
    uint64_t after = ((const held_answer *)sk_ring_at(&engine->answers, 0))->after;
    return after <= engine->durable_number || sk_engine_answers_early(engine);
}

void sk_answers_release(sk_engine *engine)
{
    while (sk_answers_ready(engine)) {
        held_answer held = *(held_answer *)sk_ring_at(&engine->answers, 0);
        sk_ring_pop_front(&engine->answers, 1);
        const uint8_t *reply = held.size > SHORT_MAX ? held.reply.bytes : held.reply.here;
        sk_proposals_applied(&engine->pending.proposals, held.number, sk_slice_make(reply, held.size));
        free_reply(&held);
    }
}

void sk_answers_deinit(sk_engine *engine)
{
    for (size_t i = 0; i < engine->answers.count; i++) free_reply(sk_ring_at(&engine->answers, i));
    sk_ring_deinit(&engine->answers);
}
