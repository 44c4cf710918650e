#include "store/verify.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/crc.h"
#include "base/error.h"
#include "store/snapshot_format.h"
#include "store/wal_format.h"

enum verify_stage { VERIFY_OPEN, VERIFY_READ, VERIFY_CLOSE, VERIFY_DONE };

struct sk_verify {
    sk_disk *disk;
    const sk_identity *identity;
    sk_disk_request request;
    enum verify_stage stage;
    bool busy;
    int file;
    uint64_t at, end;
    sk_verify_result result;

    sk_snapshot_parser *parser; // NULL: it is a segment
    sk_wal_extent extent;
    sk_wal_batch_header batch; // the last one begun; number 0: none
    uint32_t body_left, body_crc;

    uint8_t piece[SK_VERIFY_PIECE];
};

static sk_verify *verify_open(sk_disk *disk, const sk_identity *identity)
{
    sk_verify *verify = sk_alloc_zeroed(sizeof *verify);
    verify->disk = disk;
    verify->identity = identity;
    return verify;
}

sk_verify *sk_verify_segment(sk_disk *disk, const sk_identity *identity, sk_wal_extent extent)
{
    SK_ASSERT(extent.segment && extent.durable > SK_WAL_HEADER_SIZE);
    sk_verify *verify = verify_open(disk, identity);
    verify->extent = extent;
    sk_wal_file_name(verify->result.name, "wal", extent.segment, extent.ending);
    return verify;
}

sk_verify *sk_verify_snapshot(sk_disk *disk, const sk_identity *identity, const sk_snapshot_info *info)
{
    sk_verify *verify = verify_open(disk, identity);
    sk_snapshot_info wanted = {.space = info->space, .position = info->position};
    verify->parser = sk_snapshot_parser_open(identity, &wanted, NULL, NULL);
    sk_snapshot_name(verify->result.name, "snap", info->space, info->position, "snap");
    return verify;
}

void sk_verify_close(sk_verify *verify)
{
    if (!verify) return;
    sk_snapshot_parser_abort(verify->parser);
    sk_free(verify);
}

// These two return how many bytes of the piece they have checked; 0: it is damaged. A header that the piece's end cuts
// in two is read again with the next piece.
static size_t check_segment(sk_verify *verify, size_t size)
{
    uint32_t seed = sk_wal_seed(verify->identity, verify->extent.segment);
    size_t at = verify->at ? 0 : SK_WAL_HEADER_SIZE;
    sk_wal_segment_header header;
    if (at && sk_wal_segment_header_get(verify->piece, verify->identity, &header)) return 0;
    while (at < size) {
        if (!verify->body_left) {
            if (size - at < SK_WAL_BATCH_HEADER_SIZE) break;
            sk_wal_batch_header before = verify->batch;
            if (!sk_wal_batch_header_get(verify->piece + at, seed, &verify->batch)) return 0;
            if (before.number && verify->batch.chain != before.header) return 0;
            verify->body_left = verify->batch.size - SK_WAL_BATCH_HEADER_SIZE;
            verify->body_crc = seed;
            at += SK_WAL_BATCH_HEADER_SIZE;
        }
        uint32_t part = size - at < verify->body_left ? (uint32_t)(size - at) : verify->body_left;
        verify->body_crc = sk_crc32c(verify->body_crc, verify->piece + at, part);
        verify->body_left -= part;
        at = (size_t)sk_wal_aligned(at + part);
        if (!verify->body_left && verify->body_crc != verify->batch.body) return 0;
    }
    return verify->at + at >= verify->end && verify->body_left ? 0 : at;
}

static size_t check_snapshot(sk_verify *verify, size_t size)
{
    if (sk_snapshot_parser_add(verify->parser, sk_slice_make(verify->piece, size))) return 0;
    if (verify->at + size < verify->end) return size;
    verify->result.node = sk_snapshot_parser_info(verify->parser).node;
    int error = sk_snapshot_parser_finish(verify->parser);
    verify->parser = NULL;
    return error ? 0 : size;
}

static int on_opened(sk_verify *verify, const sk_disk_request *request)
{
    if (request->result < 0) return request->result == SK_ENOENT ? SK_ECORRUPT : (int)request->result;
    verify->file = request->file;
    verify->end = verify->parser ? request->size : verify->extent.durable;
    return request->size && (verify->parser || request->size == verify->extent.size) ? 0 : SK_ECORRUPT;
}

static int on_read(sk_verify *verify, const sk_disk_request *request)
{
    if (request->result < 0) return SK_EIO;
    if ((size_t)request->result != request->into_size) return SK_ECORRUPT;
    size_t checked = (verify->parser ? check_snapshot : check_segment)(verify, request->into_size);
    verify->at += checked;
    verify->result.bytes += request->into_size;
    return checked ? 0 : SK_ECORRUPT;
}

static void on_done(sk_disk_request *request)
{
    sk_verify *verify = request->owner;
    verify->busy = false;
    if (verify->stage == VERIFY_CLOSE) verify->file = 0;
    else verify->result.error = (verify->stage == VERIFY_OPEN ? on_opened : on_read)(verify, request);
    if (!verify->file) verify->stage = VERIFY_DONE;
    else verify->stage = verify->result.error || verify->at >= verify->end ? VERIFY_CLOSE : VERIFY_READ;
}

bool sk_verify_busy(const sk_verify *verify)
{
    return verify->busy;
}

bool sk_verify_step(sk_verify *verify, sk_verify_result *out)
{
    SK_ASSERT(!verify->busy);
    sk_disk_request *request = &verify->request;
    *request = (sk_disk_request){.file = verify->file, .done = on_done, .owner = verify};
    uint64_t left = verify->end - verify->at;
    switch (verify->stage) {
    case VERIFY_OPEN:
        request->op = SK_DISK_OPEN;
        memcpy(request->name, verify->result.name, sizeof request->name);
        break;
    case VERIFY_READ:
        request->op = SK_DISK_READ;
        request->uncached = verify->at == 0;
        request->offset = verify->at;
        request->into = verify->piece;
        request->into_size = left < SK_VERIFY_PIECE ? (size_t)left : SK_VERIFY_PIECE;
        break;
    case VERIFY_CLOSE: request->op = SK_DISK_CLOSE; break;
    case VERIFY_DONE: *out = verify->result; return true;
    }
    verify->busy = true;
    sk_disk_submit(verify->disk, request);
    return false;
}
