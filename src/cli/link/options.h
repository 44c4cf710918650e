// The words of a link as a list of *options*, so that one can be changed while the others stay.
//
// An option is a keyword with its values. Its *name* tells it from the link's other options: "retention", "field temp",
// "describe temp unit". The name of an option that belongs to an earlier one, as `unit` does, begins with that one's.
#ifndef SK_CLI_LINK_OPTIONS_H
#define SK_CLI_LINK_OPTIONS_H

#include "kit/request.h"

enum { SK_LINK_ALL_THE_REST = 255, SK_LINK_TARGET_COUNT = 3, SK_LINK_KEYWORD_COUNT = 22 };

typedef struct sk_link_keyword {
    const char *word;
    uint8_t values;
    bool is_time;
    bool repeats;      // its first value is part of its name
    const char *owner; // the keyword that it belongs to; NULL: none
} sk_link_keyword;

extern const sk_link_keyword sk_link_keywords[SK_LINK_KEYWORD_COUNT]; // the first three say where a link leads
const sk_link_keyword *sk_link_keyword_of(sk_slice word);             // or NULL

// All lists begin behind the filter. Appends `old` with the `changes`, and without the options that `unset` names between
// commas. Returns NULL, or what is wrong.
const char *sk_link_options_merge(sk_word_list *out, const sk_word_list *old, const sk_word_list *changes,
                                  const char *unset);
// Appends the options of `old` that `now` lacks.
void sk_link_options_dropped(sk_word_list *out, const sk_word_list *old, const sk_word_list *now);

#endif
