// Looks up commands by name or number.
#include "server/command/command.h"

// Like strcasecmp.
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

const sk_node_command *sk_node_command_find(const sk_command_table *table, sk_slice name)
{
    size_t low = 0, high = table->count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        int order = compare(name, table->rows[middle].row.name);
        if (order == 0) return strchr(table->rows[middle].row.name, '|') ? NULL : &table->rows[middle];
        if (order < 0) high = middle;
        else low = middle + 1;
    }
    return NULL;
}

const sk_node_command *sk_node_command_find_sub(const sk_command_table *table, const char *container, sk_slice name)
{
    size_t prefix = strlen(container);
    for (size_t i = 0; i < table->count; i++) {
        const char *row = table->rows[i].row.name;
        if (strncmp(row, container, prefix) || row[prefix] != '|') continue;
        if (sk_slice_equal_nocase(name, row + prefix + 1)) return &table->rows[i];
    }
    return NULL;
}

// ---- Both tables as one ----

size_t sk_row_count(const sk_command_table *table)
{
    size_t data;
    sk_command_rows(&data);
    return data + table->count;
}

const sk_command *sk_row_at(const sk_command_table *table, size_t number)
{
    size_t data;
    const sk_command *data_rows = sk_command_rows(&data);
    return number < data ? &data_rows[number] : &table->rows[number - data].row;
}

size_t sk_row_number(const sk_command_table *table, sk_slice name)
{
    for (size_t i = 0, count = sk_row_count(table); i < count; i++) {
        if (sk_slice_equal_nocase(name, sk_row_at(table, i)->name)) return i;
    }
    return SIZE_MAX;
}

const sk_command *sk_row_find(const sk_command_table *table, sk_slice name)
{
    size_t number = sk_row_number(table, name);
    return number == SIZE_MAX ? NULL : sk_row_at(table, number);
}

const sk_command *sk_row_find_sub(const sk_command_table *table, const sk_command *container, sk_slice name)
{
    size_t size = strlen(container->name);
    for (size_t i = 0, count = sk_row_count(table); i < count; i++) {
        const char *row = sk_row_at(table, i)->name;
        if (row[0] != container->name[0] || strncmp(row, container->name, size) != 0) continue;
        if (row[size] == '|' && sk_slice_equal_nocase(name, row + size + 1)) return sk_row_at(table, i);
    }
    return NULL;
}

const sk_command *sk_row_of_request(const sk_command_table *table, size_t argc, const sk_slice *argv)
{
    const sk_command *row = argc ? sk_command_find(argv[0]) : NULL;
    const sk_node_command *own = argc && !row ? sk_node_command_find(table, argv[0]) : NULL;
    if (own) row = &own->row;
    if (!row || strchr(row->name, '|')) return NULL;
    const sk_command *sub = argc > 1 ? sk_row_find_sub(table, row, argv[1]) : NULL;
    return sub ? sub : row;
}
