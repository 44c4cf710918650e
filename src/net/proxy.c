#include "net/proxy.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>

#include "base/text.h"
#include "net/socket.h"

enum { LINE_SIZE_MAX = 107, BINARY_HEAD = 16, LOCAL = 0x20, PROXIED = 0x21 };
enum { UNSPECIFIED = 0x00, TCP_4 = 0x11, TCP_6 = 0x21, UNIX_STREAM = 0x31 };

static const uint8_t signature[12] = {'\r', '\n', '\r', '\n', 0, '\r', '\n', 'Q', 'U', 'I', 'T', '\n'};

static bool may_begin_with(sk_slice input, const void *start, size_t size)
{
    return !memcmp(input.data, start, input.size < size ? input.size : size);
}

static void set_source(sk_proxy_header *out, int family, const uint8_t *host, uint16_t port)
{
    struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons(port)};
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
    if (family == AF_INET) {
        memcpy(&v4.sin_addr, host, sizeof v4.sin_addr);
        memcpy(&out->source.bytes, &v4, out->source.size = sizeof v4);
        out->from_loopback = host[0] == 127;
    } else {
        memcpy(&v6.sin6_addr, host, sizeof v6.sin6_addr);
        memcpy(&out->source.bytes, &v6, out->source.size = sizeof v6);
        out->from_loopback =
            IN6_IS_ADDR_LOOPBACK(&v6.sin6_addr) || (IN6_IS_ADDR_V4MAPPED(&v6.sin6_addr) && host[12] == 127);
    }
}

// ---- Version 1 ----

static bool read_host(sk_slice *line, int family, uint8_t out[16])
{
    sk_slice word;
    char text[INET6_ADDRSTRLEN] = "";
    if (!sk_text_next(line, ' ', &word) || !word.size || word.size >= sizeof text || memchr(word.data, 0, word.size))
        return false;
    memcpy(text, word.data, word.size);
    return inet_pton(family, text, out) == 1;
}

static bool read_port(sk_slice word, uint16_t *out)
{
    uint32_t number = 0;
    for (size_t i = 0; i < word.size; i++) {
        if (word.data[i] < '0' || word.data[i] > '9' || i == 5) return false;
        number = number * 10 + (uint32_t)(word.data[i] - '0');
    }
    *out = (uint16_t)number;
    return word.size > 0 && number <= UINT16_MAX;
}

static enum sk_proxy_result parse_line(sk_slice input, sk_proxy_header *out)
{
    const uint8_t *end = memchr(input.data, '\n', input.size < LINE_SIZE_MAX ? input.size : LINE_SIZE_MAX);
    if (!end) return input.size < LINE_SIZE_MAX ? SK_PROXY_MORE : SK_PROXY_BAD;
    if (end[-1] != '\r') return SK_PROXY_BAD;
    out->size = (size_t)(end - input.data) + 1;
    sk_slice line = sk_slice_make(input.data, out->size - 2), word;
    if (sk_text_begins(line, sk_slice_text("PROXY UNKNOWN"))) return SK_PROXY_DONE;
    int family = sk_text_begins(line, sk_slice_text("PROXY TCP4 ")) ? AF_INET : AF_INET6;
    if (family == AF_INET6 && !sk_text_begins(line, sk_slice_text("PROXY TCP6 "))) return SK_PROXY_BAD;
    line = sk_text_after(line, strlen("PROXY TCP4 "));
    uint8_t source[16], destination[16];
    uint16_t port;
    if (!read_host(&line, family, source) || !read_host(&line, family, destination) ||
        !sk_text_next(&line, ' ', &word) || !read_port(word, &port) || !read_port(line, &(uint16_t){0}))
        return SK_PROXY_BAD;
    set_source(out, family, source, port);
    return SK_PROXY_DONE;
}

// ---- Version 2 ----

static enum sk_proxy_result parse_binary(sk_slice input, sk_proxy_header *out)
{
    if (input.size < BINARY_HEAD) return SK_PROXY_MORE;
    uint8_t command = input.data[12], family = input.data[13];
    size_t length = (size_t)input.data[14] << 8 | input.data[15];
    out->size = BINARY_HEAD + length;
    if ((command != LOCAL && command != PROXIED) || out->size > SK_PROXY_HEADER_MAX) return SK_PROXY_BAD;
    if (input.size < out->size) return SK_PROXY_MORE;
    if (command == LOCAL || family == UNSPECIFIED || family == UNIX_STREAM) return SK_PROXY_DONE;
    size_t host_size = family == TCP_4 ? 4 : 16;
    if ((family != TCP_4 && family != TCP_6) || length < 2 * host_size + 4) return SK_PROXY_BAD;
    const uint8_t *hosts = input.data + BINARY_HEAD, *ports = hosts + 2 * host_size;
    set_source(out, family == TCP_4 ? AF_INET : AF_INET6, hosts, (uint16_t)(ports[0] << 8 | ports[1]));
    return SK_PROXY_DONE;
}

// ---- Either ----

enum sk_proxy_result sk_proxy_parse(sk_slice input, sk_proxy_header *out)
{
    *out = (sk_proxy_header){0};
    if (!input.size) return SK_PROXY_MORE;
    if (may_begin_with(input, signature, sizeof signature)) return parse_binary(input, out);
    return may_begin_with(input, "PROXY ", strlen("PROXY ")) ? parse_line(input, out) : SK_PROXY_BAD;
}

enum sk_proxy_result sk_proxy_receive(int fd, sk_buffer *kept, sk_proxy_header *out)
{
    uint8_t bytes[SK_PROXY_HEADER_MAX];
    size_t before = kept->size;
    if (before) memcpy(bytes, kept->data, before);
    ssize_t seen = recv(fd, bytes + before, sizeof bytes - before, MSG_PEEK | MSG_DONTWAIT);
    if (seen < 0 && (errno == EAGAIN || errno == EINTR)) return SK_PROXY_MORE;
    if (seen <= 0) return SK_PROXY_GONE;
    enum sk_proxy_result result = sk_proxy_parse(sk_slice_make(bytes, before + (size_t)seen), out);
    if (result == SK_PROXY_BAD) return result;
    // A part is taken too: left in the socket, it would wake the loop without end.
    size_t taken = result == SK_PROXY_DONE ? out->size - before : (size_t)seen;
    if (sk_socket_receive(fd, bytes + before, taken) != (ssize_t)taken) return SK_PROXY_GONE;
    if (result == SK_PROXY_DONE) sk_buffer_deinit(kept);
    else sk_buffer_append(kept, bytes + before, taken);
    return result;
}
