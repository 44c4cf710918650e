#include "site/rules/step/wish_queue.h"

#include <string.h>
#include "base/assert.h"
#include "base/json_read.h"
#include "base/words.h"
#include "redis/command.h"
#include "site/registry/state/actuators.h"
#include "site/registry/state/wanted.h"
#include "wire/codec.h"

enum { RULE_AT = 2, DEVICE_AT, WISH_AT, MANNER_AT, WORDS_MAX };

typedef struct queued_wish {
    uint64_t number;
    sk_slice argv[WORDS_MAX]; // Missing arguments are empty.
} queued_wish;

// The wishes of one rule for one device, from the newest back.
typedef struct wish_thread {
    sk_slice newest;
    sk_slice stop, pulse; // the past wishes that were kept last; an earlier one that is the same adds nothing
    bool holds, rests;    // These come from the newest wish.
    bool is_past;
    bool switches; // the wish that has brought the present truth has a cause in the world
} wish_thread;

enum entry_kind { ENTRY_OTHER, ENTRY_STARTS, ENTRY_HOLDS_STOPPED };

typedef struct queue_entry {
    uint64_t number;
    sk_slice rule, device;
    size_t at, size; // These locate the command in `commands`.
    enum entry_kind kind;
} queue_entry;

void sk_wish_queue_init(sk_wish_queue *queue)
{
    *queue = (sk_wish_queue){0};
    sk_tree_init(&queue->threads, &queue->garbage);
    sk_tree_init(&queue->withdrawn, &queue->garbage);
    sk_tree_init(&queue->advanced, &queue->garbage);
}

void sk_wish_queue_deinit(sk_wish_queue *queue)
{
    sk_tree_drop(&queue->threads);
    sk_tree_drop(&queue->withdrawn);
    sk_tree_drop(&queue->advanced);
    sk_tree_garbage_deinit(&queue->garbage);
    sk_buffer_deinit(&queue->entries);
    sk_buffer_deinit(&queue->commands);
}

static sk_slice key_of(sk_slice rule, sk_slice device, sk_buffer *room)
{
    sk_buffer_clear(room);
    sk_write_sized(room, rule);
    sk_buffer_append_slice(room, device);
    return sk_buffer_slice(room);
}

// ---- What a wish does ----

typedef struct wish_effects {
    bool stops, starts; // Any word that does not protect counts as a start.
    bool latches_stop, latches_start;
} wish_effects;

static wish_effects effects_of(const sk_wish *wish)
{
    wish_effects effects = {0};
    sk_buffer room = {0};
    sk_slice patches[] = {wish->first, wish->second};
    for (size_t i = 0; i < sizeof patches / sizeof *patches; i++) {
        for (sk_slice name, value; sk_json_next(&patches[i], &name, &value);) {
            sk_wished_word said;
            if (!sk_wish_word(wish, sk_actuator_key(name, &room), &said) || !said.reason) continue;
            bool protects = sk_word_protects(&said);
            *(protects ? &effects.stops : &effects.starts) = true;
            *(protects ? &effects.latches_stop : &effects.latches_start) |= said.latches;
        }
    }
    sk_buffer_deinit(&room);
    return effects;
}

// A rule that rests may leave the output to another, so only one that holds cannot start anything.
static enum entry_kind kind_of(const sk_wish *wish)
{
    return wish->holds && effects_of(wish).stops ? ENTRY_HOLDS_STOPPED : ENTRY_STARTS;
}

// ---- From the newest back ----

static void add_entry(sk_wish_queue *queue, const queued_wish *queued, sk_slice json, enum entry_kind kind,
                      bool is_pulse)
{
    sk_slice words[1 + WORDS_MAX] = {sk_slice_text(SK_WISH_QUEUE_LATELY)}, *argv = words + 1;
    size_t argc = WORDS_MAX;
    memcpy(argv, queued->argv, sizeof queued->argv);
    argv[WISH_AT] = json;
    while (!argv[argc - 1].size) argc--;
    queue_entry entry = {queued->number, argv[RULE_AT], argv[DEVICE_AT], .at = queue->commands.size, .kind = kind};
    sk_command_encode(&queue->commands, is_pulse ? argc + 1 : argc, is_pulse ? words : argv);
    entry.size = queue->commands.size - entry.at;
    sk_buffer_append(&queue->entries, &entry, sizeof entry);
}

// Q1. Of a rule that is in doubt, only the first words that protect count.
static void add_stop(sk_wish_queue *queue, const queued_wish *queued, sk_wish wish)
{
    wish.may_be_live = false;
    if (wish.holds && effects_of(&wish).starts) wish.is_doubted = true;
    if (effects_of(&wish).starts) return;
    sk_buffer json = {0};
    sk_wish_write(&json, &wish);
    add_entry(queue, queued, sk_buffer_slice(&json), wish.holds ? ENTRY_HOLDS_STOPPED : ENTRY_OTHER, false);
    sk_buffer_deinit(&json);
}

