#include "site/series/format/description_pattern.h"

#include "base/glob.h"
#include "site/series/format/site_scope.h"

enum { GLOB_STEPS_MAX = 16 * 1024 }; // it decides outcomes

static size_t rank_of(sk_slice pattern)
{
    size_t rank = 1;
    for (size_t i = 0; i < pattern.size; i++) rank += pattern.data[i] != '*' && pattern.data[i] != '?';
    return rank;
}

void sk_pattern_choice_offer(sk_pattern_choice *choice, sk_slice key, sk_slice pattern, const sk_description *given)
{
    if (choice->is_for_copy && !sk_key_pattern_names_site(pattern)) return;
    uint64_t steps = 0;
    bool matches = sk_glob_match_within(pattern, key, GLOB_STEPS_MAX, &steps) == SK_GLOB_MATCHES;
    size_t rank = matches ? rank_of(pattern) : 0;
    choice->steps += steps;
    for (enum sk_description_field field = 0; field < SK_DESCRIPTION_FIELDS; field++) {
        sk_slice text = given->given[field][SK_AUTHOR_OWNER];
        if (!text.size || rank <= choice->ranks[field]) continue;
        choice->ranks[field] = rank;
        choice->fields.has[field] = true;
        choice->fields.texts[field] = text;
    }
}
