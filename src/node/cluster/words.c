#include "node/cluster/words.h"

#include <stdio.h>

#include "node/catalogue/catalogue_machine.h"
#include "node/state.h"

static const sk_ns change_pause = 50 * SK_MS; // while replicas still exchange what they have
static const sk_ns repeat_pause = 1 * SK_S;   // what was said may be lost on its way

enum { KEY_SIZE = 16 };

static sk_slice key_of(sk_node_id id, char text[KEY_SIZE])
{
    snprintf(text, KEY_SIZE, "word/%u", id);
    return sk_slice_text(text);
}

// What a node said last, as of what is applied here; zeros: nothing.
static sk_word word_of(const sk_node *node, sk_node_id id)
{
    char key[KEY_SIZE];
    sk_slice bytes;
    sk_word word = {0};
    if (!sk_catalogue_machine_find(node->spaces[SK_SPACE_SYSTEM]->machine, key_of(id, key), &bytes)) return word;
    sk_reader reader = sk_reader_make(bytes);
    word.heard = sk_read_varint(&reader);
    word.drop = sk_read_varint(&reader);
    word.keys = sk_read_varint(&reader);
    word.digest = sk_read_varint(&reader);
    return sk_reader_done(&reader) ? word : (sk_word){0};
}

static bool same(const sk_word *a, const sk_word *b)
{
    return a->heard == b->heard && a->drop == b->drop && a->keys == b->keys && a->digest == b->digest;
}

// False: nobody waits for a word of ours, or it cannot be given yet.
static bool word_to_give(const sk_node *node, sk_word *out)
{
    const sk_catalogue *known = &node->roster.known;
    bool wanted = false;
    if (!sk_roster_current(&node->roster)) return false;
    bool dropping = false;
    for (size_t i = 0; i < known->count; i++)
        dropping |= known->records[i].phase == SK_PHASE_DROPPING || known->records[i].phase == SK_PHASE_UNHEARD;
    if (!dropping) return false;
    *out = word_of(node, node->identity.node); // of the last DROP it stays: somebody may still be told how that ended
    out->heard = known->version;
    for (size_t i = 0; i < known->count; i++) {
        const sk_space_record *record = &known->records[i];
        wanted |= record->phase == SK_PHASE_UNHEARD;
        const sk_space *space =
            record->phase == SK_PHASE_DROPPING ? sk_node_space((sk_node *)(uintptr_t)node, record->id) : NULL;
        if (!space || !space->closed_for || space->status.loading) continue;
        out->drop = space->closed_for;
        out->keys = space->kind->facts(space->machine).keys;
        out->digest = space->machine->ops->digest(space->machine);
        wanted = true;
    }
    return wanted;
}

void sk_words_turn(sk_node *node)
{
    sk_word word, said;
    node->word_at = SK_NEVER;
    if (!word_to_give(node, &word)) return;
    said = word_of(node, node->identity.node);
    if (same(&word, &said)) return;
    sk_ns pause = same(&word, &node->word) ? repeat_pause : change_pause;
    if (node->word_given && node->now < node->word_given + pause) {
        node->word_at = node->word_given + pause;
        return;
    }
    node->word = word;
    node->word_given = node->now;
    node->word_at = node->now + repeat_pause;
    char key[KEY_SIZE];
    sk_buffer value = {0};
    sk_write_varint(&value, word.heard);
    sk_write_varint(&value, word.drop);
    sk_write_varint(&value, word.keys);
    sk_write_varint(&value, word.digest);
    sk_slice argv[] = {sk_slice_text("SET"), key_of(node->identity.node, key), sk_buffer_slice(&value)};
    sk_origin_submit(node->spaces[SK_SPACE_SYSTEM], NULL, 0, 2, false, 3, argv);
    sk_buffer_deinit(&value);
}

sk_ns sk_words_deadline(const sk_node *node)
{
    return node->word_at;
}

sk_words sk_words_of_drop(const sk_node *node, uint64_t drop)
{
    sk_words words = {.alike = true};
    uint64_t digest = 0;
    bool any = false;
    for (uint32_t i = 0; i < node->identity.founder_count; i++) {
        sk_node_id id = node->identity.founders[i].id;
        sk_word word = word_of(node, id);
        if (word.drop != drop) {
            if (!words.missing) words.missing = id;
            continue;
        }
        if (word.keys > words.keys) words.keys = word.keys;
        words.alike &= !any || word.digest == digest;
        digest = word.digest;
        any = true;
    }
    return words;
}

sk_node_id sk_words_unheard(const sk_node *node, uint64_t version)
{
    for (uint32_t i = 0; i < node->identity.founder_count; i++) {
        sk_node_id id = node->identity.founders[i].id;
        if (word_of(node, id).heard < version) return id;
    }
    return 0;
}
