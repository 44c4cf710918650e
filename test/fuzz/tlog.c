// A policy, and behind a line "---" a proof, as `skein ledger verify` reads them. What is read is written back the same.
#include "base/assert.h"
#include "base/words.h"
#include "sim/base/stub_signer.h"
#include "test/support/fuzz.h"
#include "tlog/policy.h"
#include "tlog/proof.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static sk_tlog_policy policy;
    const uint8_t *cut = size ? memmem(data, size, "---\n", 4) : NULL;
    sk_slice all = sk_slice_make(data, size), text = cut ? sk_text_after(all, (size_t)(cut - data) + 4) : all;
    size_t line;
    bool has_policy = !sk_tlog_policy_read(cut ? sk_slice_make(data, (size_t)(cut - data)) : all, &policy, &line);
    sk_buffer out = {0};
    if (has_policy) (void)sk_tlog_unescape(&out, policy.url);
    sk_buffer_clear(&out);
    sk_tlog_proof proof;
    if (!sk_tlog_proof_read(text, &proof)) {
        const sk_merkle_head *head = &proof.checkpoint.head;
        sk_tlog_proof_write(&out, &proof);
        SK_ASSERT(sk_slice_equal(sk_buffer_slice(&out), text) || memmem(text.data, text.size, "\nextra ", 7));
        (void)sk_merkle_check_inclusion(&head->root, proof.index, &proof.path, head);
        (void)sk_merkle_check_consistency(&(sk_merkle_head){.size = proof.index}, &proof.path, head);
        sk_buffer_clear(&out);
        if (has_policy)
            SK_ASSERT(sk_tlog_policy_accepts(&policy, &proof.checkpoint, sim_stub_signer(1).scheme, &out) == !out.size);
    }
    sk_buffer_deinit(&out);
    return 0;
}
