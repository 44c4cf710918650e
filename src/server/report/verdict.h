// "All is well": every promise is kept or waived, no alarm holds, nothing watched is unknown, and no device is lost.
// Shelved alarms, and those that came and went, are counted beside the verdict.
#ifndef SK_SERVER_REPORT_VERDICT_H
#define SK_SERVER_REPORT_VERDICT_H

#include "server/command/command.h"

void sk_verdict_tell_peers(sk_node *node); // brings what only this machine knows into its vitals
// Notes there whether it is catching up. Call it before its first vitals leave, and after each turn of the spaces.
void sk_verdict_note_progress(sk_node *node);
// The member `health` of its part of NODE REPORT. A witness has too little of the state to give one.
void sk_verdict_write_report(sk_node *node, sk_buffer *json);
// A node's part is made once for all who ask. This leaves only the public form of its promises (promise_list.h) in the
// part that ends `json`, and that begins at `start`.
void sk_verdict_hide_names(sk_buffer *json, size_t start);

#endif
