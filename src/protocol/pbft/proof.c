#include "protocol/pbft/proof.h"

enum { STATEMENT_SIZE = 3 * 8 + SK_SHA256_SIZE };

static sk_slice statement(const sk_pbft_point *point, uint64_t number, uint8_t room[STATEMENT_SIZE])
{
    uint8_t *at = sk_put_u64(sk_put_u64(sk_put_u64(room, number), point->view), point->position);
    memcpy(at, &point->history, sizeof point->history);
    return sk_slice_make(room, STATEMENT_SIZE);
}

void sk_pbft_sign(const sk_trust *trust, enum sk_purpose purpose, const sk_pbft_point *point, uint64_t number,
                  sk_signature *out)
{
    uint8_t room[STATEMENT_SIZE];
    sk_trust_sign(trust, purpose, statement(point, number, room), out);
}

bool sk_pbft_verify(const sk_trust *trust, unsigned member, enum sk_purpose purpose, const sk_pbft_point *point,
                    uint64_t number, const sk_signature *signature)
{
    uint8_t room[STATEMENT_SIZE];
    return sk_trust_verify(trust, member, purpose, statement(point, number, room), signature);
}

void sk_pbft_bundle_sign(const sk_trust *trust, sk_buffer *bundle)
{
    size_t size = bundle->size - SK_SIGNATURE_SIZE;
    sk_digest digest = sk_digest_of(sk_slice_make(bundle->data, size));
    sk_signature signature;
    sk_trust_sign(trust, SK_PURPOSE_BUNDLE, sk_slice_make(&digest, sizeof digest), &signature);
    memcpy(bundle->data + size, &signature, sizeof signature);
}

bool sk_pbft_bundle_valid(const sk_trust *trust, const sk_pbft_bundle *bundle)
{
    size_t size = bundle->bytes.size - SK_SIGNATURE_SIZE;
    sk_digest digest = sk_digest_of(sk_slice_make(bundle->bytes.data, size));
    sk_signature signature;
    memcpy(&signature, bundle->bytes.data + size, sizeof signature);
    return sk_trust_verify(trust, bundle->origin, SK_PURPOSE_BUNDLE, sk_slice_make(&digest, sizeof digest), &signature);
}

bool sk_pbft_claim_valid(const sk_trust *trust, unsigned member, uint64_t view, const sk_pbft_claim *claim)
{
    sk_pbft_point rank = sk_pbft_claimed(claim);
    return sk_pbft_verify(trust, member, SK_PURPOSE_TIMEOUT, &rank, view, &claim->signature);
}

bool sk_pbft_certificate_valid(const sk_trust *trust, const sk_pbft_certificate *certificate)
{
    static const sk_pbft_point empty;
    if (sk_pbft_same(&certificate->point, &empty)) return true;
    enum sk_purpose purpose = certificate->commits ? SK_PURPOSE_COMMIT : SK_PURPOSE_PREPARE;
    unsigned votes = 0;
    for (unsigned i = 0; certificate->signers >> i; i++) {
        if (!(certificate->signers >> i & 1)) continue;
        if (!sk_pbft_verify(trust, i, purpose, &certificate->point, 0, &certificate->signatures[i])) return false;
        votes++;
    }
    return votes >= sk_trust_quorum(trust);
}

bool sk_pbft_timeouts_valid(const sk_trust *trust, const sk_pbft_timeouts *timeouts)
{
    unsigned claims = 0;
    for (unsigned i = 0; timeouts->signers >> i; i++) {
        if (!(timeouts->signers >> i & 1)) continue;
        if (!sk_pbft_claim_valid(trust, i, timeouts->view, &timeouts->claims[i])) return false;
        claims++;
    }
    return !timeouts->view || claims >= sk_trust_quorum(trust);
}
