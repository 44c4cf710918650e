#include "rdb/file.h"

#include "base/assert.h"
#include "rdb/write.h"

enum { FIRST_WITH_CHECKSUM = 5, CHECKSUM_SIZE = 8 };

// 0: this is no header.
static uint32_t parse_version(sk_slice bytes)
{
    if (bytes.size <= SK_RDB_HEADER_SIZE) return 0;
    if (memcmp(bytes.data, "REDIS0", 6) != 0 && memcmp(bytes.data, "VALKEY", 6) != 0) return 0;
    uint32_t version = 0;
    for (size_t i = 6; i < SK_RDB_HEADER_SIZE; i++) {
        if (bytes.data[i] < '0' || bytes.data[i] > '9') return 0;
        version = version * 10 + (uint32_t)(bytes.data[i] - '0');
    }
    return version;
}

enum sk_rdb_result sk_rdb_file_init(sk_rdb_file *file, sk_slice bytes)
{
    uint32_t version = parse_version(bytes);
    *file = (sk_rdb_file){.reader = {.version = version}};
    if (!version) return SK_RDB_MALFORMED;
    if (!sk_rdb_version_known(version)) return SK_RDB_BAD_FOOTER;
    if (version >= FIRST_WITH_CHECKSUM) {
        bytes.size -= CHECKSUM_SIZE;
        uint64_t checksum = sk_get_u64(bytes.data + bytes.size); // 0: the writer had checksums turned off
        if (checksum && checksum != sk_rdb_checksum(0, bytes)) return SK_RDB_BAD_FOOTER;
    }
    if (bytes.data[bytes.size - 1] != SK_RDB_END) return SK_RDB_MALFORMED;
    file->reader.in = sk_reader_make(bytes);
    sk_read_bytes(&file->reader.in, SK_RDB_HEADER_SIZE);
    return SK_RDB_OK;
}

void sk_rdb_file_deinit(sk_rdb_file *file)
{
    sk_buffer_deinit(&file->payload);
    sk_buffer_deinit(&file->room);
}

// A module's ID, then tagged fields.
static void skip_module(sk_rdb_reader *reader)
{
    enum { SIGNED = 1, UNSIGNED, FLOAT, DOUBLE, STRING };
    sk_rdb_read_length(reader);
    for (uint64_t tag; (tag = sk_rdb_read_length(reader)) && sk_rdb_require(reader, tag <= STRING);) {
        if (tag == SIGNED || tag == UNSIGNED) sk_rdb_skip(reader, 0, 1);
        else if (tag == STRING) sk_rdb_skip(reader, 1, 0);
        else sk_read_bytes(&reader->in, tag == DOUBLE ? 8 : 4);
    }
}

// False: a failure, or an empty collection, which old versions of Redis could leave behind.
static bool read_key(sk_rdb_file *file, uint8_t type)
{
    sk_rdb_reader *reader = &file->reader;
    file->key = sk_rdb_read_string(reader, &file->room);
    const uint8_t *begin = reader->in.at;
    reader->items = 0;
    if (type == SK_RDB_TYPE_MODULE) skip_module(reader);
    else sk_rdb_read_value(reader, type);
    if (reader->in.bad || (!reader->items && type != SK_RDB_TYPE_MODULE)) return false;
    sk_buffer_clear(&file->payload);
    sk_write_u8(&file->payload, type);
    sk_buffer_append(&file->payload, begin, (size_t)(reader->in.at - begin));
    sk_rdb_write_footer(&file->payload, reader->version);
    return true;
}

static int64_t positive(int64_t deadline_ms)
{
    return deadline_ms > 0 ? deadline_ms : 1;
}

bool sk_rdb_file_next(sk_rdb_file *file)
{
    sk_rdb_reader *reader = &file->reader;
    file->deadline_ms = 0;
    while (!reader->in.bad) {
        uint8_t code = sk_read_u8(&reader->in);
        file->functions += code == SK_RDB_FUNCTION;
        switch (code) {
        case SK_RDB_END: sk_rdb_require(reader, sk_reader_done(&reader->in)); return false;
        case SK_RDB_SELECT: file->database = sk_rdb_read_length(reader); break;
        case SK_RDB_DEADLINE_S: file->deadline_ms = positive((int64_t)sk_read_u32(&reader->in) * 1000); break;
        case SK_RDB_DEADLINE_MS: file->deadline_ms = positive((int64_t)sk_read_u64(&reader->in)); break;
        case SK_RDB_FREQUENCY: sk_read_u8(&reader->in); break;
        case SK_RDB_IDLE: sk_rdb_skip(reader, 0, 1); break;
        case SK_RDB_RESIZE: sk_rdb_skip(reader, 0, 2); break;
        case SK_RDB_SLOT_INFO: sk_rdb_skip(reader, 0, 3); break;
        case SK_RDB_FUNCTION: sk_rdb_skip(reader, 1, 0); break;
        case SK_RDB_AUX: sk_rdb_skip(reader, 2, 0); break;
        case SK_RDB_MODULE_AUX: skip_module(reader); break;
        default:
            if (read_key(file, code)) return true;
            file->deadline_ms = 0;
        }
    }
    return false;
}

// ---- Writing ----

void sk_rdb_file_write_header(sk_buffer *out, uint32_t version)
{
    sk_buffer_printf(out, "REDIS%04u", (unsigned)version);
    sk_write_u8(out, SK_RDB_SELECT);
    sk_write_u8(out, 0);
}

void sk_rdb_file_write_key(sk_buffer *out, sk_slice key, int64_t deadline_ms, sk_slice payload)
{
    SK_ASSERT(payload.size > SK_RDB_FOOTER_SIZE);
    if (deadline_ms) {
        sk_write_u8(out, SK_RDB_DEADLINE_MS);
        sk_write_u64(out, (uint64_t)deadline_ms);
    }
    sk_write_u8(out, payload.data[0]);
    sk_rdb_write_string(out, key);
    sk_buffer_append(out, payload.data + 1, payload.size - 1 - SK_RDB_FOOTER_SIZE);
}

void sk_rdb_file_write_end(sk_buffer *out, uint64_t checksum)
{
    sk_write_u8(out, SK_RDB_END);
    sk_write_u64(out, sk_rdb_checksum(checksum, sk_buffer_part(out, out->size - 1, 1)));
}
