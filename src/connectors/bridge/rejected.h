// skein bridge rejected, retry and forget: what the owner does about the messages that were set aside (notes.h).
#ifndef SK_CONNECTORS_BRIDGE_REJECTED_H
#define SK_CONNECTORS_BRIDGE_REJECTED_H

#include "kit/cli.h"

int sk_bridge_run_rejected(const sk_arguments *arguments); // with two words: the action, and the bridge's name

#endif
