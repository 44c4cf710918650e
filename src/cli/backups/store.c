#include "cli/backups/store.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/connector/definition.h"
#include "cli/new_file.h"
#include "client/text_file.h"

#define PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_"

enum { CREDENTIALS_SIZE_MAX = 64 * 1024, URL_SIZE_MAX = 512 };

static const sk_ns patience = 30 * SK_S;

bool sk_store_fail(sk_store *store, bool unreachable, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(store->why, sizeof store->why, format, arguments);
    va_end(arguments);
    store->unreachable = unreachable;
    return false;
}

// ---- Settings ----

static const char *with_slash(sk_connector *connector, const char *path)
{
    char text[URL_SIZE_MAX + 2];
    (void)snprintf(text, sizeof text, "%s%s", path, *path && path[strlen(path) - 1] == '/' ? "" : "/");
    return sk_connector_keep(connector, sk_slice_text(text));
}

static bool parse_url(sk_store *store, const char *url)
{
    static const sk_store_kind *const remote[] = {&sk_store_sftp, &sk_store_s3, &sk_store_s3_tls};
    sk_connector *connector = store->connector;
    if (url && strlen(url) > URL_SIZE_MAX) return sk_connector_refuse(connector, "--to is too long");
    if (url && url[0] == '/') {
        store->kind = &sk_store_folder;
        store->path = with_slash(connector, url);
        return true;
    }
    for (size_t i = 0; url && i < sizeof remote / sizeof *remote; i++) {
        if (!strncmp(url, remote[i]->scheme, strlen(remote[i]->scheme))) store->kind = remote[i];
    }
    if (!store->kind)
        return sk_connector_refuse(connector, "--to is /FOLDER, sftp://HOST/FOLDER or s3+tls://HOST/BUCKET[/FOLDER]");
    const char *host = url + strlen(store->kind->scheme), *path = host + strcspn(host, "/");
    if (strchr(host, '@')) return sk_connector_refuse(connector, "a user belongs in the file of --credentials");
    store->host = sk_connector_keep(connector, sk_slice_make(host, (size_t)(path - host)));
    store->path = with_slash(connector, path);
    if (!*store->host || *store->host == ':' || store->host[strspn(store->host, PLAIN ":[]")] ||
        sk_endpoint_parse(store->host, 1, &(sk_endpoint){0}))
        return sk_connector_refuse(connector, "'%s' is no host, or host and port", store->host);
    if (path[strspn(path, PLAIN "/~")] || strstr(store->path, "//") || strstr(store->path, "/./") ||
        strstr(store->path, "/../"))
        return sk_connector_refuse(connector, "the path of --to has only letters, digits and . - _ between its slashes");
    return true;
}

// Messages name no text of the file: it may be a password.
static bool parse_line(sk_store *store, sk_slice line, const char *path, size_t number)
{
    sk_connector *connector = store->connector;
    const uint8_t *sign = memchr(line.data, '=', line.size);
    size_t at = sign ? (size_t)(sign - line.data) : line.size - 1;
    sk_slice word = sign ? sk_text_trim(sk_slice_make(line.data, at)) : sk_slice_text("");
    const char *value = sk_connector_keep(connector, sk_text_unquote(sk_text_trim(sk_text_after(line, at + 1))));
#define X(field, name, is_file)                                                         \
    if (sk_slice_equal_nocase(word, name) && strstr(store->kind->credentials, " " name " ")) \
        return (store->field = (is_file) ? sk_connector_file(connector, value) : value) != NULL;
    SK_STORE_CREDENTIALS(X)
#undef X
    return sk_connector_refuse(connector, "%s, line %zu: not NAME=VALUE with one of these names:%s", path, number,
                               store->kind->credentials);
}

static bool read_credentials(sk_store *store, const char *given)
{
    sk_connector *connector = store->connector;
    if (!store->kind->credentials) return sk_connector_refuse(connector, "a folder takes no --credentials");
    const char *path = sk_connector_file(connector, given);
    if (!path) return false;
    sk_buffer text = {0};
    const char *why = sk_text_file_read(path, CREDENTIALS_SIZE_MAX, &text);
    bool good = !why || sk_connector_refuse(connector, "%s: %s", given, why);
    size_t number = 0;
    for (sk_slice rest = sk_buffer_slice(&text), line; good && sk_text_next_line(&rest, &line, &number);)
        good = !line.size || line.data[0] == '#' || parse_line(store, line, given, number);
    sk_buffer_deinit(&text);
    return good;
}

bool sk_store_parse(sk_store *store, sk_connector *connector)
{
    const char *credentials = sk_connector_setting(connector, "--credentials");
    store->connector = connector;
    return parse_url(store, sk_connector_setting(connector, "--to")) &&
           (!credentials || read_credentials(store, credentials)) && (!store->kind->check || store->kind->check(store));
}

// ---- Files ----

