#include "connectors/modbus/writing.h"

#include <ctype.h>
#include "base/text.h"
#include "resp/number.h"
#include "site/series/format/duration.h"
#include "site/series/format/text.h"

enum { BUDGET_MAX = 1000000, TIME_S_MAX = 30 * 86400 };

// A range has only single letters, as in 1e3.
static sk_slice take_words(sk_slice *cell)
{
    for (size_t i = 1; i + 3 <= cell->size; i++) {
        const uint8_t *at = cell->data + i;
        if (isalnum(at[-1]) || !isalpha(at[0]) || !isalpha(at[1]) || !isalpha(at[2])) continue;
        sk_slice words = sk_text_after(*cell, i);
        *cell = sk_text_trim(sk_slice_make(cell->data, i));
        return words;
    }
    return sk_slice_text("");
}

static bool take_time(sk_slice *words, uint32_t *seconds)
{
    sk_slice word;
    uint64_t ms;
    if (!sk_text_next_field(words, &word) || isdigit(word.data[word.size - 1]) || !sk_duration_parse(word, &ms))
        return false;
    *seconds = (uint32_t)(ms / 1000);
    return ms && ms % 1000 == 0 && ms / 1000 <= TIME_S_MAX;
}

static const char *take_option(sk_slice word, sk_slice *words, sk_modbus_point *point, unsigned *modes)
{
    int64_t budget;
    for (enum sk_order_mode mode = 0; mode < SK_ORDER_MODES; mode++) {
        if (!sk_slice_equal_nocase(word, sk_order_mode_name(mode))) continue;
        point->mode = (uint8_t)mode;
        if (++*modes > 1) return "give only one of hold, once and refresh";
        return mode != SK_ORDER_REFRESH || take_time(words, &point->refresh_s) ? NULL
                                                                               : "refresh takes a time from 1s to 30d";
    }
    if (sk_slice_equal_nocase(word, "within"))
        return take_time(words, &point->within_s) ? NULL : "within takes a time from 1s to 30d";
    if (sk_slice_equal_nocase(word, "budget")) {
        if (!sk_text_next_field(words, &word) || !sk_number_parse(word, &budget) || budget < 0 || budget > BUDGET_MAX)
            return "budget takes the number of write-backs in a day, up to a million";
        point->budget = (uint32_t)budget;
        return NULL;
    }
    point->is_write_only = sk_slice_equal_nocase(word, "write-only");
    return point->is_write_only ? NULL
                                : "write takes the range that is allowed, and behind it hold, once, refresh TIME, "
                                  "budget N, within TIME or write-only";
}

const char *sk_modbus_writing_read(sk_slice *cell, sk_modbus_point *point)
{
    unsigned modes = 0;
    point->budget = SK_ORDER_BUDGET;
    for (sk_slice words = take_words(cell), word; sk_text_next_field(&words, &word);) {
        const char *wrong = take_option(word, &words, point, &modes);
        if (wrong) return wrong;
    }
    point->has_mode = modes > 0;
    if (point->is_write_only && !modes) point->mode = SK_ORDER_ONCE;
    if (point->is_write_only && point->mode == SK_ORDER_HOLD)
        return "what cannot be read cannot be held: say once or refresh";
    if (point->mode == SK_ORDER_ONCE && !point->within_s) point->within_s = SK_ORDER_ONCE_WITHIN_S;
    return NULL;
}

sk_order_terms sk_modbus_terms_of(const sk_modbus_point *point)
{
    sk_order_terms terms = {.mode = (enum sk_order_mode)point->mode,
                            .budget = point->budget,
                            .within_ms = point->within_s * UINT64_C(1000),
                            .is_bit = point->form == SK_MODBUS_BIT};
    sk_sample_format(terms.low, point->low);
    sk_sample_format(terms.high, point->high);
    if (point->form == SK_MODBUS_FLOAT) return terms;
    sk_sample_format(terms.step, point->factor / point->divisor);
    sk_sample_format(terms.zero, point->offset);
    return terms;
}
