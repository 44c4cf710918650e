// Below level 6 a shelf is no row of the table of silences. It lies in the rows of the alarms that have its name, and
// holds there to its end, also when the level is raised.
#ifndef SK_SITE_RULES_STEP_SHELVES_LEVEL5_H
#define SK_SITE_RULES_STEP_SHELVES_LEVEL5_H

#include "site/rules/state/silence.h"
#include "site/rules/step/step.h"

void sk_level5_shelve(sk_rule_step *step, const sk_silence *shelf); // A shelf that is over ends the current one.
bool sk_level5_shelf_give_up(sk_rule_step *step, sk_slice name);    // Hands the shelf to the table. False: no shelf.

#endif
