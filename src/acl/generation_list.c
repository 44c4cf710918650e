#include "acl/generation_list.h"

#include <inttypes.h>
#include "acl/generation.h"

static void list_generation(const sk_user_table *table, uint64_t name_hash, uint64_t ended, sk_buffer *out)
{
    if (ended != table->forgotten_ms) sk_buffer_printf(out, "%016" PRIx64 " %" PRIu64 "\n", name_hash, ended + 1);
}

void sk_user_table_list_generations(const sk_user_table *table, sk_buffer *out)
{
    for (size_t i = 0; i < table->count; i++)
        list_generation(table, sk_generation_owner(table->users[i].name), table->users[i].revoked_ms, out);
    for (size_t i = 0; i < table->former_count; i++)
        list_generation(table, table->former[i].name_hash, table->former[i].removed_ms, out);
    sk_buffer_printf(out, "* %" PRIu64 "\n", table->forgotten_ms + 1);
}

uint64_t sk_user_table_ended_generation(const sk_user_table *table)
{
    uint64_t highest = table->forgotten_ms;
    for (size_t i = 0; i < table->count; i++) {
        if (table->users[i].revoked_ms > highest) highest = table->users[i].revoked_ms;
    }
    for (size_t i = 0; i < table->former_count; i++) {
        if (table->former[i].removed_ms > highest) highest = table->former[i].removed_ms;
    }
    return highest;
}
