#include "site/series/state/room.h"

#include "base/level.h"
#include "redis/table.h"
#include "site/series/format/batch.h"
#include "site/series/state/balance.h"

static size_t word_at(const sk_request *request, size_t from, const char *word)
{
    while (from < request->argc && !sk_slice_equal_nocase(request->argv[from], word)) from++;
    return from;
}

// False: it takes room in another way.
static bool gather(const sk_request *request, uint64_t wall_ms, sk_buffer *all)
{
    const sk_command *row = request->command;
    const sk_slice *argv = request->argv;
    if (row->run == sk_run_ts_alter) return word_at(request, 2, "labels") == request->argc;
    size_t before = all->size;
    if (row->run == sk_run_ts_add) sk_balance_note_sample(all, argv[1], argv[2], argv[3], wall_ms);
    if (row->run == sk_run_ts_incrby) {
        size_t at = word_at(request, 3, "timestamp") + 1;
        sk_balance_note_sample(all, argv[1], at < request->argc ? argv[at] : sk_slice_text("*"), argv[2], wall_ms);
    }
    for (size_t i = 1; row->run == sk_run_ts_madd && i + 2 < request->argc; i += 3)
        sk_balance_note_sample(all, argv[i], argv[i + 1], argv[i + 2], wall_ms);
    if (row->run == sk_run_ts_ingest) sk_balance_note_batches(all, request);
    return all->size > before;
}

// Its gaps take little room (absences.h), and the readings that wait behind it might free some.
static bool has_only_unreadable(const sk_request *request)
{
    sk_batch batch;
    bool is_so = request->command->run == sk_run_ts_ingest;
    for (size_t i = 2; is_so && i < request->argc; i += 2)
        is_so = sk_batch_open_head(&batch, request->argv[i]) && batch.head.is_unreadable;
    return is_so;
}

static enum sk_fit fit_of_request(const sk_keyspace *keyspace, const sk_command_context *context,
                                  const sk_request *request)
{
    if (context->level >= SK_LEVEL_6 && has_only_unreadable(request)) return SK_FITS;
    sk_buffer all = {0};
    bool adds_samples = context->level >= SK_LEVEL_4 && gather(request, sk_balance_wall_ms(keyspace, context), &all);
    enum sk_fit fit = adds_samples ? sk_balance_fit(keyspace, context, &all) : SK_FITS_NOT;
    sk_buffer_deinit(&all);
    return fit;
}

bool sk_series_makes_room(const sk_keyspace *keyspace, const sk_command_context *context, const sk_request *request)
{
    return fit_of_request(keyspace, context, request) >=
           (request->command->run == sk_run_ts_ingest ? SK_FITS_IN_PART : SK_FITS);
}

bool sk_series_make_room(const sk_keyspace *keyspace, const sk_command_context *context, sk_transaction commands)
{
    sk_buffer all = {0};
    uint64_t wall_ms = sk_balance_wall_ms(keyspace, context);
    bool makes = context->level >= SK_LEVEL_4;
    for (sk_slice command; makes && sk_transaction_next(&commands, &command);) {
        sk_request_read read;
        sk_request_read_begin(&read, command);
        const sk_request *request = &read.request;
        if (request->command &&
            (sk_command_needs(request->command, request->argc, request->argv) & SK_COMMAND_DENY_OOM))
            makes = gather(request, wall_ms, &all);
        sk_request_read_end(&read);
    }
    makes = makes && sk_balance_fit(keyspace, context, &all) == SK_FITS;
    sk_buffer_deinit(&all);
    return makes;
}
