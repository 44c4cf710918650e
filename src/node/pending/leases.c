#include "node/pending/leases.h"

#include "base/level.h"
#include "node/catalogue/catalogue_machine.h"
#include "node/catalogue/services.h"
#include "node/space/lease_orders.h"
#include "redis/keyspace/lock.h"
#include "redis/table.h"
#include "resp/number.h"

static const sk_ns lapse_again = 1 * SK_S; // an order may be refused

typedef struct known_lease {
    uint64_t token;
    sk_ns until;
    uint64_t lapse_ms; // the latest time by which we have ordered its end; 0: we have not
} known_lease;

void sk_leases_init(sk_leases *leases, sk_space *space)
{
    *leases = (sk_leases){.space = space, .look_at = SK_NEVER};
}

void sk_leases_deinit(sk_leases *leases)
{
    sk_buffer_deinit(&leases->list);
    sk_buffer_deinit(&leases->orders);
}

// ---- Which requests ----

// A leader that can lose entries, or that the others do not believe, cannot speak for them.
static bool may_have_leases(const sk_space *space)
{
    const sk_protocol *protocol = space->protocol;
    return space->env->level >= SK_LEVEL_6 && space->id != SK_SPACE_SYSTEM && sk_protocol_trusts_leader(protocol) &&
           !protocol->failover_may_lose && !protocol->mining && sk_keyspace_of(space->machine);
}

static bool is_lease_command(const sk_command *command)
{
    return command && (command->run == sk_run_renew || command->run == sk_run_holders);
}

static bool is_lock_of_service(const sk_spaces *spaces, sk_slice key)
{
    if (sk_text_begins(key, sk_slice_text("service:"))) return true;
    const sk_keyspace *system = sk_catalogue_machine_keyspace(spaces->list[SK_SPACE_SYSTEM]->machine);
    sk_registered_service service;
    for (size_t i = 0; sk_services_at(system, i, &service); i++) {
        if (sk_slice_equal(service.lock, key)) return true;
    }
    return false;
}

bool sk_leases_concern(const sk_space *space, const sk_request *request)
{
    return is_lease_command(request->command) && may_have_leases(space) &&
           is_lock_of_service(space->all, request->argv[1]);
}

bool sk_leases_is_command(sk_slice command)
{
    sk_request_read read;
    bool is_one = sk_request_read_begin(&read, command) && is_lease_command(read.request.command);
    sk_request_read_end(&read);
    return is_one;
}

// ---- What the leader knows ----

static known_lease *lease_at(const sk_leases *leases, size_t index)
{
    return index < leases->list.size / sizeof(known_lease) ? (known_lease *)(void *)leases->list.data + index : NULL;
}

static known_lease *find(const sk_leases *leases, uint64_t token)
{
    known_lease *one;
    for (size_t i = 0; (one = lease_at(leases, i)) && one->token != token;) i++;
    return one;
}

// Afterwards every standing lease is in the list. False: this node does not speak for them now.
static bool catch_up(sk_leases *leases)
{
    const sk_space *space = leases->space;
    bool leads = sk_space_leads(space) && space->applied_epoch == space->status.epoch && !space->diverged;
    uint64_t epoch = leads && may_have_leases(space) ? space->status.epoch : 0;
    if (epoch != leases->epoch) {
        sk_leases_deinit(leases);
        sk_leases_init(leases, leases->space);
        leases->epoch = epoch;
    }
    if (!epoch || leases->applied == space->applied) return epoch != 0;
    leases->applied = space->applied;
    const sk_keyspace *keyspace = sk_keyspace_of(space->machine);
    if (leases->version == sk_standing_version(&keyspace->metadata)) return true;
    leases->version = sk_standing_version(&keyspace->metadata);
    sk_standing_lease row;
    for (size_t i = 0; sk_standing_at(&keyspace->metadata, i, &row); i++) {
        if (find(leases, row.token)) continue;
        known_lease found = {.token = row.token, .until = space->env->now + (row.ttl_ms + 1) * SK_MS};
        sk_buffer_append(&leases->list, &found, sizeof found);
        leases->look_at = sk_earlier(leases->look_at, found.until);
    }
    return true;
}

static void order(sk_leases *leases, const sk_lease_order *what)
{
    sk_buffer bytes = {0};
    sk_lease_order_write(&bytes, leases->epoch, what);
    sk_write_sized(&leases->orders, sk_buffer_slice(&bytes));
    sk_buffer_deinit(&bytes);
}

// An order to end the lease does nothing once an entry has promised more time.
static bool is_lapsing(const known_lease *lease, const sk_standing_lease *row)
{
    return lease->lapse_ms >= row->logged_ms;
}

// ---- Answers ----

