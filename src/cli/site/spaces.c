#include "cli/site/spaces.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/words.h"
#include "kit/genesis.h"

enum { SETTINGS_AT = 3, UNIT_BITS = 10 };
static const char *const units[] = {"", "kb", "mb", "gb"};
enum { UNIT_COUNT = sizeof units / sizeof *units };

static void add_size(sk_word_list *out, uint64_t bytes)
{
    size_t unit = 0;
    for (; bytes && bytes % (1 << UNIT_BITS) == 0 && unit + 1 < UNIT_COUNT; unit++) bytes >>= UNIT_BITS;
    char text[32];
    (void)snprintf(text, sizeof text, "%" PRIu64 "%s", bytes, units[unit]);
    sk_words_add(out, text);
}

static void add_field(sk_word_list *out, const sk_resp_value *info, const char *field)
{
    sk_words_add(out, field);
    if (sk_resp_field(info, field)->type == SK_RESP_INTEGER)
        sk_words_add_number(out, sk_resp_field(info, field)->integer);
    else sk_words_add_slice(out, sk_resp_field(info, field)->text);
}

static int by_name(const void *one, const void *other)
{
    return sk_slice_compare(((const sk_resp_value *)one)->text, ((const sk_resp_value *)other)->text);
}

void sk_space_spell(sk_word_list *out, const sk_resp_value *info)
{
    sk_slice name = sk_resp_field(info, "name")->text, durability = sk_resp_field(info, "durability")->text;
    bool is_default = sk_slice_equal(name, sk_slice_text("default"));
    sk_words_add(out, is_default ? "alter" : "add");
    sk_words_add_slice(out, name);
    if (!is_default) {
        add_field(out, info, "prefix");
        add_field(out, info, "protocol");
        add_field(out, info, "number");
    }
    if (sk_text_take(&durability, "group ")) {
        sk_words_add_each(out, "durability group ms");
        sk_words_add_number(out, (int64_t)sk_migrate_take_number(&durability));
    } else if (sk_text_is_among(sk_resp_field(info, "protocol")->text, "crdt causal")) {
        add_field(out, info, "durability");
    }
    add_field(out, info, "reads");
    sk_words_add_each(out, "option memory-max");
    add_size(out, (uint64_t)sk_resp_field(info, "memory_max")->integer);
    sk_resp_value options = sk_resp_copy(out->arena, sk_resp_field(info, "options"));
    if (options.count) qsort(options.items, options.count / 2, 2 * sizeof *options.items, by_name);
    for (size_t i = 0; i + 1 < options.count; i += 2) {
        sk_slice option = options.items[i].text, value = options.items[i + 1].text;
        if (sk_text_is_among(option, "view in-sync in-sync-ids force-primary")) continue; // the protocol's own notes
        sk_words_add_slice(out, option);
        if (sk_text_is_among(option, "history-max")) add_size(out, sk_migrate_take_number(&value));
        else sk_words_add_slice(out, value);
    }
}

// ---- Differences ----

// The number of words in the value of the setting whose name is at `at`.
static size_t value_size(const sk_word_list *line, size_t at)
{
    if (!strcasecmp(line->list[at], "option") || at + 1 == line->count) return 0;
    return at + 3 < line->count && !strcasecmp(line->list[at], "durability") && !strcasecmp(line->list[at + 1], "group")
               ? 3
               : 1;
}

static bool read_size(const char *text, uint64_t *out)
{
    char *unit;
    *out = strtoull(text, &unit, 10);
    for (size_t i = 0; isdigit((unsigned char)*text) && i < UNIT_COUNT; i++, *out <<= UNIT_BITS) {
        if (!strcasecmp(unit, units[i])) return true;
    }
    return false;
}

static bool is_same(const char *name, const char *one, const char *other)
{
    uint64_t sizes[2];
    if (!strcasecmp(name, "prefix") || !strcasecmp(name, "rule")) return !strcmp(one, other);
    if (!strcasecmp(name, "members") && !strchr(other, ':'))
        return sk_genesis_has_members(sk_slice_text(one), sk_slice_text(other));
    return read_size(one, &sizes[0]) && read_size(other, &sizes[1]) ? sizes[0] == sizes[1] : !strcasecmp(one, other);
}

static bool has(const sk_word_list *line, char *const *setting, size_t size)
{
    for (size_t at = SETTINGS_AT; at < line->count; at += 1 + value_size(line, at)) {
        if (strcasecmp(line->list[at], setting[0]) != 0) continue;
        bool same = value_size(line, at) == size;
        for (size_t i = 1; same && i <= size; i++) same = is_same(setting[0], line->list[at + i], setting[i]);
        return same;
    }
    return size == 1 && !strcasecmp(setting[0], "durability") && !strcasecmp(setting[1], "always");
}

const char *sk_space_differences(sk_word_list *out, const sk_word_list *present, const sk_word_list *wanted)
{
    for (size_t at = SETTINGS_AT; at < wanted->count; at += 1 + value_size(wanted, at)) {
        const char *name = wanted->list[at];
        if (!strcasecmp(name, "option") || has(present, wanted->list + at, value_size(wanted, at))) continue;
        if (!strcasecmp(name, "prefix") || !strcasecmp(name, "protocol") || !strcasecmp(name, "number")) return name;
        if (strcasecmp(name, "durability") != 0 && strcasecmp(name, "reads") != 0) sk_words_add(out, "option");
        sk_words_add_list(out, wanted->list + at, 1 + value_size(wanted, at));
    }
    return NULL;
}
