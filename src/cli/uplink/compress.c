#include "cli/uplink/compress.h"

#define ZLIB_CONST
#include <zlib.h>

#include "base/assert.h"

enum { ZSTD_LEVEL = 3, GZIP_WINDOW_BITS = 15 + 16, GZIP_MEMORY_LEVEL = 8 };

bool sk_compressor_load(sk_compressor *compressor, sk_buffer *why)
{
    static const sk_loadable zstd = {"libzstd.so.1", "libzstd1", SK_ZSTD(SK_LOADER_NAME)};
    static const sk_loadable snappy = {"libsnappy.so.1", "libsnappy1v5", SK_SNAPPY(SK_LOADER_NAME)};
    if (!compressor->name) return true;
    if (!strcmp(compressor->name, "zstd"))
        compressor->loaded = sk_load_library(&zstd, &compressor->zstd, sizeof compressor->zstd, why);
    else if (!strcmp(compressor->name, "snappy"))
        compressor->loaded = sk_load_library(&snappy, &compressor->snappy, sizeof compressor->snappy, why);
    else compressor->loaded = true;
    return compressor->loaded;
}

static void gzip(sk_slice bytes, sk_buffer *out)
{
    z_stream stream = {.next_in = bytes.data, .avail_in = (uInt)bytes.size};
    int result = deflateInit2(&stream, Z_DEFAULT_COMPRESSION, Z_DEFLATED, GZIP_WINDOW_BITS, GZIP_MEMORY_LEVEL,
                              Z_DEFAULT_STRATEGY);
    SK_ASSERT(result == Z_OK);
    stream.avail_out = (uInt)deflateBound(&stream, stream.avail_in) + 16; // the bound is too tight for no input
    stream.next_out = sk_buffer_reserve(out, stream.avail_out);
    result = deflate(&stream, Z_FINISH);
    SK_ASSERT(result == Z_STREAM_END);
    out->size = stream.total_out;
    deflateEnd(&stream);
}

// With room for the worst case, these fail only without memory.
void sk_compress(const sk_compressor *compressor, sk_slice bytes, sk_buffer *out)
{
    SK_ASSERT(compressor->loaded);
    sk_buffer_clear(out);
    if (compressor->zstd.ZSTD_compress) {
        size_t room = compressor->zstd.ZSTD_compressBound(bytes.size);
        size_t size =
            compressor->zstd.ZSTD_compress(sk_buffer_reserve(out, room), room, bytes.data, bytes.size, ZSTD_LEVEL);
        SK_ASSERT(size <= room);
        out->size = size;
    } else if (compressor->snappy.snappy_compress) {
        size_t size = compressor->snappy.snappy_max_compressed_length(bytes.size);
        int result = compressor->snappy.snappy_compress(bytes.data, bytes.size, sk_buffer_reserve(out, size), &size);
        SK_ASSERT(result == 0);
        out->size = size;
    } else {
        gzip(bytes, out);
    }
}
