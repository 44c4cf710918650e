#include "host/http/message.h"

#include <ctype.h>
#include <llhttp.h>
#include <strings.h>
#include <time.h>

#include "base/alloc.h"
#include "base/text.h"
#include "host/http/form.h"

#define MALFORMED "the request is malformed, or has a body"

enum { PATH_LOOKED_AT = 256, LINE_PIECE_MAX = SK_HTTP_HEAD_MAX / 2 };
enum { CLOCK_SET_SINCE_S = 1735689600 }; // 2025; a machine without a battery wakes up before that

typedef struct sk_http_parser {
    llhttp_t library;
    enum sk_http_progress progress;
    bool head_read;
    size_t head_size;
    uint8_t last;      // byte of the head
    sk_buffer target;  // as sent
    sk_buffer headers; // name, NUL, value, NUL, ...
    sk_buffer path, host;
} sk_http_parser;

// ---- Headers ----

// The value of the next header called `name`, after the value `previous` (NULL: from the start).
static const char *next_header(const sk_http_message *message, const char *name, const char *previous)
{
    const sk_http_parser *parser = message->parser;
    if (!parser || !parser->head_read || !parser->headers.size) return NULL;
    const char *at = previous ? strchr(previous, 0) + 1 : (const char *)parser->headers.data;
    while (at < (const char *)parser->headers.data + parser->headers.size) {
        const char *value = strchr(at, 0) + 1;
        if (!strcasecmp(at, name)) return value;
        at = strchr(value, 0) + 1;
    }
    return NULL;
}

const char *sk_http_header(const sk_http_message *message, const char *name)
{
    return next_header(message, name, NULL);
}

bool sk_http_header_lists(const sk_http_message *message, const char *name, const char *item)
{
    for (const char *value = NULL; (value = next_header(message, name, value));) {
        sk_slice list = sk_slice_text(value), part;
        while (sk_text_next(&list, ',', &part)) {
            if (sk_slice_equal_nocase(sk_text_trim(part), item)) return true;
        }
    }
    return false;
}

// A client that weighs its codings gets none, which is always allowed.
bool sk_http_accepts_gzip(const sk_http_message *request)
{
    const char *codings = sk_http_header(request, "Accept-Encoding");
    return codings && strstr(codings, "gzip") && !strchr(codings, ';');
}

static bool repeats(const sk_http_message *message, const char *name)
{
    const char *first = sk_http_header(message, name);
    return first && next_header(message, name, first);
}

// ---- The target ----

// Of "%XX" at this place.
static bool read_escape(sk_slice text, size_t at, uint8_t *byte)
{
    if (at + 2 >= text.size) return false;
    uint8_t digits[] = {(uint8_t)tolower(text.data[at + 1]), (uint8_t)tolower(text.data[at + 2])};
    return sk_text_read_hex(sk_slice_make(digits, 2), byte, 1);
}

sk_slice sk_http_query_text(const sk_http_message *request)
{
    const char *query = strchr((const char *)request->parser->target.data, '?');
    return sk_slice_text(query ? query + 1 : "");
}

bool sk_http_parameter(const sk_http_message *request, const char *name, sk_buffer *value)
{
    sk_slice query = sk_http_query_text(request);
    return sk_form_next(&query, name, value);
}

// An escaped slash or zero would mean another path here than in a proxy.
static bool decode_path(sk_slice text, sk_buffer *path)
{
    for (size_t i = 0; i < text.size && text.data[i] != '?'; i++) {
        uint8_t byte = text.data[i];
        if (byte == '%') {
            if (!read_escape(text, i, &byte) || !byte || byte == '/') return false;
            i += 2;
        }
        sk_buffer_append_byte(path, byte);
    }
    if (!path->size) sk_buffer_append_byte(path, '/');
    sk_buffer_append_byte(path, 0);
    return true;
}

// RFC 9112, 3.2.2: the host of an absolute target counts, not the header's.
static bool read_target(sk_http_message *message)
{
    sk_http_parser *parser = message->parser;
    sk_buffer_append_byte(&parser->target, 0);
    const char *target = (const char *)parser->target.data;
    message->host = sk_http_header(message, "Host");
    if (!message->host && !message->http_1_0) return false;
    if (!strncasecmp(target, "http://", 7) || !strncasecmp(target, "https://", 8)) {
        const char *host = strchr(target, '/') + 2;
        target = host + strcspn(host, "/?");
        sk_buffer_printf(&parser->host, "%.*s%c", (int)(target - host), host, 0);
        message->host = (const char *)parser->host.data;
        if (!*message->host || strchr(message->host, '@')) return false;
    }
    if (!decode_path(sk_slice_text(target), &parser->path)) return false;
    message->path = (const char *)parser->path.data;
    return true;
}

