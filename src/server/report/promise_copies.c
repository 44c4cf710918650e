#include "server/report/promise_copies.h"

#include "base/level.h"
#include "base/log.h"
#include "site/series/format/origin.h"
#include "site/series/state/index.h"

void sk_promises_judge_copies(const sk_node *node, sk_promises *out)
{
    for (size_t i = SK_SPACE_DEFAULT; node->env.level >= SK_LEVEL_6 && i < node->spaces.count; i++) {
        const sk_space *space = node->spaces.list[i];
        const sk_keyspace *keyspace = space->closing || space->status.remote ? NULL : sk_keyspace_of(space->machine);
        if (!keyspace) continue;
        sk_series_store store = sk_series_store_of(keyspace);
        sk_slice key;
        if (!sk_series_with_label(&store, sk_slice_text(SK_LEFT_LABEL), sk_slice_text(SK_COPY_MARK), &key, 1)) continue;
        char shown[160];
        const char *text = sk_promises_print(out,
                                             "Another site has renamed the original of %s over another series, so "
                                             "totals may count it twice. Unless that site uses the key again, remove "
                                             "it with skein series remove",
                                             sk_log_escape(shown, sizeof shown, key));
        sk_promises_add(out, (sk_promise){SK_PROMISE_NOTED, sk_promises_print(out, "copies/%s", space->name),
                                          "A renamed series may count twice", text});
    }
}
