#include "promql/evaluation.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/alloc.h"
#include "promql/clashes.h"

enum { SHOWN_SIZE_MAX = 400, MERGED_AT_ONCE = 256, COMPARISON_WORK = 3, BYTES_OF_WORK = 32, NOTE_WORK = 4 };

typedef struct allocation {
    sk_list link;
    size_t size;
    _Alignas(8) uint8_t data[];
} allocation;

enum { CLASHES_SIZE_MAX = 256 * 1024 }; // with more, the query fails after all

void sk_evaluation_init(sk_evaluation *evaluation, sk_promql_source *source, const sk_promql_request *request)
{
    memset(evaluation, 0, offsetof(sk_evaluation, open_notes));
    evaluation->open_notes.count = evaluation->other_notes.count = 0;
    evaluation->source = source;
    evaluation->start = request->start;
    evaluation->end = request->end;
    evaluation->lookback_ms = request->lookback_ms;
    evaluation->is_strict = request->is_strict;
    evaluation->clashes = request->clashes;
    evaluation->memory_max = request->memory_max;
    sk_list_init(&evaluation->allocations);
}

void sk_evaluation_deinit(sk_evaluation *evaluation)
{
    for (sk_list *at = evaluation->allocations.next, *next; at != &evaluation->allocations; at = next) {
        next = at->next;
        sk_free(SK_CONTAINER(at, allocation, link));
    }
    sk_arena_deinit(&evaluation->arena);
    sk_buffer_deinit(&evaluation->failure);
    sk_buffer_deinit(&evaluation->labels);
    sk_buffer_deinit(&evaluation->text);
    sk_regex_matcher_deinit(&evaluation->matcher);
}

bool sk_evaluation_fail(sk_evaluation *evaluation, const char *format, ...)
{
    char text[2 * SHOWN_SIZE_MAX];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (!evaluation->failure.size) sk_buffer_append_text(&evaluation->failure, text);
    evaluation->work_max = 0;
    return false;
}

bool sk_evaluation_fail_over(sk_evaluation *evaluation, const char *why, sk_slice labels)
{
    sk_buffer shown = {0};
    if (evaluation->clashes && evaluation->clashes->size < CLASHES_SIZE_MAX) {
        sk_clashes_append(evaluation->clashes, labels);
        return false;
    }
    sk_label_set_spell(&shown, labels);
    size_t size = shown.size < SHOWN_SIZE_MAX ? shown.size : SHOWN_SIZE_MAX;
    while (size < shown.size && (shown.data[size] & 0xc0) == 0x80) size--;
    sk_evaluation_fail(evaluation, "%s: %.*s", why, (int)size, (const char *)shown.data);
    sk_buffer_deinit(&shown);
    return false;
}

bool sk_evaluation_matches(sk_evaluation *evaluation, const sk_regex *regex, sk_slice text)
{
    if (evaluation->failure.size) return false;
    enum sk_regex_result result = sk_regex_match(regex, text, &evaluation->matcher, &evaluation->work);
    if (result == SK_REGEX_TOO_COSTLY)
        sk_evaluation_fail(evaluation, "a regular expression is too costly for a label of %zu bytes", text.size);
    return result == SK_REGEX_MATCHES;
}

// ---- Notes ----

// A year's panel may cut a bucket at every step. Once the list is full, such notes lengthen the last of their kind, which
// is much cheaper than finding the two nearest.
static inline bool lengthen_last(sk_notes *notes, enum sk_note_kind kind, unsigned fields, int64_t from, int64_t end)
{
    if (notes->count != SK_NOTES_MAX || kind < SK_NOTE_COARSE) return false;
    sk_note *last = &notes->items[SK_NOTES_MAX - 1];
    while (last->kind > kind && last > notes->items) last--;
    if (last->kind != kind || last->from > from) return false;
    if (end > last->end) last->end = end;
    last->fields |= fields;
    return true;
}

