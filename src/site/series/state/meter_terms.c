#include "site/series/state/meter_terms.h"

#include "site/series/format/description.h"

void sk_meter_terms_read(sk_slice description, sk_meter_terms *out)
{
    memset(out, 0, offsetof(sk_meter_terms, exchanges));
    if (!description.size) return;
    sk_description all = sk_description_of(description);
    out->is_counter = sk_description_type(&all) == SK_QUANTITY_COUNTER;
    (void)sk_meter_falls_read(sk_description_get(&all, SK_FIELD_FALLS), out);
    (void)sk_meter_most_read(sk_description_get(&all, SK_FIELD_MOST), &out->most);
    (void)sk_meter_exchanges_read(sk_description_get(&all, SK_FIELD_EXCHANGES), out);
    out->zeros_restart |= out->falls == SK_FALLS_RESTART && all.given[SK_FIELD_FALLS][SK_AUTHOR_OWNER].size;
}
