#include "node/scrub/roll_call.h"

#include <stdio.h>
#include "base/assert.h"
#include "node/engine/snapshot_job.h"
#include "node/history/history.h"
#include "store/snapshot_format.h"

static const sk_ns look_pause = 2 * SK_S, call_pause = 50 * SK_MS;
// The stamp's clock is coarse, so it may hide a change that closely follows another.
enum { CALLS_A_CHANGE = 2 };

static const char *const folders[] = {"", "wal", "snap", SK_HISTORY_FOLDER};
enum { FOLDER_OF_LOG = 1, FOLDERS = sizeof folders / sizeof *folders };

static bool is_shorter(sk_node_host *host, const char *name, uint64_t size)
{
    return size && host->ops->file_size && host->ops->file_size(host, name) < size;
}

// Before the listing this only notes the name.
static bool is_gone(void *context, const char *name, uint64_t size_min)
{
    sk_roll_call *roll = context;
    if (roll->phase == SK_ROLL_IDLE) sk_name_set_add(&roll->expected, sk_slice_text(name));
    if (roll->phase != SK_ROLL_LISTED || !sk_name_set_has(&roll->expected, sk_slice_text(name))) return false;
    bool is_there = sk_name_set_has(&roll->listed, sk_slice_text(name));
    if (is_there && !is_shorter(roll->engines->env->host, name, size_min)) return false;
    sk_log(roll->engines->env->sink, SK_LOG_ERROR, "msg=\"a file that this node needs has been %s\" file=%s",
           is_there ? "cut short" : "deleted", name);
    roll->engines->damage_suspected |= is_there; // the same command may have met files that are not measured here
    roll->gone++;
    return true;
}

// ---- The files ----

static void encode(sk_replacement *file, sk_disk_file which)
{
    const sk_identity *identity = &SK_CONTAINER(file, sk_roll_call, file)->engines->env->identity;
    sk_buffer_clear(&file->bytes);
    if (!strcmp(file->name, "boot")) sk_identity_encode_boot(&file->bytes, identity, which);
    else sk_identity_encode(&file->bytes, identity, which);
}

static void on_written(sk_replacement *file, int error)
{
    sk_roll_call *roll = SK_CONTAINER(file, sk_roll_call, file);
    roll->engines->members->pledge.retry_at = 0;
    roll->phase = SK_ROLL_IDLE;
    roll->calls_due = CALLS_A_CHANGE; // the other of `identity` and `boot` may be gone too
    roll->call_at = error ? roll->call_at + look_pause : 0;
}

// A pledge writes `identity` too, so each waits for the other.
static void call_small_file(sk_roll_call *roll, const char *name)
{
    sk_pledge *pledge = &roll->engines->members->pledge;
    if (pledge->writing || !is_gone(roll, name, 0)) return;
    pledge->retry_at = SK_NEVER;
    roll->phase = SK_ROLL_WRITING;
    roll->file =
        (sk_replacement){roll->engines->env->disk, name, roll->file.bytes, .created = encode, .done = on_written};
    encode(&roll->file, (sk_disk_file){0});
    sk_replacement_begin(&roll->file);
}

static void call_history(sk_roll_call *roll, sk_history_files *files)
{
    for (sk_list *link = files->list.next; link != &files->list; link = link->next) {
        sk_history_file *file = SK_CONTAINER(link, sk_history_file, link);
        char name[SK_DISK_NAME_MAX];
        sk_history_name(name, files->space->id, file->number, false);
        if (file->damaged || !file->count || !is_gone(roll, name, 0)) continue;
        files->has_folder = false;
        for (sk_run *run = file->runs; run < file->runs + file->count; run++) {
            if (!run->replaced) (void)sk_run_judge(files, run, SK_ENOENT, (sk_slice){0});
        }
    }
}

static void call_space(sk_roll_call *roll, sk_engine *engine)
{
    char name[SK_DISK_NAME_MAX];
    sk_snapshot_name(name, "snap", engine->space.id, engine->snapshot.position, "snap");
    // The file may be a peer's of the same position, so its exact size is not known.
    if (sk_snapshot_is_relied_on(engine) && is_gone(roll, name, 1)) sk_snapshot_condemn(engine);
    if (engine->history) call_history(roll, &engine->history->files);
}

