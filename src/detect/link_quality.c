#include "detect/link_quality.h"

enum {
    SILENT_MAX = 3,
    LOSS_WEIGHT = 16,
    PENALTY_FLAP = 1000,
    PENALTY_SUPPRESS = 2500,
    PENALTY_REUSE = 750,
    PENALTY_MAX = 6000,
    PENALTY_DECAY = 44, // a tick takes off this part, which halves it in 30 ticks
};

static void lose_contact(sk_link_quality *link)
{
    if (!link->heard) return;
    link->heard = false;
    link->penalty += PENALTY_FLAP;
    if (link->penalty > PENALTY_MAX) link->penalty = PENALTY_MAX;
    if (link->penalty >= PENALTY_SUPPRESS) link->flapping = true;
}

void sk_link_quality_connect(sk_link_quality *link, bool connected)
{
    link->connected = connected;
    if (connected) sk_link_quality_heard(link);
    else lose_contact(link);
}

void sk_link_quality_heard(sk_link_quality *link)
{
    link->silent = 0;
    link->heard = link->connected;
}

void sk_link_quality_answered(sk_link_quality *link, sk_ns round_trip)
{
    link->round_trip = link->round_trip ? (3 * link->round_trip + round_trip) / 4 : round_trip;
    link->loss_ppm -= (link->loss_ppm + LOSS_WEIGHT - 1) / LOSS_WEIGHT;
}

void sk_link_quality_lost(sk_link_quality *link)
{
    if (!link->heard) return; // an outage says nothing about the link's quality
    link->loss_ppm += (1000000 - link->loss_ppm) / LOSS_WEIGHT;
    if (++link->silent >= SILENT_MAX) lose_contact(link);
}

void sk_link_quality_tick(sk_link_quality *link)
{
    link->penalty -= (link->penalty + PENALTY_DECAY - 1) / PENALTY_DECAY;
    if (link->penalty <= PENALTY_REUSE) link->flapping = false;
}
