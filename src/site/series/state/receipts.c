#include "site/series/state/receipts.h"

#include "base/numbers.h"
#include "site/series/format/origin.h"
#include "site/series/state/table.h"

enum { RECEIPTS_MAX = 4096, SECOND_MS = 1000 }; // These decide outcomes. Further uplinks get no row.

// False: it is no uplink's row, or has been given up. `to` is 0 if the uplink is whole.
static bool read_row(sk_slice name, const sk_value *row, sk_shortfall *out)
{
    sk_reader reader = sk_reader_make(name), bytes = sk_reader_make(row->bytes);
    out->site = sk_read_sized(&reader);
    out->uplink = sk_read_sized(&reader);
    out->claim = sk_read_bytes(&reader, sk_reader_left(&reader));
    out->from = row->meta;
    out->to = sk_read_u64(&bytes);
    out->late_ms = sk_read_u64(&bytes);
    out->resend_ms = sk_read_u64(&bytes);
    out->guessed = sk_read_bytes(&bytes, sk_reader_left(&bytes));
    return !reader.bad && !bytes.bad;
}

static void put_row(sk_keyspace *keyspace, sk_slice name, const sk_shortfall *shortfall)
{
    sk_buffer bytes = {0};
    sk_write_u64(&bytes, shortfall->to);
    sk_write_u64(&bytes, shortfall->late_ms);
    sk_write_u64(&bytes, shortfall->resend_ms);
    sk_buffer_append_slice(&bytes, shortfall->guessed);
    sk_series_row_put(keyspace, SK_SERIES_ROW_RECEIPT, name, sk_buffer_slice(&bytes), shortfall->from);
    sk_buffer_deinit(&bytes);
}

// Runs at the first claim after a restore. Waiting samples may have been taken before it, and be confirmed later.
static void bound_shortfall(sk_shortfall *shortfall, const sk_uplink_progress *progress, uint64_t now_ms)
{
    uint64_t from = progress->complete_ms ? sk_min(shortfall->from, progress->complete_ms) : shortfall->from;
    for (size_t i = 0; i < progress->late.count; i++) {
        if (progress->late.list[i].confirmed_ms > shortfall->late_ms) from = sk_min(from, progress->late.list[i].from);
    }
    shortfall->from = from / SECOND_MS * SECOND_MS;
    shortfall->to = (now_ms / SECOND_MS + 1) * SECOND_MS;
    shortfall->resend_ms = progress->resend_ms;
}

static void follow_progress(sk_shortfall *shortfall, const sk_uplink_progress *progress, uint64_t now_ms)
{
    if (shortfall->to == SK_SHORTFALL_OPEN) {
        // A clock that is still behind the backup cannot tell where the shortfall ends.
        if (now_ms > shortfall->from) bound_shortfall(shortfall, progress, now_ms);
        return;
    }
    bool is_filled = progress->resend_ms != shortfall->resend_ms && progress->resent_from <= shortfall->from &&
                     progress->resent_to >= shortfall->to;
    if (shortfall->to && !is_filled) return;
    shortfall->to = 0;
    shortfall->from = sk_minus(sk_min(progress->complete_ms, now_ms), SK_LATE_MS) / SECOND_MS * SECOND_MS;
    shortfall->late_ms = progress->late.count ? progress->late.list[progress->late.count - 1].confirmed_ms : 0;
}

void sk_receipt_renew(sk_keyspace *keyspace, sk_slice claim, sk_slice site, const sk_uplink_progress *progress,
                      uint64_t now_ms)
{
    sk_buffer whole = {0}, guessed = {0};
    sk_write_sized(&whole, site);
    sk_write_sized(&whole, progress->name);
    sk_buffer_append_slice(&whole, claim);
    sk_slice name = sk_buffer_slice(&whole);
    sk_value row;
    sk_shortfall shortfall = {0};
    bool is_known = sk_series_row_get(keyspace, SK_SERIES_ROW_RECEIPT, name, &row);
    if (is_known) (void)read_row(name, &row, &shortfall);
    // The uplink has sent to this site, and began after the backup.
    else if (progress->complete_ms && sk_series_row_get(keyspace, SK_SERIES_ROW_RECEIPT, sk_slice_text(""), &row))
        shortfall.to = SK_SHORTFALL_OPEN;
    follow_progress(&shortfall, progress, now_ms);
    sk_deleted_periods_write(&guessed, &progress->guessed);
    shortfall.guessed = sk_buffer_slice(&guessed);
    if (is_known || !sk_series_row_at(keyspace, SK_SERIES_ROW_RECEIPT, RECEIPTS_MAX - 1, &(sk_slice){0}, &row))
        put_row(keyspace, name, &shortfall);
    sk_buffer_deinit(&whole);
    sk_buffer_deinit(&guessed);
}

