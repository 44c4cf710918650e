#include "crypto/md5.h"

#include <nettle/md5.h>

void sk_md5_pieces(size_t (*next)(void *source, void *out, size_t size), void *source, uint8_t out[SK_MD5_SIZE])
{
    uint8_t piece[16 * 1024];
    struct md5_ctx context;
    md5_init(&context);
    for (size_t size; (size = next(source, piece, sizeof piece));) md5_update(&context, size, piece);
    md5_digest(&context, SK_MD5_SIZE, out);
}
