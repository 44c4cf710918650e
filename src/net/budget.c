#include "net/budget.h"

#include "base/assert.h"
#include "base/hash.h"

// A share that was not used is saved for this long, so that a few handshakes do not wait at all.
#define SAVED_MAX (40 * SK_MS)

// A source gets another place while it has fewer than this many for each that is free: one alone gets four fifths.
enum { PLACES_PER_FREE = 4 };

// A connection that has kept this node waiting for so long is no longer nearly done. Ports with a queue are those of
// devices, which are slow.
static const sk_ns program_stalled = SK_S, device_stalled = 15 * SK_S;
// Once the oldest has waited for so long, the newest goes first. Under overload the oldest is always about to give up,
// so serving in order would begin many handshakes and finish none.
static const sk_ns in_order_max = 2 * SK_S;

void sk_budget_init(sk_budget *budget, const sk_budget_limits *limits, uint64_t seed)
{
    SK_ASSERT(limits->connections > 0 && limits->handshake_percent > 0);
    *budget = (sk_budget){.limits = *limits, .seed = seed};
    sk_list_init(&budget->link);
    for (size_t i = 0; i < SK_BUDGET_SOURCES; i++) {
        sk_list_init(&budget->sources[i].entries);
        sk_list_init(&budget->sources[i].waiting);
        sk_list_init(&budget->sources[i].going_on);
    }
}

const char *sk_budget_count(sk_budget *budget, enum sk_close_reason reason)
{
#define X(name, text) text,
    static const char *const texts[] = {SK_CLOSE_REASONS(X)};
#undef X
    budget->closed[reason]++;
    return texts[reason];
}

// ---- Connections ----

// Addresses that differ only in their last six bits never share a group.
sk_budget_source *sk_budget_source_of(sk_budget *budget, const sk_socket_address *from)
{
    uint8_t host[16];
    sk_address_host(from, host);
    uint8_t last = host[15];
    host[15] /= SK_BUDGET_SOURCES;
    return &budget->sources[(sk_siphash((sk_hash_key){budget->seed, ~budget->seed}, host, sizeof host) + last) %
                            SK_BUDGET_SOURCES];
}

static void join(sk_budget_entry *entry, const sk_socket_address *from)
{
    entry->source = sk_budget_source_of(entry->budget, from);
    sk_list_push_back(&entry->source->entries, &entry->link);
    entry->source->count++;
    entry->source->placed += entry->placed;
}

static void leave(sk_budget_entry *entry)
{
    sk_list_remove(&entry->link);
    entry->source->count--;
    entry->source->placed -= entry->placed;
}

void sk_budget_add(sk_budget *budget, sk_budget_entry *entry, const sk_socket_address *from, sk_ns now)
{
    SK_ASSERT(budget->count < budget->limits.connections + budget->limits.queue);
    *entry = (sk_budget_entry){.budget = budget,
                               .since = now,
                               .until = now + budget->limits.first_byte,
                               .timeout = SK_CLOSE_first_byte_timeout,
                               .placed = !budget->limits.queue};
    sk_list_init(&entry->waiting);
    join(entry, from);
    budget->count++;
    budget->placed += entry->placed;
}

static void stop_waiting(sk_budget_entry *entry)
{
    if (!sk_list_empty(&entry->waiting)) entry->budget->waiting_count--;
    sk_list_remove(&entry->waiting);
}

void sk_budget_remove(sk_budget_entry *entry)
{
    stop_waiting(entry);
    leave(entry);
    entry->budget->count--;
    entry->budget->placed -= entry->placed;
}

void sk_budget_move(sk_budget_entry *entry, const sk_socket_address *from)
{
    SK_ASSERT(sk_list_empty(&entry->waiting));
    leave(entry);
    join(entry, from);
}

// ---- Deadlines ----

static void begin_stage(sk_budget_entry *entry, sk_ns now)
{
    const sk_budget_limits *limits = &entry->budget->limits;
    sk_ns usual = entry->timeout == SK_CLOSE_login_timeout       ? limits->login
                  : entry->timeout == SK_CLOSE_handshake_timeout ? limits->handshake
                                                                 : limits->first_byte;
    entry->since = now;
    entry->until = now + (entry->patience ? entry->patience : usual);
}

void sk_budget_set_patience(sk_budget_entry *entry, sk_ns patience)
{
    entry->patience = patience;
    begin_stage(entry, entry->since);
}

void sk_budget_advance(sk_budget_entry *entry, enum sk_close_reason timeout, sk_ns now)
{
    SK_ASSERT(timeout == SK_CLOSE_handshake_timeout || timeout == SK_CLOSE_login_timeout);
    if (timeout <= entry->timeout) return;
    entry->timeout = timeout;
    begin_stage(entry, now);
}

// ---- Places ----

