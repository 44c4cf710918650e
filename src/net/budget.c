#include "net/budget.h"

#include "base/assert.h"
#include "base/hash.h"

// A share that was not used is saved for this long, so that a few handshakes do not wait at all.
#define SAVED_MAX (40 * SK_MS)

void sk_budget_init(sk_budget *budget, const sk_budget_limits *limits, uint64_t seed)
{
    SK_ASSERT(limits->connections > 0 && limits->handshake_percent > 0);
    *budget = (sk_budget){.limits = *limits, .seed = seed};
    sk_list_init(&budget->link);
    for (size_t i = 0; i < SK_BUDGET_SOURCES; i++) {
        sk_list_init(&budget->sources[i].entries);
        sk_list_init(&budget->sources[i].waiting);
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

sk_budget_entry *sk_budget_victim(sk_budget *budget)
{
    if (budget->count < budget->limits.connections) return NULL;
    const sk_budget_source *fullest = budget->sources;
    for (size_t i = 1; i < SK_BUDGET_SOURCES; i++) {
        if (budget->sources[i].count > fullest->count) fullest = &budget->sources[i];
    }
    return SK_CONTAINER(fullest->entries.next, sk_budget_entry, link);
}

void sk_budget_add(sk_budget *budget, sk_budget_entry *entry, const sk_socket_address *from, sk_ns now)
{
    SK_ASSERT(budget->count < budget->limits.connections);
    *entry = (sk_budget_entry){.budget = budget,
                               .source = sk_budget_source_of(budget, from),
                               .until = now + budget->limits.first_byte,
                               .timeout = SK_CLOSE_first_byte_timeout};
    sk_list_init(&entry->waiting);
    sk_list_push_back(&entry->source->entries, &entry->link);
    entry->source->count++;
    budget->count++;
}

static void stop_waiting(sk_budget_entry *entry)
{
    if (!sk_list_empty(&entry->waiting)) entry->budget->waiting_count--;
    sk_list_remove(&entry->waiting);
}

void sk_budget_remove(sk_budget_entry *entry)
{
    stop_waiting(entry);
    sk_list_remove(&entry->link);
    entry->source->count--;
    entry->budget->count--;
}

void sk_budget_advance(sk_budget_entry *entry, enum sk_close_reason timeout, sk_ns now)
{
    SK_ASSERT(timeout == SK_CLOSE_handshake_timeout || timeout == SK_CLOSE_login_timeout);
    if (timeout <= entry->timeout) return;
    const sk_budget_limits *limits = &entry->budget->limits;
    entry->timeout = timeout;
    entry->until = now + (timeout == SK_CLOSE_login_timeout ? limits->login : limits->handshake);
}

// ---- Handshakes ----

void sk_budget_wait(sk_budget_entry *entry)
{
    SK_ASSERT(sk_list_empty(&entry->waiting));
    // Finishing a handshake comes before starting another: one in progress holds the most memory.
    if (entry->received) sk_list_push_front(&entry->source->waiting, &entry->waiting);
    else sk_list_push_back(&entry->source->waiting, &entry->waiting);
    entry->budget->waiting_count++;
}

sk_budget_entry *sk_budget_next(sk_budget *budget, sk_ns now)
{
    if (!budget->waiting_count || now < budget->resume_at) return NULL;
    const sk_budget_source *source;
    do source = &budget->sources[budget->next_source++ % SK_BUDGET_SOURCES];
    while (sk_list_empty(&source->waiting));
    sk_budget_entry *entry = SK_CONTAINER(source->waiting.next, sk_budget_entry, waiting);
    stop_waiting(entry);
    return entry;
}

void sk_budget_charge(sk_budget *budget, sk_ns cost, sk_ns now)
{
    if (budget->resume_at + SAVED_MAX < now) budget->resume_at = now - SAVED_MAX;
    budget->resume_at += cost * 100 / budget->limits.handshake_percent;
}
