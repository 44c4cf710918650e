// The rows of the data families, and the index over their names.
#include "redis/table.h"

#include "redis/command_index.h" // made by tools/command_index.c
#include "redis/name_hash.h"
#include "redis/row.h"

#define COMMAND(name_, arity_, flags_, keys_, family_, ordered_, merged_, since_, summary_) \
    {.name = name_,                                                                         \
     .arity = arity_,                                                                       \
     .flags = flags_,                                                                       \
     .keys = keys_,                                                                         \
     .family = family_,                                                                     \
     .run = ordered_,                                                                       \
     .merge = merged_,                                                                      \
     .since = since_,                                                                       \
     .summary = summary_},
static const sk_command rows[] = {
#include "redis/commands.def"
};

const sk_command *sk_command_rows(size_t *count)
{
    _Static_assert(sizeof rows / sizeof rows[0] == INDEX_ROWS, "the index was made of these rows");
    *count = sizeof rows / sizeof rows[0];
    return rows;
}

const sk_part *sk_part_for(const sk_command *command)
{
    static const sk_part none;
#define PART(name, ...) &sk_part_##name,
    static const sk_part *const parts[] = {
        &none,
#include "redis/parts.def"
    };
    return parts[sk_command_part(command)];
}

// Of the same size. Rows are in lower case, so only the request needs folding.
static bool is_named(sk_slice name, const char *row)
{
    for (size_t i = 0; i < name.size; i++) {
        uint8_t c = name.data[i];
        if ((c >= 'A' && c <= 'Z' ? c | 0x20 : c) != row[i]) return false;
    }
    return true;
}

const sk_command *sk_command_find(sk_slice name)
{
    if (name.size == 0 || name.size > SK_COMMAND_NAME_MAX) return NULL;
    uint64_t hash = sk_name_hash(name.data, name.size);
    for (uint32_t at = sk_name_slot(hash);; at++) {
        uint16_t row = index_slots[at % INDEX_SIZE];
        if (row == INDEX_NONE) return NULL;
        if (index_hashes[row] != hash || index_sizes[row] != name.size) continue;
        if (name.size <= SK_NAME_EXACT_MAX || is_named(name, rows[row].name)) return &rows[row];
    }
}
