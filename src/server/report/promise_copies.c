#include "server/report/promise_copies.h"

#include "base/level.h"
#include "base/log.h"
#include "promql/syntax.h"
#include "site/series/format/origin.h"
#include "site/series/state/deleted.h"
#include "site/series/state/index.h"
#include "site/series/state/receipts.h"
#include "site/series/state/table.h"

enum {
    SHORTFALLS_MAX = 100,
    KEY_SIZE = 160,
    SITE_SIZE = 64
}; // limits on what is shown; further shortfalls appear once these are filled

static const char *date_of(sk_promises *out, uint64_t ms)
{
    sk_buffer date = {0};
    sk_promql_append_date(&date, (int64_t)ms);
    const char *text = sk_promises_print(out, "%.*s", (int)date.size, (const char *)date.data);
    sk_buffer_deinit(&date);
    return text;
}

static void judge_renames(const sk_space *space, const sk_series_store *store, sk_promises *out)
{
    sk_slice key;
    if (!sk_series_with_label(store, sk_slice_text(SK_LEFT_LABEL), sk_slice_text(SK_COPY_MARK), &key, 1)) return;
    char shown[KEY_SIZE];
    const char *text =
        sk_promises_print(out,
                          "Another site has renamed the original of %s over another series, so "
                          "totals may count it twice. Unless that site uses the key again, remove "
                          "it with skein series remove. Compare the other copy with that site first, since "
                          "it may lack some of the past, or keep readings that the rename has replaced",
                          sk_log_escape(shown, sizeof shown, key));
    sk_promise row = {SK_PROMISE_NOTED, sk_promises_print(out, "copies/%s", space->name),
                      "A renamed series may count twice", text};
    sk_promises_add_private(out, row, row.name, "Another site has renamed a series, so totals may count it twice");
}

// It gives no command to paste, since that site may have written the period anew.
static void judge_deletions(const sk_space *space, const sk_keyspace *keyspace, const sk_series_store *store,
                            sk_promises *out)
{
    sk_slice key;
    sk_series series;
    sk_deleted_periods deleted = {0};
    // A flush leaves the rows.
    for (uint64_t i = 0; !deleted.count && sk_series_row_at(keyspace, SK_SERIES_ROW_DELETED, i, &key, &(sk_value){0});
         i++) {
        if (sk_series_get(store, key, &series)) sk_deleted_of(series.description, &deleted);
    }
    if (!deleted.count) return;
    char shown[KEY_SIZE];
    const char *text =
        sk_promises_print(out,
                          "Another site has deleted readings of %s, which may still count here. It may have written "
                          "others in their place, "
                          "so compare the two sites with --from %llu --to %llu (%s), and delete only what that one "
                          "lacks. If they agree, or "
                          "to keep the readings, use skein series set --deleted 0",
                          sk_log_escape(shown, sizeof shown, key), (unsigned long long)deleted.list[0].from,
                          (unsigned long long)deleted.list[0].to, date_of(out, deleted.list[0].from));
    sk_promise row = {SK_PROMISE_NOTED, sk_promises_print(out, "deleted/%s", space->name),
                      "Deleted readings still count", text};
    sk_promises_add_private(out, row, row.name, "Another site has deleted readings, which may still count here");
}

static void judge_shortfall(const sk_shortfall *shortfall, sk_promises *out)
{
    char site[SITE_SIZE], claim[KEY_SIZE];
    const char *uplink =
        sk_promises_print(out, "%.*s", (int)shortfall->uplink.size, (const char *)shortfall->uplink.data);
    sk_log_escape(site, sizeof site, shortfall->site);
    sk_log_escape(claim, sizeof claim, shortfall->claim);
    const char *text =
        shortfall->to == SK_SHORTFALL_OPEN
            ? sk_promises_print(out,
                                "This site was restored, and may lack the readings of %s since %s. When its uplink %s "
                                "has connected, the command that brings them stands here. If that uplink is gone, "
                                "fill the others first, and then remove the series %s",
                                site, date_of(out, shortfall->from), uplink, claim)
            : sk_promises_print(out,
                                "This site was restored, and may lack readings of %s. If that site cannot send them "
                                "all, accept the rest by removing the series %s here. To get them, which overwrites "
                                "this site's corrections in the period, type this there: sudo skein uplink resend %s "
                                "--from %s --to %s",
                                site, claim, uplink, date_of(out, shortfall->from), date_of(out, shortfall->to));
    sk_promises_add(out, (sk_promise){SK_PROMISE_NOTED, sk_promises_print(out, "restored/%s/%s", site, uplink),
                                      "Another site's readings are missing", text});
}

void sk_promises_judge_copies(const sk_node *node, sk_promises *out)
{
    size_t shortfalls = 0;
    for (size_t i = SK_SPACE_DEFAULT; node->env.level >= SK_LEVEL_6 && i < node->spaces.count; i++) {
        const sk_space *space = node->spaces.list[i];
        const sk_keyspace *keyspace = space->closing || space->status.remote ? NULL : sk_keyspace_of(space->machine);
        if (!keyspace) continue;
        sk_series_store store = sk_series_store_of(keyspace);
        judge_renames(space, &store, out);
        judge_deletions(space, keyspace, &store, out);
        sk_shortfall shortfall;
        for (uint64_t at = 0; shortfalls < SHORTFALLS_MAX && sk_shortfall_next(keyspace, &at, &shortfall); shortfalls++)
            judge_shortfall(&shortfall, out);
    }
}