FILE *sk_store_begin(sk_store *store, const char *name)
{
    char path[PATH_MAX];
    const char *folder = !store->kind->put ? store->path : getenv("TMPDIR") ? getenv("TMPDIR") : "/var/tmp";
    FILE *file;
    if (store->kind->put) {
        (void)snprintf(path, sizeof path, "%s/skein-backup.XXXXXX", folder);
        int descriptor = mkostemp(path, O_CLOEXEC);
        if (descriptor >= 0) (void)unlink(path);
        file = descriptor < 0 ? NULL : fdopen(descriptor, "w+");
    } else {
        (void)snprintf(path, sizeof path, "%s%s", folder, name);
        file = sk_new_file_open(path);
    }
    if (!file) sk_store_fail(store, true, "cannot write in %s: %s", folder, strerror(errno));
    return file;
}

static bool put_file(sk_store *store, FILE *file, const char *name, const char *partial)
{
    struct stat facts = {0};
    void *bytes = fflush(file) || fstat(fileno(file), &facts)
                      ? MAP_FAILED
                      : mmap(NULL, (size_t)facts.st_size, PROT_READ, MAP_PRIVATE, fileno(file), 0);
    if (bytes == MAP_FAILED) return sk_store_fail(store, true, "its temporary file: %s", strerror(errno));
    bool stored = store->kind->put(store, name, partial, sk_slice_make(bytes, (size_t)facts.st_size));
    munmap(bytes, (size_t)facts.st_size);
    return stored;
}

bool sk_store_finish(sk_store *store, FILE *file, const char *name, const char *partial, bool keep)
{
    if (store->kind->put) {
        bool stored = keep && put_file(store, file, name, partial);
        (void)fclose(file);
        return stored;
    }
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s%s", store->path, name);
    return sk_new_file_close(file, path, keep) ? keep : sk_store_fail(store, true, "%s: %s", path, strerror(errno));
}

// ---- Transfers ----

typedef struct comparison {
    sk_slice rest;
    bool differs;
} comparison;

static size_t on_upload(char *out, size_t one, size_t size, void *context)
{
    sk_slice *rest = context;
    if (size > rest->size) size = rest->size;
    if (size) memcpy(out, rest->data, size);
    *rest = sk_text_after(*rest, size);
    return size;
}

static size_t on_download(const char *bytes, size_t one, size_t size, void *context)
{
    comparison *with = context;
    with->differs |= !sk_text_begins(with->rest, sk_slice_make(bytes, size));
    if (!with->differs) with->rest = sk_text_after(with->rest, size);
    return size;
}

// A new handle each time, so that no option outlasts its request.
bool sk_store_open(sk_store *store, const char *url, const sk_curl_login *login)
{
    sk_curl *curl = &store->curl;
    sk_buffer why = {0};
    sk_curl_close(curl);
    if (!sk_curl_load(curl, &why)) {
        sk_store_fail(store, true, "%.*s", (int)why.size, (const char *)why.data);
        sk_buffer_deinit(&why);
        return false;
    }
    return (sk_curl_open(curl, login) && sk_curl_set_text(curl, SK_CURL_URL, url)) ||
           sk_store_fail(store, true, "libcurl does not take our options");
}

bool sk_store_perform(sk_store *store, sk_transfer *transfer)
{
    sk_curl *curl = &store->curl;
    sk_slice unsent = transfer->upload ? *transfer->upload : (sk_slice){0};
    comparison with = {.rest = transfer->expected ? *transfer->expected : (sk_slice){0}};
    void *lines = NULL;
    for (const char *const *line = transfer->lines; line && *line; line++)
        lines = curl->library.curl_slist_append(lines, *line);
    if (lines) sk_curl_set_text(curl, transfer->lines_option, lines);
    if (transfer->upload) {
        sk_curl_set_number(curl, SK_CURL_UPLOAD, 1);
        sk_curl_set_text(curl, SK_CURL_READ_DATA, &unsent);
        curl->library.curl_easy_setopt(curl->handle, SK_CURL_READ_FUNCTION, on_upload);
        curl->library.curl_easy_setopt(curl->handle, SK_CURL_UPLOAD_SIZE, (int64_t)unsent.size);
    }
    if (transfer->expected) {
        sk_curl_set_text(curl, SK_CURL_WRITE_DATA, &with);
        curl->library.curl_easy_setopt(curl->handle, SK_CURL_WRITE_FUNCTION, on_download);
    }
    bool answered = sk_curl_perform(curl, patience) == SK_CURL_ANSWERED;
    curl->library.curl_easy_cleanup(curl->handle); // the connection ends here, not when the next backup is due
    curl->handle = NULL;
    curl->library.curl_slist_free_all(lines);
    transfer->differs = with.differs || with.rest.size;
    return answered || sk_store_fail(store, true, "%s: %s", store->host, curl->error);
}
