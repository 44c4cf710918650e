#include "sim/history/private.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include "base/alloc.h"
#include "base/assert.h"
#include "base/hash.h"

size_t sim_history_add(sim_history *history, sim_operation operation)
{
    if (history->count == history->capacity) {
        history->capacity = history->capacity ? history->capacity * 2 : 1024;
        history->list = sk_realloc(history->list, history->capacity * sizeof *history->list);
    }
    history->list[history->count] = operation;
    return history->count++;
}

void sim_history_deinit(sim_history *history)
{
    sk_free(history->list);
    sk_buffer_deinit(&history->lists);
    *history = (sim_history){0};
}

void sim_history_token(char out[SIM_TOKEN_SIZE + 1], uint64_t value)
{
    snprintf(out, SIM_TOKEN_SIZE + 1, "<%010" PRIx64 ">", value & 0xffffffffffu);
}

// ---- Registers ----

// All operations that wrote or saw one value.
typedef struct cluster {
    uint64_t value;
    sk_ns begin;              // of its write
    sk_ns end_min, start_max; // over all its operations
    bool read;                // somebody saw it
    enum sim_outcome written;
    uint64_t follows; // CAS: the value it must have found; UINT64_MAX otherwise
} cluster;

typedef struct clusters {
    cluster *list;
    size_t count;
} clusters;

static cluster *cluster_find(const clusters *all, uint64_t value)
{
    size_t low = 0, high = all->count;
    while (low < high) { // operations come in the order of their numbers, and so do values
        size_t middle = low + (high - low) / 2;
        if (all->list[middle].value < value) low = middle + 1;
        else high = middle;
    }
    return low < all->count && all->list[low].value == value ? &all->list[low] : NULL;
}

static void cluster_see(cluster *seen, sk_ns start, sk_ns end)
{
    if (end < seen->end_min) seen->end_min = end;
    if (start > seen->start_max) seen->start_max = start;
}

static clusters collect_writes(const sim_history *history, uint32_t key)
{
    clusters all = {.list = sk_alloc((history->count + 1) * sizeof(cluster))};
    all.list[all.count++] = (cluster){.value = 0, .written = SIM_OUTCOME_OK, .follows = UINT64_MAX};
    for (size_t i = 0; i < history->count; i++) {
        const sim_operation *op = &history->list[i];
        if (op->key != key || (op->kind != SIM_OPERATION_SET && op->kind != SIM_OPERATION_CAS)) continue;
        cluster made = {.value = op->value,
                        .begin = op->start,
                        .start_max = op->start,
                        .end_min = op->end,
                        .written = op->outcome,
                        .follows = op->kind == SIM_OPERATION_CAS ? op->expect : UINT64_MAX};
        if (op->kind == SIM_OPERATION_CAS && op->outcome == SIM_OUTCOME_OK && !op->result)
            made.written = SIM_OUTCOME_FAILED;
        if (made.written == SIM_OUTCOME_PENDING) made.written = SIM_OUTCOME_UNKNOWN;
        all.list[all.count++] = made;
    }
    return all;
}

static bool see(const clusters *all, const sim_operation *op, uint64_t value, char *problem, size_t size)
{
    cluster *seen = cluster_find(all, value);
    if (!seen) {
        snprintf(problem, size, "client %" PRIu32 " read value %" PRIu64 " of r%" PRIu32 ", never written there",
                 op->client, value, op->key);
        return false;
    }
    if (seen->written == SIM_OUTCOME_FAILED) {
        snprintf(problem, size, "client %" PRIu32 " read value %" PRIu64 " of r%" PRIu32 ", whose write was refused",
                 op->client, value, op->key);
        return false;
    }
    if (op->end < seen->begin) {
        snprintf(problem, size, "client %" PRIu32 " read value %" PRIu64 " of r%" PRIu32 " before it was written",
                 op->client, value, op->key);
        return false;
    }
    cluster_see(seen, op->start, op->end);
    seen->read = true;
    return true;
}

static bool see_reads(const sim_history *history, uint32_t key, const clusters *all, char *problem, size_t size)
{
    for (size_t i = 0; i < history->count; i++) {
        const sim_operation *op = &history->list[i];
        if (op->key != key || op->outcome != SIM_OUTCOME_OK) continue;
        if (op->kind == SIM_OPERATION_GET && !see(all, op, op->result, problem, size)) return false;
        if (op->kind == SIM_OPERATION_CAS && op->result && !see(all, op, op->expect, problem, size)) return false;
    }
    return true;
}

