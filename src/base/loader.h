// Libraries that are loaded at their first use: who does not use one need not install it, and gives it no memory.
//
//     #define ZSTD(F) F(size_t, ZSTD_compressBound, (size_t)) F(unsigned, ZSTD_isError, (size_t))
//     typedef struct zstd { ZSTD(SK_LOADER_FIELD) } zstd;
//     static const sk_loadable libzstd = {"libzstd.so.1", "libzstd1", ZSTD(SK_LOADER_NAME)};
//
//     zstd table;
//     if (!sk_load_library(&libzstd, &table, sizeof table, &why)) ...
//
// The table belongs to the caller. A library is never unloaded, and loading it again only looks its functions up.
#ifndef SK_BASE_LOADER_H
#define SK_BASE_LOADER_H

#include "base/bytes.h"

// NOLINTNEXTLINE(bugprone-macro-parentheses): a declaration
#define SK_LOADER_FIELD(result, name, arguments) result(*name) arguments;
#define SK_LOADER_NAME(result, name, arguments)  #name " "

typedef struct sk_loadable {
    const char *sonames;   // separated by spaces; the first that is installed is taken
    const char *package;   // Debian's
    const char *functions; // separated by spaces, in the order of the table
} sk_loadable;

// Fills `table`, a struct of one pointer for each function. False: the table is zeroed, and `why` (if not NULL) has
// gained a text such as "libzstd.so.1 is not installed (on Debian: apt install libzstd1)".
bool sk_load_library(const sk_loadable *library, void *table, size_t table_size, sk_buffer *why);

#endif
