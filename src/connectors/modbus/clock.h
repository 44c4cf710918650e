// The time of samples. It is this machine's clock, corrected by as much as its node corrects it (NODE CLOCK), so that a
// wrong or unset clock puts no samples elsewhere than the site's other samples are.
#ifndef SK_CONNECTORS_MODBUS_CLOCK_H
#define SK_CONNECTORS_MODBUS_CLOCK_H

#include "client/remote.h"

typedef struct sk_modbus_clock {
    bool is_known;    // as well as it can be: polling may begin
    bool is_guess;    // the site's time is, so the node must know that the samples' times are its own
    int64_t steps_ms; // the sum of all corrections to a guess, so a guessed time is off by what this has gained since
    sk_ns ask_at;

    // private
    int64_t correction_ms;
    int64_t ahead_ms; // of the machine's wall clock over its steady one; 0: not yet read
    bool was_set;     // since the question
    bool is_told;     // the correction is from the node
    bool was_agreed;  // and from a majority of the clocks
    unsigned doubts;
} sk_modbus_clock;

// When the machine's clock is set, this goes on evenly until the node has answered again.
uint64_t sk_modbus_clock_ms(sk_modbus_clock *clock);
void sk_modbus_clock_ask(sk_modbus_clock *clock, sk_remote *node);
// After a refusal the correction stays, which is none at first.
void sk_modbus_clock_hear(sk_modbus_clock *clock, const sk_resp_value *reply);

#endif
