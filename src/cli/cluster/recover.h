// A machine that has been off does not know which logins have ended meanwhile, but the lists beside the site's backups do
// (connectors/backup/endings.h). Only skeind can read the directory, and only skein can reach a store. So skein leaves a
// child behind, which answers one question of `skeind recover --served` (daemon/ended_logins.h).
#ifndef SK_CLI_CLUSTER_RECOVER_H
#define SK_CLI_CLUSTER_RECOVER_H

#include <stdbool.h>

// Starts that child, and makes its socket this process's standard input. False: see errno.
// `user` is NULL, or the one whom root is about to become. The child then becomes the connectors' user, who has written
// the lists. It must not stay root, since the node's user decides what the connectors' definitions say.
bool sk_recover_serve_endings(const char *user);

#endif
