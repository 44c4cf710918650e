#include "acl/category.h"

#include "redis/command_index.h" // made by tools/command_index.c
#include "redis/name_hash.h"

#define IN(category) (1u << SK_CATEGORY_##category)

static const char *const names[SK_CATEGORIES] = {
    "@keyspace", "@read",   "@write",       "@set",       "@sortedset",  "@list",        "@hash",
    "@string",   "@bitmap", "@hyperloglog", "@geo",       "@stream",     "@pubsub",      "@admin",
    "@fast",     "@slow",   "@blocking",    "@dangerous", "@connection", "@transaction", "@scripting",
    "@lock",     "@status", "@timeseries",  "@ledger",
};

// What rights.def says of each command, in an open-addressed table.
static const struct {
    uint32_t name_hash; // 0: the place is free
    unsigned categories : SK_CATEGORIES;
    unsigned may_touch_data : 1;
} listed[INDEX_RIGHTS_SIZE] = {INDEX_RIGHTS};

const char *sk_category_name(enum sk_category category)
{
    return names[category];
}

uint32_t sk_category_bit(sk_slice name)
{
    for (unsigned i = 0; i < SK_CATEGORIES; i++) {
        if (sk_slice_equal_nocase(name, names[i] + 1)) return 1u << i;
    }
    return 0;
}

uint32_t sk_categories_of(const sk_command *row)
{
    uint32_t hash = sk_name_hash_whole(row->name), at = hash % INDEX_RIGHTS_SIZE;
    while (listed[at].name_hash && listed[at].name_hash != hash) at = (at + 1) % INDEX_RIGHTS_SIZE;
    uint32_t found = listed[at].categories;
    bool touches_data = listed[at].may_touch_data && !(row->flags & (SK_COMMAND_PUBLISH | SK_COMMAND_PARENT));
    bool is_data = touches_data && !(found & IN(ADMIN)); // +@write must not let anybody give a device a login
    if ((row->flags & SK_COMMAND_READ) && is_data) found |= IN(READ);
    if ((row->flags & SK_COMMAND_WRITE) && is_data) found |= IN(WRITE);
    if (row->flags & SK_COMMAND_ADMIN) found |= IN(ADMIN) | IN(DANGEROUS);
    if (row->flags & SK_COMMAND_BLOCKING) found |= IN(BLOCKING);
    return found | (row->flags & SK_COMMAND_FAST ? IN(FAST) : IN(SLOW));
}
