// prometheus://host[/path] and influx://host/database, by libcurl: confirmed by a status of 2xx.
#include "base/version.h"
#include "cli/uplink/formats.h"
#include "cli/uplink/receiver.h"

#define CURL(F)                                          \
    F(void *, curl_easy_init, (void))                    \
    F(void, curl_easy_cleanup, (void *))                 \
    F(int, curl_easy_setopt, (void *, int, ...))         \
    F(int, curl_easy_getinfo, (void *, int, ...))        \
    F(int, curl_easy_perform, (void *))                  \
    F(const char *, curl_easy_strerror, (int))           \
    F(void *, curl_slist_append, (void *, const char *)) \
    F(void, curl_slist_free_all, (void *))

// curl.h
enum {
    OPTION_BODY_SIZE = 60,
    OPTION_NO_SIGNAL = 99,
    OPTION_TIMEOUT_MS = 155,
    OPTION_WRITE_DATA = 10001,
    OPTION_URL = 10002,
    OPTION_ERROR_BUFFER = 10010,
    OPTION_BODY = 10015,
    OPTION_USER_AGENT = 10018,
    OPTION_HEADERS = 10023,
    OPTION_CERTIFICATE = 10025,
    OPTION_AUTHORITIES = 10065,
    OPTION_KEY = 10087,
    OPTION_AUTHORITY_FOLDER = 10097,
    OPTION_USER = 10173,
    OPTION_PASSWORD = 10174,
    OPTION_WRITE_FUNCTION = 20011,
    INFO_STATUS = 0x200002,
    ERROR_SIZE = 256,
};

typedef struct to_http {
    struct {
        CURL(SK_LOADER_FIELD)
    } library;
    void (*format)(sk_uplink_record *records, size_t count, sk_buffer *out);
    void *handle, *headers;
    sk_buffer url;
    const char *no_records; // a body
    bool takes_requests;    // it has accepted one of this batch
    char error[ERROR_SIZE], answer[300];
} to_http;

// ---- Opening ----

static void add_header(sk_receiver *receiver, const char *name, const char *value)
{
    to_http *to = receiver->state;
    sk_buffer_clear(&receiver->plain);
    sk_buffer_printf(&receiver->plain, "%s%s%c", name, value, 0);
    to->headers = to->library.curl_slist_append(to->headers, (const char *)receiver->plain.data);
}

static bool open_http(sk_receiver *receiver, const char *content_type, const char *token_header)
{
    static const sk_loadable library = {"libcurl.so.4 libcurl-gnutls.so.4", "libcurl4", CURL(SK_LOADER_NAME)};
    to_http *to = receiver->state;
    if (!sk_load_library(&library, &to->library, sizeof to->library, &receiver->why) ||
        !sk_receiver_load_packer(receiver))
        return false;
    sk_buffer_printf(&to->url, "%s://%s/", receiver->tls ? "https" : "http", receiver->address);
    add_header(receiver, "Expect:", "");
    add_header(receiver, "Content-Type: ", content_type);
    if (receiver->compression) add_header(receiver, "Content-Encoding: ", receiver->compression);
    if (receiver->token) add_header(receiver, token_header, receiver->token);
    return true;
}

static bool open_prometheus(sk_receiver *receiver)
{
    to_http *to = receiver->state;
    const char *path = receiver->path;
    receiver->compression = "snappy";
    if (!open_http(receiver, "application/x-protobuf", "Authorization: Bearer ")) return false;
    add_header(receiver, "X-Prometheus-Remote-Write-Version: ", "0.1.0");
    sk_buffer_printf(&to->url, "%s%s%c", !path[0] || path[0] == '?' ? "api/v1/write" : "", path, 0);
    to->format = sk_format_prometheus;
    to->no_records = "";
    return true;
}

// The path is a database, or that of a request with its query, such as api/v2/write?org=a&bucket=b.
static bool open_influx(sk_receiver *receiver)
{
    to_http *to = receiver->state;
    const char *path = receiver->path;
    if (!path[0] || path[0] == '?' || strpbrk(path, " #") || strstr(path, "precision=")) {
        sk_receiver_fail(receiver,
                         "--to is influx://host/DATABASE, or influx://host/api/v2/write?org=ORG&bucket=BUCKET");
        return false;
    }
    if (!open_http(receiver, "text/plain; charset=utf-8", "Authorization: Token ")) return false;
    sk_buffer_printf(&to->url, "%s%s&precision=ms%c", strchr(path, '?') ? "" : "write?db=", path, 0);
    to->format = sk_format_influx;
    to->no_records = "# no records\n"; // InfluxDB 2 answers 400 to an empty body
    return true;
}

static void disconnect_http(sk_receiver *receiver)
{
    to_http *to = receiver->state;
    if (to->handle) to->library.curl_easy_cleanup(to->handle);
    to->handle = NULL;
}

static void close_http(sk_receiver *receiver)
{
    to_http *to = receiver->state;
    if (to->headers) to->library.curl_slist_free_all(to->headers);
    sk_buffer_deinit(&to->url);
}

