#include "node/history/history.h"

#include "base/alloc.h"
#include "base/assert.h"

static const sk_ns tidy_delay = 60 * SK_S, garbage_patience = 3600 * SK_S;

// ---- What the key space calls ----

static sk_history *history_of(sk_flash *flash)
{
    return SK_CONTAINER(flash, sk_history, files.flash);
}

static sk_slice flash_read(sk_flash *flash, const sk_run_id *id)
{
    return sk_history_record_run(sk_history_cache_read(&history_of(flash)->cache, id));
}

static bool flash_is_coming(sk_flash *flash, const sk_run_id *id, bool ask)
{
    return sk_history_cache_is_coming(&history_of(flash)->cache, id, ask);
}

static bool flash_pause(sk_flash *flash, uint64_t *round)
{
    sk_env *env = history_of(flash)->files.env;
    if (*round == env->round + 1) return false;
    *round = env->round + 1;
    env->awaits_flash = true;
    return true;
}

static void flash_mark(sk_flash *flash, const sk_run_id *id)
{
    sk_history *history = history_of(flash);
    sk_run *run = sk_history_find(&history->files, id);
    if (run) run->mark = history->files.generation;
    if (run && history->noting_needs) run->is_named = true;
    if (run && !run->bad) return;
    if (history->noting_needs) sk_exchange_need(&history->exchange, id);
    else history->files.suspect = true;
}

static bool flash_is_lost(sk_flash *flash, const sk_run_id *id)
{
    return sk_exchange_is_lost(&history_of(flash)->exchange, id);
}

static const sk_flash_ops flash_ops = {.read = flash_read,
                                       .is_coming = flash_is_coming,
                                       .pause = flash_pause,
                                       .mark = flash_mark,
                                       .is_lost = flash_is_lost};

// ---- Its life ----

sk_history *sk_history_open(sk_space *space)
{
    if (!sk_keyspace_of(space->machine) || !sk_protocol_trusts_leader(space->protocol)) return NULL;
    sk_history *history = sk_alloc_zeroed(sizeof *history);
    sk_history_files *files = &history->files;
    sk_history_files_init(files, space);
    files->flash.ops = &flash_ops;
    history->keyspace = SK_CONTAINER(space->machine, sk_keyspace, machine);
    history->keyspace->flash = &files->flash;
    sk_history_cache_init(&history->cache, files);
    sk_exchange_init(&history->exchange, &history->cache, history->keyspace);
    history->pager = (sk_pager){.files = files, .cache = &history->cache, .keyspace = history->keyspace};
    history->compactor = (sk_compactor){.files = files, .cache = &history->cache};
    history->check.files = files;
    history->snapshot_at = SK_NEVER;
    return history;
}

void sk_history_close(sk_history *history)
{
    if (!history) return;
    sk_pager_deinit(&history->pager);
    sk_history_batch_clear(&history->compactor.batch);
    sk_exchange_deinit(&history->exchange);
    sk_buffer_deinit(&history->check.piece);
    sk_history_walk_reset(&history->outlook.walk);
    sk_history_cache_deinit(&history->cache);
    sk_history_files_deinit(&history->files);
    sk_free(history);
}

int sk_history_load(sk_history *history)
{
    int error = sk_history_files_load(&history->files);
    if (history->files.count) history->tidy_from = history->files.env->now + tidy_delay;
    return error;
}

// Without a snapshot the floor stays 0: the files may be all that is left.
void sk_history_restored(sk_history *history)
{
    history->files.flash.floor = history->files.generation;
    history->resident_saved = history->keyspace->history.resident;
}

void sk_history_drop(sk_history *history)
{
    history->files.closing = true;
    sk_history_delete_next(&history->files);
}

void sk_history_set_room(sk_history *history, uint64_t room, uint64_t reserved)
{
    sk_history_files *files = &history->files;
    bool was_cramped = sk_history_is_cramped(files);
    files->room = room;
    files->reserved = reserved;
    if (was_cramped || !sk_history_is_cramped(files)) return;
    files->changed = true;
    sk_space_touch(files->space);
}

void sk_history_tidy_now(sk_history *history)
{
    if (!history->tidy_from) return;
    history->tidy_from = 0;
    sk_space_touch(history->files.space);
}

static void note_shedding(sk_history *history, uint64_t position)
{
    history->shed_for = position;
    history->shed_in = history->files.generation;
    history->tidy_from = history->compactor.retry_at = 0;
}

bool sk_history_make_way(sk_history *history, uint64_t position)
{
    sk_history_files *files = &history->files;
    if (!history->fits) return false;
    sk_exchange_resume(&history->exchange);
    if (sk_pager_holds_back(&history->pager)) return true; // its runs must stay until their stubs are in
    size_t count = sk_history_shed_unnamed(files);
    if (!count) return history->compactor.active || files->unlinking;
    sk_log(files->env->sink, SK_LOG_INFO, "msg=\"outdated history makes way for a peer's\" space=%s runs=%zu",
           files->space->name, count);
    note_shedding(history, position);
    history->gives_way = true;
    return true;
}

static void name_runs_of_state(sk_history *history)
{
    sk_history_walk walk = {0};
    sk_walked_series series;
    sk_history_clear_names(&history->files);
    for (size_t steps = SIZE_MAX; sk_history_walk_find(&walk, history->keyspace, &steps, &series);) {
        sk_slice key;
        for (sk_value value; series.branch->flash && sk_tree_next(&series.cursor, &key, &value);) {
            if (!sk_is_stub(&value)) continue;
            sk_stub stub = sk_stub_of(key, &value);
            sk_run *run = sk_history_find(&history->files, &stub.id);
            if (run) run->is_named = true;
        }
        sk_history_walk_pass(&walk);
    }
    SK_ASSERT(walk.ended);
    sk_history_walk_reset(&walk);
}

