// Which outputs the rules of all spaces could cut out, by their definitions. A paused rule counts, since it may be resumed.
// A space of which this node has no present copy may have any rule.
#ifndef SK_SITE_RULES_NODE_CUT_OUTS_H
#define SK_SITE_RULES_NODE_CUT_OUTS_H

#include "site/registry/node/guarded.h"

extern const sk_cut_out_finder sk_rules_cut_outs;

#endif
