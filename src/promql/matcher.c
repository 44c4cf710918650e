#include "promql/matcher.h"

enum { MATCHER_WORK = 4 };

enum sk_regex_result sk_label_matcher_compare(const sk_label_matcher *matcher, sk_slice value, sk_regex_matcher *memory,
                                              uint64_t *work)
{
    if (matcher->regex) return sk_regex_match(matcher->regex, value, memory, work);
    return sk_slice_equal(matcher->value, value) ? SK_REGEX_MATCHES : SK_REGEX_DIFFERS;
}

bool sk_label_matchers_accept(const sk_label_matcher *matchers, size_t count, sk_slice set, sk_matching *matching)
{
    for (size_t i = 0; i < count; i++) {
        sk_slice value = sk_label_set_get(set, matchers[i].name);
        enum sk_regex_result result = sk_label_matcher_compare(&matchers[i], value, matching->memory, &matching->work);
        matching->work += MATCHER_WORK + set.size / 64;
        if (result == SK_REGEX_TOO_COSTLY) {
            matching->was_too_costly = true;
            matching->costly_size = value.size;
            if (matching->stops_if_costly) return false;
        }
        if ((result == SK_REGEX_MATCHES) == matchers[i].negated) return false;
    }
    return true;
}
