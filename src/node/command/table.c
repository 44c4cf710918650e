// Every command of the node families, in alphabetical order; subcommands stand behind their container.
#include "node/command/family.h"

#include "base/list.h"
#include "redis/row.h"

#define OPEN        (SK_COMMAND_NODE | SK_COMMAND_STALE | SK_COMMAND_LOADING)
#define QUICK       (OPEN | SK_COMMAND_FAST)
#define ADMIN       (OPEN | SK_COMMAND_ADMIN)
#define UNKNOWN_TOO (QUICK | SK_COMMAND_NO_AUTH) // before it is known who asks

#define COMMAND(name_, arity_, flags_, keys_, family_, run_, since_, summary_) \
    {.row = {.name = name_,                                                    \
             .arity = arity_,                                                  \
             .flags = flags_,                                                  \
             .keys = keys_,                                                    \
             .family = family_,                                                \
             .since = since_,                                                  \
             .summary = summary_},                                             \
     .run = run_},
static const sk_node_command rows[] = {
#include "node/command/commands.def"
};

const sk_node_command *sk_node_command_rows(size_t *count)
{
    *count = sizeof rows / sizeof rows[0];
    return rows;
}

// How a name stands to a row's, whatever its case: negative, 0 or positive.
static int compare(sk_slice name, const char *row)
{
    for (size_t i = 0; i < name.size; i++) {
        uint8_t byte = name.data[i];
        if (byte >= 'A' && byte <= 'Z') byte = (uint8_t)(byte + 'a' - 'A');
        if (byte != (uint8_t)row[i]) return byte < (uint8_t)row[i] ? -1 : 1;
        if (!byte) return 1; // the row's name has ended
    }
    return row[name.size] ? -1 : 0;
}

const sk_node_command *sk_node_command_find(sk_slice name)
{
    size_t low = 0, high = sizeof rows / sizeof rows[0];
    while (low < high) {
        size_t middle = (low + high) / 2;
        int order = compare(name, rows[middle].row.name);
        if (order == 0) return strchr(rows[middle].row.name, '|') ? NULL : &rows[middle];
        if (order < 0) high = middle;
        else low = middle + 1;
    }
    return NULL;
}

const sk_node_command *sk_node_command_find_sub(const char *container, sk_slice name)
{
    size_t prefix = strlen(container);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const char *row = rows[i].row.name;
        if (strncmp(row, container, prefix) || row[prefix] != '|') continue;
        if (sk_slice_equal_nocase(name, row + prefix + 1)) return &rows[i];
    }
    return NULL;
}

// ---- Both tables as one ----

size_t sk_row_count(void)
{
    size_t data;
    sk_command_rows(&data);
    return data + sizeof rows / sizeof rows[0];
}

const sk_command *sk_row_at(size_t number)
{
    size_t data;
    const sk_command *data_rows = sk_command_rows(&data);
    return number < data ? &data_rows[number] : &rows[number - data].row;
}

size_t sk_row_number(const sk_command *row)
{
    size_t data;
    const sk_command *data_rows = sk_command_rows(&data);
    if (!(row->flags & SK_COMMAND_NODE)) return (size_t)(row - data_rows);
    return data + (size_t)(SK_CONTAINER(row, const sk_node_command, row) - rows);
}

const sk_command *sk_row_find(sk_slice name)
{
    for (size_t i = 0, count = sk_row_count(); i < count; i++) {
        if (sk_slice_equal_nocase(name, sk_row_at(i)->name)) return sk_row_at(i);
    }
    return NULL;
}

const sk_command *sk_row_find_sub(const sk_command *container, sk_slice name)
{
    size_t size = strlen(container->name);
    for (size_t i = 0, count = sk_row_count(); i < count; i++) {
        const char *row = sk_row_at(i)->name;
        if (!strncmp(row, container->name, size) && row[size] == '|' && sk_slice_equal_nocase(name, row + size + 1))
            return sk_row_at(i);
    }
    return NULL;
}

const sk_command *sk_row_of_request(size_t argc, const sk_slice *argv)
{
    const sk_command *row = argc ? sk_row_find(argv[0]) : NULL;
    if (!row || strchr(row->name, '|')) return NULL;
    const sk_command *sub = argc > 1 ? sk_row_find_sub(row, argv[1]) : NULL;
    return sub ? sub : row;
}
