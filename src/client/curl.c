#include "client/curl.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/version.h"
#include "client/remote.h"

enum { ANSWER_KEPT = 4096 };

bool sk_curl_load(sk_curl *curl, sk_buffer *why)
{
    static const sk_loadable library = {"libcurl.so.4 libcurl-gnutls.so.4", "libcurl4",
                                        SK_CURL_FUNCTIONS(SK_LOADER_NAME)};
    return sk_load_library(&library, &curl->library, sizeof curl->library, why);
}

bool sk_curl_set_text(sk_curl *curl, int option, const void *value)
{
    return !curl->library.curl_easy_setopt(curl->handle, option, value);
}

bool sk_curl_set_number(sk_curl *curl, int option, long value)
{
    return !curl->library.curl_easy_setopt(curl->handle, option, value);
}

bool sk_curl_set_offset(sk_curl *curl, int option, int64_t value)
{
    return !curl->library.curl_easy_setopt(curl->handle, option, value);
}

void sk_curl_on_upload(sk_curl *curl, sk_curl_source *source, void *context)
{
    curl->library.curl_easy_setopt(curl->handle, SK_CURL_READ_FUNCTION, source);
    sk_curl_set_text(curl, SK_CURL_READ_DATA, context);
}

void sk_curl_on_seek(sk_curl *curl, int (*seek)(void *context, int64_t offset, int origin), void *context)
{
    curl->library.curl_easy_setopt(curl->handle, SK_CURL_SEEK_FUNCTION, seek);
    sk_curl_set_text(curl, SK_CURL_SEEK_DATA, context);
}

void sk_curl_on_header(sk_curl *curl, sk_curl_sink *sink, void *context)
{
    curl->library.curl_easy_setopt(curl->handle, SK_CURL_HEADER_FUNCTION, sink);
    sk_curl_set_text(curl, SK_CURL_HEADER_DATA, context);
}

void sk_curl_on_download(sk_curl *curl, sk_curl_sink *sink, void *context)
{
    curl->library.curl_easy_setopt(curl->handle, SK_CURL_WRITE_FUNCTION, sink);
    sk_curl_set_text(curl, SK_CURL_WRITE_DATA, context);
}

static size_t on_answer(const char *bytes, size_t one, size_t size, void *context)
{
    sk_curl *curl = context;
    size_t room = SK_CURL_ANSWER_MAX - curl->answer.size;
    sk_buffer_append(&curl->answer, bytes, size < room ? size : room);
    return size;
}

// It may try two addresses at once, and closes the socket that loses.
static int on_socket(void *context, int socket, int purpose)
{
    sk_curl *curl = context;
    curl->earlier_socket = curl->socket;
    curl->socket = socket;
    curl->progress = (sk_progress){0};
    return 0;
}

// libcurl calls it at least once a second. Its own figures count what the kernel has taken, not what has crossed.
static int on_progress(void *context, int64_t to_get, int64_t got, int64_t to_put, int64_t put)
{
    sk_curl *curl = context;
    sk_ns now = sk_client_now();
    if (curl->socket >= 0 && fcntl(curl->socket, F_GETFD) < 0) curl->socket = curl->earlier_socket;
    if (sk_progress_check(&curl->progress, curl->socket) || got + put != curl->moved) curl->heard_at = now;
    curl->moved = got + put;
    curl->gave_up = now > curl->heard_at + curl->patience;
    return curl->gave_up;
}

bool sk_curl_open(sk_curl *curl, const sk_curl_login *login)
{
    const struct {
        int option;
        const void *value;
    } pointers[] = {
        {SK_CURL_ERROR_BUFFER, curl->error},
        {SK_CURL_WRITE_DATA, curl},
        {SK_CURL_SOCKET_DATA, curl},
        {SK_CURL_PROGRESS_DATA, curl},
        {SK_CURL_USER_AGENT, "skein/" SK_VERSION},
        {SK_CURL_USER, login->user},
        {SK_CURL_PASSWORD, login->password},
        {SK_CURL_AUTHORITIES, login->authorities},
        {SK_CURL_CERTIFICATE, login->certificate},
        {SK_CURL_KEY, login->key},
    };
    if (curl->handle) {
        curl->library.curl_easy_reset(curl->handle);
    } else {
        curl->socket = curl->earlier_socket = -1;
        curl->handle = curl->library.curl_easy_init();
    }
    void *handle = curl->handle;
    bool good = handle && !curl->library.curl_easy_setopt(handle, SK_CURL_WRITE_FUNCTION, on_answer) &&
                !curl->library.curl_easy_setopt(handle, SK_CURL_SOCKET_FUNCTION, on_socket) &&
                !curl->library.curl_easy_setopt(handle, SK_CURL_PROGRESS_FUNCTION, on_progress) &&
                sk_curl_set_number(curl, SK_CURL_NO_PROGRESS, 0) && sk_curl_set_number(curl, SK_CURL_NO_SIGNAL, 1);
    if (good && login->authorities) sk_curl_set_text(curl, SK_CURL_AUTHORITY_FOLDER, NULL);
    for (size_t i = 0; good && i < sizeof pointers / sizeof *pointers; i++)
        good = !pointers[i].value || sk_curl_set_text(curl, pointers[i].option, pointers[i].value);
    if (!good) (void)snprintf(curl->error, sizeof curl->error, "libcurl does not take our options");
    return good;
}

void sk_curl_close(sk_curl *curl)
{
    if (curl->handle) curl->library.curl_easy_cleanup(curl->handle);
    curl->handle = NULL;
    sk_buffer_deinit(&curl->answer);
}

enum sk_curl_result sk_curl_perform(sk_curl *curl, sk_ns patience)
{
    sk_buffer_reset(&curl->answer, ANSWER_KEPT);
    curl->error[0] = 0;
    curl->status = 0;
    curl->gave_up = false;
    curl->patience = patience;
    curl->heard_at = sk_client_now();
    int error = curl->code = curl->library.curl_easy_perform(curl->handle);
    *sk_buffer_reserve(&curl->answer, 1) = 0;
    long request_size = 0;
    curl->library.curl_easy_getinfo(curl->handle, SK_CURL_STATUS, &curl->status);
    curl->library.curl_easy_getinfo(curl->handle, SK_CURL_REQUEST_SIZE, &request_size);
    if (!error) return SK_CURL_ANSWERED;
    if (curl->gave_up)
        (void)snprintf(curl->error, sizeof curl->error, "timed out: no byte has crossed for %" PRIu64 " s",
                       (uint64_t)(patience / SK_S));
    else if (!curl->error[0])
        (void)snprintf(curl->error, sizeof curl->error, "%s", curl->library.curl_easy_strerror(error));
    return !request_size ? SK_CURL_UNREACHED : curl->gave_up ? SK_CURL_SILENT : SK_CURL_BROKEN;
}
