#include "connectors/backup/s3_signature.h"

#include "base/words.h"
#include "crypto/sha256.h"

#define SIGNED_HEADERS "host;x-amz-content-sha256;x-amz-date"

enum { BLOCK_SIZE = 64, DATE_SIZE = 8 };

// RFC 2104. `out` may be the key's bytes.
static void hmac(sk_slice key, sk_slice message, uint8_t out[SK_SHA256_SIZE])
{
    uint8_t pad[BLOCK_SIZE] = {0}, inner[SK_SHA256_SIZE];
    if (key.size > BLOCK_SIZE) sk_sha256(key, pad);
    else memcpy(pad, key.data, key.size);
    for (size_t i = 0; i < BLOCK_SIZE; i++) pad[i] ^= 0x36;
    sk_sha256_parts((sk_slice[]){sk_slice_make(pad, sizeof pad), message}, 2, inner);
    for (size_t i = 0; i < BLOCK_SIZE; i++) pad[i] ^= 0x36 ^ 0x5c;
    sk_sha256_parts((sk_slice[]){sk_slice_make(pad, sizeof pad), sk_slice_make(inner, sizeof inner)}, 2, out);
}

static void append_hash(sk_buffer *out, sk_slice bytes)
{
    uint8_t hash[SK_SHA256_SIZE];
    sk_sha256(bytes, hash);
    sk_text_append_hex(out, hash, sizeof hash);
}

void sk_s3_append_authorization(sk_buffer *out, const sk_s3_request *request)
{
    sk_buffer canonical = {0}, signed_text = {0}, secret = {0};
    const char *headers = request->body_md5 ? "content-md5;" SIGNED_HEADERS : SIGNED_HEADERS;
    sk_buffer_printf(&canonical, "%s\n%s\n%s\n", request->method, request->path, request->query);
    if (request->body_md5) sk_buffer_printf(&canonical, "content-md5:%s\n", request->body_md5);
    sk_buffer_printf(&canonical, "host:%s\nx-amz-content-sha256:%s\nx-amz-date:%s\n\n%s\n%s", request->host,
                     request->body_hash, request->time, headers, request->body_hash);
    sk_buffer_printf(&signed_text, "AWS4-HMAC-SHA256\n%s\n%.8s/%s/s3/aws4_request\n", request->time, request->time,
                     request->region);
    append_hash(&signed_text, sk_buffer_slice(&canonical));
    sk_buffer_printf(&secret, "AWS4%s", request->secret_key);

    const sk_slice steps[] = {sk_slice_text(request->region), sk_slice_text("s3"), sk_slice_text("aws4_request"),
                              sk_buffer_slice(&signed_text)};
    uint8_t key[SK_SHA256_SIZE];
    hmac(sk_buffer_slice(&secret), sk_slice_make(request->time, DATE_SIZE), key);
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) hmac(sk_slice_make(key, sizeof key), steps[i], key);

    sk_buffer_printf(out, "AWS4-HMAC-SHA256 Credential=%s/%.8s/%s/s3/aws4_request,SignedHeaders=%s,Signature=",
                     request->access_key, request->time, request->region, headers);
    sk_text_append_hex(out, key, sizeof key);
    sk_buffer_deinit(&canonical);
    sk_buffer_deinit(&signed_text);
    sk_buffer_deinit(&secret);
}
