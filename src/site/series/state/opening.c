#include "site/series/state/opening.h"

#include "base/level.h"
#include "base/words.h"
#include "redis/arguments.h"
#include "redis/keyspace/ceiling.h"
#include "redis/part.h"
#include "site/series/format/origin.h"
#include "site/series/state/share.h"

const char *sk_series_open_existing(sk_series_writes *writes, sk_slice key)
{
    enum sk_found found = sk_series_open(writes, key);
    return found == SK_FOUND ? NULL : found == SK_WRONG ? SK_ERR_WRONGTYPE : sk_series_absence(writes->keyspace, key);
}

const char *sk_series_create_for(const sk_command_call *call, sk_slice key, const sk_series_options *options)
{
    sk_slice labels = sk_buffer_slice(&options->labels), over = {0};
    sk_series_payers payers;
    if (sk_site_owns(call->keyspace, key, NULL)) return SK_ERR_SITE_KEY;
    // Without a device's presence, its values would hold through a loss.
    if (sk_ceiling_bars_new_series(call->keyspace) && !sk_text_begins(key, sk_slice_text(SK_PRESENCE_METRIC "{")))
        return SK_ERR_NO_NEW_SERIES;
    sk_slice writer = sk_call_is(call, 0, "ts.ingest") ? options->writer : sk_series_programs_account(call->keyspace);
    sk_series_payers_of_new(call->keyspace, labels, writer, &payers);
    if (call->context->level >= SK_LEVEL_5 && !call->context->within_share)
        over = sk_series_payer_over_share(call->keyspace, &payers, 0);
    sk_slice maker = payers.maker.size ? payers.maker : payers.caller;
    if (!over.size) return sk_series_create_by(call->keyspace, key, &options->settings, labels, maker);
    sk_excess_note(call->keyspace, SK_RESOURCE_SERIES, over, key);
    return SK_ERR_OVER_SHARE;
}

const char *sk_series_open_or_create(const sk_command_call *call, sk_series_writes *writes, sk_slice key,
                                     const sk_series_options *options)
{
    enum sk_found found = sk_series_open(writes, key);
    if (found != SK_ABSENT) return found == SK_WRONG ? SK_ERR_WRONGTYPE : NULL;
    const char *error = sk_view_refusal(writes->keyspace, key);
    if (!error) error = sk_series_create_for(call, key, options);
    return error ? error : sk_series_open_existing(writes, key);
}
