#include "site/rules/node/presses.h"

#include "site/series/format/description.h"
#include "site/series/state/promql_labels.h"

uint64_t sk_last_press_ms(const sk_watched_input *input, const sk_series *series)
{
    if (!series->filled || series->newest.value != 0 || !series->newest.time) return 0;
    sk_description description = sk_description_of(series->description);
    if (sk_description_type(&description) != SK_QUANTITY_STATE) return 0;
    sk_series_reader reader;
    sk_sample press;
    sk_series_reader_init(&reader, series);
    if (!sk_series_first_from(&reader, series->newest.time - 1, &press) || press.value == 0) return 0;
    return !input->word || sk_promql_word_value(press.value, input->word) == 1 ? press.time : 0;
}
