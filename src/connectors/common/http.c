#include "connectors/common/http.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/text.h"
#include "kit/duration.h"

bool sk_http_open(sk_curl *curl, const sk_curl_login *login, const char *url)
{
    sk_buffer why = {0};
    if (!curl->library.curl_easy_init && !sk_curl_load(curl, &why)) {
        (void)snprintf(curl->error, sizeof curl->error, "%.*s", (int)why.size, (const char *)why.data);
        sk_buffer_deinit(&why);
        return false;
    }
    if ((curl->handle || sk_curl_open(curl, login)) && sk_curl_set_text(curl, SK_CURL_URL, url)) return true;
    sk_curl_close(curl);
    (void)snprintf(curl->error, sizeof curl->error, "libcurl does not take our options");
    return false;
}

void sk_http_add_header(sk_curl *curl, void **headers, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    size_t size = (size_t)vsnprintf(NULL, 0, format, arguments) + 1;
    va_end(arguments);
    char *line = sk_alloc(size);
    va_start(arguments, format);
    (void)vsnprintf(line, size, format, arguments);
    va_end(arguments);
    *headers = curl->library.curl_slist_append(*headers, line);
    sk_free(line);
}

void sk_http_free_headers(sk_curl *curl, void *headers)
{
    if (headers) curl->library.curl_slist_free_all(headers);
}

void sk_http_set_body(sk_curl *curl, const void *headers, sk_slice body)
{
    sk_curl_set_text(curl, SK_CURL_HEADERS, headers);
    sk_curl_set_number(curl, SK_CURL_BODY_SIZE, (long)body.size);
    sk_curl_set_text(curl, SK_CURL_BODY, body.size ? (const char *)body.data : "");
}

// In the three forms of RFC 9110, 5.6.7. 0: it is no date.
static int64_t read_date(const char *text)
{
    static const char *const forms[] = {"%a, %d %b %Y %H:%M:%S GMT", "%A, %d-%b-%y %H:%M:%S GMT",
                                        "%a %b %d %H:%M:%S %Y"};
    int64_t seconds = 0;
    for (size_t i = 0; i < sizeof forms / sizeof *forms && !sk_utc_read(text, forms[i], &seconds); i++) continue;
    return seconds;
}

static size_t on_header(const char *bytes, size_t one, size_t size, void *context)
{
    sk_http_answer *answer = context;
    sk_slice line = sk_slice_make(bytes, size), name;
    char value[sizeof answer->etag];
    if (!sk_text_next(&line, ':', &name) || !(line = sk_text_trim(line)).size) return size;
    (void)snprintf(value, sizeof value, "%.*s", (int)line.size, (const char *)line.data);
    if (sk_slice_equal_nocase(name, "retry-after") && !(answer->retry_at_s = read_date(value)))
        answer->retry_after_s = strtoull(value, NULL, 10);
    if (sk_slice_equal_nocase(name, "content-range") && sk_text_begins(line, sk_slice_text("bytes ")))
        answer->range_from = strtoull(value + strlen("bytes "), NULL, 10);
    if (sk_slice_equal_nocase(name, "etag") && sk_text_is_name(line, "\"-_.+/="))
        memcpy(answer->etag, value, strlen(value) + 1);
    if (sk_slice_equal_nocase(name, "date") && (answer->date_s = read_date(value)))
        answer->ahead_ms = answer->date_s * 1000 - sk_wall_ms();
    return size;
}

enum sk_curl_result sk_http_perform(sk_curl *curl, sk_ns patience, sk_http_answer *answer)
{
    *answer = (sk_http_answer){0};
    sk_curl_on_header(curl, on_header, answer);
    enum sk_curl_result result = sk_curl_perform(curl, patience);
    sk_curl_on_header(curl, NULL, NULL); // the handle may outlive `answer`
    // A date is by the far side's clock, which may differ from this machine's.
    int64_t now_s = answer->date_s ? answer->date_s : sk_wall_ms() / 1000;
    if (answer->retry_at_s > now_s) answer->retry_after_s = (uint64_t)(answer->retry_at_s - now_s);
    return result;
}
