// What we parse of HTTP ourselves, and trace contexts. Whatever the baggage, a span is valid JSON.
#include <jansson.h>

#include "base/assert.h"
#include "host/http/exporter.h"
#include "host/http/head.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_span(sk_slice input)
{
    sk_span_context context = {.baggage = input, .state = input};
    if (sk_span_context_parse(input, &context)) SK_ASSERT(context.parent);
    sk_buffer text = {0};
    sk_span_write(&text, &context, &(sk_span){.name = "request", .error = input});
    json_t *span = json_loadb((const char *)text.data, text.size, JSON_REJECT_DUPLICATES, NULL);
    SK_ASSERT(span);
    json_decref(span);
    sk_buffer_deinit(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    sk_slice input = sk_slice_make(data, size), user, password;
    size_t head;
    if (sk_http_check_head(input, &head) == SK_HTTP_WHOLE) {
        SK_ASSERT(memmem(data, size, "\r\n\r\n", 4) == data + head - 4 && !memchr(data, 0, head));
        SK_ASSERT(sk_http_check_head(sk_slice_make(data, head - 1), &head) == SK_HTTP_MORE);
    }
    sk_buffer text = {0}, login = {0};
    sk_buffer_append_slice(&text, input);
    sk_buffer_append_byte(&text, 0);
    const char *header = (const char *)text.data;
    if (sk_http_basic(header, &login, &user, &password)) SK_ASSERT(user.size + 1 + password.size == login.size);
    (void)sk_http_host_allowed(header, header);
    (void)sk_collector_parse(header, &(sk_collector){0});
    sk_buffer_deinit(&text);
    sk_buffer_deinit(&login);
    check_span(input);
    return 0;
}
