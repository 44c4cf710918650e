#include "trust/reply.h"

sk_digest sk_call_digest(size_t argc, const sk_slice *argv)
{
    sk_digest digest = {0};
    for (size_t i = 0; i < argc; i++) sk_digest_extend(&digest, argv[i]);
    return digest;
}

void sk_reply_sign(const sk_trust *trust, const sk_digest *call, sk_slice reply, sk_signature *out)
{
    sk_digest statement = *call;
    sk_digest_extend(&statement, reply);
    sk_trust_sign(trust, SK_PURPOSE_REPLY, sk_slice_make(&statement, sizeof statement), out);
}

bool sk_reply_tally_add(sk_reply_tally *tally, uint32_t node, sk_slice reply, const sk_signature *signature)
{
    const sk_trust *trust = tally->trust;
    unsigned member = sk_trust_index(trust, node), equal = 0;
    sk_digest statement = tally->call;
    sk_digest_extend(&statement, reply);
    if (!sk_trust_verify(trust, member, SK_PURPOSE_REPLY, sk_slice_make(&statement, sizeof statement), signature))
        return false;
    tally->answered[member] = true;
    tally->replies[member] = statement;
    for (unsigned i = 0; i < trust->count; i++)
        equal += tally->answered[i] && sk_digest_equal(&tally->replies[i], &statement);
    return equal > sk_trust_faults(trust);
}
