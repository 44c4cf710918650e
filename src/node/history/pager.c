#include "node/history/pager.h"

#include "base/assert.h"
#include "base/numbers.h"
#include "redis/keyspace/history.h"

enum { STEPS_A_SLICE = 8192, PIECES_A_SLICE = 128, STUBS_A_SLICE = 1024 };
enum { PIECES_MAX = 8 };          // of an unfinished run. Then they are joined, since each has a stub in memory
enum { SLACK = 4 * 1024 * 1024 }; // so that a small share outlasts a passing failure too

static uint64_t budget_of(const sk_pager *pager)
{
    return sk_history_budget(pager->files);
}

// Writing the newest chunks wears the flash, since most come back and change. So they get all that the node can spare.
static uint64_t newest_max(const sk_pager *pager)
{
    const sk_node_config *config = &pager->files->env->config;
    uint64_t most = config->space_memory_max ? config->space_memory_max : UINT64_MAX;
    if (config->memory_total && most > config->memory_total / 8) most = config->memory_total / 8;
    return most / (1 + pager->files->rivals);
}

static void list_add(sk_buffer *list, const sk_stub *stub, sk_slice key)
{
    sk_buffer_append(list, stub, sizeof *stub);
    sk_write_sized(list, key);
}

static bool list_next(const sk_buffer *list, size_t *at, sk_stub *stub, sk_slice *key)
{
    if (*at == list->size) return false;
    memcpy(stub, list->data + *at, sizeof *stub);
    sk_reader in = sk_reader_make(sk_buffer_part(list, *at + sizeof *stub, list->size - *at - sizeof *stub));
    *key = sk_read_sized(&in);
    *at = list->size - sk_reader_left(&in);
    return true;
}

// ---- Choosing ----

// What one slice may still choose.
typedef struct allowance {
    size_t steps, pieces;
    uint64_t bytes;
} allowance;

// Consecutive chunks and stubs that may become one run.
typedef struct run_draft {
    sk_extent extent;
    uint64_t resident; // bytes
    size_t stubs;
} run_draft;

static bool is_spent(const allowance *rest)
{
    return !rest->steps || !rest->pieces || !rest->bytes;
}

static void choose(sk_pager *pager, const run_draft *one, allowance *rest)
{
    if (!one->resident && one->stubs < 2) return;
    list_add(&pager->chosen, &(sk_stub){.extent = one->extent}, sk_buffer_slice(&pager->walk.key));
    rest->pieces -= one->stubs < rest->pieces ? one->stubs : rest->pieces;
    rest->bytes -= one->extent.bytes < rest->bytes ? one->extent.bytes : rest->bytes;
}

static bool ends_before(const sk_pager *pager, const run_draft *one, const sk_extent *next, bool next_is_stub)
{
    if (pager->pass != SK_PASS_WHOLE && (one->stubs || next_is_stub)) return true;
    return sk_is_cut(next->first) || one->extent.count + next->count > SK_RUN_COUNT_MAX || // S2
           one->extent.bytes + next->bytes > SK_RUN_BYTES_MAX;
}

// False: the allowance was spent before the lane's end.
static bool choose_in_lane(sk_pager *pager, sk_walked_series *series, uint64_t lane, allowance *rest)
{
    uint64_t lane_end = sk_lane_key(lane + 1, 0);
    uint64_t fixed_from = pager->pass == SK_PASS_ALL ? lane_end : series->paging->kept_from(series->branch, lane, true);
    uint64_t kept_from =
        pager->pass >= SK_PASS_TIGHT ? fixed_from : series->paging->kept_from(series->branch, lane, false);
    run_draft one = {0};
    sk_slice key;
    sk_value value;
    while (sk_tree_next(&series->cursor, &key, &value)) {
        sk_extent next = sk_extent_of(series->paging, key, &value);
        rest->steps -= rest->steps > 0;
        bool kept = next.first >= kept_from;
        if (one.extent.count &&
            (ends_before(pager, &one, &next, sk_is_stub(&value)) || (kept && pager->pass != SK_PASS_WHOLE))) {
            choose(pager, &one, rest);
            one = (run_draft){0};
            pager->walk.time = next.first;
            if (!kept && is_spent(rest)) return false;
        }
        if (kept) {
            sk_tree_previous(&series->cursor, NULL, NULL);
            break;
        }
        sk_extent_append(&one.extent, &next);
        one.stubs += sk_is_stub(&value);
        one.resident += sk_is_stub(&value) ? 0 : next.bytes + SK_ELEMENT_OVERHEAD;
    }
    if (pager->pass == SK_PASS_ALL || one.stubs >= PIECES_MAX) choose(pager, &one, rest);
    else pager->left += one.resident;
    while (sk_tree_next(&series->cursor, &key, &value) && sk_time_of_key(key.data) < lane_end) {
        uint64_t *sum = sk_time_of_key(key.data) < fixed_from ? &pager->left : &pager->newest;
        *sum += sk_is_stub(&value) ? 0 : key.size + value.bytes.size + SK_ELEMENT_OVERHEAD;
    }
    return true;
}

