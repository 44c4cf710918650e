#include "sim/kept.h"

#include <inttypes.h>
#include <stdio.h>
#include "sim/workload.h"

enum { RECENT = 8 }; // of the keys, may be deleted

// ---- What is asked ----

static uint32_t some_key(const sk_workload_draw *draw)
{
    uint32_t found[RECENT], count = 0;
    for (uint32_t i = draw->keys->count; i-- > 0 && count < RECENT;) {
        if (draw->keys->list[i].kind == SK_KEY_KEPT) found[count++] = i;
    }
    return count ? found[sk_prng_below(draw->prng, count)] : sk_keys_add(draw->keys, SK_KEY_KEPT);
}

sk_operation sk_workload_operator(const sk_workload_draw *draw)
{
    uint64_t lot = sk_prng_below(draw->prng, 100);
    sk_operation change = {.kind = SK_OPERATION_OPERATE,
                           .key = draw->keys->spaces,
                           .cell = (uint32_t)sk_prng_below(draw->prng, SK_KEPT_PREFIXES),
                           .expect = sk_prng_below(draw->prng, SK_KEPT_DROP)};
    if (lot < 20) return change;
    if (lot < 40) {
        bool force = draw->swarm->operator_forces && sk_prng_chance(draw->prng, 1, 3);
        change.expect = force ? SK_KEPT_FORCE : SK_KEPT_DROP;
        return change;
    }
    if (lot < 55) return (sk_operation){.kind = SK_OPERATION_KEEP, .key = sk_keys_add(draw->keys, SK_KEY_KEPT)};
    return (sk_operation){.kind = lot < 95 ? SK_OPERATION_FORGET : SK_OPERATION_LOOK, .key = some_key(draw)};
}

void sk_kept_write_change(const sk_operation *op, sk_buffer *out)
{
    static const char *const protocols[] = {"raft", "crdt", "causal"};
    char letter = sk_kept_letter(op->cell);
    if (op->expect >= SK_KEPT_DROP)
        sk_buffer_printf(out, "SPACE DROP o%c%s\r\n", letter, op->expect == SK_KEPT_FORCE ? " FORCE" : "");
    else sk_buffer_printf(out, "SPACE CREATE o%c PREFIX o%c PROTOCOL %s\r\n", letter, letter, protocols[op->expect]);
}

// ---- What came of it ----

// Has a DROP with FORCE perhaps taken what was written then? Until a space was created after it that every node knows
// of, one that was away may have answered for the old one.
static bool forced_away(const sk_history *history, uint32_t prefix, const sk_operation *written)
{
    const sk_operation *forced = NULL;
    for (size_t i = 0; i < history->count; i++) {
        const sk_operation *op = &history->list[i];
        if (op->kind != SK_OPERATION_OPERATE || op->cell != prefix || op->outcome == SK_OUTCOME_FAILED) continue;
        if (op->expect == SK_KEPT_FORCE) {
            if (op->outcome != SK_OUTCOME_OK) return true; // it may come about at any time
            forced = op;
        } else if (op->expect < SK_KEPT_DROP && op->outcome == SK_OUTCOME_OK && forced && op->start > forced->end) {
            if (written->start < op->end) return true;
            forced = NULL;
        }
    }
    return forced != NULL;
}

bool sk_kept_check(const sk_history *history, uint32_t key, char *problem, size_t size)
{
    const sk_operation *written = NULL;
    size_t number = 0;
    for (size_t i = 0; i < history->count; i++) {
        const sk_operation *op = &history->list[i];
        if (op->key != key) continue;
        if (op->kind == SK_OPERATION_FORGET && op->outcome != SK_OUTCOME_FAILED) return true;
        if (op->kind != SK_OPERATION_KEEP) continue;
        written = op;
        number = i + 1;
    }
    if (!written || written->outcome != SK_OUTCOME_OK || written->doubtful) return true;
    for (size_t i = 0; i < history->count; i++) {
        const sk_operation *op = &history->list[i];
        if (op->key != key || op->kind != SK_OPERATION_LOOK || !op->quiet || op->outcome != SK_OUTCOME_OK) continue;
        if (op->result == written->value || forced_away(history, sk_kept_prefix(key), written)) continue;
        snprintf(problem, size,
                 "operation #%zu at node %" PRIu32 " wrote o%c%" PRIu32
                 ", which is gone with a space that was dropped without FORCE",
                 number, written->node, sk_kept_letter(sk_kept_prefix(key)), key);
        return false;
    }
    return true;
}
