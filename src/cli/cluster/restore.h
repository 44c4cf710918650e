// skein restore for what skeind cannot open itself: a folder, another machine, a manifest with its packs, or a file
// that only root may read.
#ifndef SK_CLI_CLUSTER_RESTORE_H
#define SK_CLI_CLUSTER_RESTORE_H

#include "kit/cli.h"

bool sk_restore_needs_store(const sk_arguments *arguments);
// `argv` runs skeind's restore, and has room for one more word. Returns the exit code.
int sk_restore_from_store(const sk_arguments *arguments, const char **argv);
// Takes on this user for good, unless it is NULL. False: there is no such user, or this is not root.
bool sk_restore_become(const char *name);

#endif