// ---- The library's calls ----

static sk_http_parser *parser_of(llhttp_t *library)
{
    return ((sk_http_message *)library->data)->parser;
}

static int refuse(sk_http_message *message, unsigned status, const char *why)
{
    if (!message->is_response) message->status = status;
    message->why = why;
    message->parser->progress = SK_HTTP_REFUSED;
    return -1;
}

static int refuse_body(sk_http_message *message)
{
    return message->body_size_max ? refuse(message, 413, "the body is too large") : refuse(message, 400, MALFORMED);
}

static int on_target(llhttp_t *library, const char *at, size_t size)
{
    sk_buffer_append(&parser_of(library)->target, at, size);
    return 0;
}

// Trailers are dropped.
static int on_header_text(llhttp_t *library, const char *at, size_t size)
{
    sk_http_parser *parser = parser_of(library);
    if (!parser->head_read) sk_buffer_append(&parser->headers, at, size);
    return 0;
}

static int on_header_text_end(llhttp_t *library)
{
    sk_http_parser *parser = parser_of(library);
    sk_buffer *headers = &parser->headers;
    if (parser->head_read) return 0;
    while (headers->size && isblank(headers->data[headers->size - 1])) headers->size--;
    sk_buffer_append_byte(headers, 0);
    return 0;
}

static int on_head_end(llhttp_t *library)
{
    sk_http_message *message = library->data;
    message->parser->head_read = true;
    if (message->is_response) {
        message->status = library->status_code;
        return 0;
    }
    if (library->http_major > 1) return refuse(message, 505, "the version must be 1.0 or 1.1");
    message->method = llhttp_method_name((llhttp_method_t)library->method);
    message->http_1_0 = !library->http_minor;
    message->upgrade = library->upgrade && library->method != HTTP_CONNECT;
    if (!library->http_major || repeats(message, "Host") || repeats(message, "Authorization") || !read_target(message))
        return refuse(message, 400, MALFORMED);
    if (message->body_size_max_of) message->body_size_max = message->body_size_max_of(message);
    bool coded = sk_http_header(message, "Transfer-Encoding");
    return library->content_length > message->body_size_max || (coded && !message->body_size_max) ? refuse_body(message)
                                                                                                  : 0;
}

static int on_body(llhttp_t *library, const char *at, size_t size)
{
    sk_http_message *message = library->data;
    if (size > message->body_size_max - message->body.size) return refuse_body(message);
    sk_buffer_append(&message->body, at, size);
    return 0;
}

static int on_message_end(llhttp_t *library)
{
    parser_of(library)->progress = SK_HTTP_WHOLE;
    return HPE_PAUSED;
}

static const llhttp_settings_t callbacks = {
    .on_url = on_target,
    .on_header_field = on_header_text,
    .on_header_field_complete = on_header_text_end,
    .on_header_value = on_header_text,
    .on_header_value_complete = on_header_text_end,
    .on_headers_complete = on_head_end,
    .on_body = on_body,
    .on_message_complete = on_message_end,
};

// ---- Reading ----

// The bytes of the target that do not count towards the head's limit.
static size_t count_exempt(const sk_http_message *message)
{
    sk_slice target = sk_buffer_slice(&message->parser->target), path;
    sk_slice beginning = sk_slice_make(target.data, target.size < PATH_LOOKED_AT ? target.size : PATH_LOOKED_AT);
    if (!message->long_paths || !beginning.size || !sk_text_next(&beginning, '?', &path) ||
        !memmem(path.data, path.size, message->long_paths, strlen(message->long_paths)))
        return 0;
    return target.size < SK_HTTP_TARGET_MAX ? target.size : SK_HTTP_TARGET_MAX;
}

bool sk_http_has_long_target(const sk_http_message *request)
{
    return request->parser && count_exempt(request) > SK_HTTP_HEAD_MAX;
}

