#include "library/commands.h"

#include <stdio.h>
#include <string.h>

enum { NAME_SIZE_MAX = 48 };

// A row's flags are taken as text, so that the library needs none of the server's headers.
static const struct named_command {
    const char *name, *facts;
} rows[] = {
#define COMMAND(name, arity, flags, keys, family, ...) {name, " " #flags " " family " " #keys},
#include "redis/commands.def"
#undef COMMAND
#define COMMAND(name, ...) {name, NULL},
#include "server/command/commands.def"
#undef COMMAND
};
_Static_assert(sizeof rows / sizeof *rows < SK_TRAITS_PLACES / 2, "the table stays sparse");

static bool is_among(const char *name, const char *names)
{
    char word[NAME_SIZE_MAX + 2];
    (void)snprintf(word, sizeof word, " %s ", name);
    return strstr(names, word) != NULL;
}

static unsigned node_traits(const char *name)
{
    if (is_among(name, " subscribe psubscribe ssubscribe unsubscribe punsubscribe sunsubscribe monitor sync once "
                       "client|reply client|tracking hello reset "))
        return SK_TRAIT_STREAMS;
    if (is_among(name, " auth select multi exec discard watch unwatch wait readmode quit session|token session|use "
                       "client|setname client|setinfo client|trace client|caching client|no-evict client|no-touch "
                       "client|maint_notifications "))
        return SK_TRAIT_STATEFUL | SK_TRAIT_PLAIN;
    if (is_among(name, " ping echo time info role node|list node|status node|leaders node|metrics node|report "
                       "node|query space|list space|info space|route "))
        return SK_TRAIT_READS | (strcmp(name, "node|query") ? 0 : SK_TRAIT_BLOCKS);
    return SK_TRAIT_PLAIN | (is_among(name, " client node session space ") ? SK_TRAIT_PARENT : 0);
}

static unsigned data_traits(const char *facts)
{
    static const struct {
        const char *word;
        unsigned trait;
    } words[] = {{" READ ", SK_TRAIT_READS},       {" PUBLISH ", SK_TRAIT_PLAIN}, {" BLOCKING ", SK_TRAIT_BLOCKS},
                 {" scripting ", SK_TRAIT_SCRIPT}, {" KEY(", SK_TRAIT_KEY_FIRST}, {" KEYS", SK_TRAIT_KEY_FIRST},
                 {" PARENT ", SK_TRAIT_PARENT}};
    unsigned traits = 0;
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        traits |= strstr(facts, words[i].word) ? words[i].trait : 0;
    return traits & SK_TRAIT_PARENT ? SK_TRAIT_PARENT : traits;
}

// Where the name is, or would be.
static size_t place_of(const sk_traits *table, const char *name)
{
    uint32_t hash = 0;
    for (const char *at = name; *at; at++) hash = hash * 31 + (uint8_t)*at;
    size_t place = hash % SK_TRAITS_PLACES;
    while (table->rows[place] && strcmp(rows[table->rows[place] - 1].name, name) != 0)
        place = (place + 1) % SK_TRAITS_PLACES;
    return place;
}

void sk_traits_init(sk_traits *table)
{
    *table = (sk_traits){0};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        size_t place = place_of(table, rows[i].name);
        table->rows[place] = (uint16_t)(i + 1);
        table->traits[place] = (uint8_t)(rows[i].facts ? data_traits(rows[i].facts) : node_traits(rows[i].name));
    }
}

// Appends a word in lower case, as much as fits.
static size_t add_word(char name[NAME_SIZE_MAX], size_t size, const sk_words *words, size_t index)
{
    const char *word = words->list[index];
    for (size_t i = 0, count = sk_words_size(words, index); i < count && size < NAME_SIZE_MAX - 1; i++)
        name[size++] = (char)(word[i] >= 'A' && word[i] <= 'Z' ? word[i] - 'A' + 'a' : word[i] ? word[i] : '?');
    name[size] = 0;
    return size;
}

unsigned sk_traits_of(const sk_traits *table, const sk_words *words)
{
    char name[NAME_SIZE_MAX];
    size_t size = add_word(name, 0, words, 0);
    unsigned traits = table->traits[place_of(table, name)];
    if (!(traits & SK_TRAIT_PARENT) || words->count < 2) return traits;
    name[size++] = '|';
    add_word(name, size, words, 1);
    return table->traits[place_of(table, name)];
}