// At most one compare-and-set may have replaced a value, and none may be followed by two that were seen.
static bool check_swaps(const clusters *all, uint32_t key, char *problem, size_t size)
{
    uint64_t *taken = sk_alloc_zeroed(all->count * sizeof *taken);
    bool fine = true;
    for (size_t i = 0; fine && i < all->count; i++) {
        const cluster *write = &all->list[i];
        if (write->follows == UINT64_MAX || write->written == SIM_OUTCOME_FAILED) continue;
        if (write->written == SIM_OUTCOME_UNKNOWN && !write->read) continue;
        const cluster *before = cluster_find(all, write->follows);
        SK_ASSERT(before);
        size_t index = (size_t)(before - all->list);
        if (taken[index]) {
            snprintf(problem, size, "values %" PRIu64 " and %" PRIu64 " of r%" PRIu32 " both replaced value %" PRIu64,
                     taken[index], write->value, key, write->follows);
            fine = false;
        }
        taken[index] = write->value;
    }
    sk_free(taken);
    return fine;
}

static int by_end_min(const void *left, const void *right)
{
    const cluster *a = left, *b = right;
    if (a->end_min != b->end_min) return a->end_min < b->end_min ? -1 : 1;
    return a->value < b->value ? -1 : a->value > b->value;
}

// Forward zones [end_min, start_max] must not overlap; a backward zone [start_max, end_min] must not lie
// inside one.
static bool check_zones(clusters *all, uint32_t key, char *problem, size_t size)
{
    size_t kept = 0;
    for (size_t i = 0; i < all->count; i++) {
        const cluster *one = &all->list[i];
        if (one->written == SIM_OUTCOME_FAILED || (one->written == SIM_OUTCOME_UNKNOWN && !one->read)) continue;
        all->list[kept++] = *one;
    }
    all->count = kept;
    qsort(all->list, all->count, sizeof *all->list, by_end_min);
    const cluster *open = NULL; // the forward zone that reaches furthest
    for (size_t i = 0; i < all->count; i++) {
        const cluster *one = &all->list[i];
        bool forward = one->end_min < one->start_max;
        // Sorted by end_min: a forward zone begins there; a backward one ends there.
        if (forward && open && one->end_min < open->start_max) {
            snprintf(problem, size, "r%" PRIu32 " went back in time between values %" PRIu64 " and %" PRIu64, key,
                     open->value, one->value);
            return false;
        }
        if (forward && (!open || one->start_max > open->start_max)) open = one;
        if (!forward && open && one->start_max > open->end_min && one->end_min < open->start_max) {
            snprintf(problem, size,
                     "value %" PRIu64 " of r%" PRIu32 " was overwritten by value %" PRIu64
                     ", which was both before and after it",
                     one->value, key, open->value);
            return false;
        }
    }
    return true;
}

bool sim_history_check_register(const sim_history *history, uint32_t key, char *problem, size_t size)
{
    clusters all = collect_writes(history, key);
    bool fine = see_reads(history, key, &all, problem, size) && check_swaps(&all, key, problem, size) &&
                check_zones(&all, key, problem, size);
    sk_free(all.list);
    return fine;
}

// ---- What has an order of its own: counters and lists ----

static int by_place(const void *left, const void *right)
{
    const sim_history_step *a = left, *b = right;
    if (a->place != b->place) return a->place < b->place ? -1 : 1;
    if (a->read != b->read) return a->read ? 1 : -1;
    return a->start < b->start ? -1 : a->start > b->start;
}

bool sim_history_check_order(sim_history_step *list, size_t count, char kind, uint32_t key, char *problem, size_t size)
{
    qsort(list, count, sizeof *list, by_place);
    sk_ns start_max = 0, start_max_reads = 0;
    for (size_t i = 0; i < count; i++) {
        const sim_history_step *one = &list[i];
        if (!one->read || i == 0 || !list[i - 1].read || list[i - 1].place != one->place) {
            if (start_max_reads > start_max) start_max = start_max_reads;
        }
        if (!one->read && i > 0 && !list[i - 1].read && list[i - 1].place == one->place) {
            snprintf(problem, size, "two writes of %c%" PRIu32 " got place %" PRIu64, kind, key, one->place);
            return false;
        }
        if (one->end < start_max) {
            snprintf(problem, size,
                     "%c%" PRIu32 " went back in time: client %" PRIu32 " %s place %" PRIu64
                     ", and an earlier place began after that ended",
                     kind, key, one->client, one->read ? "read" : "wrote", one->place);
            return false;
        }
        if (!one->read && one->start > start_max) start_max = one->start;
        if (one->read && one->start > start_max_reads) start_max_reads = one->start;
    }
    return true;
}

