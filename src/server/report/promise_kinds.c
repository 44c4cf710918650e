#include "server/report/promise_kinds.h"

#include "base/text.h"
#include "site/rules/state/remarks.h"

enum { ROWS_MAX = 16 }; // of a space; further rules get theirs as these are dealt with

static bool find_remark(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice *out)
{
    sk_slice start = sk_slice_text(SK_REMARK_UNWATCHED);
    return sk_rule_row_after(keyspace, SK_RULE_ROW(REMARK, .id = rule->id), start, out, &(sk_value){0}) &&
           sk_text_begins(*out, start);
}

void sk_promises_judge_kinds(const sk_space *space, sk_promises *out)
{
    const sk_keyspace *keyspace = sk_keyspace_of(space->machine);
    sk_rule rule;
    sk_slice remark;
    for (size_t i = 0, count = 0; keyspace && count < ROWS_MAX && sk_rule_at(keyspace, i, &rule); i++) {
        if (rule.paused || !sk_rule_tells_unknown(&rule) || !find_remark(keyspace, &rule, &remark)) continue;
        const char *name = sk_promises_print(out, "%.*s", (int)rule.name.size, (const char *)rule.name.data);
        const char *text = sk_promises_print(
            out,
            "The rule %s does not watch every device of its kind: %.*s. Check the sensor. If a device is not meant, "
            "give it another kind, or add device!=\"ID\" to the selector",
            name, (int)remark.size, (const char *)remark.data);
        sk_promise row = {SK_PROMISE_ADVICE, sk_promises_print(out, "unwatched_devices/%s/%s", space->name, name), "",
                          text};
        sk_promises_add_private(out, row, "unwatched_devices", "A rule does not watch every device of its kind");
        count++;
    }
}
