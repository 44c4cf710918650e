#include "server/command/token.h"

#include "base/crc.h"

enum { VERSION_PLAIN = 1, VERSION_GIVERS = 2, CHECKSUM_SIZE = 4, VECTOR_MAX = 4096 };

void sk_token_deinit(sk_token *token)
{
    for (size_t i = 0; i < SK_USED_SPACES_MAX; i++) sk_vector_deinit(&token->parts[i].seen);
}

// ---- Text ----

void sk_token_write(const sk_node *node, const sk_token *token, sk_buffer *text)
{
    static const char digits[] = "0123456789abcdef";
    sk_buffer bytes = {0};
    bool givers = false;
    for (size_t i = 0; i < token->count; i++) givers |= token->parts[i].giver != 0;
    sk_write_u8(&bytes, givers ? VERSION_GIVERS : VERSION_PLAIN);
    sk_buffer_append(&bytes, node->env.identity.cluster.bytes, sizeof node->env.identity.cluster.bytes);
    sk_write_varint(&bytes, token->count);
    for (size_t i = 0; i < token->count; i++) {
        sk_write_varint(&bytes, token->parts[i].space);
        sk_vector_write(&token->parts[i].seen, &bytes);
        if (givers) sk_write_u64(&bytes, token->parts[i].giver);
    }
    sk_write_u32(&bytes, sk_crc32c(0, bytes.data, bytes.size));
    for (size_t i = 0; i < bytes.size; i++) {
        sk_buffer_append_byte(text, (uint8_t)digits[bytes.data[i] >> 4]);
        sk_buffer_append_byte(text, (uint8_t)digits[bytes.data[i] & 15]);
    }
    sk_buffer_deinit(&bytes);
}

static int digit_of(uint8_t c)
{
    if (c >= '0' && c <= '9') return c - '0';
    if (c >= 'a' && c <= 'f') return c - 'a' + 10;
    return -1;
}

static bool decode(sk_slice text, sk_buffer *bytes)
{
    if (text.size % 2 || text.size > SK_TOKEN_SIZE_MAX) return false;
    for (size_t i = 0; i < text.size; i += 2) {
        int high = digit_of(text.data[i]);
        int low = digit_of(text.data[i + 1]);
        if (high < 0 || low < 0) return false;
        sk_buffer_append_byte(bytes, (uint8_t)(high << 4 | low));
    }
    if (bytes->size <= CHECKSUM_SIZE) return false;
    bytes->size -= CHECKSUM_SIZE;
    return sk_get_u32(bytes->data + bytes->size) == sk_crc32c(0, bytes->data, bytes->size);
}

static int read_parts(const sk_node *node, sk_slice bytes, sk_token *out)
{
    sk_reader reader = sk_reader_make(bytes);
    uint8_t version = sk_read_u8(&reader);
    if (version != VERSION_PLAIN && version != VERSION_GIVERS) return SK_EVERSION;
    size_t id_size = sizeof node->env.identity.cluster.bytes;
    sk_slice cluster = sk_read_bytes(&reader, id_size);
    uint64_t count = sk_read_varint(&reader);
    if (reader.bad || count > SK_USED_SPACES_MAX) return SK_EPROTOCOL;
    if (memcmp(cluster.data, node->env.identity.cluster.bytes, id_size) != 0) return SK_EFOREIGN;
    for (out->count = 0; out->count < count; out->count++) {
        sk_token_part *part = &out->parts[out->count];
        uint64_t space = sk_read_varint(&reader);
        if (space > UINT32_MAX) return SK_EPROTOCOL;
        part->space = (uint32_t)space;
        sk_vector_read(&part->seen, &reader, VECTOR_MAX);
        part->giver = version == VERSION_GIVERS ? sk_read_u64(&reader) : 0;
    }
    return sk_reader_done(&reader) ? 0 : SK_EPROTOCOL;
}

int sk_token_read(const sk_node *node, sk_slice text, sk_token *out)
{
    sk_buffer bytes = {0};
    int status = decode(text, &bytes) ? read_parts(node, sk_buffer_slice(&bytes), out) : SK_EPROTOCOL;
    sk_buffer_deinit(&bytes);
    return status;
}