bool sim_history_check_counter(const sim_history *history, uint32_t key, char *problem, size_t size)
{
    sim_history_step *list = sk_alloc((history->count + 1) * sizeof *list);
    size_t count = 0;
    uint64_t acknowledged = 0, unknown = 0, greatest = 0;
    for (size_t i = 0; i < history->count; i++) {
        const sim_operation *op = &history->list[i];
        if (op->key != key || (op->kind != SIM_OPERATION_INCREMENT && op->kind != SIM_OPERATION_COUNT)) continue;
        bool read = op->kind == SIM_OPERATION_COUNT;
        if (!read && (op->outcome == SIM_OUTCOME_UNKNOWN || op->outcome == SIM_OUTCOME_PENDING)) unknown++;
        if (op->outcome != SIM_OUTCOME_OK) continue;
        acknowledged += !read;
        if (op->result > greatest) greatest = op->result;
        list[count++] = (sim_history_step){
            .place = op->result, .read = read, .start = op->start, .end = op->end, .client = op->client};
    }
    bool fine = sim_history_check_order(list, count, 'c', key, problem, size);
    if (fine && greatest > acknowledged + unknown) {
        snprintf(problem, size, "c%" PRIu32 " reached %" PRIu64 " with %" PRIu64 " increments and %" PRIu64 " unknown",
                 key, greatest, acknowledged, unknown);
        fine = false;
    }
    sk_free(list);
    return fine;
}

bool sim_history_check_prefix(const sim_operation *op, sk_slice longest, char *problem, size_t size)
{
    if (op->result <= longest.size && op->result % SIM_TOKEN_SIZE == 0 &&
        op->hash == sk_hash64(0, longest.data, (size_t)op->result))
        return true;
    snprintf(problem, size,
             "client %" PRIu32 " read %" PRIu64 " bytes of key %" PRIu32 " that later reads do not begin with",
             op->client, op->result, op->key);
    return false;
}

// The place of every token that is there; places[i] belongs to the operation of value i + 1. False: a token
// twice.
static bool find_tokens(const sim_history *history, uint32_t key, sk_slice longest, uint64_t *places, char *problem,
                        size_t size)
{
    for (size_t at = 0; at + SIM_TOKEN_SIZE <= longest.size; at += SIM_TOKEN_SIZE) {
        char text[SIM_TOKEN_SIZE + 1] = {0};
        memcpy(text, longest.data + at, SIM_TOKEN_SIZE);
        uint64_t value = strtoull(text + 1, NULL, 16);
        bool known = value >= 1 && value <= history->count && history->list[value - 1].kind == SIM_OPERATION_APPEND &&
                     history->list[value - 1].key == key;
        if (!known || places[value - 1]) {
            snprintf(problem, size, "token %s of a%" PRIu32 " is there %s", text, key, known ? "twice" : "unasked");
            return false;
        }
        places[value - 1] = at / SIM_TOKEN_SIZE + 1;
    }
    return true;
}

static bool check_append(const sim_operation *op, uint64_t place, char *problem, size_t size)
{
    const char *wrong = NULL;
    if (op->outcome == SIM_OUTCOME_OK && !place) wrong = "was acknowledged and is lost";
    else if (op->outcome == SIM_OUTCOME_OK && op->result != place * SIM_TOKEN_SIZE)
        wrong = "is not where its reply said";
    else if (op->outcome == SIM_OUTCOME_FAILED && place) wrong = "was refused and is there";
    if (!wrong) return true;
    snprintf(problem, size, "token %" PRIx64 " of a%" PRIu32 " (client %" PRIu32 ") %s", op->value, op->key, op->client,
             wrong);
    return false;
}

