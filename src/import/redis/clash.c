#include "import/redis/clash.h"

#include "base/name_set.h"
#include "import/redis/compare.h"
#include "import/redis/series.h"

typedef struct clash_search {
    sk_import_source *source;
    sk_server *skein;
    sk_key_batch batch, copies;
    sk_import_position position;
    bool has_begun;
} clash_search;

// The source's next keys, and Skein's of the same names. False: the database is at its end.
static bool next_batch(clash_search *search)
{
    bool at_end = search->has_begun && !search->position.at;
    search->has_begun = !at_end;
    if (at_end || sk_import_source_next(search->source, &search->position, &search->batch)) return false;
    sk_series_take_fingerprints(&search->batch);
    int attempts = 0;
    do {
        sk_key_batch_reset(&search->copies, search->batch.count);
        for (size_t i = 0; i < search->batch.count; i++)
            search->copies.keys[search->copies.count++].name = search->batch.keys[i].name;
        if (search->copies.count) sk_key_batch_read(&search->copies, search->skein);
        sk_series_take_fingerprints(&search->copies);
    } while (sk_server_retry(search->skein, &attempts));
    return !search->skein->code;
}

static bool is_equal(const clash_search *search, size_t at)
{
    return !sk_dumped_key_difference(&search->batch.keys[at], &search->copies.keys[at]);
}

bool sk_import_clashes(sk_import_source *source, sk_server *skein)
{
    clash_search search = {source, skein, .has_begun = false};
    sk_name_set imported = {0};
    unsigned long wanted = source->wanted;
    bool clashes = false;
    for (source->wanted = 0; next_batch(&search);) {
        for (size_t i = 0; i < search.batch.count; i++) {
            if (search.copies.keys[i].payload.size && is_equal(&search, i))
                sk_name_set_add(&imported, search.batch.keys[i].name);
        }
    }
    source->wanted = wanted;
    size_t count = source->server.code || skein->code ? 0 : sk_name_set_count(&imported);
    sk_name_set_sort(&imported);
    while (count && !clashes && next_batch(&search)) {
        for (size_t i = 0; !clashes && i < search.batch.count; i++) {
            const sk_dumped_key *key = &search.batch.keys[i];
            clashes = key->payload.size && !is_equal(&search, i) && sk_name_set_has(&imported, key->name);
            if (clashes)
                sk_migrate_complain("import", key->name,
                                    "would replace the key that came from database 0, so nothing is copied. Leave out "
                                    "--db to keep the databases apart, or give --space");
        }
    }
    sk_arena_deinit(&search.batch.arena);
    sk_arena_deinit(&search.copies.arena);
    sk_name_set_deinit(&imported);
    return clashes;
}
