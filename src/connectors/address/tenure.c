#include "connectors/address/tenure.h"

#include "client/remote.h"
#include "connectors/address/stranger.h"
#include "kit/claimant.h"

static const sk_ns renewal_pause = 300 * SK_MS; // the address is renewed at every other beat
static const sk_ns reply_patience = 20 * SK_MS; // A neighbour's kernel answers by itself.
static const sk_ns age_max = SK_S;              // an older renewal of the claim does not renew the address

static bool is_answered_for(const sk_floating *address)
{
    sk_stranger_watch watch = {0};
    int found = sk_stranger_look(&watch, address, sk_client_now());
    if (!found) {
        sk_client_sleep(reply_patience);
        found = sk_stranger_look(&watch, address, sk_client_now());
    }
    sk_stranger_close(&watch);
    return found > 0;
}

int sk_floating_renew(sk_floating_tenure *tenure, const sk_floating *address, sk_ns until)
{
    sk_ns now = sk_client_now();
    if (!tenure->began_at) tenure->began_at = now;
    if (tenure->until && until < tenure->until + renewal_pause) return 0;
    if (!tenure->until && now < tenure->began_at + SK_FLOATING_LINGER && is_answered_for(address)) return 0;
    if (sk_client_now() + SK_CLAIM_HOLD > until + age_max) return 0;
    if (sk_floating_add(address, SK_CLAIM_HOLD / SK_S)) return -1;
    tenure->until = until;
    return 1;
}
