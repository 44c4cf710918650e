#include "site/ledger/node/signed_heads.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/crc.h"
#include "base/error.h"
#include "store/small_file.h"
#include "wire/codec.h"

#define NAME "ledgers"

static const char magic[8] = {'S', 'K', 'E', 'I', 'N', 'L', 'G', '\n'};

enum { SIZE_AT = SK_SHA256_SIZE, ROOT_AT = SIZE_AT + 8, RECORD_SIZE = ROOT_AT + SK_SHA256_SIZE, CRC_SIZE = 4 };
enum { FRAME_SIZE = sizeof magic + CRC_SIZE, RECORDS_SIZE_MAX = SK_SIGNED_HEADS_MAX * RECORD_SIZE };

static int decode(sk_buffer *file)
{
    if (file->size < FRAME_SIZE || (file->size - FRAME_SIZE) % RECORD_SIZE) return SK_ECORRUPT;
    file->size -= CRC_SIZE;
    if (memcmp(file->data, magic, sizeof magic) != 0) return SK_ECORRUPT;
    if (sk_get_u32(file->data + file->size) != sk_crc32c(0, file->data, file->size)) return SK_ECORRUPT;
    sk_buffer_consume(file, sizeof magic);
    return 0;
}

// What was read does not count as durable: the last run may have ended between the rename and the folder's sync.
sk_signed_heads *sk_signed_heads_open(sk_disk *disk)
{
    sk_signed_heads *heads = sk_alloc(sizeof *heads);
    *heads = (sk_signed_heads){.file = {.disk = disk, .name = NAME}, .version = 1};
    sk_list_init(&heads->waiting);
    int64_t result = sk_small_file_read(disk, NAME, FRAME_SIZE + RECORDS_SIZE_MAX, &heads->records);
    if (result != SK_ENOENT) heads->unreadable = result < 0 ? (int)result : decode(&heads->records);
    return heads;
}

void sk_signed_heads_close(sk_signed_heads *heads)
{
    if (!heads) return;
    sk_buffer_deinit(&heads->records);
    sk_buffer_deinit(&heads->file.bytes);
    sk_free(heads);
}

// Its record, or the end.
static size_t offset_of(const sk_signed_heads *heads, sk_slice origin, uint8_t name[SK_SHA256_SIZE])
{
    SK_ASSERT(!heads->unreadable);
    sk_sha256(origin, name);
    size_t at = 0;
    while (at < heads->records.size && memcmp(heads->records.data + at, name, SK_SHA256_SIZE) != 0) at += RECORD_SIZE;
    return at;
}

bool sk_signed_heads_find(const sk_signed_heads *heads, sk_slice origin, sk_merkle_head *out)
{
    uint8_t name[SK_SHA256_SIZE];
    size_t at = offset_of(heads, origin, name);
    if (at == heads->records.size) return false;
    out->size = sk_get_u64(heads->records.data + at + SIZE_AT);
    memcpy(&out->root, heads->records.data + at + ROOT_AT, sizeof out->root);
    return true;
}

bool sk_signed_heads_raise(sk_signed_heads *heads, sk_slice origin, const sk_merkle_head *head)
{
    uint8_t record[RECORD_SIZE];
    size_t at = offset_of(heads, origin, record);
    if (at == RECORDS_SIZE_MAX) return false;
    memcpy(sk_put_u64(record + SIZE_AT, head->size), &head->root, sizeof head->root);
    SK_ASSERT(at == heads->records.size || head->size > sk_get_u64(heads->records.data + at + SIZE_AT));
    if (at == heads->records.size) sk_buffer_append(&heads->records, record, sizeof record);
    else memcpy(heads->records.data + at, record, sizeof record);
    heads->version++;
    return true;
}

static void on_written(sk_replacement *file, int error)
{
    sk_signed_heads *heads = SK_CONTAINER(file, sk_signed_heads, file);
    if (!error) heads->durable = heads->writing;
    heads->writing = 0;
    heads->error = error;
    while (!sk_list_empty(&heads->waiting)) {
        sk_future *future = SK_CONTAINER(heads->waiting.next, sk_future, link);
        sk_list_remove(&future->link);
        sk_list_push_back(future->resolved, &future->link);
    }
}

void sk_signed_heads_encode(const sk_signed_heads *heads, sk_buffer *out)
{
    sk_buffer_clear(out);
    sk_buffer_append(out, magic, sizeof magic);
    sk_buffer_append_slice(out, sk_buffer_slice(&heads->records));
    sk_write_u32(out, sk_crc32c(0, out->data, out->size));
}

void sk_signed_heads_write(sk_signed_heads *heads, sk_future *future)
{
    SK_ASSERT(!heads->unreadable);
    sk_list_push_back(&heads->waiting, &future->link);
    if (heads->writing) return;
    sk_signed_heads_encode(heads, &heads->file.bytes);
    heads->writing = heads->version;
    heads->file.done = on_written;
    sk_replacement_begin(&heads->file);
}
