// skein playground tour: puts the same faults to spaces of six protocols, and prints what their clients saw and what
// the checker makes of that. Nothing in its tables is known beforehand.
#ifndef SK_TOOLS_PLAYGROUND_TOUR_H
#define SK_TOOLS_PLAYGROUND_TOUR_H

#include "tools/playground/links.h"
#include "tools/playground/recorder.h"

// The tour needs a new playground whose SK_TOUR_NODES nodes are serving.
typedef struct sk_tour_setup {
    sk_endpoint nodes[SK_TOUR_NODES];
    sk_links *links;
    const char *directory; // for the histories; NULL: they are not kept
} sk_tour_setup;

// Returns an exit code. The caller blocks SIGINT, SIGTERM, SIGHUP and SIGCHLD, and the tour ends when one is pending.
int sk_tour_run(const sk_tour_setup *setup);

#endif
