#include "site/rules/node/input_rows.h"

#include "base/level.h"
#include "site/rules/node/departures.h"
#include "site/rules/node/left_alarms.h"

// The first reading of an idle input may trip a cut-out before the next survey.
void sk_input_rows_keep(sk_look *look, const sk_rule *rule, const sk_condition *condition, uint64_t selection,
                        const sk_watched_input *input, const sk_watched_input *before, const sk_series *series)
{
    const sk_keyspace *keyspace = sk_keyspace_of(look->space->machine);
    if (look->space->env->level < SK_LEVEL_6 || input->is_idle || (!look->is_survey && !before->is_idle)) return;
    sk_departures_remember(look, condition, selection, input);
    sk_left_alarms_remember(look, rule, input, series->labels);
    if (look->user == SK_USER_NODE) return;
    if (sk_look_has_room_for_rows(look, rule))
        (void)sk_findings_add(look->findings, keyspace, &(sk_finding){true, input->key, .kind = SK_FOUND_INPUT});
    else (void)sk_findings_keep(look->findings, keyspace, SK_FOUND_INPUT, input->key);
}