// Cuts `piece` after its first LF, so that the end of the head is the end of a piece. A long line is cut too, so that
// its target is known before the limit is reached.
static bool admit_line(sk_http_message *message, sk_slice *piece)
{
    sk_http_parser *parser = message->parser;
    size_t exempt = count_exempt(message);
    if (piece->size > LINE_PIECE_MAX) piece->size = LINE_PIECE_MAX;
    for (size_t i = 0; i < piece->size; i++) {
        uint8_t byte = piece->data[i];
        if (++parser->head_size > SK_HTTP_HEAD_MAX + exempt)
            return !refuse(message, 431,
                           exempt == SK_HTTP_TARGET_MAX ? "a query's URL has at most 256 KiB: use POST"
                                                        : "the limit is 8192 bytes");
        if (!byte || (byte == '\n') != (parser->last == '\r') || (parser->last == '\n' && strchr(" \t:", byte)))
            return !refuse(message, 400, MALFORMED);
        parser->last = byte;
        if (byte == '\n') piece->size = i + 1;
    }
    return true;
}

// Returns how much of `piece` belongs to the message.
static size_t parse(sk_http_message *message, sk_slice piece)
{
    llhttp_t *library = &message->parser->library;
    llhttp_errno_t error = llhttp_execute(library, (const char *)piece.data, piece.size);
    if (message->parser->progress == SK_HTTP_WHOLE)
        return (size_t)(llhttp_get_error_pos(library) - (const char *)piece.data);
    if (error == HPE_OK || message->why) return piece.size;
    bool meant_as_http = memmem(piece.data, piece.size, " HTTP/", 6);
    if (error == HPE_INVALID_METHOD && meant_as_http) refuse(message, 405, "method not allowed");
    else if (error == HPE_INVALID_VERSION && library->http_major > 1)
        refuse(message, 505, "the version must be 1.0 or 1.1");
    else refuse(message, 400, MALFORMED);
    return piece.size;
}

enum sk_http_progress sk_http_read(sk_http_message *message, sk_slice input, size_t *used)
{
    if (!message->parser) {
        message->parser = sk_alloc_zeroed(sizeof *message->parser);
        llhttp_init(&message->parser->library, message->is_response ? HTTP_RESPONSE : HTTP_REQUEST, &callbacks);
    }
    sk_http_parser *parser = message->parser;
    parser->library.data = message;
    for (*used = 0; parser->progress == SK_HTTP_MORE && *used < input.size;) {
        sk_slice piece = sk_text_after(input, *used);
        if (parser->head_read || admit_line(message, &piece)) *used += parse(message, piece);
    }
    return parser->progress;
}

void sk_http_message_deinit(sk_http_message *message)
{
    if (message->parser) {
        sk_buffer_deinit(&message->parser->target);
        sk_buffer_deinit(&message->parser->headers);
        sk_buffer_deinit(&message->parser->path);
        sk_buffer_deinit(&message->parser->host);
    }
    sk_free(message->parser);
    sk_buffer_deinit(&message->body);
    *message = (sk_http_message){0};
}

// ---- Writing ----

static const char *reason_of(unsigned status)
{
    switch (status) {
    case 101: return "Switching Protocols";
    case 200: return "OK";
    case 202: return "Accepted";
    case 204: return "No Content";
    case 400: return "Bad Request";
    case 401: return "Unauthorized";
    case 403: return "Forbidden";
    case 404: return "Not Found";
    case 405: return "Method Not Allowed";
    case 409: return "Conflict";
    case 413: return "Content Too Large";
    case 415: return "Unsupported Media Type";
    case 422: return "Unprocessable Content";
    case 426: return "Upgrade Required";
    case 431: return "Request Header Fields Too Large";
    case 503: return "Service Unavailable";
    case 505: return "HTTP Version Not Supported";
    default: return ""; // RFC 9112, 4: it may be empty
    }
}

void sk_http_write_status(sk_buffer *out, unsigned status)
{
    sk_http_write_status_at(out, status, (uint64_t)time(NULL) * 1000);
}

void sk_http_write_status_at(sk_buffer *out, unsigned status, uint64_t now_ms)
{
    sk_buffer_printf(out, "HTTP/1.1 %u %s\r\n", status, reason_of(status));
    time_t now = (time_t)(now_ms / 1000);
    struct tm parts;
    char date[48];
    if (now < CLOCK_SET_SINCE_S || !gmtime_r(&now, &parts)) return; // RFC 9110, 6.6.1: no clock, no date
    sk_buffer_append(out, date, strftime(date, sizeof date, "Date: %a, %d %b %Y %T GMT\r\n", &parts));
}

void sk_http_write_refusal(sk_buffer *out, unsigned status, const char *why)
{
    sk_http_write_status(out, status);
    if (status == 405) sk_buffer_append_text(out, "Allow: GET, HEAD\r\n");
    sk_buffer_printf(out, "Connection: close\r\nContent-Type: " SK_HTTP_TEXT "\r\nContent-Length: %zu\r\n\r\n%s\n",
                     strlen(why) + 1, why);
}
