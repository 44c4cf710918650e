// Whether a space has all but reached its memory-max, and whose trouble that is.
#ifndef SK_SERVER_REPORT_FULLNESS_H
#define SK_SERVER_REPORT_FULLNESS_H

#include "server/command/command.h"

enum sk_fullness {
    SK_NOT_FULL,
    SK_FULL,
    SK_FULL_OF_PROGRAMS, // A numbered database of a protected site. Its alarm must not hide that for readings.
};

enum sk_fullness sk_fullness_of(const sk_node *node, const sk_space *space); // The space must not be closing.

#endif
