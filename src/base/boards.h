// The dashboard's boards are one ordinary sorted set, so they are replicated, backed up and guarded like any key.
// Each member is one pin, and the scores give their order:
//
//     BOARD <tab> reading <tab> KEY         the key has the prefix of its space
//     BOARD <tab> query <tab> PROMQL
//
// A board exists while it has a pin. Two people who pin at once therefore never undo each other's change.
#ifndef SK_BASE_BOARDS_H
#define SK_BASE_BOARDS_H

#define SK_BOARDS_KEY "skein:boards"

enum { SK_BOARD_NAME_SIZE_MAX = 160, SK_BOARD_PINS_MAX = 24 };

#endif
