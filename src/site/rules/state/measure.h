// What a condition takes from its look-back, which decides what a pause of the readings can do to it (evidence.h).
#ifndef SK_SITE_RULES_STATE_MEASURE_H
#define SK_SITE_RULES_STATE_MEASURE_H

#include "site/rules/state/definition.h"

enum sk_measure {
    SK_MEASURE_LEVEL,      // a mean or an extreme: fewer readings give about the same
    SK_MEASURE_DIFFERENCE, // the difference between the look-back's two edges
    SK_MEASURE_TOTAL       // each reading may count; also whatever is not known to be one of the others
};

enum sk_measure sk_rule_measure(const sk_rule *rule); // of its windows

#endif
