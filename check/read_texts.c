#include "check/read_texts.h"

#include <stdlib.h>

#include "base/alloc.h"

static int compare_texts(const void *a, const void *b)
{
    return sk_slice_compare(*(const sk_slice *)a, *(const sk_slice *)b);
}

void sk_read_texts_init(sk_read_texts *texts, const sk_model *model, const sk_check_operation *const *list,
                        uint32_t count)
{
    *texts = (sk_read_texts){.list = sk_alloc((count + 1) * sizeof *texts->list)};
    sk_buffer text = {0};
    for (uint32_t i = 0; i < count; i++) {
        if (!list[i]->ok || !model->reads_only(list[i])) continue;
        sk_buffer_clear(&text);
        sk_datum_write(list[i]->output, &text);
        texts->list[texts->count++] = sk_arena_copy(&texts->arena, sk_buffer_slice(&text));
    }
    sk_buffer_deinit(&text);
    qsort(texts->list, texts->count, sizeof *texts->list, compare_texts);
}

void sk_read_texts_deinit(sk_read_texts *texts)
{
    sk_free(texts->list);
    sk_arena_deinit(&texts->arena);
    *texts = (sk_read_texts){0};
}

bool sk_read_texts_is_unread(const sk_read_texts *texts, sk_slice state)
{
    if (state.size < 2 || state.data[0] != '"') return false;
    sk_slice prefix = sk_slice_make(state.data, state.size - 1); // without the closing quote
    size_t low = 0, high = texts->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        sk_slice start = texts->list[middle];
        if (start.size > prefix.size) start.size = prefix.size;
        int order = sk_slice_compare(start, prefix);
        if (!order) return false;
        if (order < 0) low = middle + 1;
        else high = middle;
    }
    return true;
}
