#include "wire/backup.h"

#include "base/assert.h"
#include "base/crc.h"
#include "base/numbers.h"
#include "base/words.h"
#include "wire/codec.h"

static const char magic[] = "SKEINBK1";
enum { MAGIC_SIZE = sizeof magic - 1, RECORD_HEAD_SIZE = 5, CRC_SIZE = 4, PIECE_SIZE = 1024 * 1024 };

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

bool sk_backup_is(sk_slice file)
{
    return sk_text_begins(file, sk_slice_text(magic));
}

enum sk_backup_kind sk_backup_unwrap(sk_slice *record, uint32_t *chain)
{
    sk_slice framed = sk_backup_is(*record) ? sk_text_after(*record, MAGIC_SIZE) : *record;
    sk_reader in = sk_reader_make(framed);
    uint32_t size = sk_read_u32(&in);
    enum sk_backup_kind kind = sk_read_u8(&in);
    *record = sk_read_bytes(&in, size);
    uint32_t crc = sk_read_u32(&in);
    if (!sk_reader_done(&in)) return 0;
    *chain = sk_crc32c(*chain, framed.data, framed.size - CRC_SIZE);
    return *chain == crc ? kind : 0;
}

// Into reader->bytes. False: there are not so many.
static bool read_at(sk_backup_reader *reader, uint64_t offset, size_t size)
{
    sk_buffer_clear(&reader->bytes);
    return reader->source->read(reader->source, offset, size, &reader->bytes) && reader->bytes.size == size;
}

// A long record is checked piece by piece before it is read whole, so that a damaged size takes no memory.
static bool read_record(sk_backup_reader *reader, uint32_t size, uint32_t crc)
{
    uint64_t at = reader->offset + RECORD_HEAD_SIZE, end = at + size;
    if (!read_at(reader, end, CRC_SIZE)) return false;
    reader->chain = sk_get_u32(reader->bytes.data);
    sk_buffer_clear(&reader->bytes);
    for (; at < end; at += reader->bytes.size) {
        if (!read_at(reader, at, (size_t)sk_min(end - at, PIECE_SIZE))) return false;
        crc = sk_crc32c(crc, reader->bytes.data, reader->bytes.size);
    }
    reader->offset = end + CRC_SIZE;
    return crc == reader->chain && (size <= PIECE_SIZE || read_at(reader, end - size, size));
}

static bool is_at_end(sk_backup_reader *reader)
{
    sk_buffer_clear(&reader->bytes);
    return reader->source->read(reader->source, reader->offset, 1, &reader->bytes) && !reader->bytes.size;
}

bool sk_backup_next(sk_backup_reader *reader)
{
    bool first = !reader->offset;
    if (first && (!read_at(reader, 0, MAGIC_SIZE) || memcmp(reader->bytes.data, magic, MAGIC_SIZE) != 0)) return false;
    if (first) reader->offset = MAGIC_SIZE;
    if (!read_at(reader, reader->offset, RECORD_HEAD_SIZE)) return false;
    const uint8_t *head = reader->bytes.data;
    reader->kind = (enum sk_backup_kind)head[4];
    if (!reader->kind || reader->kind > SK_BACKUP_END || first != (reader->kind == SK_BACKUP_CLUSTER)) return false;
    return read_record(reader, sk_get_u32(head), sk_crc32c(reader->chain, head, RECORD_HEAD_SIZE)) &&
           (reader->kind != SK_BACKUP_END || is_at_end(reader));
}

void sk_backup_reader_deinit(sk_backup_reader *reader)
{
    sk_buffer_deinit(&reader->bytes);
}

bool sk_backup_is_whole(sk_backup_source *source)
{
    sk_backup_reader reader = {.source = source};
    bool good = true;
    while (good && reader.kind != SK_BACKUP_END) good = sk_backup_next(&reader);
    sk_backup_reader_deinit(&reader);
    return good;
}

bool sk_backup_includes(sk_backup_choice choice, sk_slice name)
{
    if (sk_slice_equal(name, sk_slice_text("system"))) return true;
    for (sk_slice other; sk_text_next(&choice.without, ',', &other);) {
        if (sk_slice_equal(other, name)) return false;
    }
    return !choice.only.size || sk_slice_equal(choice.only, name);
}