static inline void add_note(sk_evaluation *evaluation, enum sk_note_kind kind, unsigned fields, int64_t from,
                            int64_t end, const sk_doubt *doubt)
{
    evaluation->work += NOTE_WORK;
    if (!lengthen_last(&evaluation->open_notes, kind, fields, from, end))
        sk_notes_add(&evaluation->open_notes, (sk_note){kind, fields, from, end, doubt ? *doubt : (sk_doubt){0}});
}

void sk_evaluation_note(sk_evaluation *evaluation, enum sk_note_kind kind, int64_t from, int64_t end)
{
    add_note(evaluation, kind, kind == SK_NOTE_GUESS ? SK_ROLLUP_LAST : 0, from, end, NULL);
}

void sk_evaluation_note_step(sk_evaluation *evaluation, const sk_doubt *doubt, int64_t from, int64_t end)
{
    bool is_missing = !doubt->reason || doubt->reason == SK_DOUBT_UNSETTLED;
    add_note(evaluation, is_missing ? SK_NOTE_MISSING : SK_NOTE_GUESS, SK_ROLLUP_RISE, from, end, doubt);
}

void sk_evaluation_note_uneven(sk_evaluation *evaluation, int64_t from, int64_t end)
{
    add_note(evaluation, SK_NOTE_GUESS, SK_ROLLUP_SAMPLES, from, end, NULL);
}

void sk_evaluation_note_guess(sk_evaluation *evaluation, unsigned why, int64_t from, int64_t end)
{
    add_note(evaluation, SK_NOTE_GUESS, why, from, end, NULL);
}

static void note_missing(sk_evaluation *evaluation, const sk_rollup *bucket, unsigned fields)
{
    add_note(evaluation, SK_NOTE_MISSING, fields, bucket->first.time, bucket->last.time + 1, NULL);
}

bool sk_evaluation_uses(sk_evaluation *evaluation, const sk_rollup *bucket, unsigned fields)
{
    if (bucket->missing & fields) note_missing(evaluation, bucket, bucket->missing & fields);
    return sk_rollup_has(bucket, fields);
}

void sk_evaluation_note_samples(sk_evaluation *evaluation, const sk_rollup *bucket)
{
    note_missing(evaluation, bucket, SK_ROLLUP_SAMPLES);
}

// A series may be read by several selectors.
static bool is_filed(sk_evaluation *evaluation, const sk_note *note, sk_slice labels)
{
    evaluation->work += evaluation->note_count / 8;
    for (size_t i = 0; i < evaluation->note_count; i++) {
        const sk_promql_note *one = &evaluation->notes[i];
        if (one->note.from == note->from && one->note.end == note->end && one->note.kind == note->kind &&
            one->note.fields == note->fields && sk_slice_equal(one->labels, labels))
            return true;
    }
    return false;
}

void sk_evaluation_file_notes(sk_evaluation *evaluation, sk_slice labels, const sk_promql_stored *series)
{
    sk_notes *open = &evaluation->open_notes;
    for (const sk_note *note = open->items; note < open->items + open->count; note++) {
        if (evaluation->note_count == SK_PROMQL_NOTES_MAX) {
            sk_notes_add(&evaluation->other_notes, *note);
            evaluation->work += NOTE_WORK;
        } else if (!is_filed(evaluation, note, labels)) {
            evaluation->notes =
                sk_evaluation_extend(evaluation, evaluation->notes, evaluation->note_count, sizeof(sk_promql_note));
            evaluation->notes[evaluation->note_count++] =
                (sk_promql_note){*note, labels, series ? series->key : (sk_slice){0}, series ? series->store : 0};
        }
    }
    open->count = 0;
}

// ---- Memory ----

bool sk_evaluation_affords(sk_evaluation *evaluation, size_t count, size_t size)
{
    if (evaluation->memory <= evaluation->memory_max && count <= (evaluation->memory_max - evaluation->memory) / size)
        return true;
    return sk_evaluation_fail(evaluation,
                              "the query needs more than %zu KiB of memory: ask for fewer series, or fewer steps",
                              evaluation->memory_max / 1024);
}

static void charge(sk_evaluation *evaluation, size_t size)
{
    sk_evaluation_affords(evaluation, size, 1);
    evaluation->memory += size;
    evaluation->work += 2 + size / BYTES_OF_WORK;
}

