#include "base/loader.h"

#include "base/assert.h"

#include <dlfcn.h>

enum { WORD_SIZE_MAX = 96 };

static bool next_word(const char **list, char word[static WORD_SIZE_MAX])
{
    *list += strspn(*list, " ");
    size_t size = strcspn(*list, " ");
    SK_ASSERT(size < WORD_SIZE_MAX);
    memcpy(word, *list, size);
    word[size] = 0;
    *list += size;
    return size > 0;
}

bool sk_load_library(const sk_loadable *library, void *table, size_t table_size, sk_buffer *why)
{
    memset(table, 0, table_size);
    char soname[WORD_SIZE_MAX], function[WORD_SIZE_MAX];
    void *handle = NULL;
    for (const char *list = library->sonames; !handle && next_word(&list, soname);)
        handle = dlopen(soname, RTLD_NOW | RTLD_LOCAL);
    if (!handle) {
        if (why)
            sk_buffer_printf(why, "%.*s is not installed (on Debian: apt install %s)",
                             (int)strcspn(library->sonames, " "), library->sonames, library->package);
        return false;
    }
    size_t filled = 0;
    for (const char *list = library->functions; next_word(&list, function); filled += sizeof(void *)) {
        SK_ASSERT(filled + sizeof(void *) <= table_size);
        void *address = dlsym(handle, function);
        if (!address) {
            memset(table, 0, table_size);
            if (why)
                sk_buffer_printf(why, "%s is too old: it has no %s (on Debian: apt install %s)", soname, function,
                                 library->package);
            return false;
        }
        memcpy((char *)table + filled, &address, sizeof address);
    }
    SK_ASSERT(filled == table_size);
    return true;
}
