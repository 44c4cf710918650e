// How the member table (members/table.h) and the join tokens change. Requests are applied in the order of the system
// space's log, and the result depends on the state and the request alone.
#ifndef SK_NODE_CATALOGUE_MEMBER_CHANGE_H
#define SK_NODE_CATALOGUE_MEMBER_CHANGE_H

#include "crypto/sha256.h"
#include "node/members/table.h"

enum { SK_JOIN_TOKENS_MAX = 32 };

#define SK_ERR_JOIN_TOKEN "BADTOKEN the token is unknown, used or expired: make another with skein member add"
#define SK_ERR_JOIN_ADDRESS                                                                                          \
    "ERR a member has that address: give this machine its own and use the token again, or take that member's place " \
    "with skein member replace"

typedef struct sk_join_token {
    uint8_t hash[SK_SHA256_SIZE]; // of the secret
    uint64_t expires_ms;          // wall time
    uint8_t uses;                 // left. A used token is kept, to answer retries
    bool learner;
    bool release;        // the member that it replaces was unreachable: do not wait for its writes
    sk_node_id node;     // the joiner's number; 0: the lowest that was never used
    sk_node_id replaces; // 0: nobody. If it equals `node`, the joiner takes over that member's seat
} sk_join_token;

typedef struct sk_join_tokens {
    sk_join_token list[SK_JOIN_TOKENS_MAX];
    size_t count;
} sk_join_tokens;

// These numbers are in the log.
enum sk_member_verb {
    // From an operator.
    SK_CHANGE_TOKEN = 1, // token
    SK_CHANGE_JOIN,      // token.hash, address, number: the nonce, flag: as a witness
    SK_CHANGE_REMOVE,    // flag: do not wait for the writes that only it holds
    SK_CHANGE_PROMOTE,
    SK_CHANGE_DEMOTE,
    // From any node.
    SK_CHANGE_ADDRESS, // address
    SK_CHANGE_SEEN,    // address
    // Steps, which count only if the member's `since` is still that of the request.
    SK_CHANGE_REST, // number: how many voters must remain
    SK_CHANGE_WAKE,
    SK_CHANGE_DRAINED,
    SK_CHANGE_READY, // flag: the member that it replaces is reachable
    SK_CHANGE_GONE,
    SK_CHANGE_WITNESS, // from a founder: the list of founders does not say that it is one
};

typedef struct sk_member_change {
    enum sk_member_verb verb;
    sk_node_id node;
    uint32_t since;
    bool flag;
    uint64_t number;
    char address[SK_ADDRESS_SIZE_MAX];
    sk_join_token token;
    // What the replicated state does not know by itself. sk_cluster_change_members fills these in.
    uint64_t now_ms, founding;
    sk_cluster_id cluster;
} sk_member_change;

// `known` is the sender's table. While that lists the founders it is sent along, and the first change starts from it.
void sk_member_change_write(const sk_member_change *change, const sk_member_table *known, sk_buffer *out);
// Appends +OK or an error; for a JOIN an array of the node's number, the cluster's id and the table. Every change,
// of the tokens too, raises table->version.
void sk_member_change_apply(sk_member_table *table, sk_join_tokens *tokens, sk_slice request, sk_buffer *reply);

sk_node_id sk_member_joined_with(const sk_member_table *table, uint64_t nonce); // 0: none did
// The token that admits this JOIN, or has admitted it before; NULL: none.
const sk_join_token *sk_join_token_for(const sk_member_table *table, const sk_join_tokens *tokens,
                                       const sk_member_change *join);
// The member that has the JOIN's address and is to stay; 0: none.
sk_node_id sk_join_address_owner(const sk_member_table *table, const sk_join_token *token,
                                 const sk_member_change *join);
// Is the request such a JOIN? Two that come at once both pass the check of the node that takes them.
bool sk_member_change_clashes(const sk_member_table *table, const sk_join_tokens *tokens, sk_slice request);
void sk_join_tokens_write(const sk_join_tokens *tokens, sk_buffer *out);
bool sk_join_tokens_read(sk_join_tokens *tokens, sk_reader *reader);

#endif
