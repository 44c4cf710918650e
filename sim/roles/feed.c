// Two agents set two keys to a new number, or delete both. Four follow the change feed of these keys from node to node,
// while the ordinary clients fill it with other keys.
//
// Positions must ascend, both keys' entries must come together, and a number must have one position for all readers.
// Each entry's previous value must be the last that its reader saw, which rules out gaps and repeats. In the end all
// readers must see a write that began after all was healed.
#include <inttypes.h>
#include <stdlib.h>

#include "sim/roles/role.h"

enum { WRITERS = 2, NUMBERS_MAX = 8000 };

typedef struct follower {
    uint64_t revision, index;
    uint32_t value; // 0: deleted
    bool lost;      // it was told FEEDGONE, so it does not know the value
    bool finished;
} follower;

typedef struct feed_state {
    bool started;
    uint32_t count, healed_from;
    uint64_t revision_of[NUMBERS_MAX + 1];
    follower followers[SIM_AGENTS];
} feed_state;

static void ask(const sim_role_call *call, sk_buffer *out)
{
    feed_state *state = call->state;
    const follower *own = &state->followers[call->agent];
    bool healed = call->world->healed;
    if (!state->started) {
        sk_buffer_printf(out, "FEED START MAXBYTES %d\r\n", call->world->swarm.seed % 2 ? 4096 : 65536);
    } else if (call->agent >= WRITERS) {
        sk_buffer_printf(out, "XREAD COUNT %d BLOCK %d STREAMS __feed__:w: %" PRIu64 "-%" PRIu64 "\r\n",
                         call->agent % 2 ? 3 : 100, sk_prng_chance(call->prng, 1, 2) ? 0 : 20, own->revision,
                         own->index);
    } else if (sk_prng_chance(call->prng, 1, 5)) {
        sk_buffer_append_text(out, "DEL w:a w:b\r\n");
    } else if (state->count < (healed ? NUMBERS_MAX : NUMBERS_MAX / 2)) {
        state->count++;
        if (!healed) state->healed_from = state->count + 1;
        sk_buffer_printf(out, "MSET w:a %u w:b %u\r\n", state->count, state->count);
    }
}

static sk_slice field_of(const sk_resp_value *entry, const char *name)
{
    const sk_resp_value *fields = &entry->items[1];
    for (size_t i = 0; i + 1 < fields->count; i += 2) {
        if (sk_slice_equal_nocase(fields->items[i].text, name)) return fields->items[i + 1].text;
    }
    return sk_slice_text("");
}

// To the position at the beginning of the text. False if that is not ahead.
static bool advance(follower *own, const uint8_t *text)
{
    char *rest;
    follower before = *own;
    own->revision = strtoull((const char *)text, &rest, 10);
    own->index = strtoull(rest + 1, NULL, 10);
    return own->revision > before.revision || (own->revision == before.revision && own->index > before.index);
}

// What is wrong with it, or NULL.
static const char *take_entry(feed_state *state, follower *own, const sk_resp_value *entry, bool last)
{
    if (!advance(own, entry->items[0].text.data)) return "positions do not ascend";
    if (sk_slice_equal_nocase(field_of(entry, "event"), "progress")) return NULL;
    uint32_t value = sim_number_of(field_of(entry, "value"), state->count);
    uint32_t previous = sim_number_of(field_of(entry, "previous"), state->count);
    bool first = sk_slice_equal_nocase(field_of(entry, "key"), "w:a");
    if (!first && !sk_slice_equal_nocase(field_of(entry, "key"), "w:b")) return "a key without the prefix";
    if (first && last) return "a revision is split";
    if (!own->lost && previous != own->value) return "a change is missing or repeated";
    if (!sk_slice_equal_nocase(field_of(entry, "change"), !value ? "deleted" : previous ? "updated" : "created"))
        return "the wrong kind of change";
    if (value && state->revision_of[value] && state->revision_of[value] != own->revision)
        return "a change has two positions";
    state->revision_of[value] = own->revision;
    if (first) return NULL;
    own->value = value;
    own->lost = false;
    own->finished |= value && value >= state->healed_from;
    return NULL;
}

static bool hear(const sim_role_call *call, const sk_resp_value *value)
{
    feed_state *state = call->state;
    follower *own = &state->followers[call->agent];
    const char *wrong = NULL;
    if (call->left) return false;
    state->started |= value->type == SK_RESP_BULK;
    if (sim_is_error(value, "FEEDAHEAD") || sim_is_error(value, "NOFEED")) wrong = "it has gone back";
    if (sim_is_error(value, "FEEDGONE ")) {
        own->lost = true;
        if (!advance(own, value->text.data + strlen("FEEDGONE "))) wrong = "FEEDGONE for a position that is there";
    }
    // A space that stays full takes no last write.
    for (size_t i = 0; call->world->healed && sim_is_error(value, "OOM") && i < SIM_AGENTS; i++)
        state->followers[i].finished = true;
    for (size_t i = 0; !wrong && value->type == SK_RESP_MAP && i < value->items[1].count; i++)
        wrong = take_entry(state, own, &value->items[1].items[i], i + 1 == value->items[1].count);
    if (wrong)
        sim_world_fail(call->world, SIM_VERDICT_WRONG, "the feed of node %u at revision %" PRIu64 ": %s", call->node,
                       own->revision, wrong);
    return true;
}

static const char *missing(const sim_role_call *call)
{
    const feed_state *state = call->state;
    for (size_t i = WRITERS; i < SIM_AGENTS; i++) {
        if (!state->followers[i].finished) return "a reader of the feed does not get the latest changes";
    }
    return NULL;
}

const sim_role sim_role_feed = {sizeof(feed_state), ask, hear, NULL, missing, false};
