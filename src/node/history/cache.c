#include "node/history/cache.h"

#include "base/alloc.h"

enum { COUNT_MAX = 512, ATTEMPTS = 3 };
static const sk_ns kept_for = 60 * SK_S;

typedef struct cached_run {
    sk_list link;
    sk_run_id id;
    sk_disk_request *request; // NULL: it has come
    uint32_t number, size;    // of its file, and of the record
    uint8_t record[];
} cached_run;

typedef struct cache_read {
    sk_disk_request request; // first
    sk_history_cache *cache;
} cache_read;

void sk_history_cache_init(sk_history_cache *cache, sk_history_files *files)
{
    *cache = (sk_history_cache){.files = files};
    sk_list_init(&cache->list);
}

static void drop(sk_history_cache *cache, cached_run *one)
{
    cache->count--;
    cache->bytes -= one->size;
    sk_list_remove(&one->link);
    sk_free(one->request);
    sk_free(one);
}

void sk_history_cache_deinit(sk_history_cache *cache)
{
    while (cache->count) drop(cache, SK_CONTAINER(cache->list.next, cached_run, link));
}

size_t sk_history_cache_size(const sk_history_cache *cache)
{
    return (size_t)(sk_history_budget(cache->files) / 4);
}

static void shrink(sk_history_cache *cache, size_t bytes, size_t count)
{
    for (sk_list *at = cache->list.previous; at != &cache->list && (cache->bytes > bytes || cache->count > count);) {
        cached_run *one = SK_CONTAINER(at, cached_run, link);
        at = at->previous;
        if (!one->request) drop(cache, one);
    }
}

// One that has come is preferred.
static cached_run *look(sk_history_cache *cache, const sk_run_id *id)
{
    cached_run *coming = NULL;
    cache->used_at = cache->files->env->now;
    for (sk_list *at = cache->list.next; at != &cache->list; at = at->next) {
        cached_run *one = SK_CONTAINER(at, cached_run, link);
        if (memcmp(&one->id, id, sizeof *id) != 0) continue;
        if (one->request) {
            coming = one;
            continue;
        }
        sk_list_remove(at);
        sk_list_push_front(&cache->list, at);
        return one;
    }
    return coming;
}

static cached_run *add(sk_history_cache *cache, const sk_run *run, sk_disk_request *request)
{
    size_t size = sk_history_cache_size(cache);
    shrink(cache, size > sk_run_size(run) ? size - sk_run_size(run) : 0, COUNT_MAX - 1);
    cached_run *one = sk_alloc(sizeof *one + sk_run_size(run));
    *one = (cached_run){.id = run->id, .number = sk_run_file(run)->number, .size = sk_run_size(run)};
    sk_list_push_front(&cache->list, &one->link);
    cache->count++;
    cache->bytes += sk_run_size(run);
    cache->reads++;
    *request = (sk_disk_request){
        .op = SK_DISK_READ_FILE, .offset = run->offset, .into = one->record, .into_size = sk_run_size(run)};
    sk_history_name(request->name, cache->files->space->id, one->number, false);
    sk_space_touch(cache->files->space); // for the deadline
    return one;
}

static sk_slice record_of(const cached_run *one, int64_t result)
{
    return sk_slice_make(one->record, result > 0 ? (size_t)result : 0);
}

sk_slice sk_history_cache_read(sk_history_cache *cache, const sk_run_id *id)
{
    cached_run *one = look(cache, id);
    if (one && !one->request) return record_of(one, one->size);
    sk_run *run = sk_history_find(cache->files, id);
    if (!run) return (sk_slice){0};
    sk_disk_request request;
    one = add(cache, run, &request);
    cache->waited_reads++;
    int64_t result = sk_disk_run(cache->files->env->disk, &request);
    for (int i = 1; i < ATTEMPTS && result == SK_EIO && !run->bad; i++)
        result = sk_disk_run(cache->files->env->disk, &request);
    if (sk_run_judge(cache->files, run, result, record_of(one, result))) return record_of(one, result);
    drop(cache, one);
    return (sk_slice){0};
}

static void on_read(sk_disk_request *request)
{
    sk_history_cache *cache = SK_CONTAINER(request, cache_read, request)->cache;
    cached_run *one = request->owner;
    int64_t result = request->result;
    sk_history_completed(cache->files);
    sk_free(request);
    one->request = NULL;
    cache->coming_count--;
    cache->coming_bytes -= one->size;
    sk_run *run = sk_history_find(cache->files, &one->id);
    bool moved = !run || sk_run_file(run)->number != one->number; // its old file may be gone
    if (moved || !sk_run_judge(cache->files, run, result, record_of(one, result))) drop(cache, one);
}

static bool begin_read(sk_history_cache *cache, const sk_run *run)
{
    bool crowded = cache->coming_count >= COUNT_MAX / 2 || cache->coming_bytes > sk_history_cache_size(cache) / 2;
    if (crowded || cache->files->closing) return false;
    cache_read *read = sk_alloc(sizeof *read);
    cached_run *one = add(cache, run, &read->request);
    read->cache = cache;
    read->request.done = on_read;
    read->request.owner = one;
    one->request = &read->request;
    cache->coming_count++;
    cache->coming_bytes += one->size;
    sk_history_submit(cache->files, one->request);
    return true;
}

bool sk_history_cache_is_coming(sk_history_cache *cache, const sk_run_id *id, bool ask)
{
    const cached_run *one = look(cache, id);
    if (one) return one->request;
    const sk_run *run = ask ? sk_history_find(cache->files, id) : NULL;
    return run && !run->bad && begin_read(cache, run);
}

void sk_history_cache_try_again(sk_history_cache *cache, const sk_run_id *id)
{
    const sk_run *run = sk_history_find(cache->files, id);
    if (run && !look(cache, id)) (void)begin_read(cache, run);
}

void sk_history_cache_turn(sk_history_cache *cache)
{
    if (cache->files->env->now >= sk_history_cache_deadline(cache)) shrink(cache, 0, 0);
}

sk_ns sk_history_cache_deadline(const sk_history_cache *cache)
{
    return cache->count > cache->coming_count ? cache->used_at + kept_for : SK_NEVER;
}