// ---- Sending ----

static size_t keep_answer(const char *bytes, size_t one, size_t size, void *context)
{
    to_http *to = context;
    size_t used = strlen(to->answer), room = sizeof to->answer - 1 - used, taken = size < room ? size : room;
    memcpy(to->answer + used, bytes, taken);
    to->answer[used + taken] = 0;
    return size;
}

static bool prepare(sk_receiver *receiver)
{
    to_http *to = receiver->state;
    const struct {
        int option;
        const void *value;
    } pointers[] = {
        {OPTION_URL, to->url.data},
        {OPTION_HEADERS, to->headers},
        {OPTION_ERROR_BUFFER, to->error},
        {OPTION_WRITE_DATA, to},
        {OPTION_USER_AGENT, "skein/" SK_VERSION},
        {OPTION_USER, receiver->user},
        {OPTION_PASSWORD, receiver->password},
        {OPTION_AUTHORITIES, receiver->cacert},
        {OPTION_CERTIFICATE, receiver->cert},
        {OPTION_KEY, receiver->key},
    };
    if (!(to->handle = to->library.curl_easy_init())) return false;
    int error = to->library.curl_easy_setopt(to->handle, OPTION_WRITE_FUNCTION, keep_answer);
    error |= to->library.curl_easy_setopt(to->handle, OPTION_NO_SIGNAL, 1L);
    error |= to->library.curl_easy_setopt(to->handle, OPTION_TIMEOUT_MS, (long)sk_receiver_timeout_ms(receiver));
    if (receiver->cacert) to->library.curl_easy_setopt(to->handle, OPTION_AUTHORITY_FOLDER, NULL);
    for (size_t i = 0; i < sizeof pointers / sizeof *pointers; i++) {
        if (pointers[i].value) error |= to->library.curl_easy_setopt(to->handle, pointers[i].option, pointers[i].value);
    }
    return !error;
}

// Of `plain`.
static enum sk_delivery post(sk_receiver *receiver)
{
    to_http *to = receiver->state;
    sk_buffer *body = receiver->compression ? &receiver->payload : &receiver->plain;
    long status = 0;
    if (receiver->compression) sk_receiver_pack(receiver);
    if (!to->handle && !prepare(receiver)) return sk_receiver_fail(receiver, "libcurl does not take our options");
    to->error[0] = to->answer[0] = 0;
    to->library.curl_easy_setopt(to->handle, OPTION_BODY_SIZE, (long)body->size);
    to->library.curl_easy_setopt(to->handle, OPTION_BODY, body->size ? (const char *)body->data : "");
    int error = to->library.curl_easy_perform(to->handle);
    if (error)
        return sk_receiver_fail(receiver, "%s", to->error[0] ? to->error : to->library.curl_easy_strerror(error));
    to->library.curl_easy_getinfo(to->handle, INFO_STATUS, &status);
    to->takes_requests |= status / 100 == 2;
    if (status / 100 == 2) return SK_DELIVERY_CONFIRMED;
    sk_receiver_fail(receiver, "HTTP %ld: %s", status, to->answer);
    return status == 400 || status == 413 || status == 422 ? SK_DELIVERY_REFUSED : SK_DELIVERY_FAILED;
}

static enum sk_delivery send_http(sk_receiver *receiver, sk_uplink_record *records, size_t count)
{
    to_http *to = receiver->state;
    if (count == receiver->batch->count) to->takes_requests = false;
    sk_buffer_clear(&receiver->plain);
    to->format(records, count, &receiver->plain);
    if (!receiver->plain.size) return SK_DELIVERY_CONFIRMED;
    enum sk_delivery delivery = post(receiver);
    if (delivery != SK_DELIVERY_REFUSED || to->takes_requests) return delivery;
    // A wrong path, or a port that wants TLS, can get 400 too. The records are to blame only if no records are fine.
    sk_buffer_clear(&receiver->plain);
    sk_buffer_append_text(&receiver->plain, to->no_records);
    if (post(receiver) == SK_DELIVERY_CONFIRMED) return SK_DELIVERY_REFUSED;
    return SK_DELIVERY_FAILED;
}

const sk_receiver_kind sk_to_prometheus = {
    .scheme = "prometheus",
    .port = 9090,
    .tls_port = 443,
    .series_only = true,
    .compressions = " snappy ",
    .secrets = " user password token cacert cert key ",
    .state_size = sizeof(to_http),
    .open = open_prometheus,
    .send = send_http,
    .disconnect = disconnect_http,
    .close = close_http,
};

const sk_receiver_kind sk_to_influx = {
    .scheme = "influx",
    .port = 8086,
    .tls_port = 8086,
    .series_only = true,
    .compressions = " none gzip ",
    .secrets = " user password token cacert cert key ",
    .state_size = sizeof(to_http),
    .open = open_influx,
    .send = send_http,
    .disconnect = disconnect_http,
    .close = close_http,
};