bool sim_history_check_list(const sim_history *history, uint32_t key, sk_slice longest, char *problem, size_t size)
{
    uint64_t *places = sk_alloc_zeroed((history->count + 1) * sizeof *places);
    sim_history_step *list = sk_alloc((history->count + 1) * sizeof *list);
    size_t count = 0;
    bool fine = find_tokens(history, key, longest, places, problem, size);
    for (size_t i = 0; fine && i < history->count; i++) {
        const sim_operation *op = &history->list[i];
        if (op->key != key || (op->kind != SIM_OPERATION_APPEND && op->kind != SIM_OPERATION_LIST)) continue;
        sim_history_step one = {.start = op->start, .end = op->end, .client = op->client};
        if (op->kind == SIM_OPERATION_LIST) {
            if (op->outcome != SIM_OUTCOME_OK) continue;
            fine = sim_history_check_prefix(op, longest, problem, size);
            one.read = true;
            one.place = op->result / SIM_TOKEN_SIZE;
        } else {
            one.place = places[i];
            fine = check_append(op, places[i], problem, size);
            if (!one.place) continue;
        }
        list[count++] = one;
    }
    if (fine) fine = sim_history_check_order(list, count, 'a', key, problem, size);
    sk_free(list);
    sk_free(places);
    return fine;
}

// ---- Leases ----

static const sim_operation *find_lend(const sim_history *history, uint32_t key)
{
    for (size_t i = 0; i < history->count; i++) {
        const sim_operation *op = &history->list[i];
        if (op->key == key && op->kind == SIM_OPERATION_LEND) return op;
    }
    return NULL;
}

// Tolerances for late expiry, and for clock skew with absolute deadlines. They are wider than docs/programming/spaces.md, since
// simulated messages may take seconds.
static const sk_ns late_max = 8 * SK_S, apart_max = 6 * SK_S;

typedef struct lease {
    const sim_operation *lend;
    sk_ns ends_min, ends_max; // by a fast clock, and by a slow one
} lease;

static lease lease_of(const sim_operation *lend, uint32_t drift_ppm, sk_ns delay)
{
    bool acknowledged = lend->outcome == SIM_OUTCOME_OK;
    sk_ns apart = lend->amount ? apart_max : 0;
    lease made = {
        .lend = lend, .ends_min = lend->start + lend->length / (1000000 + drift_ppm) * 1000000, .ends_max = SK_NEVER};
    made.ends_min = made.ends_min > apart ? made.ends_min - apart : 0;
    if (acknowledged && !(lend->amount && lend->clock_behind))
        made.ends_max = lend->end + lend->length / (1000000 - drift_ppm) * 1000000 + late_max + delay + apart;
    return made;
}

// Returns what is wrong with one read of a lease, or NULL.
static const char *look_at_lease(const lease *one, const sim_operation *op)
{
    bool counts = op->kind == SIM_OPERATION_LEFT, acknowledged = one->lend->outcome == SIM_OUTCOME_OK;
    sk_ns left = counts && op->result ? (op->result - 1) * SK_MS : 0;
    if (!op->result)
        return acknowledged && op->start >= one->lend->end && op->end + SK_MS < one->ends_min
                   ? "was gone before its time"
                   : NULL;
    if (!counts && op->result != one->lend->value) return "shows a value never lent";
    if (op->end < one->lend->start) return "shows a value never lent";
    if (one->lend->outcome == SIM_OUTCOME_FAILED) return "shows what was refused";
    if (counts && op->end + left + 2 * SK_MS < one->ends_min) return "says that less is left than there is";
    if (!op->quiet || one->ends_max == SK_NEVER) return NULL; // in a storm the leader may be unreachable
    if (op->start > one->ends_max) return "was there long after its time";
    return op->start + left > one->ends_max ? "says that more is left than there is" : NULL;
}

bool sim_history_check_lease(const sim_history *history, uint32_t key, uint32_t drift_ppm, sk_ns delay, char *problem,
                             size_t size)
{
    const sim_operation *lend = find_lend(history, key);
    if (!lend) return true;
    lease one = lease_of(lend, drift_ppm, delay);
    sk_ns gone = SK_NEVER; // earliest end of a read, begun after the write's reply, that found it gone
    sk_ns there = 0;       // latest start of a read that found it
    const char *wrong = NULL;
    for (size_t i = 0; i < history->count; i++) {
        const sim_operation *op = &history->list[i];
        if (op->key != key || (op->kind != SIM_OPERATION_GET && op->kind != SIM_OPERATION_LEFT) ||
            op->outcome != SIM_OUTCOME_OK)
            continue;
        const char *seen = look_at_lease(&one, op);
        if (seen) wrong = seen;
        if (op->result && op->start > there) there = op->start;
        bool after = lend->outcome == SIM_OUTCOME_OK && op->start >= lend->end;
        if (!op->result && after && op->end < gone) gone = op->end;
    }
    if (gone < there) wrong = "came back after it was gone";
    if (wrong) snprintf(problem, size, "e%" PRIu32 " %s", key, wrong);
    return !wrong;
}
