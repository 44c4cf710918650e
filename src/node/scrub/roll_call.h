// Notices within seconds that somebody has deleted a file of this node, and has it replaced as a damaged one is.
//
// In turns that happen anyway, the node asks its host whether its folders have changed. Only then does it list them.
// The host causes such turns after a deletion (host/folder_watch.h).
// A file is *gone* if the node relied on it both before and after the listing, and the listing lacks it. So files
// that the node itself makes or removes meanwhile are never missed. A segment that has become shorter, or a snapshot that
// has become empty, is gone too.
#ifndef SK_NODE_SCRUB_ROLL_CALL_H
#define SK_NODE_SCRUB_ROLL_CALL_H

#include "base/name_set.h"
#include "node/engine/engine.h"

typedef struct sk_roll_call {
    sk_engines *engines;
    sk_ns look_at, call_at;
    uint64_t stamp;     // the folders' change stamp at the last look
    unsigned calls_due; // roll calls still to make if nothing else changes
    enum { SK_ROLL_IDLE, SK_ROLL_LISTING, SK_ROLL_LISTED, SK_ROLL_WRITING } phase;

    size_t folder; // the index of the folder being listed
    sk_disk_request request;
    sk_buffer listing;
    sk_name_set expected, listed;
    sk_replacement file; // `identity` or `boot`
    uint64_t gone;       // how many files were found gone since the start
} sk_roll_call;

void sk_roll_call_turn(sk_roll_call *roll); // not while the log renames a segment
void sk_roll_call_deinit(sk_roll_call *roll);

#endif