bool sk_history_shed_outdated(sk_history *history, uint64_t room, uint64_t needed)
{
    sk_history_files *files = &history->files;
    SK_ASSERT(room < needed && !files->flash.holds.size);
    if (room + files->bytes < needed) return false;
    name_runs_of_state(history);
    if (sk_compactor_room_after_shedding(files, room) < needed) return false;
    size_t count = sk_history_shed_unnamed(files);
    if (!count) return false;
    sk_log(files->env->sink, SK_LOG_INFO, "msg=\"outdated history makes way for a snapshot\" space=%s runs=%zu",
           files->space->name, count);
    note_shedding(history, files->space->applied);
    return true;
}

void sk_history_forget_fetched(sk_history *history)
{
    sk_history_settle_unclaimed(&history->files, false);
    // Runs from before the start have the mark 0 too, unless a snapshot names them. So this keeps H2.
    if (!history->files.flash.floor) history->files.flash.floor = 1;
    history->tidy_from = 0;
    sk_space_touch(history->files.space);
}

// ---- Snapshots ----

// What the files have beyond the state's runs, roughly.
static uint64_t slack_of(const sk_history *history, uint64_t *paged)
{
    const sk_history_sums *sums = &history->keyspace->history;
    uint64_t all = sums->bytes + sums->copied;
    *paged = all > sums->resident ? all - sums->resident : 0;
    return history->files.bytes > *paged ? history->files.bytes - *paged : 0;
}

bool sk_history_wants_snapshot(sk_history *history, uint64_t snapshot_size)
{
    sk_ns now = history->files.env->now;
    bool mended = history->exchange.mended; // the last snapshot may have stubs of lost runs that the state has no more
    history->exchange.mended = false;
    bool is_cramped = sk_history_is_cramped(&history->files);
    if (!history->files.count || (history->pager.pass && !is_cramped)) return mended;
    uint64_t paged, slack = slack_of(history, &paged);
    if (slack < history->slack_low) history->slack_low = slack;
    uint64_t garbage = slack - history->slack_low;
    if (garbage <= paged / 16) history->snapshot_at = SK_NEVER;
    else if (history->snapshot_at == SK_NEVER) history->snapshot_at = now + garbage_patience;
    bool much =
        garbage > paged / 4 && garbage > snapshot_size && (garbage > sk_history_file_size(&history->files) || !paged);
    much |= is_cramped && garbage > history->files.bytes / 16;
    if (!mended && !much && now < history->snapshot_at) return false;
    history->slack_low = slack;
    history->snapshot_at = SK_NEVER;
    return true;
}

uint32_t sk_history_snapshot_begun(sk_history *history)
{
    history->slack_low = slack_of(history, &(uint64_t){0});
    history->resident_saving = history->keyspace->history.resident;
    return ++history->files.generation;
}

void sk_history_snapshot_taken(sk_history *history, uint32_t generation)
{
    SK_ASSERT(generation <= history->files.generation);
    history->files.flash.floor = generation; // H2
    history->tidy_from = 0;
    history->compactor.retry_at = 0; // files may go now, and leave room
}

// ---- A turn ----

static bool is_survey_due(const sk_history *history)
{
    const sk_history_files *files = &history->files;
    return files->count && (files->changed || history->surveyed_floor != sk_flash_lowest_floor(&files->flash));
}

static void tidy(sk_history *history)
{
    sk_history_files *files = &history->files;
    if (files->env->now < history->tidy_from && !files->damaged_count) return;
    if (history->compactor.retry_at && files->env->now >= history->compactor.retry_at) {
        history->compactor.retry_at = 0;
        files->changed = true;
    }
    history->tidy_from = 0;
    if (!is_survey_due(history) || files->env->stopping) return;
    history->surveyed_floor = sk_flash_lowest_floor(&files->flash);
    const sk_exchange *exchange = &history->exchange;
    sk_history_survey(files, !history->surveyed_floor || files->suspect || exchange->walking || exchange->missing);
    sk_history_delete_next(files);
    sk_compactor_choose(&history->compactor);
}

bool sk_history_work(sk_history *history)
{
    sk_history_cache_turn(&history->cache);
    bool more = sk_exchange_work(&history->exchange);
    if (!history->gives_way || history->pager.pass) more |= sk_pager_work(&history->pager);
    bool was_active = history->compactor.active;
    more |= sk_weighing_work(&history->weighing, history->files.space);
    more |= sk_compactor_work(&history->compactor);
    history->files.changed |= was_active && !history->compactor.active;
    was_active = history->compactor.active;
    tidy(history);
    return more || (history->compactor.active && !was_active);
}

sk_ns sk_history_deadline(const sk_history *history)
{
    sk_ns at = sk_earlier(sk_history_cache_deadline(&history->cache), sk_exchange_deadline(&history->exchange));
    if (history->files.count && !history->pager.pass) at = sk_earlier(at, history->snapshot_at);
    if (history->weighing.wake_at) at = sk_earlier(at, history->weighing.wake_at);
    if (history->tidy_from) at = sk_earlier(at, history->tidy_from);
    else if (history->compactor.retry_at) at = sk_earlier(at, history->compactor.retry_at);
    return sk_earlier(at, sk_pager_deadline(&history->pager));
}

bool sk_history_is_damaged(const sk_history *history)
{
    const sk_exchange *exchange = &history->exchange;
    // The log has overtaken the snapshot for which runs were shed, so the state that lacks them stays.
    bool is_overtaken = history->gives_way && history->files.space->applied >= history->shed_for;
    return is_overtaken || history->files.suspect || exchange->walking || exchange->missing;
}

bool sk_history_is_failing(const sk_history *history)
{
    return history->pager.failures > 0;
}
