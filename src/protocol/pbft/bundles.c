// A member packs its waiting requests into one signed bundle and sends it to the primary. If that is not committed in
// half a timeout it goes to all, whose view timers then run for it (B13). They pass it on to the primary, so a member
// that hides its bundle from the primary cannot depose it (B10).
//
// A primary that stays within the timeout can still be too slow. A member whose bundles keep taking long says so in
// the next one, and all leave the view when they apply that (B13; commit.c limits how often).
//
// Only the bundle with a member's next number is executed (B11). A member that is behind may use a number that an
// earlier life has used. It sees that when it catches up, and numbers the bundle again.
//
// A read is answered once a bundle that was made after it is committed (B14).
#include "protocol/pbft/replica.h"

enum { BYTES_KEPT = 64 * 1024 };

// Signatures cost the same for any size of bundle. So after a large one, the next waits for its clients: half as
// long as that one took, so that a slow machine gets bundles as large as a fast one.
enum { LINGER_COUNT_MIN = 8 };
static const sk_ns linger_min = SK_MS;

static bool refuses(sk_pbft_replica *r, uint64_t request, bool full)
{
    if (r->running && !full) return false;
    sk_effect *effect = sk_effects_add(r->out, SK_EFFECT_REFUSE);
    effect->refuse.request = request;
    effect->refuse.why = r->running ? SK_EBUSY : SK_ENOTLEADER;
    return true;
}

static size_t bundle_size_max(const sk_pbft_replica *r)
{
    return r->limits.message_bytes_max < SK_BUNDLE_SIZE_MAX ? r->limits.message_bytes_max : SK_BUNDLE_SIZE_MAX;
}

// Only the next bundle waits here. Further requests stay with the node, which drops them when they time out. Otherwise
// an overloaded space would build up a backlog of requests that their clients have given up.
static bool is_outbox_full(const sk_pbft_replica *r)
{
    const sk_pbft_outbox *outbox = &r->outbox;
    return outbox->count >= r->limits.pending_max || outbox->count >= SK_BUNDLE_COUNT_MAX ||
           outbox->requests.size > bundle_size_max(r);
}

void sk_pbft_on_submit(sk_pbft_replica *r, uint64_t request, sk_slice command)
{
    sk_pbft_outbox *outbox = &r->outbox;
    SK_ASSERT(command.size + SK_VARINT_SIZE_MAX <= SK_BUNDLE_SIZE_MAX);
    if (refuses(r, request, is_outbox_full(r))) return;
    sk_write_sized(&outbox->requests, command);
    outbox->count++;
}

void sk_pbft_on_read(sk_pbft_replica *r, uint64_t request)
{
    if (refuses(r, request, r->outbox.reads.count >= r->limits.pending_max)) return;
    *(uint64_t *)sk_ring_push(&r->outbox.reads) = request;
}

// Empties a slot for a new bundle, and returns its buffer.
static sk_buffer *open_slot(sk_pbft_replica *r, unsigned origin, uint64_t number)
{
    sk_pbft_slot *slot = &r->members[origin].slot;
    slot->number = number;
    slot->since = r->now;
    slot->proposed = slot->late = false;
    slot->given = 0;
    sk_buffer_clear(&slot->bytes);
    return &slot->bytes;
}

// A due bundle is never replaced, or its origin could restart the timer. A later one is kept in case we are behind.
void sk_pbft_on_bundle(sk_pbft_replica *r, sk_slice bytes)
{
    sk_reader reader = sk_reader_make(bytes);
    sk_pbft_bundle bundle;
    if (!sk_pbft_bundle_read(&reader, &bundle) || !sk_reader_done(&reader) || bundle.origin == r->self) return;
    if (bundle.number <= r->ordered.numbers[bundle.origin]) return;
    const sk_pbft_slot *slot = &r->members[bundle.origin].slot;
    bool follows = slot->proposed && bundle.number > slot->number; // its origin has seen the commit before we did
    if ((sk_pbft_is_due(r, bundle.origin) && !follows) || !sk_pbft_bundle_valid(r->trust, &bundle)) return;
    sk_buffer_append_slice(open_slot(r, bundle.origin, bundle.number), bytes);
}

