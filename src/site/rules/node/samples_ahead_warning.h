// Samples that lie well ahead are a forecast, or the readings of a wrong clock, and only their owner knows which. Unless
// the series is declared a forecast, a rule goes by how they come, and warns wherever a wrong guess would do harm:
//
//     it takes them for     the harm is that           so it warns
//     a forecast            readings count late        always
//     readings              a device starts early      if it starts or releases one
#ifndef SK_SITE_RULES_NODE_SAMPLES_AHEAD_WARNING_H
#define SK_SITE_RULES_NODE_SAMPLES_AHEAD_WARNING_H

#include "site/rules/node/look.h"

// Call it after the input has been judged. Returns the complaint, which the series' name ends, or NULL.
const char *sk_samples_ahead_warning(const sk_hearing *hearing, const sk_rule *rule, sk_watched_input *input,
                                     const sk_rule_input *how);

#endif
