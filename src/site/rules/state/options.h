// The options of options.def, which are parsed, stored, shown and spelled by that one table. An option that is zero or
// empty is not given. What they mean together is checked in definition.c.
#ifndef SK_SITE_RULES_STATE_OPTIONS_H
#define SK_SITE_RULES_STATE_OPTIONS_H

#include "resp/resp.h"

#define SK_RULE_DURATION_MAX ((uint64_t)1 << 40)

#define SK_RULE_EXTRA_FLAG(member)  bool member
#define SK_RULE_EXTRA_TIME(member)  uint64_t member
#define SK_RULE_EXTRA_TIMES(member) uint64_t member[2]
#define SK_RULE_EXTRA_TEXT(member)  sk_slice member

typedef struct sk_rule_extras {
#define OPTION(number, word, member, kind) SK_RULE_EXTRA_##kind(member);
#include "site/rules/state/options.def"
#undef OPTION
} sk_rule_extras;

// Returns how many of the words it has taken, or 0 if they begin with no such option. Texts are borrowed.
size_t sk_rule_extras_parse(sk_rule_extras *extras, const sk_slice *words, size_t count, const char **error);

// Any option's value. A flag is a number.
typedef struct sk_rule_extra {
    uint64_t numbers[2];
    sk_slice text;
} sk_rule_extra;

// `arity` is how many arguments it takes. The second returns its word, or NULL if it is not given.
bool sk_rule_extra_find(sk_slice word, size_t *index, size_t *arity);
const char *sk_rule_extra_at(const sk_rule_extras *extras, size_t index, sk_rule_extra *out, size_t *arity);

// Appends the stored form, which is empty if none is given.
void sk_rule_extras_encode(const sk_rule_extras *extras, sk_buffer *out);
size_t sk_rule_extras_size(const sk_rule_extras *extras);        // the size of the stored form
bool sk_rule_extras_decode(sk_rule_extras *out, sk_slice bytes); // texts are borrowed

size_t sk_rule_extras_count(void);
void sk_rule_extras_reply(const sk_rule_extras *extras, sk_reply *reply); // writes sk_rule_extras_count() pairs

#endif