// Ours is signed only now: as primary, our signature of the batch covers it.
void sk_pbft_send_bundle(sk_pbft_replica *r, unsigned origin, unsigned to)
{
    sk_buffer *bytes = &r->members[origin].slot.bytes;
    if (!(to &= SK_PBFT_OTHERS(r))) return;
    r->members[origin].slot.given |= to;
    if (origin == r->self && !r->outbox.is_signed) {
        sk_pbft_bundle_sign(r->trust, bytes);
        r->outbox.is_signed = true;
    }
    sk_pbft_send(r, to, &(sk_pbft_message){.kind = SK_PBFT_BUNDLE, .bytes = sk_buffer_slice(bytes)}, 0);
}

// ---- Our own ----

uint64_t sk_pbft_last_life(const sk_pbft_replica *r, uint64_t position)
{
    uint64_t number = r->ordered.numbers[r->self], life = r->ordered.lives[r->self];
    for (uint64_t at = sk_pbft_committed(r) + 1; at <= position; at++) {
        sk_reader reader = sk_reader_make(sk_pbft_log_at(&r->log, at)->batch.bundles);
        for (sk_pbft_bundle bundle; sk_pbft_bundle_read(&reader, &bundle);) {
            if (bundle.origin != r->self || bundle.number != number + 1) continue;
            number = bundle.number;
            life = bundle.life;
        }
    }
    return life;
}

static sk_ns delay_max(const sk_pbft_replica *r)
{
    return 8 * r->timing.election_min;
}

// The longest, apart from the f that liars may have inflated.
static sk_ns round_trip(const sk_pbft_replica *r)
{
    sk_ns longest = 0;
    for (unsigned i = 0; i < r->trust->count; i++) {
        sk_ns one = r->members[i].round_trip;
        unsigned as_long = 0;
        for (unsigned k = 0; one > longest && k < r->trust->count; k++) as_long += r->members[k].round_trip >= one;
        if (as_long > sk_trust_faults(r->trust)) longest = one;
    }
    return longest;
}

// Another primary would make neither links nor disks faster. In a busy space a bundle waits for the commit that makes
// room in the pipeline and then for its own, each at the pace of a quorum's slowest disk, taken as twice ours.
static sk_ns time_allowed(const sk_pbft_replica *r)
{
    return r->timing.election_min / 8 + 4 * round_trip(r) + 4 * r->sync_time;
}

// Quick bundles make up for slow ones, and a single outage is not enough for a complaint.
static void note_delay(sk_pbft_replica *r, sk_ns took)
{
    sk_ns allowed = time_allowed(r), most = allowed + delay_max(r) / 4;
    sk_ns sum = r->outbox.delay + (took < most ? took : most);
    r->outbox.delay = sum > allowed ? sum - allowed : 0;
}

static void make_own(sk_pbft_replica *r, sk_slice requests)
{
    sk_pbft_bundle bundle = {.origin = r->self,
                             .number = r->ordered.numbers[r->self] + 1,
                             .life = r->life,
                             .checkpoint = r->outbox.checkpoint,
                             .complains = r->outbox.delay >= delay_max(r),
                             .requests = requests};
    sk_pbft_bundle_write(open_slot(r, r->self, bundle.number), &bundle);
    r->outbox.checkpoint = 0;
    r->outbox.is_signed = r->outbox.sent = false;
    r->outbox.reads_sealed = r->outbox.reads.count;
}

static sk_ns seal_at(const sk_pbft_replica *r)
{
    const sk_pbft_outbox *outbox = &r->outbox;
    bool wanted = outbox->count || outbox->reads.count || outbox->checkpoint || r->recovering;
    if (!wanted || r->members[r->self].slot.bytes.size) return SK_NEVER;
    return outbox->count < outbox->expected && !is_outbox_full(r) ? outbox->linger_until : 0;
}

