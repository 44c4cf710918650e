// Blocks and bundles as bytes, the work in a header, and the rule of finality. Nothing here has state.
//
//   header   parent 32, height u64, time u64, miner u8, digest of the bundles 32, nonce u64, signature 64
//   block    a header, then bundles to its end
//   bundle   origin u8, number varint, life u64, digest of the origin's previous bundle 32, requests sized, signature 64
//   proof    headers, each the child of the one before, that make the first one final
//
// A block's hash is SHA-256(SHA-256(the fields before the nonce), nonce). Its miner signs that.
#ifndef SK_PROTOCOL_CHAIN_BLOCK_H
#define SK_PROTOCOL_CHAIN_BLOCK_H

#include "protocol/byzantine.h"
#include "wire/codec.h"

enum {
    SK_CHAIN_HEADER_SIZE = 2 * SK_SHA256_SIZE + 3 * 8 + 1 + SK_SIGNATURE_SIZE,
    SK_CHAIN_BODY_SIZE_MAX = SK_BUNDLE_SIZE_MAX + 256, // the largest bundle fits
    SK_CHAIN_HASHES_A_SECOND = 256,                    // for each unit of power
    SK_CHAIN_WINDOW = 256,                             // blocks that a minority may add to a chain by itself
};

// Names a block. All zeros: the genesis.
typedef struct sk_chain_point {
    uint64_t height;
    sk_digest hash;
} sk_chain_point;

typedef struct sk_chain_header {
    sk_chain_point point, parent;
    uint64_t time_ms, nonce;
    unsigned miner; // the index of the member
    sk_digest body;
    sk_signature signature;
} sk_chain_header;

// Requests of one member. Each bundle names the one before, over all lives of that member.
typedef struct sk_chain_bundle {
    unsigned origin;
    uint64_t number;
    uint64_t life; // random for each start, so that the origin recognises its own
    sk_digest previous;
    sk_slice requests;
    // Set by reading.
    sk_digest digest; // of all the above
    sk_slice bytes;
} sk_chain_bundle;

// A member's newest bundle, in a chain or in the pool.
typedef struct sk_chain_last {
    uint64_t number, life;
    sk_digest digest;
} sk_chain_last;

// What follows from a chain up to some block.
typedef struct sk_chain_state {
    sk_chain_point point;
    uint64_t time_ms;
    uint64_t mined[SK_GENESIS_MEMBERS_MAX]; // the height of each member's newest block
    sk_chain_last last[SK_GENESIS_MEMBERS_MAX];
} sk_chain_state;

static inline bool sk_chain_same(const sk_chain_point *a, const sk_chain_point *b)
{
    return a->height == b->height && sk_digest_equal(&a->hash, &b->hash);
}

// With one target, the most work is the greatest height. The lower hash breaks a tie, so idle nodes agree.
static inline bool sk_chain_better(const sk_chain_point *a, const sk_chain_point *b)
{
    return a->height != b->height ? a->height > b->height : memcmp(&a->hash, &b->hash, sizeof a->hash) < 0;
}

static inline bool sk_chain_follows(const sk_chain_bundle *bundle, const sk_chain_last *last)
{
    return bundle->number == last->number + 1 && sk_digest_equal(&bundle->previous, &last->digest);
}

static inline sk_chain_last sk_chain_last_of(const sk_chain_bundle *bundle)
{
    return (sk_chain_last){bundle->number, bundle->life, bundle->digest};
}

// ---- Bytes. Readers check the form only ----

void sk_chain_point_write(sk_buffer *out, const sk_chain_point *point);
void sk_chain_point_read(sk_reader *reader, sk_chain_point *out);
void sk_chain_header_write(sk_buffer *out, const sk_chain_header *header);
bool sk_chain_header_read(sk_reader *reader, sk_chain_header *out);                               // computes its hash
void sk_chain_bundle_write(sk_buffer *out, const sk_trust *trust, const sk_chain_bundle *bundle); // signs it
bool sk_chain_bundle_read(sk_reader *reader, sk_chain_bundle *out);
void sk_chain_state_write(sk_buffer *out, const sk_chain_state *state);
bool sk_chain_state_read(sk_slice bytes, sk_chain_state *out, sk_slice *trails); // which follow it (trail.c)

// ---- Work ----

uint64_t sk_chain_target(const sk_terms *terms); // a hash's first eight bytes, as a big-endian number, are at most this
// Tries the next nonces. True: the header has its hash, which meets the target.
bool sk_chain_try(sk_chain_header *header, uint64_t target, uint64_t attempts);
void sk_chain_header_sign(const sk_trust *trust, sk_chain_header *header);

// ---- Validity. Those that return text return NULL, or what does not fit ----

const char *sk_chain_header_refused(const sk_trust *trust, const sk_chain_header *header);
bool sk_chain_bundle_signed(const sk_trust *trust, const sk_chain_bundle *bundle);
// Takes `state` from the block's parent to the block. After a refusal it is of no use.
const char *sk_chain_state_advance(sk_chain_state *state, const sk_chain_header *header, sk_slice body);
// Past the window, only members that finality waits for may mine. So a fast miner cannot keep all others out.
bool sk_chain_may_mine(const sk_terms *terms, const sk_chain_state *parent, unsigned miner);

// ---- Finality ----

// A block is final once members with a majority of the power have each mined a block that puts it `confirmations`
// deep, counting the block itself. Returns the greatest such height, from each member's newest block in one chain.
uint64_t sk_chain_final_height(const sk_terms *terms, const uint64_t mined[SK_GENESIS_MEMBERS_MAX]);
// The size of the shortest beginning of `headers` that is a valid proof; 0: there is none.
size_t sk_chain_proof_size(const sk_trust *trust, sk_slice headers);

#endif