void sk_receipts_note_restore(sk_keyspace *keyspace)
{
    sk_slice name;
    sk_value row;
    sk_shortfall shortfall;
    for (uint64_t i = 0; sk_series_row_at(keyspace, SK_SERIES_ROW_RECEIPT, i, &name, &row); i++) {
        if (!read_row(name, &row, &shortfall)) continue;
        shortfall.to = SK_SHORTFALL_OPEN;
        put_row(keyspace, name, &shortfall);
    }
    sk_series_row_put(keyspace, SK_SERIES_ROW_RECEIPT, sk_slice_text(""), (sk_slice){0}, 0);
}

// The rows of one site, from index 0 on. `name` lacks the byte of their kind.
static bool row_of_site_at(const sk_tree *table, sk_slice site, uint64_t index, sk_slice *name, sk_value *row)
{
    if (!table->count) return false;
    sk_buffer head = {0};
    sk_buffer_append_byte(&head, SK_SERIES_ROW_RECEIPT);
    sk_write_sized(&head, site);
    bool found = sk_tree_at(table, sk_tree_rank(table, sk_buffer_slice(&head)) + index, name, row) &&
                 sk_text_begins(*name, sk_buffer_slice(&head));
    sk_buffer_deinit(&head);
    if (found) *name = sk_text_after(*name, 1);
    return found;
}

void sk_receipts_give_up(sk_keyspace *keyspace, sk_slice key, sk_slice labels)
{
    sk_slice site, name;
    sk_value row;
    sk_shortfall shortfall;
    if (!sk_labels_are_of_copy(labels) || !sk_labels_get(labels, sk_slice_text("site"), &site)) return;
    for (uint64_t i = 0; row_of_site_at(sk_series_table(keyspace), site, i, &name, &row); i++) {
        if (read_row(name, &row, &shortfall) && sk_slice_equal(shortfall.claim, key))
            sk_series_row_put(keyspace, SK_SERIES_ROW_RECEIPT, name, (sk_slice){0}, 0);
    }
}

bool sk_shortfall_next(const sk_keyspace *keyspace, uint64_t *index, sk_shortfall *out)
{
    sk_slice name;
    for (sk_value row; sk_series_row_at(keyspace, SK_SERIES_ROW_RECEIPT, (*index)++, &name, &row);) {
        if (read_row(name, &row, out) && out->to) return true;
    }
    return false;
}

bool sk_shortfall_of_site(const sk_tree *table, sk_slice site, sk_shortfall *out)
{
    sk_slice name;
    sk_value row;
    sk_shortfall one;
    *out = (sk_shortfall){.site = site, .from = UINT64_MAX};
    for (uint64_t i = 0; row_of_site_at(table, site, i, &name, &row); i++) {
        if (!read_row(name, &row, &one) || !one.to) continue;
        out->from = sk_min(out->from, one.from);
        out->to = one.to > out->to ? one.to : out->to;
    }
    return out->to;
}

void sk_guesses_of_site(const sk_tree *table, sk_slice site, sk_deleted_periods *out)
{
    sk_slice name;
    sk_value row;
    sk_shortfall one;
    sk_deleted_periods told;
    out->count = 0;
    for (uint64_t i = 0; row_of_site_at(table, site, i, &name, &row); i++) {
        if (!read_row(name, &row, &one) || !sk_deleted_periods_read(one.guessed, &told)) continue;
        for (size_t k = 0; k < told.count; k++) sk_deleted_periods_add(out, told.list[k]);
    }
}