static void call_all(sk_roll_call *roll)
{
    sk_spaces *spaces = roll->engines->spaces;
    sk_wal_replace_gone(roll->engines->wal, is_gone, roll);
    for (size_t i = 0; i < spaces->count; i++) {
        if (!spaces->list[i]->closing) call_space(roll, sk_engine_of(spaces->list[i]));
    }
    sk_catalogue_cache *cache = &spaces->cache;
    if (cache->durable && !cache->writing && !sk_catalogue_cache_lost(cache) && is_gone(roll, "spaces", 0)) {
        cache->is_gone = true;
        sk_catalogue_cache_write(cache, roll->engines->env->now);
    }
    call_small_file(roll, "identity");
    call_small_file(roll, "boot");
}

// ---- Listing ----

static void on_step(sk_disk_request *request);

static void submit(sk_roll_call *roll, enum sk_disk_op op, const char *folder)
{
    sk_buffer_clear(&roll->listing);
    roll->request = (sk_disk_request){.op = op, .listing = &roll->listing, .done = on_step, .owner = roll};
    snprintf(roll->request.name, sizeof roll->request.name, "%s", folder);
    sk_disk_submit(roll->engines->env->disk, &roll->request);
}

static void take_listing(sk_roll_call *roll)
{
    const char *folder = folders[roll->folder], *names = (const char *)roll->listing.data;
    for (size_t at = 0; at < roll->listing.size; at += strlen(names + at) + 1) {
        char name[SK_DISK_NAME_MAX];
        if (snprintf(name, sizeof name, "%s%s%s", folder, *folder ? "/" : "", names + at) < (int)sizeof name)
            sk_name_set_add(&roll->listed, sk_slice_text(name));
    }
}

// The writers of snapshots and of history make their own folders, but the log does so only at a start.
static void on_step(sk_disk_request *request)
{
    sk_roll_call *roll = request->owner;
    SK_ASSERT(roll->phase == SK_ROLL_LISTING);
    if (request->result < 0 && request->result != SK_ENOENT) {
        roll->phase = SK_ROLL_IDLE; // the call stays due
    } else if (request->op == SK_DISK_LIST && request->result < 0 && roll->folder == FOLDER_OF_LOG) {
        submit(roll, SK_DISK_MAKE_FOLDER, folders[FOLDER_OF_LOG]);
    } else if (request->op == SK_DISK_MAKE_FOLDER) {
        submit(roll, SK_DISK_SYNC_FOLDER, "");
    } else {
        take_listing(roll);
        if (++roll->folder < FOLDERS) submit(roll, SK_DISK_LIST, folders[roll->folder]);
        else roll->phase = SK_ROLL_LISTED;
    }
}

// ---- A turn ----

static void forget_names(sk_roll_call *roll)
{
    sk_buffer_deinit(&roll->listing);
    sk_name_set_deinit(&roll->expected);
    sk_name_set_deinit(&roll->listed);
}

static void begin_call(sk_roll_call *roll)
{
    forget_names(roll);
    call_all(roll);
    roll->phase = SK_ROLL_LISTING;
    roll->call_at = roll->engines->env->now + look_pause; // when to retry if the listing fails
    roll->folder = 0;
    submit(roll, SK_DISK_LIST, folders[0]);
}

static void end_call(sk_roll_call *roll)
{
    sk_name_set_sort(&roll->expected);
    sk_name_set_sort(&roll->listed);
    if (!roll->engines->env->stopping) call_all(roll);
    forget_names(roll);
    roll->calls_due--;
    roll->call_at = roll->engines->env->now + call_pause;
    if (roll->phase == SK_ROLL_LISTED) roll->phase = SK_ROLL_IDLE;
}

// The log comes to rely on a segment with its first sync, which changes no folder.
static void look(sk_roll_call *roll)
{
    sk_env *env = roll->engines->env;
    const sk_wal *wal = roll->engines->wal;
    uint64_t stamp = env->host->ops->folders_stamp ? env->host->ops->folders_stamp(env->host) : 0;
    if (stamp) stamp += sk_wal_extent_from(wal, sk_wal_current_segment(wal)).segment;
    if (stamp != roll->stamp) roll->calls_due = CALLS_A_CHANGE;
    roll->stamp = stamp;
    roll->look_at = env->now + look_pause;
}

void sk_roll_call_turn(sk_roll_call *roll)
{
    const sk_env *env = roll->engines->env;
    if (roll->phase == SK_ROLL_LISTED) end_call(roll);
    if (roll->phase != SK_ROLL_IDLE || env->stopping) return;
    if (env->now >= roll->look_at) look(roll);
    if (roll->calls_due && env->now >= roll->call_at) begin_call(roll);
}

void sk_roll_call_deinit(sk_roll_call *roll)
{
    forget_names(roll);
    sk_buffer_deinit(&roll->file.bytes);
}
