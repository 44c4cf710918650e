#include "site/series/state/flaws.h"

#include "base/numbers.h"
#include "promql/notes.h"
#include "site/series/format/origin.h"
#include "site/series/state/deleted.h"
#include "site/series/state/receipts.h"

static sk_promql_flaw flaw_of(unsigned why, uint64_t from, uint64_t to)
{
    return (sk_promql_flaw){why, (int64_t)sk_min(from, INT64_MAX), (int64_t)sk_min(to, INT64_MAX - 1) + 1};
}

size_t sk_series_flaws(const sk_absence_records *records, const sk_series *series, sk_promql_flaw out[SK_FLAWS_MAX])
{
    size_t count = 0;
    sk_deleted_periods deleted;
    sk_deleted_of(series->description, &deleted);
    for (; count < deleted.count; count++)
        out[count] = flaw_of(SK_GUESS_DELETED, deleted.list[count].from, deleted.list[count].to);
    if (!sk_labels_are_of_copy(series->labels)) return count;
    if (sk_labels_get(series->labels, sk_slice_text(SK_LEFT_LABEL), &(sk_slice){0}))
        out[count++] = flaw_of(SK_GUESS_LEFT_OVER, 0, SK_TIME_MAX);
    sk_slice site;
    sk_shortfall shortfall;
    if (!sk_labels_get(series->labels, sk_slice_text("site"), &site)) return count;
    if (sk_shortfall_of_site(&records->rows, site, &shortfall))
        out[count++] = flaw_of(SK_GUESS_RESTORED, shortfall.from, shortfall.to);
    sk_deleted_periods guessed;
    sk_guesses_of_site(&records->rows, site, &guessed);
    for (size_t i = 0; i < guessed.count; i++)
        out[count++] = flaw_of(SK_GUESS_CLOCK, guessed.list[i].from, guessed.list[i].to);
    return count;
}
