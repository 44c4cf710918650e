// gzip, zstd and Snappy's block format. The last two are loaded on use.
#ifndef SK_CLI_UPLINK_COMPRESS_H
#define SK_CLI_UPLINK_COMPRESS_H

#include "base/loader.h"

#define SK_ZSTD(F)                          \
    F(size_t, ZSTD_compressBound, (size_t)) \
    F(size_t, ZSTD_compress, (void *, size_t, const void *, size_t, int))
#define SK_SNAPPY(F)                                  \
    F(size_t, snappy_max_compressed_length, (size_t)) \
    F(int, snappy_compress, (const void *, size_t, void *, size_t *))

typedef struct sk_compressor {
    const char *name; // "gzip", "zstd" or "snappy"; NULL: none
    bool loaded;
    struct {
        SK_ZSTD(SK_LOADER_FIELD)
    } zstd;
    struct {
        SK_SNAPPY(SK_LOADER_FIELD)
    } snappy;
} sk_compressor;

bool sk_compressor_load(sk_compressor *compressor, sk_buffer *why);                // true also without a name
void sk_compress(const sk_compressor *compressor, sk_slice bytes, sk_buffer *out); // replaces what `out` had

#endif
