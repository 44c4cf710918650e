#include "cli/backups/store.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/words.h"
#include "cli/new_file.h"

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
