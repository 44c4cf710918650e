#include "server/report/promise_overwritten.h"

#include <inttypes.h>
#include "base/log.h"
#include "site/series/state/overwritten.h"

enum { KEY_SIZE = 160 };

// It names the newest deletion, which must be undone first.
static void judge_space(const sk_space *space, const sk_keyspace *keyspace, sk_promises *out)
{
    sk_slice key;
    uint64_t id = sk_overwritten_newest(keyspace, &key);
    if (!id) return;
    char shown[KEY_SIZE];
    const char *prefix = space->id == SK_SPACE_DEFAULT ? "" : sk_promises_print(out, "%s:", space->name);
    const char *text = sk_promises_print(
        out,
        "Readings from before the power cut were overwritten, probably by a writer with an old date. Unless those "
        "were corrections, run sudo skein undo %s%" PRIu64 " within a day. One of the series is %s",
        prefix, id, sk_log_escape(shown, sizeof shown, key));
    sk_promise row = {SK_PROMISE_BROKEN, sk_promises_print(out, "overwritten/%s", space->name),
                      "Readings were overwritten", text};
    sk_promises_add_private(out, row, row.name, "Readings from before the power cut were overwritten");
}

void sk_promises_judge_overwritten(const sk_node *node, sk_promises *out)
{
    for (size_t i = SK_SPACE_DEFAULT; i < node->spaces.count; i++) {
        const sk_space *space = node->spaces.list[i];
        const sk_keyspace *keyspace = space->closing || space->status.remote ? NULL : sk_keyspace_of(space->machine);
        // skein undo reaches no other spaces.
        if (keyspace && sk_protocol_trusts_leader(space->protocol)) judge_space(space, keyspace, out);
    }
}
