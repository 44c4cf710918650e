// An *output* is a switch or a set-point that rules have wishes for (docs/manual/switching.md). From level 6 on.
//
//     rules' wishes, a person's order --> the wanted state --> an order --> the device
//                                              ^-------- compared with --------' its reports
//
//   actuators.h         how each of the two takes an order, and reports
//   output_rows.h       what is stored, and what wakes an output
//   wanted.h            the wanted state
//   outputs.c           what changes that state
//   output_steering.h   what is done about a difference
//   output_replies.h    who wants what, and what is wrong, for people
//
// Invariants
//   U1  Rules give no order but for their present result, and none against a person's order that stands.
//   U2  A wish that is withdrawn or comes QUIETLY causes no command. Neither does a site that waits since a restore.
//   U3  A command that the device has followed is repeated only for a new cause, or because a rule has KEEP.
//   U4  An output that reports another state than is wanted has an order under way, a trouble or a time for its next
//       look, unless the site waits since a restore.
//   U5  Only an *edge* starts what somebody has stopped, or ends another rule's latch. That is a condition which begins
//       or ends by a reading, or a new rule. A sensor that fails is none. Whatever stops something needs none.
//   U6  A rule that has gone blind while it held switches nothing on, except by its safe word.
//   U7  A *repair* is a person's stop with a time. Only that time or an order with FOR ends it, and no other order starts
//       the output meanwhile. Nobody can tell whether a plain order is a person's or a program's.
//   U8  What a restore brings may stop a device, but starts none until a reading has borne it out.
//   U9  A program's start that a repair has dropped is told once that is over, unless a later word has replaced it. It is
//       not given then, since its cause may be gone, and a program need not say so.
//
// No argument may be borrowed from the table.
#ifndef SK_SITE_REGISTRY_STATE_OUTPUTS_H
#define SK_SITE_REGISTRY_STATE_OUTPUTS_H

#include "redis/keyspace/outage.h"
#include "site/registry/state/output_rows.h"

enum sk_wish_manner {
    SK_WISH_CHANGES,
    SK_WISH_BEGINS,  // one more subject of the rule holds, which is a cause even if the wish is the same
    SK_WISH_AGAIN,   // a definition or a label may have made the change, so it is no edge
    SK_WISH_GENTLY,  // the condition is over, but may never have held. That is no edge, yet brings the second word
    SK_WISH_STILL,   // the first reading since a restore bears the condition out. That is no edge
    SK_WISH_QUIETLY, // nothing has happened in the world: the site was upgraded, or a series was removed
};

// An empty `json` withdraws it.
void sk_outputs_take_wish(sk_mqtt_change *change, sk_slice id, sk_slice rule, sk_slice json,
                          enum sk_wish_manner manner);

// A person has just given the orders of this patch. With a time of 0, outputs go back to their rules instead.
#define SK_OUTPUT_UNTIL_CHANGE UINT64_MAX
void sk_outputs_follow_person(sk_mqtt_change *change, sk_slice id, sk_slice patch, uint64_t for_ms);
bool sk_outputs_take_time(const sk_keyspace *keyspace, sk_slice id, sk_slice patch); // each member may have FOR
bool sk_outputs_refuse(const sk_keyspace *keyspace, sk_slice id, sk_slice patch);    // a plain order, by U7
// Whether a member of an AUTOMATIC patch yields to an order with a time, or to a cut-out. If so, appends the patch
// without such members to `others`.
bool sk_outputs_outrank(const sk_keyspace *keyspace, sk_slice id, sk_slice patch, sk_buffer *others);
void sk_outputs_note_missed(sk_mqtt_change *change, sk_slice id, sk_slice patch); // of such a patch, for U9
// Whether the rules have a cause to want another value than this member of an older desired state has, or it is their
// own start and U8 keeps it back.
bool sk_output_overrules(const sk_keyspace *keyspace, sk_slice id, sk_slice name, sk_slice value);

void sk_outputs_run_task(sk_mqtt_change *change, sk_slice task); // ID, or ID/KEY

// A restore begins to hold orders, and its owner ends that (restored.h). Unless that `gives`, what is owed is dropped.
void sk_outputs_hold(sk_mqtt_change *change);
void sk_outputs_follow_restore(sk_mqtt_change *change, bool gives);
void sk_outputs_follow_outage(sk_mqtt_change *change, const sk_outage *outage);

#endif
