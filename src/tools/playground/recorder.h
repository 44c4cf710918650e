// The tour's client of one space. It reads and writes numbers at any node, and records every request and its outcome
// as a history for the checker.
#ifndef SK_TOOLS_PLAYGROUND_RECORDER_H
#define SK_TOOLS_PLAYGROUND_RECORDER_H

#include "kit/server.h"

enum { SK_TOUR_NODES = 4 };

// An outcome is one of these, or the positive number that was read or written.
enum { SK_TOUR_NOTHING = 0, SK_TOUR_REFUSED = -1, SK_TOUR_UNKNOWN = -2 };

typedef struct sk_recorder {
    const char *space;              // The space's prefix is this name and a colon.
    sk_server *nodes;               // borrowed; node n is at n - 1
    unsigned doubts[SK_TOUR_NODES]; // each unknown outcome ends a process of the history, and begins another
    sk_buffer history;              // JSON, an event a line; the caller frees it
} sk_recorder;

int sk_recorder_write(sk_recorder *recorder, unsigned node, const char *key, int value);
int sk_recorder_read(sk_recorder *recorder, unsigned node, const char *key);
// What `skein check --model register --consistency NAME` says of the history: holds, violated or unknown.
const char *sk_recorder_verdict(const sk_recorder *recorder, const char *consistency);
bool sk_recorder_save(const sk_recorder *recorder, const char *directory); // Writes SPACE.json. False: see errno.

#endif
