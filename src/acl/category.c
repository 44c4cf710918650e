#include "acl/category.h"

#define IN(category) (1u << SK_CATEGORY_##category)

static const char *const names[SK_CATEGORIES] = {
    "@keyspace", "@read",   "@write",       "@set",       "@sortedset",  "@list",        "@hash",
    "@string",   "@bitmap", "@hyperloglog", "@geo",       "@stream",     "@pubsub",      "@admin",
    "@fast",     "@slow",   "@blocking",    "@dangerous", "@connection", "@transaction", "@scripting",
    "@lock",     "@status", "@timeseries",  "@ledger",
};

#define FAMILY(name_, categories_) {.family = name_, .categories = categories_},
#define RIGHTS(name_, categories_) {.command = name_, .categories = categories_},
static const struct {
    const char *family, *command;
    uint32_t categories;
} lines[] = {
#include "acl/rights.def"
};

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

// The flags READ and WRITE also say how a command travels, so some commands have them that touch no data.
static bool touches_data(const sk_command *row)
{
    return !(row->flags & (SK_COMMAND_PUBLISH | SK_COMMAND_PARENT)) && strcmp(row->family, "scripting") != 0 &&
           !strstr(row->name, "|help") && strcmp(row->name, "memory|doctor") != 0;
}

uint32_t sk_categories_of(const sk_command *row)
{
    uint32_t found = 0;
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        if (lines[i].family ? !strcmp(lines[i].family, row->family) : !strcmp(lines[i].command, row->name))
            found = lines[i].categories;
    }
    bool is_data = touches_data(row) && !(found & IN(ADMIN)); // +@write must not let anybody give a device a login
    if ((row->flags & SK_COMMAND_READ) && is_data) found |= IN(READ);
    if ((row->flags & SK_COMMAND_WRITE) && is_data) found |= IN(WRITE);
    if (row->flags & SK_COMMAND_ADMIN) found |= IN(ADMIN) | IN(DANGEROUS);
    if (row->flags & SK_COMMAND_BLOCKING) found |= IN(BLOCKING);
    return found | (row->flags & SK_COMMAND_FAST ? IN(FAST) : IN(SLOW));
}
