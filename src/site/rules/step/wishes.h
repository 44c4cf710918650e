// Tells the registry what a rule wants of its devices (site/registry/state/outputs.h), from level 6 on. For each device
// the rule stores one truth in a WISH row: it holds, it rests, or it is in doubt. The alarms of its subjects come and go
// with definitions and labels, and are only evidence for that truth (state/truth.h).
//
// Invariants
//   W1  Only a live input makes a rule hold. What it cannot tell leaves the truth as it is. If it has lost track of the
//       subject that held, or a subject begins without such an input, it is in doubt, and then only stops things.
//   W2  A change of the truth is told as an *edge* only if a reading has made it, or the rule has just been added.
//       Any other is told AGAIN, or QUIETLY if a series was removed, unless the rule still sees and now stops its device.
//       An end near a gap is told GENTLY.
//       The first reading since a restore that keeps the truth up is told STILL.
//       A rule that holds, and is still blind when it is judged after a pause or with other terms, tells that BLINDLY.
//   W3  After another cause than a reading, no change is an edge until the subjects bear out the stored truth, or a live
//       reading begins a subject. In doubt, it must be known not to have held before, and no other may have
//       begun without a reading.
//   W4  A subject that does not hold delays neither the beginning nor the end that a live reading of another makes.
//   W5  While its user lacks the right to a device, the rule is *barred* from it. Its truth stays as it was last told,
//       and it counts as blind. It causes no command, but stops what it was stopping, or what its safe word stops.
//   W6  If an edit of labels takes away a subject that holds, the wish is told once more, with LATCHES. The sensor is
//       still there, and may be in danger, but the rule will never learn when that ends.
//   W7  A reading that may be live or old *trips* a cut-out: it BEGINS in doubt, which is no edge. All its first words
//       count, but end nobody's stop. It BEGINS once more if a live reading bears it out. Otherwise its end is told GENTLY.
//   W8  FOR may run out on outdated readings (state/outdated.h). The registry holds back no latch, so a rule that would
//       latch a start goes on waiting while it is outdated, if its word is one that waits (state/starts.h).
#ifndef SK_SITE_RULES_STEP_WISHES_H
#define SK_SITE_RULES_STEP_WISHES_H

#include "site/rules/state/truth.h"
#include "site/rules/step/step.h"

// Whether the wishes need a step. They do after each change of the users, since a wish may outlast its user's right.
bool sk_wishes_are_due(const sk_keyspace *keyspace, const sk_rule *rule, unsigned level, uint64_t users_version);

// Before a step's inputs. A rule that has never wished tells what it holds already, and that switches nothing.
void sk_wishes_inherit(sk_rule_step *step);
// Call this for each event of the step. A leak that is over within the step must still close its valve.
void sk_wishes_follow_event(sk_rule_step *step, const sk_rule_event *event);
void sk_wishes_latch(sk_rule_step *step, sk_slice subject); // W6. Call this before the subject is dropped.
void sk_wishes_update(sk_rule_step *step); // Call this after the step's inputs, and when the rule is paused.
// A paused rule's step does only this. Once barred, the rule stays barred until it is resumed.
void sk_wishes_check_rights(sk_rule_step *step);

// Runs outside a step. `rule` is NULL for a dropped rule, `old` for a new one. `if_new` is the cause for a new device.
void sk_wishes_follow_definition(sk_rule_step *step, const sk_rule *rule, const sk_rule *old,
                                 enum sk_truth_cause if_new);

#endif
