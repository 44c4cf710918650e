#include "redis/maker.h"

#include "wire/codec.h"

enum { MARK = '@', MAKER_SIZE = 1 + 2 * sizeof(uint64_t) };

void sk_maker_add(sk_request *request, sk_maker maker, sk_buffer *room)
{
    size_t words_size = request->argc * sizeof *request->argv;
    sk_buffer_append(room, request->argv, words_size);
    sk_buffer_append_slice(room, request->argv[2]);
    sk_write_u8(room, MARK);
    sk_write_u64(room, maker.id);
    sk_write_u64(room, maker.generation);
    sk_slice *words = (sk_slice *)(void *)room->data;
    words[2] = sk_slice_make(room->data + words_size, room->size - words_size);
    request->argv = words;
}

sk_slice sk_maker_take(sk_slice word, sk_maker *out)
{
    if (word.size < MAKER_SIZE || word.data[word.size - MAKER_SIZE] != MARK) return word;
    word.size -= MAKER_SIZE;
    *out = (sk_maker){sk_get_u64(word.data + word.size + 1), sk_get_u64(word.data + word.size + 1 + sizeof(uint64_t))};
    return word;
}
