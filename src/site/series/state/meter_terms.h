// What a series' description says of it as a meter.
#ifndef SK_SITE_SERIES_STATE_METER_TERMS_H
#define SK_SITE_SERIES_STATE_METER_TERMS_H

#include "site/series/format/meter_fields.h"

void sk_meter_terms_read(sk_slice description, sk_meter_terms *out);

#endif
