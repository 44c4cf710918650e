// Fetches the batches of a certificate. They come newest first, so each is proven by the hash in the one before and
// anybody may supply them. The log changes only when the chain is complete.
#include "protocol/pbft/replica.h"

// ---- Serving ----

// A small ASK can cause a large answer, so each member gets about 30 MB/s (B09).
static const sk_ns time_per_byte = 32, burst = 10 * SK_MS;

static void answer_ask(sk_pbft_replica *r, unsigned to)
{
    sk_pbft_member *member = &r->members[to];
    if (!(r->asking >> to & 1) || r->now < member->answer_at) return;
    r->asking &= ~(1u << to);
    sk_pbft_message answer = {.kind = SK_PBFT_BATCHES};
    answer.point = member->asked;
    if (member->asked_above >= r->log.base.position && sk_pbft_log_holds(&r->log, &member->asked)) {
        uint64_t position = member->asked.position;
        for (; position > member->asked_above && r->scratch.size < r->limits.message_bytes_max; position--)
            sk_write_sized(&r->scratch, sk_pbft_log_at(&r->log, position)->bytes);
    }
    if (r->scratch.size) answer.bytes = sk_pbft_take_scratch(r);
    if (member->answer_at + burst < r->now) member->answer_at = r->now - burst;
    member->answer_at += answer.bytes.size * time_per_byte;
    sk_pbft_send(r, 1u << to, &answer, 0);
}

void sk_pbft_on_ask(sk_pbft_replica *r, unsigned from, const sk_pbft_message *message)
{
    r->members[from].asked = message->point;
    r->members[from].asked_above = message->committed;
    r->asking |= 1u << from;
    answer_ask(r, from);
}

// ---- What to fetch ----

static bool is_base(const sk_pbft_replica *r, const sk_pbft_certificate *certificate)
{
    return sk_pbft_may_build(r) && sk_pbft_same(&certificate->point, &r->base.point);
}

static bool is_wanted(const sk_pbft_replica *r, const sk_pbft_certificate *certificate)
{
    const sk_pbft_point *point = &certificate->point;
    if (point->position <= sk_pbft_committed(r) || sk_pbft_log_holds(&r->log, point)) return false;
    return certificate->commits || sk_pbft_may_lock(r, point) || is_base(r, certificate);
}

// Committed batches come first. Others take turns, since perhaps only a liar has them.
static const sk_pbft_certificate *choose(const sk_pbft_replica *r)
{
    if (is_wanted(r, &r->decided)) return &r->decided;
    if (is_wanted(r, &r->base) && is_base(r, &r->base)) return &r->base;
    unsigned count = r->trust->count;
    for (unsigned i = 0, at = r->fetch.turn % (count + 1); i <= count; i++, at = at == count ? 0 : at + 1) {
        const sk_pbft_certificate *one = at == count ? &r->prepared : at == r->self ? &r->lock : &r->members[at].shown;
        if (is_wanted(r, one)) return one;
    }
    return NULL;
}

// ---- Fetching ----

void sk_pbft_fetch_end(sk_pbft_replica *r)
{
    sk_ring *entries = &r->fetch.entries;
    for (size_t i = 0; i < entries->count; i++) sk_pbft_entry_deinit(sk_ring_at(entries, i));
    sk_ring_deinit(entries);
    sk_ring_init(entries, sizeof(sk_pbft_entry));
    r->fetch.active = false;
    r->fetch.at = 0;
}

// A restart can lose the certificate for what a snapshot holds. Then only the others' word shows that we are behind.
static bool is_behind(const sk_pbft_replica *r)
{
    unsigned ahead = 0;
    for (unsigned i = 0; i < r->trust->count; i++)
        ahead += i != r->self && r->members[i].committed > sk_pbft_committed(r);
    return r->fetch.target.commits || ahead > sk_trust_faults(r->trust);
}

static void give_up(sk_pbft_replica *r)
{
    if (is_behind(r) && !r->transfer.needed) r->transfer = (sk_pbft_transfer){.needed = true};
    sk_pbft_fetch_end(r);
    r->fetch.turn++;
    r->fetch.at = r->now + r->timing.heartbeat_active / (r->transfer.needed ? 1 : 4);
}

static void next_source(sk_pbft_replica *r)
{
    r->fetch.source = (r->fetch.source + 1) % r->trust->count;
    r->fetch.failures++;
}

