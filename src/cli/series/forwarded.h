// A deletion does not cross an uplink, since nobody but the owner knows whether it is meant to correct readings or to make
// room. So the subcommands that delete say who may still have the samples.
#ifndef SK_CLI_SERIES_FORWARDED_H
#define SK_CLI_SERIES_FORWARDED_H

#include "kit/request.h"

// Writes a line to standard error for each connector that has sent series of the space of `key`. For another Skein it has
// the command to type there: skein series, `verb`, the key of the copy, and `flags`, which ends with NULL.
// It tells nothing to a user who may not list the connectors, and leaves the server without a failure.
// False: it has told nothing.
bool sk_series_tell_forwarded(sk_server *server, const char *verb, const char *key, const char *const *flags);

#endif
