#include "site/rules/node/presses.h"

#include "site/series/format/description.h"
#include "site/series/state/promql_labels.h"
#include "site/series/state/wrong_date.h"

enum { PRESSES_MAX = 32 }; // the most presses that count between two evaluations

uint64_t sk_last_press_ms(const sk_keyspace *keyspace, const sk_watched_input *input, const sk_series *series,
                          uint64_t wall_ms)
{
    sk_sample press, end = series->newest;
    if (keyspace) sk_wrong_date_last(keyspace, input->key, series, wall_ms, &end);
    if (!series->filled || end.value != 0) return 0;
    sk_description description = sk_description_of(series->description);
    if (sk_description_type(&description) != SK_QUANTITY_STATE) return 0;
    sk_series_reader reader;
    sk_series_reader_init(&reader, series);
    for (int i = 0; i < PRESSES_MAX && end.value == 0 && end.time > 1; i++) {
        if (!sk_series_first_from(&reader, end.time - 1, &press) || press.value == 0) break;
        if (!input->word || sk_promql_word_value(press.value, input->word) == 1) return press.time;
        if (!sk_series_last_until(&reader, press.time - 1, &end)) break;
    }
    return 0;
}
