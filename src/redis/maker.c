#include "redis/maker.h"

#include "wire/codec.h"

enum { MARK = '@', MAKER_SIZE = 1 + 2 * sizeof(uint64_t) };
enum { SENDER_MARK = 0, SENDER_SIZE = 1 + sizeof(uint32_t) }; // no option or number begins so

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

void sk_sender_add(sk_request *request, uint32_t user, sk_buffer *room)
{
    if (!user) return;
    sk_buffer_append(room, request->argv, request->argc * sizeof *request->argv);
    sk_buffer_append(room, &(sk_slice){0}, sizeof(sk_slice));
    sk_write_u8(room, SENDER_MARK);
    sk_write_u32(room, user);
    sk_slice *words = (sk_slice *)(void *)room->data;
    words[request->argc++] = sk_slice_make(room->data + room->size - SENDER_SIZE, SENDER_SIZE);
    request->argv = words;
}

uint32_t sk_sender_in(sk_slice word)
{
    return word.size == SENDER_SIZE && word.data[0] == SENDER_MARK ? sk_get_u32(word.data + 1) : 0;
}