// False: the allowance was spent before the series' end.
static bool choose_in(sk_pager *pager, sk_walked_series *series, allowance *rest)
{
    uint8_t room[SK_TIME_KEY_SIZE];
    for (sk_slice key; sk_tree_next(&series->cursor, &key, NULL);) {
        uint64_t lane = sk_lane_of(sk_time_of_key(key.data));
        sk_tree_previous(&series->cursor, NULL, NULL);
        if (!choose_in_lane(pager, series, lane, rest)) return false;
        sk_tree_seek(&series->cursor, &series->branch->tree[0], sk_time_key(room, sk_lane_key(lane + 1, 0)));
    }
    return true;
}

static void choose_some(sk_pager *pager)
{
    allowance rest = {STEPS_A_SLICE, PIECES_A_SLICE, 1 + sk_history_cache_size(pager->cache) / 4};
    sk_walked_series series;
    while (!is_spent(&rest) && sk_history_walk_find(&pager->walk, pager->keyspace, &rest.steps, &series)) {
        if (choose_in(pager, &series, &rest)) sk_history_walk_pass(&pager->walk);
    }
}

// ---- Building ----

static bool pieces_are_coming(sk_pager *pager, bool ask)
{
    uint8_t room[SK_TIME_KEY_SIZE];
    bool coming = false;
    sk_stub wanted;
    sk_slice key;
    for (size_t at = 0; list_next(&pager->chosen, &at, &wanted, &key);) {
        const sk_branch *series = sk_history_series_at(pager->keyspace, key, &(const sk_paging *){0});
        if (!series || !series->flash) continue;
        sk_tree_cursor cursor;
        sk_tree_seek(&cursor, &series->tree[0], sk_time_key(room, wanted.extent.first));
        for (sk_value value; sk_tree_next(&cursor, &key, &value) && sk_time_of_key(key.data) <= wanted.extent.last;) {
            if (!sk_is_stub(&value)) continue;
            sk_stub piece = sk_stub_of(key, &value);
            coming |= sk_history_cache_is_coming(pager->cache, &piece.id, ask);
        }
    }
    return coming;
}

// A run is written even if a file has it already: that copy has not been read, and memory is about to be given up.
static void build_chosen(sk_pager *pager)
{
    sk_buffer *records = &pager->batch.records;
    sk_stub stub;
    sk_slice key;
    for (size_t at = 0; list_next(&pager->chosen, &at, &stub, &key);) {
        const sk_paging *paging;
        const sk_branch *series = sk_history_series_at(pager->keyspace, key, &paging);
        if (!series || !sk_extent_is_unchanged(series, paging, &stub.extent)) continue;
        size_t record = records->size;
        sk_history_record_begin(records, key);
        size_t run = records->size;
        if (!sk_run_build(series, stub.extent.first, stub.extent.count, records)) {
            records->size = record;
            continue;
        }
        stub.id = sk_run_id_of(sk_buffer_part(records, run, records->size - run));
        sk_history_batch_add(&pager->batch, &stub.id, record);
        list_add(&pager->built, &stub, key);
    }
    sk_buffer_deinit(&pager->chosen);
}

// ---- The file, and its stubs ----

static void write_file(sk_pager *pager)
{
    pager->holds = true;
    pager->floor = pager->files->flash.floor;
    sk_flash_hold(&pager->files->flash, pager->floor);
    sk_history_batch_write(pager->files, &pager->batch);
}

static void end_file(sk_pager *pager)
{
    if (pager->holds) sk_flash_release(&pager->files->flash, pager->floor);
    pager->holds = false;
    pager->taken = 0;
    sk_buffer_deinit(&pager->built);
    sk_history_batch_clear(&pager->batch);
}

