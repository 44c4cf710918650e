#include "cli/rule/error_codes.h"

#include <stdio.h>
#include <unistd.h>

#include "site/rules/state/when.h"

enum { LOOSE_PROBE = -127 };

void sk_rule_advise_valid_range(const json_t *rule)
{
    const char *condition = json_string_value(json_object_get(rule, "when"));
    if (!condition || !isatty(STDERR_FILENO) || json_array_size(json_object_get(rule, "valid"))) return;
    sk_when when = sk_when_outer(sk_slice_text(condition));
    if (when.form != SK_WHEN_ABOVE || when.limit <= LOOSE_PROBE || !strstr(condition, "temperature")) return;
    fputs("skein rule: a loose probe's -127 would pass for a low temperature. If the sensor can send such a code, give "
          "the rule or the series a range of true readings, such as --valid -60,10000\n",
          stderr);
}
