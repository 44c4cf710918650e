#include "site/rules/state/measure.h"

enum sk_measure sk_rule_measure(const sk_rule *rule)
{
    enum sk_aggregator how = rule->aggregator;
    if (rule->of_change || how == SK_AGGREGATE_RANGE) return SK_MEASURE_DIFFERENCE;
    bool is_level = how == SK_AGGREGATE_AVG || how == SK_AGGREGATE_TWA || how == SK_AGGREGATE_MIN ||
                    how == SK_AGGREGATE_MAX || how == SK_AGGREGATE_LAST;
    return is_level ? SK_MEASURE_LEVEL : SK_MEASURE_TOTAL;
}
