#include "site/series/state/stored_selector.h"

#include "redis/keyspace/data.h"
#include "site/series/format/shown.h"
#include "site/series/state/promql_labels.h"

sk_slice sk_stored_selector_in(size_t count, const sk_slice *conditions)
{
    return count == 2 && sk_slice_equal(conditions[0], SK_MATCH_WORD) ? conditions[1] : (sk_slice){0};
}

// Each replica must select alike, from its own space alone, and must hear when the answer changes.
static const char *check_label(const sk_keyspace *keyspace, sk_slice name, bool may_know_devices)
{
    if (sk_promql_label_is_described(name) || sk_slice_equal(name, SK_SPACE_LABEL))
        return "ERR only queries and rules can select by a description or by skein_space";
    if (!sk_device_label_bit(name)) return NULL;
    if (!keyspace->is_default)
        return "ERR only the default space knows a device's kind, name and place: select by device";
    return may_know_devices ? NULL : "ERR kind, name and place cannot be used with a pattern of keys";
}

const char *sk_stored_selector_check(sk_keyspace *keyspace, sk_slice text, bool may_know_devices)
{
    sk_syntax syntax = {0};
    sk_buffer_clear(&keyspace->scratch);
    const sk_expr *selector = sk_selector_parse(&syntax, text, &keyspace->scratch);
    const char *error = selector ? NULL : sk_selector_error(&keyspace->scratch);
    for (size_t i = 0; selector && !error && i < selector->matcher_count; i++)
        error = check_label(keyspace, selector->matchers[i].name, may_know_devices);
    sk_arena_deinit(&syntax.arena);
    return error;
}

bool sk_stored_selector_matches(sk_slice text, sk_device_labels devices, sk_slice key, sk_slice labels, uint64_t *work)
{
    sk_syntax syntax = {0};
    const sk_expr *selector = sk_selector_parse(&syntax, text, NULL);
    bool matches = selector && sk_selector_matches(selector, &(sk_selector_scope){.devices = devices}, key,
                                                   &(sk_series){.labels = labels}, work);
    sk_arena_deinit(&syntax.arena);
    return matches;
}
