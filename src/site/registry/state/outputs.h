// An *output* is a switch or a set-point that rules have wishes for (docs/manual/switching.md). From level 6 on.
//
//     rules' wishes, a person's order --> the wanted state --> an order --> the device
//                                              ^-------- compared with --------' its reports
//
//   actuators.h         how each of the two takes an order, and reports
//   output_rows.h       what is stored, and what wakes an output
//   wanted.h            the wanted state
//   precedence.h        whose order may override what
//   outputs.c           what changes that state
//   output_steering.h   what is done about a difference
//   output_outages.h    what an outage changes
//   output_replies.h    who wants what, and what is wrong, for people
//
// Invariants
//   U1  Rules give no order but for their present result, and none against a person's order that stands.
//   U2  A wish that comes QUIETLY causes no command. Neither does a site that waits since a restore, but for a
//       critical or latching rule's stop with a new cause. A wish that is withdrawn starts nothing, and stops only what
//       it was about to stop or what the other rules want stopped.
//   U3  A command that the device has followed is repeated only for a new cause, or because a rule has KEEP. A
//       critical cut-out's stop that moves no door or blind is also repeated once for each return of the device or the
//       site. While its condition holds, a switch also gets it within the day's budget, and a set-point as its map says.
//       The same goes for a person's repair (U7) of anything but a siren, or what may be a door.
//   U4  An output that reports another state than is wanted has an order under way, a trouble or a time for its next
//       look, unless the site waits since a restore.
//   U5  Only an *edge* starts what somebody has stopped, or ends another rule's latch. That is a condition which begins
//       or ends by a reading, or a new rule. A sensor that fails is none. Whatever stops something needs none.
//       A cut-out of one word that holds, and whose word is wanted, has a latch behind it of at least its severity. So
//       an order ends a latch for good only if it outlasts the cause, or comes after it.
//   U6  A rule that has gone blind while it held switches nothing on, except by its safe word. Nor does a wish that
//       a power cut has *outdated*, and it neither repairs nor refreshes a start. It waits for its rule to be judged anew
//       (site/rules/state/outdated.h), or for a person. What is put off meanwhile is told.
//   U7  A *repair* is a stop with a time. Only that time or resuming ends it. No other order shortens it, or starts the
//       output meanwhile, since nobody can tell whether an unmarked order is a person's or a program's. A start
//       with a time ends with it: in the rules' result, and in a stop if they have none. One that a person has given
//       while a rule was blind *stands in* for that rule, so its time is over once the rules see, and want otherwise.
//   U8  What a restore brings may stop a device, but starts none until a reading has borne it out.
//   U9  A program's start that an order with a time has dropped is told once that is over, unless a later word has
//       replaced it. It is not given then, since its cause may be gone, and a program need not say so. One that a
//       person's stop without a time has dropped is told at once. So is a late stop that may be older than what it ends.
//
// No argument may be borrowed from the table.
#ifndef SK_SITE_REGISTRY_STATE_OUTPUTS_H
#define SK_SITE_REGISTRY_STATE_OUTPUTS_H

#include "site/registry/state/precedence.h"

enum sk_wish_manner {
    SK_WISH_CHANGES,
    SK_WISH_BEGINS,   // one more subject of the rule holds, which is a cause even if the wish is the same
    SK_WISH_AGAIN,    // a definition or a label may have made the change, so it is no edge
    SK_WISH_BLINDLY,  // as AGAIN, for a rule that holds and is still blind after a pause or with new terms
    SK_WISH_GENTLY,   // the condition is over, but may never have held. That is no edge, yet brings the second word
    SK_WISH_STILL,    // the first reading since a restore bears the condition out. That is no edge
    SK_WISH_RESTORED, // it begins on a backup's reading, so U8 holds
    SK_WISH_QUIETLY,  // nothing has happened in the world: the site was upgraded, or a series was removed
    SK_WISH_LATCHES,  // as quiet, but an edit has taken away the sensor by which it holds, so a cut-out latches
};

// An empty `json` withdraws the rule's wish.
void sk_outputs_take_wish(sk_mqtt_change *change, sk_slice id, sk_slice rule, sk_slice json,
                          enum sk_wish_manner manner);

// The orders that sk_precedence_sift has left of this patch have just been given.
void sk_outputs_follow_orders(sk_mqtt_change *change, sk_slice id, sk_slice patch, sk_giving giving);
bool sk_outputs_take_time(const sk_keyspace *keyspace, sk_slice id, sk_slice patch); // each member may have FOR
// Whether the rules have a cause to want another value than this member of an older desired state has, or it is their
// own start and U8 keeps it back.
bool sk_output_overrules(const sk_keyspace *keyspace, sk_slice id, sk_slice name, sk_slice value);

void sk_outputs_run_task(sk_mqtt_change *change, sk_slice task); // ID, or ID/KEY

// A restore begins to hold orders, and its owner ends that (restored.h). Unless that `gives`, what is owed is dropped,
// but for a stop whose cause has come since, or that ends a start with a time.
typedef const char *sk_patch_defer(sk_keyspace *keyspace, sk_slice id, sk_slice patch);
void sk_outputs_hold(sk_mqtt_change *change, sk_patch_defer *defer);
void sk_outputs_follow_restore(sk_mqtt_change *change, bool gives);

#endif
