// LEDGER.*, but for the commands that need a node's keys (server/command/ledger.c). An absent key is an empty ledger.
#include "resp/pairs.h"
#include "site/ledger/state/ledger.h"

#include <inttypes.h>
#include "base/level.h"
#include "base/text.h"
#include "redis/table.h"

// False: the error has been replied.
static bool find(sk_command_call *call, sk_branch **ledger, uint64_t *size)
{
    enum sk_found found = sk_call_collection(call, call->argv[1], SK_TYPE_LEDGER, ledger);
    *size = *ledger ? sk_collection_count(*ledger) : 0;
    return found != SK_WRONG;
}

static void reply_hash(sk_command_call *call, const sk_merkle_hash *hash)
{
    sk_buffer *text = &call->keyspace->scratch;
    sk_buffer_clear(text);
    sk_text_append_hex(text, hash->bytes, sizeof *hash);
    sk_reply_bulk(&call->reply, sk_buffer_slice(text));
}

void sk_run_ledger_append(sk_command_call *call)
{
    sk_branch *ledger;
    uint64_t size, bytes = 0;
    if (call->context->level < SK_LEVEL_3) { // a signed call has not passed the dispatcher's gate
        sk_reply_error(&call->reply, "ERR 'ledger.append' needs cluster level 3: see NODE LEVEL RAISE");
        return;
    }
    if (call->keyspace->is_default) { // where a mistyped prefix leads, and where the broker needs the memory
        sk_reply_error(&call->reply, "ERR a ledger needs a space that can be dropped, and this key is in the default "
                                     "space: SPACE CREATE one, and use its prefix");
        return;
    }
    if (!find(call, &ledger, &size)) return;
    for (size_t i = 2; i < call->argc; i++) {
        bytes += call->argv[i].size;
        if (call->argv[i].size <= SK_LEDGER_ENTRY_SIZE_MAX) continue;
        sk_reply_errorf(&call->reply, "ERR an entry has at most %d bytes: append the hash of a larger one",
                        SK_LEDGER_ENTRY_SIZE_MAX);
        return;
    }
    if (!sk_collection_allows(call, call->argc - 2) || !sk_collection_allows_bytes(call, bytes)) return;
    ledger = sk_collection_begin(call->keyspace, call->argv[1], SK_TYPE_LEDGER);
    sk_reply_array(&call->reply, call->argc - 2);
    for (size_t i = 2; i < call->argc; i++)
        sk_reply_integer(&call->reply, (int64_t)sk_ledger_append(ledger, call->argv[i]));
    sk_collection_end(call->keyspace);
}

static void reply_entry(sk_reply *reply, sk_slice key, const sk_value *value)
{
    sk_reply_bulk(reply, value->bytes);
}

// Indexes as in LRANGE.
void sk_run_ledger_range(sk_command_call *call)
{
    sk_branch *ledger;
    uint64_t size;
    int64_t from, to;
    if (!sk_call_integer(call, 2, &from) || !sk_call_integer(call, 3, &to) || !find(call, &ledger, &size)) return;
    if (from < 0) from = from < -(int64_t)size ? 0 : from + (int64_t)size;
    if (to < 0) to += (int64_t)size;
    if (to >= (int64_t)size) to = (int64_t)size - 1;
    if (!ledger || from > to) {
        sk_reply_array(&call->reply, 0);
        return;
    }
    sk_call_reply_range(call, &(sk_range){.tree = &ledger->tree[SK_LEDGER_ENTRIES],
                                          .index = (uint64_t)from,
                                          .count = (uint64_t)(to - from + 1),
                                          .head = sk_reply_array,
                                          .entry = reply_entry});
}

void sk_run_ledger_find(sk_command_call *call)
{
    sk_branch *ledger;
    uint64_t size, index;
    sk_merkle_hash leaf;
    if (!sk_text_read_pasted_hex(call->argv[2], leaf.bytes, sizeof leaf)) {
        sk_reply_error(&call->reply, "ERR a leaf hash has 64 hexadecimal digits: SHA-256 of a zero byte and the entry");
        return;
    }
    if (!find(call, &ledger, &size)) return;
    if (ledger && sk_ledger_find(ledger, &leaf, &index)) sk_reply_integer(&call->reply, (int64_t)index);
    else sk_reply_null(&call->reply);
}

void sk_run_ledger_info(sk_command_call *call)
{
    sk_branch *ledger;
    uint64_t size;
    if (!find(call, &ledger, &size)) return;
    sk_merkle_hash root = sk_merkle_root(sk_ledger_tree(ledger), size);
    sk_collection_charge(call, (uint64_t)__builtin_popcountll(size), 0);
    sk_reply_map(&call->reply, 2);
    sk_pair_integer(&call->reply, "size", size);
    sk_reply_text(&call->reply, "root");
    reply_hash(call, &root);
}

// `least` is 0 for an index and 1 for a size.
static void prove(sk_command_call *call, int64_t least, const char *bounds,
                  void (*make)(sk_merkle_tree tree, uint64_t first, uint64_t size, sk_merkle_path *out))
{
    sk_branch *ledger;
    uint64_t have;
    int64_t first, size;
    if (!sk_call_integer(call, 2, &first) || !sk_call_integer(call, 3, &size) || !find(call, &ledger, &have)) return;
    if (first < least || first - least >= size || (uint64_t)size > have) {
        sk_reply_errorf(&call->reply, "ERR a proof needs %s size <= %" PRIu64 ", the ledger's size", bounds, have);
        return;
    }
    sk_merkle_path path;
    make(sk_ledger_tree(ledger), (uint64_t)first, (uint64_t)size, &path);
    sk_collection_charge(call, 2 * path.count, 0);
    sk_reply_array(&call->reply, path.count);
    for (size_t i = 0; i < path.count; i++) reply_hash(call, &path.hashes[i]);
}

void sk_run_ledger_inclusion(sk_command_call *call)
{
    prove(call, 0, "0 <= index <", sk_merkle_prove_inclusion);
}

void sk_run_ledger_consistency(sk_command_call *call)
{
    prove(call, 1, "1 <= old size <=", sk_merkle_prove_consistency);
}
