#include "sim/history/keys.h"

#include <inttypes.h>
#include <stdio.h>
#include "base/alloc.h"
#include "base/assert.h"
#include "sim/history/churn.h"

uint32_t sim_keys_add(sim_keys *keys, enum sim_key_kind kind)
{
    if (keys->count == keys->capacity) {
        keys->capacity = keys->capacity ? keys->capacity * 2 : 32;
        keys->list = sk_realloc(keys->list, keys->capacity * sizeof *keys->list);
    }
    keys->list[keys->count] = (sim_key){.kind = kind};
    return keys->count++;
}

void sim_keys_init(sim_keys *keys, uint32_t slots, bool mergeable)
{
    SK_ASSERT(slots > 0 && slots <= SIM_KEYS_MAX);
    *keys = (sim_keys){0};
    keys->spaces = sim_keys_add(keys, SIM_KEY_SPACES);
    for (uint32_t slot = 0; slot < slots; slot++) {
        for (int kind = mergeable ? SIM_KEY_MERGE_REGISTER : 0; kind < (mergeable ? SIM_KEY_KIND_END : SIM_KEY_LEASE);
             kind++)
            keys->current[kind][slot] = sim_keys_add(keys, (enum sim_key_kind)kind);
    }
}

void sim_keys_deinit(sim_keys *keys)
{
    for (uint32_t i = 0; i < keys->count; i++) sk_buffer_deinit(&keys->list[i].longest);
    sk_free(keys->list);
    *keys = (sim_keys){0};
}

uint32_t sim_keys_room(sim_keys *keys, enum sim_key_kind kind, uint32_t slot)
{
    SK_ASSERT(kind == SIM_KEY_LIST || kind == SIM_KEY_SET || kind >= SIM_KEY_MERGE_REGISTER);
    uint32_t *current = &keys->current[kind][slot];
    uint32_t most = kind >= SIM_KEY_MERGE_REGISTER ? SIM_KEYS_MERGE_WRITES_MAX : SIM_KEYS_TOKENS_MAX;
    if (kind == SIM_KEY_MERGE_VISITS) most = SIM_KEYS_VISITS_MAX;
    if (keys->list[*current].writes >= most) *current = sim_keys_add(keys, kind);
    return *current;
}

void sim_keys_name(const sim_keys *keys, uint32_t index, char out[SIM_KEY_NAME_MAX])
{
    static const char *const letters[SIM_KEY_KIND_END] = {"r", "c", "a",  "s",  "e",  "y",  "t",  "b",  "k",
                                                          "o", "x", "mr", "mc", "ms", "mh", "me", "mx", "mv"};
    SK_ASSERT(index < keys->count);
    if (keys->list[index].kind == SIM_KEY_CHURN)
        snprintf(out, SIM_KEY_NAME_MAX, "o%c%" PRIu32, sim_churn_letter(sim_churn_prefix(index)), index);
    else
        snprintf(out, SIM_KEY_NAME_MAX, "%s%s%" PRIu32, keys->prefixed ? SIM_DATA_PREFIX : "",
                 letters[keys->list[index].kind], index);
}

enum sim_operation_kind sim_keys_read(const sim_keys *keys, uint32_t index)
{
    static const enum sim_operation_kind reads[SIM_KEY_KIND_END] = {
        [SIM_KEY_REGISTER] = SIM_OPERATION_GET,
        [SIM_KEY_COUNTER] = SIM_OPERATION_COUNT,
        [SIM_KEY_LIST] = SIM_OPERATION_LIST,
        [SIM_KEY_SET] = SIM_OPERATION_MEMBERS,
        [SIM_KEY_LEASE] = SIM_OPERATION_GET,
        [SIM_KEY_COLLECTIONS] = SIM_OPERATION_GET,
        [SIM_KEY_LISTS] = SIM_OPERATION_READ_ALL,
        [SIM_KEY_BANK] = SIM_OPERATION_READ_ALL,
        [SIM_KEY_SPACES] = SIM_OPERATION_GET,
        [SIM_KEY_CHURN] = SIM_OPERATION_LOOK,
        [SIM_KEY_MAILBOX] = SIM_OPERATION_GET,
        [SIM_KEY_MERGE_REGISTER] = SIM_OPERATION_MERGE_GET,
        [SIM_KEY_MERGE_COUNTER] = SIM_OPERATION_MERGE_TOTAL,
        [SIM_KEY_MERGE_SET] = SIM_OPERATION_MERGE_MEMBERS,
        [SIM_KEY_MERGE_MAP] = SIM_OPERATION_MERGE_FIELDS,
        [SIM_KEY_MERGE_LEASE] = SIM_OPERATION_MERGE_GET,
        [SIM_KEY_MERGE_SESSION] = SIM_OPERATION_MERGE_GET,
        [SIM_KEY_MERGE_VISITS] = SIM_OPERATION_MERGE_MEMBERS,
    };
    SK_ASSERT(index < keys->count);
    if (keys->list[index].kind == SIM_KEY_LEASE && index % 2) return SIM_OPERATION_LEFT;
    return reads[keys->list[index].kind];
}