static void put_stubs(sk_pager *pager)
{
    sk_stub stub;
    sk_slice key;
    for (int i = 0; i < STUBS_A_SLICE && list_next(&pager->built, &pager->taken, &stub, &key); i++) {
        sk_run *run = sk_history_find(pager->files, &stub.id);
        SK_ASSERT(run); // F1, and the floor that we hold
        if (!run->bad && sk_history_page(pager->keyspace, key, &stub)) run->mark = pager->files->generation;
    }
    if (pager->taken < pager->built.size) return;
    pager->failures = 0;
    end_file(pager);
}

// The chunks stay in memory. Trying again must not wear out the disk.
static void give_up(sk_pager *pager)
{
    pager->lacked_room = pager->files->room && pager->batch.error == SK_ENOSPC;
    uint32_t doublings = pager->lacked_room ? 3 : 8; // looking for room writes nothing
    pager->retry_at = pager->files->env->now + (SK_S << (pager->failures < doublings ? pager->failures : doublings));
    pager->failures++;
    pager->files_then = pager->files->bytes;
    pager->pass = SK_PASS_NONE;
    sk_history_walk_reset(&pager->walk);
    end_file(pager);
}

// ---- Sweeps ----

static bool is_due(const sk_pager *pager)
{
    return pager->keyspace->limits.history_max && pager->keyspace->history.resident > pager->fixed + budget_of(pager);
}

// The sweep may have missed what was written meanwhile, so that does not count as fixed.
static void end_pass(sk_pager *pager)
{
    uint64_t resident = pager->keyspace->history.resident;
    bool enough = pager->left <= budget_of(pager) / 4 * 3 || pager->pass >= SK_PASS_TIGHT;
    pager->pass = pager->newest > newest_max(pager) ? SK_PASS_ALL : enough ? SK_PASS_NONE : pager->pass + 1;
    uint64_t grown = sk_minus(pager->keyspace->history.bytes, pager->bytes_before);
    if (!pager->pass) pager->fixed = sk_minus(resident, pager->left + grown);
    pager->left = pager->newest = 0;
    sk_history_walk_reset(&pager->walk);
}

bool sk_pager_work(sk_pager *pager)
{
    if (pager->fixed > pager->keyspace->history.resident) pager->fixed = pager->keyspace->history.resident;
    if (pager->batch.state == SK_BATCH_WRITING) return false;
    if (pager->batch.state == SK_BATCH_FAILED) give_up(pager);
    if (pager->batch.state == SK_BATCH_WRITTEN) {
        if (!pager->files->space->rehearsal) put_stubs(pager);
        return !pager->files->space->rehearsal;
    }
    if (!pager->pass) {
        if (pager->counted_at != pager->keyspace->history.resident) sk_history_recount(pager->files);
        pager->counted_at = pager->keyspace->history.resident;
        if (!is_due(pager)) pager->failures = 0;
        // Chunks that wait swell the snapshot, which would take the room that has just come free.
        if (pager->lacked_room && pager->files->bytes < pager->files_then && !pager->files->unlinking)
            pager->retry_at = 0;
        if (!is_due(pager) || pager->files->env->now < pager->retry_at || pager->files->env->stopping) return false;
        pager->pass = SK_PASS_WHOLE;
        pager->bytes_before = pager->keyspace->history.bytes;
        pager->left = pager->newest = 0;
    }
    bool fresh = !pager->chosen.size;
    if (fresh) choose_some(pager);
    if (pieces_are_coming(pager, fresh)) return false;
    build_chosen(pager);
    if (pager->batch.count && (pager->walk.ended || sk_history_batch_is_full(pager->files, &pager->batch)))
        write_file(pager);
    else if (pager->walk.ended) end_pass(pager);
    return true;
}

sk_ns sk_pager_deadline(const sk_pager *pager)
{
    return pager->failures && !pager->pass && pager->retry_at > pager->files->env->now ? pager->retry_at : SK_NEVER;
}

bool sk_pager_is_overflowing(const sk_pager *pager)
{
    return pager->failures && pager->keyspace->history.resident > pager->fixed + 2 * budget_of(pager) + SLACK;
}

bool sk_pager_lacks_room(const sk_pager *pager)
{
    return pager->failures && pager->lacked_room &&
           pager->keyspace->history.resident > pager->fixed + budget_of(pager) / 2 * 3 + SLACK / 2;
}

bool sk_pager_holds_back(const sk_pager *pager)
{
    return pager->batch.state == SK_BATCH_WRITTEN;
}

void sk_pager_deinit(sk_pager *pager)
{
    end_file(pager);
    sk_buffer_deinit(&pager->chosen);
    sk_history_walk_reset(&pager->walk);
}
