#include "acl/check.h"

// Whoever may read the uplink's name gets every series that its filter selects.
static sk_denial check_filter(const sk_selector *selector, const sk_key_scope *scope, const sk_request *request)
{
    if (strcmp(request->command->name, "uplink|create") != 0 || !sk_slice_equal_nocase(request->argv[3], "series"))
        return (sk_denial){0};
    sk_slice name = request->argv[2], prefix = sk_scope_of(scope, &name).prefix;
    if (sk_selector_allows_below(selector, SK_NEED_READ, prefix, (sk_slice){0})) return (sk_denial){0};
    return (sk_denial){.what = SK_DENIED_KEY, .object = sk_slice_text("*"), .at = 2};
}

const sk_part_rights sk_uplinks_rights = {.of_selector = check_filter};
