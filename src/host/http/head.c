#include "host/http/head.h"

#include <ctype.h>
#include <strings.h>
#include "net/address.h"

typedef struct header_counts {
    unsigned hosts, lengths, authorizations;
} header_counts;

// No path of ours needs escapes.
static bool is_good_request_line(sk_slice line)
{
    size_t spaces = 0;
    bool query = false;
    for (size_t i = 0; i < line.size; i++) {
        spaces += line.data[i] == ' ';
        query |= line.data[i] == '?';
        if (line.data[i] == '\t' || (line.data[i] == '%' && !query)) return false;
    }
    return spaces == 2 && line.data[0] != ' ';
}

static bool is_good_header(sk_slice line, header_counts *counts)
{
    size_t size = 0;
    while (size < line.size && (isalnum(line.data[size]) || strchr("!#$%&'*+-.^_`|~", line.data[size]))) size++;
    if (!size || size == line.size || line.data[size] != ':') return false;
    sk_slice name = sk_slice_make(line.data, size);
    if (sk_slice_equal_nocase(name, "host")) return ++counts->hosts == 1;
    if (sk_slice_equal_nocase(name, "authorization")) return ++counts->authorizations == 1;
    if (sk_slice_equal_nocase(name, "content-length"))
        return ++counts->lengths == 1 && sk_slice_equal_nocase(line, "content-length: 0");
    return !sk_slice_equal_nocase(name, "transfer-encoding");
}

enum sk_http_verdict sk_http_check_head(sk_slice input, size_t *size)
{
    header_counts counts = {0};
    size_t start = 0;
    for (size_t i = 0; i < input.size && i < SK_HTTP_HEAD_MAX; i++) {
        uint8_t byte = input.data[i];
        if ((byte == '\n') != (i > 0 && input.data[i - 1] == '\r')) return SK_HTTP_BAD;
        if (iscntrl(byte) && byte != '\r' && byte != '\n' && byte != '\t') return SK_HTTP_BAD;
        if (byte != '\n') continue;
        sk_slice line = sk_slice_make(input.data + start, i - 1 - start);
        if (start && !line.size) {
            *size = i + 1;
            return SK_HTTP_WHOLE;
        }
        if (!(start ? is_good_header(line, &counts) : is_good_request_line(line))) return SK_HTTP_BAD;
        start = i + 1;
    }
    return input.size < SK_HTTP_HEAD_MAX ? SK_HTTP_MORE : SK_HTTP_TOO_LONG;
}

bool sk_http_host_allowed(const char *host, const char *names)
{
    char name[256];
    bool bracket = *host == '[';
    size_t size = strcspn(host + bracket, bracket ? "]" : ":");
    if (size >= sizeof name) return false;
    memcpy(name, host + bracket, size);
    name[size] = 0;
    sk_socket_address address;
    const char *domain = strrchr(name, '.');
    if (!domain || !strcasecmp(domain, ".local") || sk_address_numeric(name, 1, &address)) return true;
    for (const char *at = names; *at; at += strspn(at, ", ")) {
        size_t length = strcspn(at, ", ");
        if (length == size && !strncasecmp(at, name, size)) return true;
        at += length;
    }
    return false;
}

bool sk_http_basic(const char *authorization, sk_buffer *text, sk_slice *user, sk_slice *password)
{
    static const char scheme[] = "Basic ";
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    if (strncasecmp(authorization, scheme, sizeof scheme - 1) != 0) return false;
    uint32_t bits = 0, count = 0;
    for (const char *at = authorization + sizeof scheme - 1; *at && *at != '='; at++) {
        const char *digit = strchr(digits, *at);
        if (!digit) return false;
        bits = (bits & 0xff) << 6 | (uint32_t)(digit - digits);
        count += 6;
        if (count < 8) continue;
        count -= 8;
        sk_buffer_append_byte(text, (uint8_t)(bits >> count));
    }
    const uint8_t *colon = text->size ? memchr(text->data, ':', text->size) : NULL;
    if (!colon) return false;
    *user = sk_slice_make(text->data, (size_t)(colon - text->data));
    *password = sk_slice_make(colon + 1, text->size - user->size - 1);
    return true;
}
