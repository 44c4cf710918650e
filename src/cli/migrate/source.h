// Where `skein import` takes its keys from: a running server or an RDB file.
#ifndef SK_CLI_MIGRATE_SOURCE_H
#define SK_CLI_MIGRATE_SOURCE_H

#include "cli/migrate/batch.h"
#include "rdb/file.h"

typedef struct sk_import_source {
    sk_server server;    // its `database`, `code` and `problem` serve for a file, too
    const char *pattern; // NULL: all keys
    char *url;           // a copy, cut into its parts; NULL: it is a file
    sk_slice mapped;
    sk_rdb_file file;
    uint64_t keys_read; // from the file
    uint64_t elsewhere; // keys of the file that are in other databases
} sk_import_source;

// `name` is redis://[[user]:password@]host[:port][/database] or a path. `database` may be NULL. Returns server.code;
// deinit is due in any case.
int sk_import_source_init(sk_import_source *source, const char *name, const char *database, const char *pattern);
// The keys at *position, which is moved on: it is 0 at the beginning and again at the end. Returns server.code.
int sk_import_source_next(sk_import_source *source, uint64_t *position, sk_key_batch *batch);
void sk_import_source_deinit(sk_import_source *source);

#endif
