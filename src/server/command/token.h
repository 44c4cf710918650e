// A token is a text that says what a session has seen. A client carries it to another node (docs/programming/crdt-and-causal.md).
//
// For each mergeable space that the connection has used, it holds the version vector of everything the node showed. It
// is only handed out once all of that is on this node's disk. For a primary space the vector has one entry: the
// epoch, as a life of node 1, and the position.
//
//   text    hexadecimal: bytes, then their CRC-32C, least significant byte first
//   bytes   version u8 (1), cluster id (16), count varint, then for each space: id varint, vector
//
// A node can show changes that no node's vector counts, if their sender died in mid-transfer. A token with such changes
// names the life of the replica that gave it, which can thus accept it. That is version 2, from level 6 on: each
// vector is followed by that actor as a u64, or 0.
#ifndef SK_NODE_TOKEN_H
#define SK_NODE_TOKEN_H

#include "clock/vector.h"
#include "server/command/command.h"
#include "resp/resp.h"

enum { SK_TOKEN_SIZE_MAX = 64 * 1024 };

typedef struct sk_token_part {
    uint32_t space;
    sk_vector seen;
    sk_actor giver;  // 0: not named
    uint64_t number; // while it is made: the record that must be on disk
} sk_token_part;

typedef struct sk_token {
    sk_token_part parts[SK_USED_SPACES_MAX];
    size_t count;
} sk_token;

void sk_token_deinit(sk_token *token);
void sk_token_write(const sk_node *node, const sk_token *token, sk_buffer *text);
// 0; SK_EPROTOCOL: damaged, or no token; SK_EFOREIGN: of another cluster; SK_EVERSION: of a later version.
int sk_token_read(const sk_node *node, sk_slice text, sk_token *out);

#endif