static bool has_place(const sk_budget *budget, const sk_budget_source *source)
{
    return !budget->limits.queue || source->placed < PLACES_PER_FREE * (budget->limits.connections - budget->placed);
}

bool sk_budget_place(sk_budget_entry *entry, sk_ns now)
{
    if (!entry->placed) {
        if (!has_place(entry->budget, entry->source)) return false;
        entry->placed = true;
        entry->source->placed++;
        entry->budget->placed++;
    }
    if (!entry->received) begin_stage(entry, now); // the time that it has waited for us does not count
    return true;
}

static bool has_stalled(const sk_budget_entry *entry, sk_ns now)
{
    sk_ns stalled = entry->budget->limits.queue ? device_stalled : program_stalled;
    return entry->placed && !entry->served && sk_list_empty(&entry->waiting) && now >= entry->since + stalled;
}

bool sk_budget_is_crowded(const sk_budget *budget)
{
    for (const sk_budget_source *source = budget->sources; source < budget->sources + SK_BUDGET_SOURCES; source++) {
        if (!sk_list_empty(&source->waiting) && !has_place(budget, source)) return true;
    }
    return false;
}

bool sk_budget_is_in_the_way(const sk_budget_entry *entry, sk_ns now)
{
    return has_stalled(entry, now) && !has_place(entry->budget, entry->source);
}

sk_budget_entry *sk_budget_spare(sk_budget *budget)
{
    const sk_budget_source *fullest = budget->sources;
    for (const sk_budget_source *source = fullest; source < budget->sources + SK_BUDGET_SOURCES; source++) {
        if (source->count - source->placed > fullest->count - fullest->placed) fullest = source;
    }
    for (sk_list *at = fullest->entries.next; at != &fullest->entries; at = at->next) {
        sk_budget_entry *entry = SK_CONTAINER(at, sk_budget_entry, link);
        if (!entry->placed) return entry;
    }
    return NULL;
}

sk_budget_entry *sk_budget_victim(sk_budget *budget, sk_ns now)
{
    if (budget->count < budget->limits.connections + budget->limits.queue) return NULL;
    if (budget->limits.queue) return sk_budget_spare(budget);
    const sk_budget_source *fullest = budget->sources;
    for (size_t i = 1; i < SK_BUDGET_SOURCES; i++) {
        if (budget->sources[i].count > fullest->count) fullest = &budget->sources[i];
    }
    for (sk_list *at = fullest->entries.next; at != &fullest->entries; at = at->next) {
        sk_budget_entry *entry = SK_CONTAINER(at, sk_budget_entry, link);
        if (!entry->received || has_stalled(entry, now)) return entry;
    }
    return SK_CONTAINER(fullest->entries.next, sk_budget_entry, link);
}

// ---- Handshakes ----

void sk_budget_wait(sk_budget_entry *entry)
{
    SK_ASSERT(sk_list_empty(&entry->waiting));
    sk_list_push_back(entry->received ? &entry->source->going_on : &entry->source->waiting, &entry->waiting);
    entry->budget->waiting_count++;
}

// Finishing a handshake comes before starting another.
static sk_budget_entry *first_of(const sk_budget_source *source, sk_ns now)
{
    if (!sk_list_empty(&source->going_on)) return SK_CONTAINER(source->going_on.next, sk_budget_entry, waiting);
    if (sk_list_empty(&source->waiting)) return NULL;
    sk_budget_entry *oldest = SK_CONTAINER(source->waiting.next, sk_budget_entry, waiting);
    return now < oldest->since + in_order_max ? oldest
                                              : SK_CONTAINER(source->waiting.previous, sk_budget_entry, waiting);
}

sk_budget_entry *sk_budget_next(sk_budget *budget, sk_ns now)
{
    if (!budget->waiting_count || now < budget->resume_at) return NULL;
    for (size_t i = 0; i < SK_BUDGET_SOURCES; i++) {
        sk_budget_entry *entry = first_of(&budget->sources[budget->next_source++ % SK_BUDGET_SOURCES], now);
        if (!entry || !sk_budget_place(entry, now)) continue;
        stop_waiting(entry);
        return entry;
    }
    return NULL;
}

bool sk_budget_is_due(const sk_budget *budget, sk_ns now)
{
    if (now < budget->resume_at) return false;
    for (const sk_budget_source *source = budget->sources; source < budget->sources + SK_BUDGET_SOURCES; source++) {
        const sk_budget_entry *entry = first_of(source, now);
        if (entry && (entry->placed || has_place(budget, source))) return true;
    }
    return false;
}

void sk_budget_charge(sk_budget *budget, sk_ns cost, sk_ns now)
{
    if (budget->resume_at + SAVED_MAX < now) budget->resume_at = now - SAVED_MAX;
    budget->resume_at += cost * 100 / budget->limits.handshake_percent;
}
