// skein playground tour: puts the same faults to spaces of six protocols, and prints what their clients saw and what
// the checker makes of that. Nothing in its tables is known beforehand.
#ifndef SK_TOOLS_PLAYGROUND_TOUR_H
#define SK_TOOLS_PLAYGROUND_TOUR_H

#include "tools/playground/links.h"
#include "tools/playground/recorder.h"

// A new playground of SK_TOUR_NODES that serves.
typedef struct sk_tour_setup {
    sk_endpoint nodes[SK_TOUR_NODES];
    sk_links *links;
    const char *directory; // for the histories; NULL: they are not kept
} sk_tour_setup;

// The caller has blocked SIGINT, SIGTERM, SIGHUP and SIGCHLD, and the tour ends when one is pending. An exit code.
int sk_tour_run(const sk_tour_setup *setup);

#endif
