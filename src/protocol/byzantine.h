// How a protocol whose row says `byzantine` differs from the contract in protocol.h.
//
// Every replica takes submits and reads, and only those of its own node. A position holds a whole batch, and its apply
// effect names no request. Its payload is:
//
//   state        sized    the protocol's own replicated state after this batch. It comes back as a snapshot's seats
//   clock        varint   wall time in milliseconds, checked by a quorum; never less than before
//   checkpoint   u8       1: take a snapshot at exactly this position
//   then, for each member that contributed:
//     origin     varint   its node; proven by a signature
//     requests   sized    its submits, each sized, in order and exactly once. A liar's may be any bytes
//
// The effect's `after` is the record that proves the commit. A snapshot should not become durable before it.
#ifndef SK_PROTOCOL_BYZANTINE_H
#define SK_PROTOCOL_BYZANTINE_H

#include "trust/trust.h"

enum {
    SK_BUNDLE_SIZE_MAX = 1024 * 1024 + 4096, // one member's requests in one batch
    SK_BUNDLE_COUNT_MAX = 1024,
    SK_BUNDLE_COMMAND_MAX = SK_BUNDLE_SIZE_MAX - 1024, // leaves room for its envelope
};

#endif
