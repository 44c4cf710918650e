// skein setup makes this machine a node of a site. request.h reads the command line, plan.h chooses the steps, and
// steps.h has them. It knows no service manager: a program of the package or the image starts and stops the node.
#ifndef SK_CLI_SETUP_SETUP_H
#define SK_CLI_SETUP_SETUP_H

#include "kit/cli.h"

extern const sk_verb sk_verb_setup;

#endif
