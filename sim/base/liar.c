#include "sim/base/liar.h"

#include "protocol/pbft/proof.h"

typedef struct pbft_lie {
    const sk_trust *trust;
    unsigned self;
    sk_prng *prng;
    sk_pbft_message message, older;
    sk_buffer bytes;
} pbft_lie;

static uint64_t draw(pbft_lie *lie, uint64_t bound)
{
    return sk_prng_below(lie->prng, bound);
}

static void nudge(pbft_lie *lie, uint64_t *number)
{
    switch (draw(lie, 6)) {
    case 0: *number = 0; break;
    case 1: *number += (uint64_t)1 << draw(lie, 55); break;
    case 2: *number += lie->trust->count; break; // a view with the same primary
    case 3: *number -= *number > 0; break;
    default: ++*number;
    }
}

static void alter_point(pbft_lie *lie, sk_pbft_point *point)
{
    switch (draw(lie, 4)) {
    case 0: nudge(lie, &point->view); break;
    case 1: nudge(lie, &point->position); break;
    case 2: point->history.bytes[0] ^= 1; break;
    default: *point = lie->older.point;
    }
}

static void alter_certificate(pbft_lie *lie, sk_pbft_certificate *certificate)
{
    switch (draw(lie, 5)) {
    case 0: certificate->commits = !certificate->commits; return;
    case 1: memset(certificate, 0, sizeof *certificate); return;
    case 2:
        if (lie->older.lock) *certificate = *lie->older.lock;
        return;
    case 3: alter_point(lie, &certificate->point); break;
    default: certificate->point = lie->message.point; // in a STATUS: the uncertified end of the log
    }
    certificate->signers = (uint8_t)(draw(lie, 2) ? 1u << lie->self : (1u << lie->trust->count) - 1);
    enum sk_purpose purpose = certificate->commits ? SK_PURPOSE_COMMIT : SK_PURPOSE_PREPARE;
    for (unsigned i = 0; i < lie->trust->count; i++)
        sk_pbft_sign(lie->trust, purpose, &certificate->point, 0, &certificate->signatures[i]);
}

static void alter_timeouts(pbft_lie *lie, sk_pbft_timeouts *timeouts)
{
    unsigned member = (unsigned)draw(lie, lie->trust->count);
    switch (draw(lie, 4)) {
    case 0: nudge(lie, &timeouts->view); break;
    case 1: timeouts->signers &= (uint8_t)~(1u << member); break;
    case 2: timeouts->claims[member].view = 0; break;
    default:
        if (lie->older.timeouts) *timeouts = *lie->older.timeouts;
    }
}

// Leaves the liar's own requests alone: a member may write what it likes, and no check could call that wrong.
static void forge_bundle(pbft_lie *lie, sk_slice bundles)
{
    sk_reader reader = sk_reader_make(bundles);
    sk_pbft_bundle bundle;
    if (!sk_pbft_bundle_read(&reader, &bundle)) return;
    if (bundle.origin == lie->self) bundle.origin = (lie->self + 1) % lie->trust->count;
    else if (draw(lie, 2)) bundle.requests.size = 0;
    else nudge(lie, &bundle.number);
    sk_buffer forged = {0};
    sk_pbft_bundle_write(&forged, &bundle);
    sk_pbft_bundle_sign(lie->trust, &forged);
    sk_buffer_append_slice(&lie->bytes, sk_buffer_slice(&forged));
    sk_buffer_deinit(&forged);
}

