#include "site/uplinks/state/former_keys.h"

#include "base/glob.h"
#include "site/uplinks/state/members.h"
#include "site/uplinks/state/side_rows.h"
#include "wire/codec.h"

enum { BY_KEY = SK_ROW_FORMER_KEYS, REUSED = 'd' };

void sk_uplinks_renamed(sk_keyspace *keyspace, sk_slice from, sk_slice to, const sk_series *series)
{
    sk_uplink uplink;
    for (size_t i = 0; sk_uplink_at(keyspace, i, &uplink); i++) {
        if (!uplink.tells_changes || !sk_uplink_selects(keyspace, &uplink, to, series)) continue;
        sk_buffer former = {0};
        sk_side_row_take(keyspace, BY_KEY, &uplink, to, &former);
        sk_reader earlier = sk_reader_make(sk_buffer_slice(&former));
        if (former.size) (void)sk_read_sized(&earlier);
        former.size -= sk_reader_left(&earlier);
        // The uplink's maker may have no right to know other keys.
        if (!uplink.keys_size || sk_glob_match(sk_uplink_keys(&uplink), from, false)) sk_write_sized(&former, from);
        sk_side_row_set(keyspace, BY_KEY, &uplink, to, sk_buffer_slice(&former));
        sk_buffer_deinit(&former);
    }
}

sk_slice sk_uplink_former_keys(const sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key)
{
    return uplink->tells_changes ? sk_side_row_get(keyspace, BY_KEY, uplink, key) : (sk_slice){0};
}

void sk_uplink_pass_former_keys(sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key)
{
    if (!uplink->tells_changes) return;
    sk_buffer former = {0}, reused = {0};
    sk_side_row_take(keyspace, BY_KEY, uplink, key, &former);
    for (sk_reader keys = sk_reader_make(sk_buffer_slice(&former)); !keys.bad && sk_reader_left(&keys);) {
        sk_slice one = sk_read_sized(&keys);
        if (sk_keyspace_look(keyspace, one, &(sk_value){0})) sk_write_sized(&reused, one);
    }
    if (reused.size) {
        sk_side_row_take(keyspace, REUSED, uplink, (sk_slice){0}, &reused);
        sk_side_row_set(keyspace, REUSED, uplink, (sk_slice){0}, sk_buffer_slice(&reused));
    }
    sk_buffer_deinit(&former);
    sk_buffer_deinit(&reused);
}

void sk_uplink_take_reused_keys(sk_keyspace *keyspace, const sk_uplink *uplink, sk_buffer *out)
{
    if (uplink->tells_changes) sk_side_row_take(keyspace, REUSED, uplink, (sk_slice){0}, out);
}