static void add_wish(sk_wish_queue *queue, const queued_wish *queued, wish_thread *thread)
{
    sk_slice json = queued->argv[WISH_AT], manner = queued->argv[MANNER_AT];
    sk_wish wish = sk_wish_read(json);
    thread->is_past |= thread->holds != (wish.holds != 0) || thread->rests != (wish.rests != 0);
    if (!thread->is_past) { // Q2
        sk_wish newest = sk_wish_read(thread->newest);
        add_entry(queue, queued, thread->newest, kind_of(&newest), false);
        thread->switches = !manner.size || sk_text_is_among(manner, "begins gently");
        if (sk_slice_equal(json, thread->newest)) return;
    }
    wish_effects effects = effects_of(&wish);
    if (thread->is_past && effects.latches_start && !sk_slice_equal(json, thread->pulse)) { // Q4
        add_entry(queue, queued, json, ENTRY_STARTS, true);
        thread->pulse = json;
    }
    bool is_needed = effects.latches_stop || (effects.stops && thread->is_past && !thread->switches);
    if ((is_needed && !sk_slice_equal(json, thread->stop)) ||
        (thread->is_past && sk_text_is_among(manner, "latches"))) {
        add_stop(queue, queued, wish);
        thread->stop = json;
    }
}

void sk_wish_queue_add(sk_wish_queue *queue, uint64_t number, sk_slice command)
{
    queued_wish queued = {.number = number};
    size_t argc = sk_command_peek(command, queued.argv, WORDS_MAX);
    SK_ASSERT(argc > 0 && queued.argv[0].size);
    sk_slice rule = queued.argv[RULE_AT], json = queued.argv[WISH_AT];
    if (!json.size) add_entry(queue, &queued, json, ENTRY_OTHER, false);
    if (argc <= DEVICE_AT) {
        sk_tree_put(&queue->withdrawn, rule, (sk_value){0});
        return;
    }
    sk_buffer room = {0};
    sk_slice key = key_of(rule, queued.argv[DEVICE_AT], &room);
    sk_value found;
    wish_thread thread;
    if (sk_tree_get(&queue->threads, key, &found)) {
        memcpy(&thread, found.bytes.data, sizeof thread);
    } else {
        sk_wish newest = sk_wish_read(json);
        thread = (wish_thread){.newest = json, .holds = newest.holds != 0, .rests = newest.rests != 0};
    }
    if (!json.size || sk_tree_get(&queue->withdrawn, rule, &found)) {
        thread.is_past = true;
        thread.switches = false;
    }
    if (json.size) add_wish(queue, &queued, &thread);
    sk_tree_put(&queue->threads, key, (sk_value){.bytes = sk_slice_make(&thread, sizeof thread)});
    sk_buffer_deinit(&room);
}

// ---- From the oldest on ----

static void write_entry(const sk_wish_queue *queue, const queue_entry *entry, uint64_t number, sk_buffer *batch)
{
    sk_write_varint(batch, number);
    sk_write_sized(batch, sk_buffer_part(&queue->commands, entry->at, entry->size));
}

// Q3. The stops are repeated in their own place, since the order of beginnings decides between latches.
static void advance_stops(sk_wish_queue *queue, const queue_entry *entries, size_t index, sk_buffer *batch)
{
    const queue_entry *start = &entries[index];
    sk_buffer room = {0};
    while (index--) {
        const queue_entry *later = &entries[index];
        if (later->kind != ENTRY_HOLDS_STOPPED || !sk_slice_equal(later->device, start->device) ||
            sk_slice_equal(later->rule, start->rule))
            continue;
        sk_slice key = key_of(later->rule, later->device, &room);
        if (sk_tree_get(&queue->advanced, key, &(sk_value){0})) continue;
        sk_tree_put(&queue->advanced, key, (sk_value){0});
        write_entry(queue, later, start->number, batch);
    }
    sk_buffer_deinit(&room);
}

void sk_wish_queue_write(sk_wish_queue *queue, uint64_t number, sk_buffer *batch)
{
    const queue_entry *entries = (const queue_entry *)(const void *)queue->entries.data;
    size_t count = queue->entries.size / sizeof *entries, size = batch->size;
    for (; count && entries[count - 1].number == number; count--) {
        if (entries[count - 1].kind == ENTRY_STARTS) advance_stops(queue, entries, count - 1, batch);
        write_entry(queue, &entries[count - 1], number, batch);
    }
    SK_ASSERT(!count || entries[count - 1].number > number);
    queue->entries.size = count * sizeof *entries;
    if (batch->size > size) return;
    sk_write_varint(batch, number);
    sk_write_sized(batch, (sk_slice){0});
}
