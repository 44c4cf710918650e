// Levels count what releases can do together (node/members/level.h). A release that adds commands, entries, frames or
// stored fields adds one level.
#ifndef SK_BASE_LEVEL_H
#define SK_BASE_LEVEL_H

enum {
    SK_LEVEL_FIRST = 2, // of the first release that upgrades node by node
    SK_LEVEL_3 = 3,
    SK_LEVEL_4 = 4,
    SK_LEVEL_5 = 5,
    SK_LEVEL_6 = 6,
    SK_LEVEL = SK_LEVEL_6, // of this program
    // A command that needs a level up to this one raises the cluster to it, as those releases did. Since there is no
    // way back, only NODE LEVEL RAISE goes higher.
    SK_LEVEL_AUTOMATIC_MAX = SK_LEVEL_5,
};

#define SK_ERR_NEEDS_LEVEL_6 "ERR this needs cluster level 6: see NODE LEVEL RAISE"

#endif