static enum sk_lease_answer renew(sk_leases *leases, sk_keyspace *keyspace, const sk_request *request, sk_lock *lock,
                                  sk_reply *reply)
{
    sk_slice name = request->argv[1];
    int64_t token, ttl_ms;
    if (!sk_number_parse(request->argv[2], &token) || !sk_number_parse(request->argv[3], &ttl_ms) || ttl_ms < 1 ||
        ttl_ms > SK_STANDING_TTL_MS_MAX)
        return SK_LEASE_ORDINARY;
    const sk_lock_holder *holder = sk_lock_holder_of(lock, token);
    uint64_t now_ms = sk_space_clock_now(&leases->space->clock);
    if (!holder || holder->deadline <= now_ms) return SK_LEASE_ORDINARY;
    sk_standing_lease row;
    known_lease *lease =
        sk_standing_of(&keyspace->metadata, name, holder->token, &row) ? find(leases, row.token) : NULL;
    if (lease && is_lapsing(lease, &row)) return SK_LEASE_ORDINARY;
    // The field is prolonged well before it would cut a grant short.
    bool stands = lease && (uint64_t)ttl_ms <= row.ttl_ms && holder->deadline > now_ms + SK_STANDING_TTL_MS_MAX + 1;
    if (!stands) {
        order(leases, &(sk_lease_order){.lock = name, .token = holder->token, .ttl_ms = (uint64_t)ttl_ms});
        return SK_LEASE_ORDINARY;
    }
    sk_ns until = leases->space->env->now + ((uint64_t)ttl_ms + 1) * SK_MS;
    if (until > lease->until) lease->until = until;
    sk_reply_integer(reply, 1);
    return SK_LEASE_REPLIED;
}

static uint64_t left_ms(const void *owner, const sk_standing_lease *row)
{
    const sk_leases *leases = owner;
    const known_lease *lease = find(leases, row->token);
    sk_ns now = leases->space->env->now + SK_MS;
    return lease && !is_lapsing(lease, row) && lease->until > now ? (lease->until - now) / SK_MS : 0;
}

enum sk_lease_answer sk_leases_answer(sk_leases *leases, const sk_request *request, sk_reply *reply)
{
    if (!is_lease_command(request->command) || !may_have_leases(leases->space)) return SK_LEASE_ORDINARY;
    if (!catch_up(leases)) return SK_LEASE_NOT_LEADER;
    sk_keyspace *keyspace = SK_CONTAINER(leases->space->machine, sk_keyspace, machine);
    sk_slice name = request->argv[1];
    sk_lock lock;
    if (sk_keyspace_is_locked(keyspace, name) || !sk_lock_find(keyspace, name, &lock)) return SK_LEASE_ORDINARY;
    if (request->command->run == sk_run_renew) return renew(leases, keyspace, request, &lock, reply);
    sk_lock_reply_holders(keyspace, name, &lock, sk_space_clock_now(&leases->space->clock), left_ms, leases, reply);
    return SK_LEASE_REPLIED;
}

// ---- Leases that run out ----

// Returns false if the lease no longer stands.
static bool look_at(sk_leases *leases, known_lease *lease)
{
    const sk_space *space = leases->space;
    sk_standing_lease row;
    if (lease->until > space->env->now) return true;
    if (!sk_standing_find(&sk_keyspace_of(space->machine)->metadata, lease->token, &row)) return false;
    uint64_t now_ms = sk_space_clock_now(&space->clock);
    if (row.logged_ms > now_ms) {
        lease->until = space->env->now + (row.logged_ms - now_ms) * SK_MS;
        return true;
    }
    lease->lapse_ms = now_ms;
    lease->until = space->env->now + lapse_again;
    order(leases, &(sk_lease_order){.token = lease->token, .lapse_ms = now_ms});
    return true;
}

void sk_leases_turn(sk_leases *leases)
{
    if (!catch_up(leases) || leases->look_at > leases->space->env->now) return;
    leases->look_at = SK_NEVER;
    size_t kept = 0;
    known_lease *one;
    for (size_t i = 0; (one = lease_at(leases, i)); i++) {
        if (!look_at(leases, one)) continue;
        leases->look_at = sk_earlier(leases->look_at, one->until);
        *lease_at(leases, kept++) = *one;
    }
    leases->list.size = kept * sizeof *one;
}

// An entry may have been applied after the turn's look.
sk_ns sk_leases_deadline(const sk_leases *leases)
{
    const sk_space *space = leases->space;
    if (leases->orders.size) return 0;
    bool is_behind = leases->epoch && leases->applied != space->applied &&
                     leases->version != sk_standing_version(&sk_keyspace_of(space->machine)->metadata);
    return is_behind ? 0 : leases->look_at;
}
