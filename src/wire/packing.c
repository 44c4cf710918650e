#include "wire/packing.h"

#define ZLIB_CONST
#include <zlib.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/loader.h"
#include "wire/codec.h"

enum { PIECE_SIZE = 256 * 1024, GZIP_WINDOW = 16 + MAX_WBITS };

// ---- gzip ----

#define ZLIB(F)                                                \
    F(int, inflateInit2_, (z_streamp, int, const char *, int)) \
    F(int, inflate, (z_streamp, int)) F(int, inflateReset, (z_streamp)) F(int, inflateEnd, (z_streamp))

struct sk_gunzip {
    struct {
        ZLIB(SK_LOADER_FIELD)
    } zlib;
    z_stream stream;
    sk_slice rest;
};

sk_gunzip *sk_gunzip_open(sk_slice packed, sk_buffer *why)
{
    static const sk_loadable libz = {"libz.so.1", "zlib1g", ZLIB(SK_LOADER_NAME)};
    sk_gunzip *gunzip = sk_alloc_zeroed(sizeof *gunzip);
    gunzip->rest = packed;
    if (sk_load_library(&libz, &gunzip->zlib, sizeof gunzip->zlib, why)) {
        if (gunzip->zlib.inflateInit2_(&gunzip->stream, GZIP_WINDOW, ZLIB_VERSION, sizeof(z_stream)) == Z_OK)
            return gunzip;
        sk_buffer_append_text(why, "zlib cannot start");
    }
    sk_free(gunzip);
    return NULL;
}

enum sk_packing sk_gunzip_step(sk_gunzip *gunzip, sk_buffer *out, size_t size_max)
{
    z_stream *stream = &gunzip->stream;
    uInt offered = gunzip->rest.size < PIECE_SIZE ? (uInt)gunzip->rest.size : PIECE_SIZE;
    stream->next_in = gunzip->rest.data;
    stream->avail_in = offered;
    stream->next_out = sk_buffer_reserve(out, PIECE_SIZE);
    stream->avail_out = PIECE_SIZE;
    int result = gunzip->zlib.inflate(stream, Z_NO_FLUSH);
    out->size += PIECE_SIZE - stream->avail_out;
    gunzip->rest = sk_slice_make(stream->next_in, gunzip->rest.size - (offered - stream->avail_in));
    if (out->size > size_max) return SK_PACKING_TOO_LARGE;
    if (result == Z_STREAM_END && !gunzip->rest.size) return SK_PACKING_DONE;
    if (result == Z_STREAM_END) result = gunzip->zlib.inflateReset(stream);
    return result == Z_OK ? SK_PACKING_MORE : SK_PACKING_DAMAGED;
}

void sk_gunzip_close(sk_gunzip *gunzip)
{
    if (gunzip) gunzip->zlib.inflateEnd(&gunzip->stream);
    sk_free(gunzip);
}

// ---- Snappy, as snappy-c.h declares it: 0 is success ----

#define SNAPPY(F)                                                       \
    F(int, snappy_compress, (const void *, size_t, void *, size_t *))   \
    F(int, snappy_uncompress, (const void *, size_t, void *, size_t *)) \
    F(size_t, snappy_max_compressed_length, (size_t))

struct sk_snappy {
    SNAPPY(SK_LOADER_FIELD)
};

sk_snappy *sk_snappy_open(sk_buffer *why)
{
    static const sk_loadable libsnappy = {"libsnappy.so.1", "libsnappy1v5", SNAPPY(SK_LOADER_NAME)};
    sk_snappy *snappy = sk_alloc(sizeof *snappy);
    if (sk_load_library(&libsnappy, snappy, sizeof *snappy, why)) return snappy;
    sk_free(snappy);
    return NULL;
}

enum sk_packing sk_snappy_unpack(const sk_snappy *snappy, sk_slice packed, sk_buffer *out, size_t size_max)
{
    sk_reader head = sk_reader_make(packed);
    uint64_t claimed = sk_read_varint(&head);
    if (head.bad) return SK_PACKING_DAMAGED;
    if (claimed > size_max) return SK_PACKING_TOO_LARGE;
    size_t size = (size_t)claimed;
    if (snappy->snappy_uncompress(packed.data, packed.size, sk_buffer_reserve(out, size + 1), &size))
        return SK_PACKING_DAMAGED;
    out->size += size;
    return SK_PACKING_DONE;
}

// A block is its size, then elements that refer only backwards. So those of several blocks, joined, are one block's.
enum sk_packing sk_snappy_pack_step(const sk_snappy *snappy, sk_slice plain, size_t *at, sk_buffer *out)
{
    if (!*at) sk_write_varint(out, plain.size);
    size_t piece = plain.size - *at < PIECE_SIZE ? plain.size - *at : PIECE_SIZE;
    if (!piece) return SK_PACKING_DONE;
    size_t size = snappy->snappy_max_compressed_length(piece), head = sk_varint_size(piece);
    uint8_t *room = sk_buffer_reserve(out, size);
    int error = snappy->snappy_compress(plain.data + *at, piece, room, &size);
    SK_ASSERT(!error && size > head);
    memmove(room, room + head, size - head);
    out->size += size - head;
    *at += piece;
    return *at == plain.size ? SK_PACKING_DONE : SK_PACKING_MORE;
}
