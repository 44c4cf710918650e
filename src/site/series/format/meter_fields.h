// The fields of a description that declare a meter (promql/meter_terms.h), as text:
//
//     falls       restart, net, or wrap:6553.6
//     most        25/h
//     exchanges   1739524800000,1771060800000:812.4:7     times, each perhaps with the old and the new meter's reading
#ifndef SK_SITE_SERIES_FORMAT_METER_FIELDS_H
#define SK_SITE_SERIES_FORMAT_METER_FIELDS_H

#include "base/bytes.h"
#include "promql/meter_terms.h"

// These decide outcomes.
bool sk_meter_is_falls(sk_slice text);
bool sk_meter_is_most(sk_slice text);
bool sk_meter_is_exchanges(sk_slice text);

// Each sets only what its field says. False: the text is wrong.
bool sk_meter_falls_read(sk_slice text, sk_meter_terms *out);
bool sk_meter_most_read(sk_slice text, double *out);
bool sk_meter_exchanges_read(sk_slice text, sk_meter_terms *out);
void sk_meter_exchange_append(sk_buffer *text, const sk_meter_exchange *exchange);

// An uplink is a writer at its receiver, so it spells out what `restart` means from the owner.
#define SK_FALLS_OWNERS_RESTART "restart:zeros"

#endif