void *sk_evaluation_take(sk_evaluation *evaluation, size_t size)
{
    allocation *one = sk_alloc(sizeof *one + size);
    one->size = size;
    sk_list_push_back(&evaluation->allocations, &one->link);
    charge(evaluation, sizeof *one + size);
    return one->data;
}

void *sk_evaluation_take_zeroed(sk_evaluation *evaluation, size_t size)
{
    return memset(sk_evaluation_take(evaluation, size), 0, size);
}

void *sk_evaluation_give(sk_evaluation *evaluation, void *memory)
{
    if (!memory) return NULL;
    allocation *one = SK_CONTAINER(memory, allocation, data);
    evaluation->memory -= sizeof *one + one->size;
    sk_list_remove(&one->link);
    sk_free(one);
    return NULL;
}

void *sk_evaluation_extend(sk_evaluation *evaluation, void *array, size_t count, size_t size)
{
    if (array && (count + 1) * size <= SK_CONTAINER(array, allocation, data)->size) return array;
    void *larger = sk_evaluation_take(evaluation, (count + count / 2 + 8) * size);
    if (array) memcpy(larger, array, count * size);
    sk_evaluation_give(evaluation, array);
    return larger;
}

sk_slice sk_evaluation_keep(sk_evaluation *evaluation, sk_slice bytes)
{
    if (!bytes.size) return sk_slice_text("");
    charge(evaluation, bytes.size + 4);
    return sk_arena_copy(&evaluation->arena, bytes);
}

// ---- Sorting ----

void sk_sorter_add(sk_evaluation *evaluation, sk_sorter *sorter, sk_slice key, size_t index)
{
    sorter->entries = sk_evaluation_extend(evaluation, sorter->entries, sorter->count, sizeof(sk_sorted));
    sorter->unsorted |= sorter->count && sk_slice_compare(sorter->entries[sorter->count - 1].key, key) > 0;
    sorter->entries[sorter->count++] = (sk_sorted){key, index};
    evaluation->work += COMPARISON_WORK;
}

static size_t lesser(size_t a, size_t b)
{
    return a < b ? a : b;
}

static void merge_some(sk_evaluation *evaluation, sk_sorter *self)
{
    const sk_sorted *entries = self->entries;
    size_t first = self->done - self->done % (2 * self->width);
    size_t middle = lesser(first + self->width, self->count), end = lesser(middle + self->width, self->count);
    if (self->done == first) self->left = first, self->right = middle;
    for (size_t stop = lesser(end, self->done + MERGED_AT_ONCE); self->done < stop; self->done++) {
        bool left = self->right == end ||
                    (self->left < middle && sk_slice_compare(entries[self->left].key, entries[self->right].key) <= 0);
        self->merged[self->done] = entries[left ? self->left++ : self->right++];
        evaluation->work += COMPARISON_WORK + self->merged[self->done].key.size / 256;
    }
}

bool sk_sorter_sort(sk_evaluation *evaluation, sk_sorter *sorter)
{
    if (!sorter->unsorted) return true;
    if (!sorter->merged) {
        sorter->merged = sk_evaluation_take(evaluation, sorter->count * sizeof(sk_sorted));
        sorter->width = 1;
    }
    for (; sorter->width < sorter->count; sorter->width *= 2, sorter->done = 0) {
        while (sorter->done < sorter->count) {
            if (!sk_evaluation_may_go_on(evaluation)) return false;
            merge_some(evaluation, sorter);
        }
        sk_sorted *merged = sorter->merged;
        sorter->merged = sorter->entries;
        sorter->entries = merged;
    }
    sorter->merged = sk_evaluation_give(evaluation, sorter->merged);
    sorter->unsorted = false;
    return true;
}

size_t sk_sorter_find(const sk_sorter *sorter, sk_slice key)
{
    size_t low = 0, end = sorter->count;
    while (low < end) {
        size_t middle = low + (end - low) / 2;
        if (sk_slice_compare(sorter->entries[middle].key, key) < 0) low = middle + 1;
        else end = middle;
    }
    return low;
}
