#include "rdb/compact.h"

#include <inttypes.h>
#include <stdio.h>

enum { END = 0xff, LONG_SIZE = 0xfe };

typedef struct compact_element {
    bool is_number;
    int64_t number;
    sk_slice text;
} compact_element;

static int64_t extend_sign(uint64_t value, size_t bits)
{
    uint64_t sign = (uint64_t)1 << (bits - 1);
    return (int64_t)((value ^ sign) - sign);
}

int64_t sk_rdb_read_signed(sk_reader *in, size_t size)
{
    uint64_t value = 0;
    for (size_t i = 0; i < size; i++) value |= (uint64_t)sk_read_u8(in) << (8 * i);
    return extend_sign(value, 8 * size);
}

uint64_t sk_rdb_read_big(sk_reader *in, size_t size)
{
    uint64_t value = 0;
    for (size_t i = 0; i < size; i++) value = value << 8 | sk_read_u8(in);
    return value;
}

sk_compact sk_compact_open(enum sk_compact_form form, sk_slice bytes)
{
    sk_compact list = {.in = sk_reader_make(bytes), .form = form, .declared = UINT64_MAX};
    sk_reader *in = &list.in;
    if (form == SK_INTSET) {
        list.width = sk_read_u32(in);
        list.declared = sk_read_u32(in);
        in->bad |= list.width != 2 && list.width != 4 && list.width != 8;
        return list;
    }
    if (bytes.size && bytes.data[bytes.size - 1] == END) in->end--;
    else in->bad = true;
    if (form == SK_ZIPMAP) {
        uint8_t pairs = sk_read_u8(in);
        if (pairs < LONG_SIZE) list.declared = 2u * pairs;
        return list;
    }
    if (sk_read_u32(in) != bytes.size) in->bad = true;
    if (form == SK_ZIPLIST) sk_read_u32(in); // where the last element is
    uint16_t count = sk_read_u16(in);
    if (count < UINT16_MAX) list.declared = count;
    return list;
}

bool sk_compact_done(const sk_compact *list)
{
    return sk_reader_done(&list->in) && (list->declared == UINT64_MAX || list->declared == list->taken);
}

static compact_element number(int64_t value)
{
    return (compact_element){.is_number = true, .number = value};
}

static compact_element text(sk_reader *in, uint32_t size)
{
    return (compact_element){.text = sk_read_bytes(in, size)};
}

static compact_element malformed(sk_reader *in)
{
    in->bad = true;
    return (compact_element){0};
}

// Of the back link behind a listpack's element. Redis 7 takes the longer form one size early, except at the first step.
static size_t link_size(size_t size)
{
    return size < 128 ? 1 : size < (1 << 14) - 1 ? 2 : size < (1 << 21) - 1 ? 3 : size < (1 << 28) - 1 ? 4 : 5;
}

static compact_element next_of_listpack(sk_reader *in)
{
    const uint8_t *begin = in->at;
    uint32_t first = sk_read_u8(in);
    compact_element found;
    if (first < 0x80) found = number(first);
    else if (first < 0xc0) found = text(in, first & 0x3f);
    else if (first < 0xe0) found = number(extend_sign((first & 0x1f) << 8 | sk_read_u8(in), 13));
    else if (first < 0xf0) found = text(in, (first & 0x0f) << 8 | sk_read_u8(in));
    else if (first == 0xf0) found = text(in, sk_read_u32(in));
    else if (first <= 0xf4) found = number(sk_rdb_read_signed(in, first == 0xf4 ? 8 : first - 0xf1 + 2));
    else return malformed(in);
    // Writers differ about the sizes where the link grows. The longer form begins with a zero there.
    size_t size = (size_t)(in->at - begin);
    size_t link = sk_read_u8(in) ? sk_varint_size(size) : link_size(size);
    sk_read_bytes(in, link - 1);
    return found;
}

static uint32_t read_short_or_long(sk_reader *in)
{
    uint8_t first = sk_read_u8(in);
    in->bad |= first == END;
    return first == LONG_SIZE ? sk_read_u32(in) : first;
}

static compact_element next_of_ziplist(sk_reader *in)
{
    read_short_or_long(in); // the back link
    uint32_t first = sk_read_u8(in);
    if (first < 0x40) return text(in, first);
    if (first < 0x80) return text(in, (first & 0x3f) << 8 | sk_read_u8(in));
    if (first < 0xc0) return text(in, (uint32_t)sk_rdb_read_big(in, 4));
    switch (first) {
    case 0xfe: return number(sk_rdb_read_signed(in, 1));
    case 0xc0: return number(sk_rdb_read_signed(in, 2));
    case 0xf0: return number(sk_rdb_read_signed(in, 3));
    case 0xd0: return number(sk_rdb_read_signed(in, 4));
    case 0xe0: return number(sk_rdb_read_signed(in, 8));
    default: return first > 0xf0 && first < 0xfe ? number(first - 0xf1) : malformed(in);
    }
}

static compact_element next_of_zipmap(sk_reader *in, bool is_value)
{
    uint32_t size = read_short_or_long(in);
    uint8_t padding = is_value ? sk_read_u8(in) : 0;
    compact_element found = text(in, size);
    sk_read_bytes(in, padding);
    return found;
}

static compact_element next(sk_compact *list)
{
    if (!sk_reader_left(&list->in)) return malformed(&list->in);
    list->taken++;
    switch (list->form) {
    case SK_LISTPACK: return next_of_listpack(&list->in);
    case SK_ZIPLIST: return next_of_ziplist(&list->in);
    case SK_ZIPMAP: return next_of_zipmap(&list->in, list->taken % 2 == 0);
    default: return number(sk_rdb_read_signed(&list->in, list->width));
    }
}

sk_slice sk_compact_text(sk_compact *list, char room[SK_COMPACT_TEXT_SIZE])
{
    compact_element found = next(list);
    if (!found.is_number) return found.text;
    return sk_slice_make(room, (size_t)snprintf(room, SK_COMPACT_TEXT_SIZE, "%" PRId64, found.number));
}

int64_t sk_compact_number(sk_compact *list)
{
    compact_element found = next(list);
    list->in.bad |= !found.is_number;
    return found.number;
}

// ---- Writing ----

static void add_link(sk_buffer *out, size_t begin)
{
    size_t size = out->size - begin, count = link_size(size);
    for (size_t i = 0; i < count; i++)
        sk_write_u8(out, (uint8_t)((size >> 7 * (count - 1 - i) & 0x7f) | (i ? 0x80 : 0)));
}

void sk_listpack_add_text(sk_buffer *out, sk_slice bytes)
{
    size_t begin = out->size;
    if (bytes.size < 64) {
        sk_write_u8(out, (uint8_t)(0x80 | bytes.size));
    } else {
        sk_write_u8(out, 0xf0);
        sk_write_u32(out, (uint32_t)bytes.size);
    }
    sk_buffer_append_slice(out, bytes);
    add_link(out, begin);
}

void sk_listpack_add_number(sk_buffer *out, uint64_t bits)
{
    size_t begin = out->size;
    sk_write_u8(out, bits < 128 ? (uint8_t)bits : 0xf4);
    if (bits >= 128) sk_write_u64(out, bits);
    add_link(out, begin);
}
