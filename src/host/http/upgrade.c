#include "host/http/upgrade.h"

#include <strings.h>
#include "base/words.h"
#include "crypto/base64.h"
#include "crypto/sha1.h"
#include "host/http/login.h"

enum { KEY_SIZE = 24 }; // 16 bytes in base64

// Of "host:port" or "[v6]:port".
static size_t name_size(const char *host)
{
    return *host == '[' ? strcspn(host, "]") : strcspn(host, ":");
}

static bool origin_allowed(const sk_http_message *request, const char *origins, const char *hosts)
{
    const char *origin = sk_http_header(request, "Origin");
    if (!origin) return true;
    for (sk_slice rest = sk_slice_text(origins), listed; sk_text_next_word(&rest, &listed);) {
        if (sk_slice_equal_nocase(listed, "*") || sk_slice_equal_nocase(listed, origin)) return true;
    }
    const char *scheme_end = strstr(origin, "://");
    size_t size = name_size(request->host);
    return scheme_end && name_size(scheme_end + 3) == size && strncasecmp(scheme_end + 3, request->host, size) == 0 &&
           (!hosts || sk_http_host_allowed(request->host, hosts));
}

static void append_accept(sk_buffer *out, const char *key)
{
    sk_buffer text = {0};
    char hex[SK_SHA1_HEX_SIZE + 1];
    uint8_t digest[SK_SHA1_HEX_SIZE / 2];
    sk_buffer_printf(&text, "%s258EAFA5-E914-47DA-95CA-C5AB0DC85B11", key);
    sk_sha1_hex(sk_buffer_slice(&text), hex);
    sk_text_read_hex(sk_slice_text(hex), digest, sizeof digest);
    sk_base64_encode(out, sk_slice_make(digest, sizeof digest));
    sk_buffer_deinit(&text);
}

static bool refuse(sk_buffer *out, unsigned status, const char *why)
{
    sk_http_write_refusal(out, status, why);
    return false;
}

bool sk_http_upgrade(const sk_http_message *request, const char *origins, const char *hosts, sk_buffer *out)
{
    const char *key = sk_http_header(request, "Sec-WebSocket-Key");
    if (strcmp(request->method, "GET") != 0 || request->http_1_0 || !request->upgrade ||
        !sk_http_header_lists(request, "Upgrade", "websocket") || !key || strlen(key) != KEY_SIZE)
        return refuse(out, 400, "this port speaks only MQTT over WebSocket");
    if (!sk_http_header_lists(request, "Sec-WebSocket-Version", "13")) {
        sk_http_write_status(out, 426);
        sk_buffer_append_text(out, "Sec-WebSocket-Version: 13\r\nConnection: close\r\nContent-Length: 0\r\n\r\n");
        return false;
    }
    bool current = sk_http_header_lists(request, "Sec-WebSocket-Protocol", "mqtt");
    if (!current && !sk_http_header_lists(request, "Sec-WebSocket-Protocol", "mqttv3.1"))
        return refuse(out, 400, "ask for the subprotocol mqtt");
    if (!origin_allowed(request, origins, hosts))
        return refuse(out, 403, "pages of this origin may not connect: add origin=... to this entry of mqtt-listeners");
    sk_http_write_status(out, 101);
    sk_buffer_printf(out, "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Protocol: %s\r\n",
                     current ? "mqtt" : "mqttv3.1");
    sk_buffer_append_text(out, "Sec-WebSocket-Accept: ");
    append_accept(out, key);
    sk_buffer_append_text(out, "\r\n\r\n");
    return true;
}
