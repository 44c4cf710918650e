#include "site/series/format/site_scope.h"

#include "base/words.h"
#include "site/series/format/origin.h"

static bool contains(sk_slice text, const char *part)
{
    return text.size && memmem(text.data, text.size, part, strlen(part));
}

static bool is_of_site(sk_slice label)
{
    return sk_text_is_among(label, "site " SK_ORIGIN_NAME " " SK_COPY_LABEL);
}

bool sk_selector_names_site(const sk_expr *selector)
{
    bool names = false;
    for (size_t i = 0; i < selector->matcher_count; i++) names |= is_of_site(selector->matchers[i].name);
    return names;
}

bool sk_filter_names_site(const sk_filter *filter)
{
    bool names = false;
    for (size_t i = 0; i < filter->count; i++) names |= is_of_site(filter->matchers[i].name);
    return names;
}

bool sk_pattern_names_site(sk_slice pattern)
{
    return sk_slice_equal(pattern, sk_slice_text("*")) || sk_text_begins(pattern, sk_slice_text("*/")) ||
           contains(pattern, "site=");
}

bool sk_key_pattern_names_site(sk_slice pattern)
{
    return !sk_text_begins(pattern, sk_slice_text("*")) || sk_pattern_names_site(pattern);
}

bool sk_name_has_origin(sk_slice name)
{
    return contains(name, SK_ORIGIN_NAME "=\"");
}
