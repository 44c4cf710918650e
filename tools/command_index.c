// Prints the index over the names in src/redis/commands.def: an open-addressed table, at most a quarter full. The build
// runs it. It fails if the rights of a command have not been decided (src/acl/rights.def).
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "redis/name_hash.h"

#define COMMAND(name, ...) name,
static const char *const names[] = {
#include "redis/commands.def"
};

enum { COUNT = sizeof names / sizeof names[0], SIZE_MAX_ = 1 << 14, NONE = 0xffff };

#undef COMMAND
#define COMMAND(name, arity, flags, keys, family, run, ...) {name, #flags, #keys, family, #run},
static const struct row_text {
    const char *name, *flags, *keys, *family, *run;
} rows[] = {
#include "redis/commands.def"
// Data commands come first.
#include "server/command/commands.def"
};

static bool has_rights(const struct row_text *row)
{
    if (strstr(row->flags, "ADMIN") || strstr(row->flags, "PARENT")) return true;
    if (strstr(row->name, "|help") || !strcmp(row->run, "sk_node_run_container")) return true;
    bool needs_line = row - rows < COUNT && !strcmp(row->keys, "NO_KEYS"), found = false;
#define FAMILY(name_, categories) found |= !needs_line && !strcmp(row->family, name_);
#define RIGHTS(name_, categories) found |= !strcmp(row->name, name_);
#include "acl/rights.def"
    return found;
}

// As rights.def spells them. A command's own line stands behind its family's.
static const char *listed_categories(const struct row_text *row)
{
    const char *found = "0";
#undef FAMILY
#undef RIGHTS
#define FAMILY(name_, categories) found = strcmp(row->family, name_) ? found : #categories;
#define RIGHTS(name_, categories) found = strcmp(row->name, name_) ? found : #categories;
#include "acl/rights.def"
    return found;
}

// The flags READ and WRITE also say how a command travels, so some commands have them that touch no data.
static bool may_touch_data(const struct row_text *row)
{
    return strcmp(row->family, "scripting") != 0 && !strstr(row->name, "|help") &&
           strcmp(row->name, "memory|doctor") != 0;
}

// A second table, for src/acl/category.c, with the node's commands too. A hash alone finds a name there.
static bool print_rights(void)
{
    enum { ROWS = sizeof rows / sizeof *rows, SIZE = ROWS + ROWS / 2 };
    static const char *taken[SIZE];
    printf("enum { INDEX_RIGHTS_SIZE = %d };\n#define INDEX_RIGHTS", SIZE);
    for (const struct row_text *row = rows; row < rows + ROWS; row++) {
        uint32_t hash = sk_name_hash_whole(row->name), at = hash % SIZE;
        while (taken[at] && sk_name_hash_whole(taken[at]) != hash) at = (at + 1) % SIZE;
        if (taken[at]) {
            fprintf(stderr, "the commands '%s' and '%s' have the same hash\n", taken[at], row->name);
            return false;
        }
        taken[at] = row->name;
        printf(" \\\n    [%u] = {%uu, %s, %d},", at, hash, listed_categories(row), may_touch_data(row));
    }
    printf("\n");
    return true;
}

int main(void)
{
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        if (has_rights(&rows[i])) continue;
        fprintf(stderr, "command '%s' has no rights: flag it ADMIN, or add a line to src/acl/rights.def\n",
                rows[i].name);
        return 1;
    }
    static unsigned slots[SIZE_MAX_];
    static uint64_t hashes[COUNT];
    unsigned size = 4;
    while (size < 4 * COUNT) size *= 2;
    if (size > SIZE_MAX_) return 1;
    for (unsigned i = 0; i < size; i++) slots[i] = NONE;
    for (unsigned i = 0; i < COUNT; i++) {
        hashes[i] = sk_name_hash((const uint8_t *)names[i], strlen(names[i]));
        unsigned at = sk_name_slot(hashes[i]) % size;
        while (slots[at] != NONE) at = (at + 1) % size;
        slots[at] = i;
    }
    printf("enum { INDEX_ROWS = %d, INDEX_SIZE = %u, INDEX_NONE = %d };\n", (int)COUNT, size, NONE);
    printf("static const uint16_t index_slots[INDEX_SIZE] = {");
    for (unsigned i = 0; i < size; i++) printf("%s%u,", i % 16 ? " " : "\n    ", slots[i]);
    printf("\n};\nstatic const uint64_t index_hashes[INDEX_ROWS] = {");
    for (unsigned i = 0; i < COUNT; i++) printf("\n    0x%llxu,", (unsigned long long)hashes[i]);
    printf("\n};\nstatic const uint8_t index_sizes[INDEX_ROWS] = {");
    for (unsigned i = 0; i < COUNT; i++) printf("%s%zu,", i % 16 ? " " : "\n    ", strlen(names[i]));
    printf("\n};\n");
    return !print_rights();
}
