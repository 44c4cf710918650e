// Signs and checks votes, bundles and certificates. A vote signs a point and a number: the view that a TIMEOUT leaves,
// the size of a CHECKPOINT's snapshot, else 0.
#ifndef SK_PROTOCOL_PBFT_PROOF_H
#define SK_PROTOCOL_PBFT_PROOF_H

#include "protocol/pbft/message.h"

void sk_pbft_sign(const sk_trust *trust, enum sk_purpose purpose, const sk_pbft_point *point, uint64_t number,
                  sk_signature *out);
bool sk_pbft_verify(const sk_trust *trust, unsigned member, enum sk_purpose purpose, const sk_pbft_point *point,
                    uint64_t number, const sk_signature *signature);
void sk_pbft_bundle_sign(const sk_trust *trust, sk_buffer *bundle); // in place
bool sk_pbft_bundle_valid(const sk_trust *trust, const sk_pbft_bundle *bundle);
bool sk_pbft_claim_valid(const sk_trust *trust, unsigned member, uint64_t view, const sk_pbft_claim *claim);
bool sk_pbft_certificate_valid(const sk_trust *trust, const sk_pbft_certificate *certificate);
bool sk_pbft_timeouts_valid(const sk_trust *trust, const sk_pbft_timeouts *timeouts);

#endif
