#include "cli/link/options.h"

#include "base/numbers.h"
#include "base/words.h"

const sk_link_keyword sk_link_keywords[] = {
    {"series", .values = 1},
    {"stream", .values = 1},
    {"channels", .values = 0},
    {"maxlen", .values = 1},
    {"retention", .values = 1, .is_time = true},
    {"gather", .values = 1, .is_time = true},
    {"time", .values = 1},
    {"zone", .values = 1, .owner = "time"},
    {"field", .values = 1, .repeats = true},
    {"as", .values = 1, .owner = "field"},
    {"skip", .values = 1, .repeats = true},
    {"tag", .values = 2, .repeats = true},
    {"separator", .values = 1},
    {"sorted", .values = 0},
    {"leaf", .values = 0},
    {"own", .values = 0},
    {"describe", .values = 1, .repeats = true},
    {"type", .values = 1, .owner = "describe"},
    {"unit", .values = 1, .owner = "describe"},
    {"title", .values = 1, .owner = "describe"},
    {"hold", .values = 1, .owner = "describe"},
    {"labels", .values = SK_LINK_ALL_THE_REST},
};

const sk_link_keyword *sk_link_keyword_of(sk_slice word)
{
    for (const sk_link_keyword *one = sk_link_keywords; one < sk_link_keywords + SK_LINK_KEYWORD_COUNT; one++) {
        if (sk_slice_equal_nocase(word, one->word)) return one;
    }
    return NULL;
}

typedef struct link_option {
    const char *name, *owner; // `owner` names the option that this one belongs to, or is empty
    char *const *words;
    size_t count;
} link_option;

typedef struct link_options {
    link_option *list;
    size_t count;
} link_options;

static const char *join(sk_arena *arena, const char *first, const char *second)
{
    sk_word_list texts = {.arena = arena};
    sk_words_add_joined(&texts, first, sk_slice_text(" "));
    sk_words_add_joined(&texts, sk_words_last(&texts), sk_slice_text(second));
    return sk_words_last(&texts);
}

// A word that is not understood is an option too, which whoever spells the request refuses. It leaves room for `more`.
static link_options read_options(const sk_word_list *words, size_t more)
{
    link_options all = {sk_arena_take(words->arena, (words->count + more + 1) * sizeof *all.list), 0};
    const char *last = "";
    for (size_t at = 0; at < words->count; at += all.list[all.count++].count) {
        const sk_link_keyword *keyword = sk_link_keyword_of(sk_slice_text(words->list[at]));
        link_option *one = &all.list[all.count];
        *one = (link_option){keyword ? keyword->word : words->list[at], "", words->list + at, 1};
        if (!keyword) continue;
        one->count = (size_t)sk_min(1 + (size_t)keyword->values, words->count - at);
        if (keyword->repeats && one->count > 1) one->name = join(words->arena, one->name, one->words[1]);
        if (keyword->owner) {
            one->owner = sk_text_begins(sk_slice_text(last), sk_slice_text(keyword->owner)) ? last : keyword->owner;
            one->name = join(words->arena, one->owner, one->name);
        } else {
            last = one->name;
        }
    }
    return all;
}

// Returns `all->count` if no option has that name.
static size_t index_of(const link_options *all, const char *name)
{
    size_t at = 0;
    while (at < all->count && strcmp(all->list[at].name, name) != 0) at++;
    return at;
}

static void put(link_options *all, link_option one)
{
    size_t at = index_of(all, one.name), owner = index_of(all, one.owner);
    if (at == all->count) {
        at = owner < all->count ? owner + 1 : index_of(all, "labels");
        memmove(all->list + at + 1, all->list + at, (all->count++ - at) * sizeof *all->list);
    }
    all->list[at] = one;
}

static bool is_called(const link_option *one, sk_slice name)
{
    return sk_slice_equal(sk_slice_text(one->name), name) || sk_slice_equal(sk_slice_text(one->words[0]), name);
}

// Removes an option and those that belong to it. The first option, which says where the link leads, stays.
static bool take_away(link_options *all, sk_slice name)
{
    size_t before = all->count;
    all->count = 1;
    for (const link_option *one = all->list + 1; one < all->list + before; one++) {
        if (!is_called(one, name) && (!*one->owner || index_of(all, one->owner) < all->count))
            all->list[all->count++] = *one;
    }
    return all->count < before;
}

const char *sk_link_options_merge(sk_word_list *out, const sk_word_list *old, const sk_word_list *changes,
                                  const char *unset)
{
    link_options all = read_options(old, changes->count), given = read_options(changes, 0);
    for (sk_slice rest = sk_slice_text(unset), name; rest.size && sk_text_next(&rest, ',', &name);) {
        if (take_away(&all, name)) continue;
        sk_words_add_joined(out, "--unset: the link has no ", name);
        return sk_words_last(out);
    }
    for (size_t i = 0; i < given.count; i++) {
        const link_option *one = &given.list[i];
        if (sk_text_is_among(sk_slice_text(one->name), "series stream channels"))
            return "where a link leads comes first, and cannot change: add another link";
        if (*one->owner && index_of(&all, one->owner) == all.count)
            return join(out->arena, one->words[0], join(out->arena, "belongs behind", one->owner));
        put(&all, *one);
    }
    for (size_t i = 0; i < all.count; i++) sk_words_add_list(out, all.list[i].words, all.list[i].count);
    return NULL;
}

void sk_link_options_dropped(sk_word_list *out, const sk_word_list *old, const sk_word_list *now)
{
    link_options before = read_options(old, 0), after = read_options(now, 0);
    for (const link_option *one = before.list; one < before.list + before.count; one++) {
        if (index_of(&after, one->name) == after.count) sk_words_add_list(out, one->words, one->count);
    }
}
