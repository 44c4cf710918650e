#include "net/websocket.h"

#include "base/words.h"

enum { CONTINUATION = 0, TEXT = 1, BINARY = 2, CLOSE = 8, PING = 9, PONG = 10 };
enum { FINAL = 0x80, RESERVED = 0x70, MASKED = 0x80, SHORT_MAX = 125, TWO_BYTES = 126, EIGHT_BYTES = 127 };
// A client that pings and does not read gets no more answers; section 5.5.3 allows leaving some out.
enum { ANSWERS_MAX = 64 * 1024 };

static void put_header(sk_buffer *out, uint8_t opcode, uint64_t size)
{
    unsigned more = size <= SHORT_MAX ? 0 : size <= UINT16_MAX ? 2 : 8;
    sk_buffer_append_byte(out, FINAL | opcode);
    sk_buffer_append_byte(out, more == 0 ? (uint8_t)size : more == 2 ? TWO_BYTES : EIGHT_BYTES);
    while (more-- > 0) sk_buffer_append_byte(out, (uint8_t)(size >> (8 * more)));
}

void sk_websocket_put_binary(sk_buffer *out, sk_slice payload)
{
    put_header(out, BINARY, payload.size);
    sk_buffer_append_slice(out, payload);
}

void sk_websocket_put_close(sk_buffer *out, enum sk_websocket_status status)
{
    put_header(out, CLOSE, 2);
    sk_buffer_append_byte(out, (uint8_t)(status >> 8));
    sk_buffer_append_byte(out, (uint8_t)status);
}

static void unmask(sk_websocket *socket, sk_slice masked, sk_buffer *out)
{
    if (masked.size == 0) return;
    uint8_t mask[4];
    memcpy(mask, socket->mask, sizeof mask);
    uint8_t *to = sk_buffer_reserve(out, masked.size);
    for (size_t i = 0; i < masked.size; i++) to[i] = masked.data[i] ^ mask[i % 4];
    for (size_t i = 0; i < 4; i++) socket->mask[i] = mask[(masked.size + i) % 4];
    out->size += masked.size;
}

static enum sk_websocket_status judge(const sk_websocket *socket, uint8_t first, uint8_t second)
{
    uint8_t opcode = first & 0x0F;
    if ((first & RESERVED) || !(second & MASKED)) return SK_WEBSOCKET_PROTOCOL_ERROR;
    if (opcode == TEXT) return SK_WEBSOCKET_NOT_BINARY;
    bool control = opcode >= CLOSE && opcode <= PONG && (first & FINAL) && (second & ~MASKED) <= SHORT_MAX;
    bool data = opcode == (socket->fragmented ? CONTINUATION : BINARY);
    return control || data ? SK_WEBSOCKET_OPEN : SK_WEBSOCKET_PROTOCOL_ERROR;
}

// Takes a data frame's header, or a whole control frame. 0: more must come, or the status has changed.
static size_t read_header(sk_websocket *socket, sk_slice input, sk_buffer *answers)
{
    if (input.size < 2) return 0;
    socket->status = judge(socket, input.data[0], input.data[1]);
    uint8_t opcode = input.data[0] & 0x0F;
    uint64_t size = input.data[1] & 0x7FU;
    size_t more = size == TWO_BYTES ? 2 : size == EIGHT_BYTES ? 8 : 0;
    size_t header_size = 2 + more + sizeof socket->mask;
    if (socket->status != SK_WEBSOCKET_OPEN || input.size < header_size) return 0;
    for (size_t i = 0; i < more; i++) size = (i == 0 ? 0 : size << 8) | input.data[2 + i];
    memcpy(socket->mask, input.data + 2 + more, sizeof socket->mask);
    if (opcode < CLOSE) {
        if (size > INT64_MAX) socket->status = SK_WEBSOCKET_PROTOCOL_ERROR;
        socket->left = size;
        socket->fragmented = !(input.data[0] & FINAL);
        return header_size;
    }
    if (input.size - header_size < size) return 0;
    if (opcode == CLOSE) socket->status = size == 1 ? SK_WEBSOCKET_PROTOCOL_ERROR : SK_WEBSOCKET_NORMAL;
    if (opcode == PING && answers->size < ANSWERS_MAX) {
        put_header(answers, PONG, size);
        unmask(socket, sk_slice_make(input.data + header_size, (size_t)size), answers);
    }
    return header_size + (size_t)size;
}

size_t sk_websocket_read(sk_websocket *socket, sk_slice input, sk_buffer *data, sk_buffer *answers)
{
    size_t used = 0;
    while (used < input.size && socket->status == SK_WEBSOCKET_OPEN) {
        sk_slice rest = sk_text_after(input, used);
        size_t size = socket->left < rest.size ? (size_t)socket->left : rest.size;
        unmask(socket, sk_slice_make(rest.data, size), data);
        socket->left -= size;
        if (size == 0) size = read_header(socket, rest, answers);
        if (size == 0) break;
        used += size;
    }
    return socket->status == SK_WEBSOCKET_OPEN ? used : input.size;
}
