#include "connectors/modbus/clock.h"

#include <stdlib.h>

#include "kit/duration.h"
#include "kit/server.h"

enum {
    JUMP_MS = 500,   // less is noise, which must not move the rounds
    DOUBTS_MAX = 20, // answers of a node that may not yet have heard of the others' clocks
};

static const sk_ns ask_every = 5 * SK_S, ask_soon = 250 * SK_MS;

uint64_t sk_modbus_clock_ms(sk_modbus_clock *clock)
{
    int64_t wall_ms = sk_wall_ms(), ahead_ms = wall_ms - (int64_t)(sk_client_now() / SK_MS);
    if (clock->ahead_ms && llabs(ahead_ms - clock->ahead_ms) > JUMP_MS) {
        if (clock->is_told) clock->correction_ms -= ahead_ms - clock->ahead_ms;
        clock->was_set = true;
        clock->ask_at = 0;
    }
    clock->ahead_ms = ahead_ms;
    return wall_ms + clock->correction_ms > 0 ? (uint64_t)(wall_ms + clock->correction_ms) : 0;
}

void sk_modbus_clock_ask(sk_modbus_clock *clock, sk_remote *node)
{
    (void)sk_modbus_clock_ms(clock);
    clock->was_set = false;
    clock->ask_at = sk_client_now() + (clock->is_known && !clock->is_guess ? ask_every : ask_soon);
    sk_remote_request(node, 2, (const sk_slice[]){sk_slice_text("NODE"), sk_slice_text("CLOCK")});
}

// The reply has a difference, so it does not matter how long it has waited to be read.
void sk_modbus_clock_hear(sk_modbus_clock *clock, const sk_resp_value *reply)
{
    (void)sk_modbus_clock_ms(clock);
    if (clock->was_set) return;
    bool is_refused = reply->type == SK_RESP_FAILURE, is_agreed = sk_resp_field(reply, "agreed")->integer;
    is_agreed |= sk_resp_field(reply, "counted")->integer != 0;
    clock->is_known = clock->is_known || is_refused || is_agreed || ++clock->doubts >= DOUBTS_MAX;
    // A node that has just started again believes its own clock.
    if (is_refused || (clock->was_agreed && !is_agreed)) return;
    int64_t site_ms = sk_resp_field(reply, "site")->integer, machine_ms = sk_resp_field(reply, "machine")->integer;
    if (site_ms < 0 || machine_ms < 0) return;
    int64_t former_ms = clock->correction_ms;
    if (llabs(site_ms - machine_ms) <= JUMP_MS) clock->correction_ms = 0;
    else if (llabs(site_ms - machine_ms - clock->correction_ms) > JUMP_MS) clock->correction_ms = site_ms - machine_ms;
    if (clock->is_guess) clock->steps_ms += clock->correction_ms - former_ms;
    clock->is_guess = sk_resp_field(reply, "guessed")->integer;
    clock->is_told = true;
    clock->was_agreed = is_agreed;
}
