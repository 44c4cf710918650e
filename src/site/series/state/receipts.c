#include "site/series/state/receipts.h"

#include "site/series/state/table.h"

enum { RECEIPTS_MAX = 4096 }; // Further uplinks get no row, and are never rewound. It decides outcomes.

bool sk_receipt_renew(sk_keyspace *keyspace, sk_slice claim, sk_batch_stamp stamp, uint64_t *kept_ms)
{
    sk_buffer name = {0};
    sk_write_u64(&name, stamp.run);
    sk_buffer_append_slice(&name, claim);
    sk_value row;
    bool is_known = sk_series_row_get(keyspace, SK_SERIES_ROW_RECEIPT, sk_buffer_slice(&name), &row);
    bool has_room = is_known || !sk_series_row_at(keyspace, SK_SERIES_ROW_RECEIPT, RECEIPTS_MAX - 1, &(sk_slice){0},
                                                  &(sk_value){0});
    bool is_renewed = stamp.forgets || (is_known && !row.bytes.size);
    *kept_ms = is_known ? row.meta : 0;
    if (has_room && is_renewed)
        sk_series_row_put(keyspace, SK_SERIES_ROW_RECEIPT, sk_buffer_slice(&name), (sk_slice){0}, stamp.time_ms);
    sk_buffer_deinit(&name);
    return is_renewed || !has_room;
}

void sk_receipts_note_restore(sk_keyspace *keyspace)
{
    sk_slice name;
    sk_value row;
    for (uint64_t i = 0; sk_series_row_at(keyspace, SK_SERIES_ROW_RECEIPT, i, &name, &row); i++)
        sk_series_row_put(keyspace, SK_SERIES_ROW_RECEIPT, name, sk_slice_text("r"), row.meta);
}
