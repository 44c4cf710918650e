// The default space's option that makes spaces protect the site's own keys (docs/programming/site-keys.md). The driver copies
// it into the log of each space that it covers. It needs level 6.
#ifndef SK_NODE_CATALOGUE_PROTECTION_H
#define SK_NODE_CATALOGUE_PROTECTION_H

#include "node/catalogue/catalogue.h"

#define SK_OPTION_PROTECT "protect-site" // yes or no

bool sk_site_is_protected(const sk_catalogue *catalogue);
// It covers the default space, and the raft and primary spaces that have a prefix. Numbered databases are programs' own.
bool sk_space_is_protected(const sk_catalogue *catalogue, const sk_space_record *record);
// A program's first write makes a database, so on a protected site they share one `memory-max` of the default space.
// Each gets half of what is left, and at least a sixty-fourth. Elsewhere each gets the whole.
uint64_t sk_new_database_memory_max(const sk_catalogue *catalogue);

#endif
