// The methods of failure detection. docs/programming/leadership.md compares them.
#ifndef SK_DETECT_METHODS_H
#define SK_DETECT_METHODS_H

#include "detect/state.h"

extern const sk_detect_method sk_detect_timeout, sk_detect_phi, sk_detect_swim;
extern const sk_detect_method sk_detect_plain_swim; // without Lifeguard, for comparison

#endif
