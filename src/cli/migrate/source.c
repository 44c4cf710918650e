#include "cli/migrate/source.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/glob.h"

enum { REDIS_PORT = 6379, BATCH_KEYS = 500, BATCH_BYTES = 16 * 1024 * 1024 };

static int fail(sk_import_source *source, int code, const char *why)
{
    sk_server_fail(&source->server, code, sk_slice_text(why));
    return code;
}

static int parse_database(sk_import_source *source, const char *text)
{
    if (!text || !sk_cli_number(text, 0, INT32_MAX, &source->server.database)) return 0;
    return fail(source, SK_EXIT_USAGE, "the database must be a number");
}

// ---- A server ----

// Decodes %XX in place.
static const char *unescape(char *text)
{
    char *out = text;
    for (const char *at = text; *at; out++) {
        bool escaped = at[0] == '%' && isxdigit((uint8_t)at[1]) && isxdigit((uint8_t)at[2]);
        *out = escaped ? (char)strtol((char[]){at[1], at[2], 0}, NULL, 16) : *at;
        at += escaped ? 3 : 1;
    }
    *out = 0;
    return text;
}

static int open_server(sk_import_source *source, const char *url, const char *database, bool tls)
{
    sk_server *server = &source->server;
    char *host = source->url = strcpy(sk_alloc(strlen(url) + 1), url);
    char *at = strrchr(host, '@');
    server->password = getenv("REDISCLI_AUTH");
    if (at) {
        *at = 0;
        char *password = host, *user = strchr(host, ':') ? strsep(&password, ":") : NULL;
        if (user && *user) server->user = unescape(user);
        if (*password) server->password = unescape(password);
        host = at + 1;
    }
    char *path = host;
    strsep(&path, "/");
    if (!database && path && *path) database = path;
    if (parse_database(source, database)) return server->code;
    if (sk_endpoint_parse(host, REDIS_PORT, &server->endpoint))
        return fail(source, SK_EXIT_USAGE, "the address must look like redis://192.168.1.10:6379");
    sk_tls_problem problem;
    if (tls && !(server->endpoint.credentials.tls = sk_tls_open(&(sk_tls_config){.allow_1_2 = true}, &problem))) {
        sk_server_fail(server, SK_EXIT_FAILED, sk_slice_text(problem.text));
        return server->code;
    }
    return sk_server_open(server);
}

// Not tried again after a failure: a cursor is worthless if Redis was restarted meanwhile.
static int next_of_server(sk_import_source *source, uint64_t *position, sk_key_batch *batch)
{
    sk_key_batch_scan(batch, &source->server, source->pattern, position);
    sk_key_batch_dump(batch, &source->server);
    return source->server.code;
}

// ---- A file ----

static int map_file(sk_import_source *source, const char *path)
{
    struct stat facts;
    int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0) return fail(source, SK_EXIT_FAILED, strerror(errno));
    if (fstat(file, &facts) || !S_ISREG(facts.st_mode) || !facts.st_size) {
        fail(source, SK_EXIT_FAILED, "it is empty or not a regular file");
    } else {
        void *bytes = mmap(NULL, (size_t)facts.st_size, PROT_READ, MAP_PRIVATE, file, 0);
        if (bytes == MAP_FAILED) fail(source, SK_EXIT_FAILED, strerror(errno));
        else source->mapped = sk_slice_make(bytes, (size_t)facts.st_size);
    }
    close(file);
    return source->server.code;
}

static int check_file(sk_import_source *source, enum sk_rdb_result result)
{
    char why[SK_SERVER_PROBLEM_MAX];
    if (!result) return 0;
    snprintf(why, sizeof why, "cannot read it as an RDB file, after %llu keys: %s",
             (unsigned long long)source->keys_read, sk_rdb_result_text(result));
    return fail(source, SK_EXIT_FAILED, why);
}

static bool is_wanted(const sk_import_source *source)
{
    const sk_rdb_file *file = &source->file;
    if (file->database != source->server.database) return false;
    if (file->deadline_ms && file->deadline_ms <= sk_migrate_wall_ms()) return false;
    return !source->pattern || sk_glob_match(sk_slice_text(source->pattern), file->key, false);
}

// A position is the number of keys before it.
static int next_of_file(sk_import_source *source, uint64_t *position, sk_key_batch *batch)
{
    sk_rdb_file *file = &source->file;
    sk_key_batch_reset(batch, BATCH_KEYS);
    if (!source->keys_read || !*position) {
        source->keys_read = source->elsewhere = 0;
        sk_rdb_file_deinit(file);
        if (check_file(source, sk_rdb_file_init(file, source->mapped))) return source->server.code;
    }
    for (size_t bytes = 0; batch->count < BATCH_KEYS && bytes < BATCH_BYTES;) {
        if (!sk_rdb_file_next(file)) {
            *position = 0;
            return check_file(source, sk_rdb_result_of(&file->reader));
        }
        source->elsewhere += file->database != source->server.database;
        if (source->keys_read++ < *position || !is_wanted(source)) continue;
        batch->keys[batch->count++] =
            (sk_dumped_key){.name = sk_arena_copy(&batch->arena, file->key),
                            .payload = sk_arena_copy(&batch->arena, sk_buffer_slice(&file->payload)),
                            .deadline_ms = file->deadline_ms};
        bytes += file->payload.size;
    }
    *position = source->keys_read;
    return 0;
}

// ---- Either ----

int sk_import_source_init(sk_import_source *source, const char *name, const char *database, const char *pattern)
{
    static const char scheme[] = "redis://", secure[] = "rediss://";
    *source = (sk_import_source){.pattern = pattern};
    sk_server_init(&source->server);
    if (strncmp(name, scheme, strlen(scheme)) == 0) return open_server(source, name + strlen(scheme), database, false);
    if (strncmp(name, secure, strlen(secure)) == 0) return open_server(source, name + strlen(secure), database, true);
    if (strstr(name, "://")) return fail(source, SK_EXIT_USAGE, "only redis:// and rediss:// are supported");
    return parse_database(source, database) ? source->server.code : map_file(source, name);
}

int sk_import_source_next(sk_import_source *source, uint64_t *position, sk_key_batch *batch)
{
    return (source->url ? next_of_server : next_of_file)(source, position, batch);
}

void sk_import_source_deinit(sk_import_source *source)
{
    if (source->mapped.size) munmap((void *)source->mapped.data, source->mapped.size);
    sk_rdb_file_deinit(&source->file);
    sk_server_deinit(&source->server);
    sk_tls_close(source->server.endpoint.credentials.tls);
    sk_free(source->url);
}
