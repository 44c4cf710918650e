// A counter that fails to zero looks like one at rest to a rule that judges its use. So does a plug that has restarted, and
// that must keep no heater off. The rule therefore judges and switches all the same, and warns in its alarm SK_SUBJECT_ZEROS.
#ifndef SK_SITE_RULES_NODE_ZEROS_H
#define SK_SITE_RULES_NODE_ZEROS_H

#include "site/rules/node/inputs.h"

// Of a series whose `last` reading is zero or invalid. It reads the past only now and then, and adds that to `work`.
bool sk_zeros_are_suspect(sk_input_zeros *zeros, const sk_series *series, sk_sample last, bool has_alarm,
                          uint64_t *work);
// Whether the meter also fell a day before the zeros that follow its reading at `read`.
bool sk_zeros_are_daily(sk_series_reader *reader, uint64_t read);

#endif
