#include "host/http/response.h"

static const char common_headers[] =
    "Cache-Control: no-store\r\n"
    "X-Content-Type-Options: nosniff\r\n"
    "Cross-Origin-Resource-Policy: same-origin\r\n"
    "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'\r\n";

bool sk_http_write_response(sk_buffer *out, const sk_http_message *request, const sk_http_response *response)
{
    sk_http_write_status_at(out, response->status, response->now_ms);
    sk_buffer_printf(out, "Content-Type: %s\r\n%s", response->type, common_headers);
    if (!response->keeps_alive) sk_buffer_append_text(out, "Connection: close\r\n");
    if (response->allow) sk_buffer_printf(out, "Allow: %s\r\n", response->allow);
    if (response->headers) sk_buffer_append_text(out, response->headers);
    if (response->status == 401)
        sk_buffer_append_text(out, "WWW-Authenticate: Basic realm=\"skein\", charset=\"UTF-8\"\r\n");
    if (response->endless) sk_buffer_append_text(out, "X-Accel-Buffering: no\r\n"); // or nginx holds events back
    if (!response->endless && response->status != 204)
        sk_buffer_printf(out, "Content-Length: %zu\r\n", response->body.size + response->more);
    if (response->endless && !request->http_1_0) sk_buffer_append_text(out, "Transfer-Encoding: chunked\r\n");
    sk_buffer_append_text(out, "\r\n");
    if (!strcmp(request->method, "HEAD")) return false;
    if (!response->endless) sk_buffer_append_slice(out, response->body);
    return true;
}

void sk_http_write_event(sk_buffer *out, const sk_http_message *request, sk_slice data)
{
    if (!request->http_1_0) sk_buffer_printf(out, "%zx\r\n", data.size + strlen("data: \n\n"));
    sk_buffer_append_text(out, "data: ");
    sk_buffer_append_slice(out, data);
    sk_buffer_append_text(out, request->http_1_0 ? "\n\n" : "\n\n\r\n");
}

unsigned sk_http_status_of(sk_slice error)
{
    static const struct {
        const char *code;
        unsigned status;
    } rows[] = {{"NOAUTH", 401}, {"WRONGPASS", 401}, {"NOPERM", 403}, {"ERR", 400}, {"CROSSSPACE", 400}};
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        size_t size = strlen(rows[i].code);
        if (error.size >= size && memcmp(error.data, rows[i].code, size) == 0) return rows[i].status;
    }
    return 503;
}