static void seal(sk_pbft_replica *r)
{
    sk_pbft_outbox *outbox = &r->outbox;
    sk_reader reader = sk_reader_make(sk_buffer_slice(&outbox->requests));
    size_t size = 0;
    SK_ASSERT(outbox->count <= SK_BUNDLE_COUNT_MAX);
    for (outbox->sealed = 0; outbox->count; outbox->sealed++, outbox->count--) {
        sk_read_sized(&reader);
        size_t end = outbox->requests.size - sk_reader_left(&reader);
        if (outbox->sealed && end > bundle_size_max(r)) break;
        size = end;
    }
    make_own(r, sk_buffer_part(&outbox->requests, 0, size));
    if (outbox->count) sk_buffer_consume(&outbox->requests, size);
    else sk_buffer_reset(&outbox->requests, BYTES_KEPT);
}

static void renumber(sk_pbft_replica *r)
{
    sk_buffer old = r->members[r->self].slot.bytes;
    sk_reader reader = sk_reader_make(sk_buffer_slice(&old));
    sk_pbft_bundle bundle;
    bool good = sk_pbft_bundle_read(&reader, &bundle);
    SK_ASSERT(good);
    r->members[r->self].slot.bytes = (sk_buffer){0};
    make_own(r, bundle.requests);
    sk_buffer_deinit(&old);
}

static void answer_reads(sk_pbft_replica *r)
{
    for (; r->outbox.reads_sealed; r->outbox.reads_sealed--) {
        sk_effect *effect = sk_effects_add(r->out, SK_EFFECT_QUERY);
        effect->query.request = *(uint64_t *)sk_ring_at(&r->outbox.reads, 0);
        effect->query.position = sk_pbft_committed(r);
        sk_ring_pop_front(&r->outbox.reads, 1);
    }
}

void sk_pbft_bundles_settle(sk_pbft_replica *r, unsigned origin)
{
    sk_pbft_slot *slot = &r->members[origin].slot;
    sk_ns took = r->now - slot->since;
    slot->since = r->now;
    if (!slot->bytes.size || slot->number > r->ordered.numbers[origin]) return;
    if (origin == r->self && r->ordered.lives[origin] != r->life) {
        renumber(r);
        return;
    }
    sk_buffer_reset(&slot->bytes, BYTES_KEPT);
    if (origin != r->self) return;
    answer_reads(r);
    note_delay(r, took);
    r->outbox.expected = r->outbox.sealed < LINGER_COUNT_MIN ? 0 : r->outbox.count + r->outbox.sealed;
    sk_ns linger = took / 2 < sk_pbft_slack(r) ? took / 2 : sk_pbft_slack(r);
    r->outbox.linger_until = r->now + (linger > linger_min ? linger : linger_min);
}

// ---- Timers ----

static sk_ns late_at(const sk_pbft_replica *r, unsigned origin)
{
    const sk_pbft_slot *slot = &r->members[origin].slot;
    if (!sk_pbft_is_due(r, origin) || slot->late) return SK_NEVER;
    return r->members[sk_pbft_primary_of(r, r->view)].linked ? slot->since + sk_pbft_timeout(r) / 2 : 0;
}

// Each view would queue further copies on a slow link. If the first was lost, STATUS has it sent again.
static void give_once(sk_pbft_replica *r, unsigned origin, unsigned to)
{
    sk_pbft_send_bundle(r, origin, to & ~r->members[origin].slot.given);
}

void sk_pbft_bundles_tick(sk_pbft_replica *r)
{
    unsigned primary = 1u << sk_pbft_primary_of(r, r->view);
    if (seal_at(r) <= r->now) seal(r);
    if (sk_pbft_is_due(r, r->self) && !r->outbox.sent) give_once(r, r->self, primary);
    r->outbox.sent = true;
    for (unsigned i = 0; i < r->trust->count; i++) {
        if (late_at(r, i) > r->now) continue;
        r->members[i].slot.late = true;
        give_once(r, i, i == r->self ? SK_PBFT_ALL : primary);
    }
}

sk_ns sk_pbft_bundles_deadline(const sk_pbft_replica *r)
{
    if (sk_pbft_is_due(r, r->self) && !r->outbox.sent) return 0;
    sk_ns at = seal_at(r);
    for (unsigned i = 0; i < r->trust->count; i++) {
        sk_ns late = late_at(r, i);
        if (late < at) at = late;
    }
    return at;
}