static void alter_proposal(pbft_lie *lie, sk_pbft_batch batch)
{
    sk_pbft_message *message = &lie->message;
    sk_pbft_batch older;
    sk_slice forged = {0};
    switch (draw(lie, message->lock ? 12 : 7)) {
    case 0: nudge(lie, &batch.view); break;
    case 1: nudge(lie, &batch.position); break;
    case 2: batch.clock_ms += (uint64_t)1 << (16 + draw(lie, 20)); break;
    case 3: batch.clock_ms = draw(lie, 2) ? 0 : batch.clock_ms + 1; break;
    case 4: batch.bundles = sk_pbft_batch_read(lie->older.bytes, &older) ? older.bundles : lie->older.bytes; break;
    case 5:
        forged = batch.bundles;
        batch.bundles.size = 0;
        break;
    case 6: batch.bundles.size = 0; break;
    default:
        alter_certificate(lie, message->lock);
        if (draw(lie, 2)) alter_timeouts(lie, message->timeouts);
        batch.parent = message->lock->point.history;
        batch.position = message->lock->point.position + 1;
    }
    sk_pbft_batch_write(&lie->bytes, &batch);
    forge_bundle(lie, forged);
    message->bytes = sk_buffer_slice(&lie->bytes);
    message->point = sk_pbft_batch_point(&batch, message->bytes);
}

static void alter_field(pbft_lie *lie)
{
    sk_pbft_message *message = &lie->message;
    uint64_t field = draw(lie, 7);
    if (message->bytes.size) {
        if (message->kind == SK_PBFT_BUNDLE) forge_bundle(lie, message->bytes);
        else sk_buffer_append_slice(&lie->bytes, message->bytes);
        if (field < 4 && lie->bytes.size) lie->bytes.data[draw(lie, lie->bytes.size)] ^= 1;
        message->bytes = sk_buffer_slice(&lie->bytes);
    } else if (field == 0) {
        nudge(lie, &message->number);
    } else if (field == 1) {
        nudge(lie, &message->committed);
        if (message->kind == SK_PBFT_PREPARE) message->kind = SK_PBFT_COMMIT;
    } else if (field == 2 && message->timeouts) {
        alter_timeouts(lie, message->timeouts);
    } else if (field < 6 && message->lock) {
        alter_certificate(lie, field > 3 && message->commit ? message->commit : message->lock);
    } else {
        alter_point(lie, &message->point);
    }
}

static void sign_again(pbft_lie *lie)
{
    sk_pbft_message *message = &lie->message;
    enum sk_purpose purpose = message->kind == SK_PBFT_COMMIT ? SK_PURPOSE_COMMIT : SK_PURPOSE_PREPARE;
    if (message->kind == SK_PBFT_CHECKPOINT) purpose = SK_PURPOSE_CHECKPOINT;
    if (message->kind == SK_PBFT_TIMEOUT) {
        purpose = SK_PURPOSE_TIMEOUT;
        message->point = (sk_pbft_point){.view = message->lock->point.view, .position = message->lock->point.position};
    }
    sk_pbft_sign(lie->trust, purpose, &message->point, message->number, &message->signature);
}

void sim_liar_alter(const sk_trust *trust, unsigned self, sk_prng *prng, sk_slice older, sk_buffer *message)
{
    pbft_lie lie = {.trust = trust, .self = self, .prng = prng};
    sk_pbft_proofs room, older_room;
    sk_pbft_batch batch;
    if (!sk_pbft_message_read(sk_buffer_slice(message), &lie.message, &room)) return;
    if (!sk_pbft_message_read(older, &lie.older, &older_room)) lie.older = lie.message;
    bool proposal = lie.message.kind == SK_PBFT_PRE_PREPARE || lie.message.kind == SK_PBFT_NEW_VIEW;
    if (!draw(&lie, 10)) lie.message = lie.older;
    else if (proposal && sk_pbft_batch_read(lie.message.bytes, &batch)) alter_proposal(&lie, batch);
    else alter_field(&lie);
    if (draw(&lie, 10)) sign_again(&lie);
    sk_buffer altered = {0};
    sk_pbft_message_write(&altered, &lie.message);
    if (!draw(&lie, 30)) altered.data[draw(&lie, altered.size)] ^= 0x81;
    sk_buffer_deinit(&lie.bytes);
    sk_buffer_deinit(message);
    *message = altered;
}
