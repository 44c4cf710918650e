// Whether a series has a value at some moment, or why it has none (instant.h).
#ifndef SK_PROMQL_VALUE_STATE_H
#define SK_PROMQL_VALUE_STATE_H

enum sk_value_state {
    SK_VALUE_KNOWN,
    SK_VALUE_GUESSED, // it holds for longer than is usual, has been through an absence, or lies within a bucket
    // In the states below, the value is unknown.
    SK_VALUE_NONE,    // there has been no reading
    SK_VALUE_SILENT,  // its hold has ended
    SK_VALUE_INVALID, // its last reading is NaN, or outside the valid range
    SK_VALUE_LEFT,    // its device or a gateway has said goodbye, and has stayed away
    SK_VALUE_LOST,
    SK_VALUE_DARK,    // the site was down
    SK_VALUE_REMOVED, // its device was removed, or the series is retired
};

#endif
