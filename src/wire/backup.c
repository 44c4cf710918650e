#include "wire/backup.h"

#include "base/assert.h"
#include "base/crc.h"
#include "base/words.h"
#include "wire/codec.h"

static const char magic[] = "SKEINBK1";
enum { RECORD_HEAD_SIZE = 5 };

void sk_backup_append(sk_buffer *out, uint32_t *chain, enum sk_backup_kind kind, sk_slice bytes)
{
    SK_ASSERT(bytes.size <= INT32_MAX);
    if (kind == SK_BACKUP_CLUSTER) sk_buffer_append_text(out, magic);
    size_t from = out->size;
    sk_write_u32(out, (uint32_t)bytes.size);
    sk_write_u8(out, (uint8_t)kind);
    sk_buffer_append_slice(out, bytes);
    *chain = sk_crc32c(*chain, out->data + from, out->size - from);
    sk_write_u32(out, *chain);
}

bool sk_backup_next(sk_backup_reader *reader)
{
    if (!reader->rest.size) return false;
    sk_reader in = sk_reader_make(reader->rest);
    bool first = !reader->kind;
    if (first && !sk_slice_equal(sk_read_bytes(&in, strlen(magic)), sk_slice_text(magic))) return false;
    const uint8_t *from = in.at;
    uint32_t size = sk_read_u32(&in);
    reader->kind = (enum sk_backup_kind)sk_read_u8(&in);
    reader->bytes = sk_read_bytes(&in, size);
    uint32_t crc = sk_read_u32(&in);
    if (in.bad || crc != sk_crc32c(reader->chain, from, RECORD_HEAD_SIZE + reader->bytes.size)) return false;
    reader->chain = crc;
    reader->rest = sk_slice_make(in.at, sk_reader_left(&in));
    return reader->kind && reader->kind <= SK_BACKUP_END && first == (reader->kind == SK_BACKUP_CLUSTER) &&
           (reader->kind == SK_BACKUP_END) == !reader->rest.size;
}

bool sk_backup_is_whole(sk_slice file)
{
    sk_backup_reader reader = {.rest = file};
    while (sk_backup_next(&reader)) {
        if (reader.kind == SK_BACKUP_END) return true;
    }
    return false;
}

bool sk_backup_includes(sk_backup_choice choice, sk_slice name)
{
    if (sk_slice_equal(name, sk_slice_text("system"))) return true;
    for (sk_slice other; sk_text_next(&choice.without, ',', &other);) {
        if (sk_slice_equal(other, name)) return false;
    }
    return !choice.only.size || sk_slice_equal(choice.only, name);
}
