#include "site/series/state/removed_boards.h"

#include <math.h>
#include "base/boards.h"
#include "redis/keyspace/packed.h"
#include "redis/keyspace/zset.h"
#include "site/series/format/samples.h"
#include "wire/codec.h"

void sk_boards_keep(sk_keyspace *keyspace, uint64_t deletion, const sk_value *boards)
{
    sk_branch *set = sk_is_packed(boards) ? sk_packed_unpack(boards, keyspace->garbage) : sk_value_branch(boards);
    sk_buffer pins = {0};
    sk_tree_cursor cursor;
    sk_slice pin;
    sk_tree_seek_at(&cursor, &set->tree[0], 0);
    for (sk_value score; pins.size < SK_COLLECTION_BYTES_MAX && sk_tree_next(&cursor, &pin, &score);) {
        sk_write_u64(&pins, score.meta);
        sk_write_sized(&pins, sk_name_of(pin));
    }
    sk_trash_put(keyspace, &(sk_trash_item){deletion, SK_ITEM_BOARDS, sk_slice_text(SK_BOARDS_KEY),
                                            .bytes = sk_buffer_slice(&pins)});
    sk_buffer_deinit(&pins);
    if (sk_is_packed(boards)) sk_branch_release(set);
}

void sk_boards_bring_back(sk_keyspace *keyspace, uint64_t deletion)
{
    sk_slice key = sk_slice_text(SK_BOARDS_KEY);
    sk_trash_item item;
    sk_value present;
    if (!sk_trash_get(keyspace, deletion, SK_ITEM_BOARDS, key, &item) || sk_keyspace_is_locked(keyspace, key)) return;
    if (sk_keyspace_look(keyspace, key, &present) && (present.tag & SK_TYPE_MASK) != SK_TYPE_ZSET) return;
    sk_branch *set = sk_collection_begin(keyspace, key, SK_TYPE_ZSET);
    for (sk_reader in = sk_reader_make(item.bytes); sk_reader_left(&in) && !in.bad;) {
        double score = sk_double_of(sk_read_u64(&in));
        sk_slice pin = sk_read_sized(&in);
        if (!in.bad && !isnan(score)) sk_zset_put(keyspace, set, pin, score);
    }
    sk_collection_end(keyspace);
    sk_trash_remove(keyspace, deletion, SK_ITEM_BOARDS, key, false);
}
