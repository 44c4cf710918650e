// The texts by which one program or part recognises what another has said, where no code or field tells. Both sides
// use these constants. Released programs have them compiled in, so they never change.
#ifndef SK_BASE_PHRASES_H
#define SK_BASE_PHRASES_H

#define SK_PHRASE_TOO_MANY_CLIENTS "max number of clients reached" // behind "ERR "
#define SK_PHRASE_NEEDS_LEVEL      " this needs cluster level "    // behind an error's code
#define SK_PHRASE_UNKNOWN_COMMAND  "ERR unknown command '"
#define SK_PHRASE_NO_FUNCTION      "ERR Function not found"
#define SK_PHRASE_NO_ONCE_IN_SPACE "NOONCE space '"
#define SK_PHRASE_OTHER_LIMIT      "ERR this lock is held with LIMIT "
#define SK_PHRASE_LOSES_ANY_KEY    "any key at any time"   // a loss_window; 0.3.0 has no field that says so
#define SK_PHRASE_STARTED          "msg=\"skeind starts\"" // in the log, on the line with the clients' address
#define SK_PHRASE_ADVICE           "\nChoose:"             // in what skein-sim advise prints

// In the reply of DEVICE CHECK, between a member's name and those of the set-points, which ", " separates.
#define SK_PHRASE_NO_SET_POINT ": the device has no such set-point; it has "

// Why a node does not serve a space, where that is as it should be.
#define SK_PHRASE_WITNESS         "this node is a witness"
#define SK_PHRASE_WITNESS_NO_PART "a witness takes no part in this space"
#define SK_PHRASE_NOT_IN_GENESIS  "this node is not a member in the space's genesis"

#endif