static void ask(sk_pbft_replica *r)
{
    sk_pbft_fetch *fetch = &r->fetch;
    unsigned count = r->trust->count;
    while (fetch->failures < count && (fetch->source == r->self || !r->members[fetch->source].linked)) next_source(r);
    if (fetch->failures >= count || fetch->next.position <= sk_pbft_committed(r)) {
        give_up(r);
        return;
    }
    sk_pbft_message message = {.kind = SK_PBFT_ASK, .committed = sk_pbft_committed(r)};
    message.point = fetch->next;
    sk_pbft_send(r, 1u << fetch->source, &message, 0);
    fetch->at = r->now + (r->timing.heartbeat_active << fetch->doublings);
}

// False: the fetched chain does not reach the log yet. The log may have grown meanwhile.
static bool splice(sk_pbft_replica *r)
{
    sk_pbft_fetch *fetch = &r->fetch;
    size_t count = 0;
    for (bool joins = false; !joins;) {
        if (count == fetch->entries.count) return false;
        sk_pbft_point parent = sk_pbft_entry_parent(sk_ring_at(&fetch->entries, count++));
        joins = parent.position >= sk_pbft_committed(r) && sk_pbft_log_holds(&r->log, &parent);
    }
    bool base = is_base(r, &fetch->target);
    while (count) sk_pbft_append(r, sk_ring_at(&fetch->entries, --count));
    if (base) sk_pbft_lock_base(r);
    sk_pbft_adopt(r, &fetch->target);
    sk_pbft_save(r);
    sk_pbft_fetch_end(r);
    fetch->doublings = 0;
    return true;
}

static bool take_batch(sk_pbft_fetch *fetch, sk_slice bytes)
{
    sk_pbft_entry entry;
    if (!sk_pbft_entry_init(&entry, bytes)) return false;
    if (entry.point.position != fetch->next.position || !sk_digest_equal(&entry.point.history, &fetch->next.history)) {
        sk_pbft_entry_deinit(&entry);
        return false;
    }
    fetch->next = sk_pbft_entry_parent(&entry);
    *(sk_pbft_entry *)sk_ring_push(&fetch->entries) = entry;
    return true;
}

void sk_pbft_on_batches(sk_pbft_replica *r, unsigned from, const sk_pbft_message *message)
{
    sk_pbft_fetch *fetch = &r->fetch;
    if (!fetch->active || !is_wanted(r, &fetch->target) || !sk_pbft_same(&message->point, &fetch->next)) return;
    // Else a liar could keep overtaking the source's answers with single batches.
    if (from != fetch->source) return;
    sk_reader reader = sk_reader_make(message->bytes);
    size_t taken = 0;
    while (fetch->next.position > sk_pbft_committed(r) && take_batch(fetch, sk_read_sized(&reader)))
        taken = message->bytes.size - sk_reader_left(&reader);
    if (splice(r)) return;
    if (taken < r->limits.message_bytes_max) next_source(r);
    if (taken) fetch->failures = 0;
    ask(r);
}

static bool is_outdated(const sk_pbft_replica *r)
{
    return !is_wanted(r, &r->fetch.target) || (!r->fetch.target.commits && is_wanted(r, &r->decided));
}

void sk_pbft_fetch_tick(sk_pbft_replica *r)
{
    sk_pbft_fetch *fetch = &r->fetch;
    for (unsigned i = 0; r->asking >> i; i++) answer_ask(r, i);
    if (fetch->active && is_outdated(r)) sk_pbft_fetch_end(r);
    if (r->now < fetch->at) return;
    if (fetch->active) {
        if (fetch->doublings < SK_PBFT_DOUBLINGS_MAX + 2) fetch->doublings++;
        next_source(r);
    } else {
        const sk_pbft_certificate *target = choose(r);
        if (!target) return;
        fetch->active = true;
        fetch->target = *target;
        fetch->next = target->point;
        fetch->failures = 0;
    }
    ask(r);
}

sk_ns sk_pbft_fetch_deadline(const sk_pbft_replica *r)
{
    if (r->fetch.active && is_outdated(r)) return 0;
    sk_ns at = r->fetch.active || choose(r) ? r->fetch.at : SK_NEVER;
    for (unsigned i = 0; r->asking >> i; i++) {
        if ((r->asking >> i & 1) && r->members[i].answer_at < at) at = r->members[i].answer_at;
    }
    return at;
}
