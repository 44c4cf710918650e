#include "acl/foreign.h"

#include "base/words.h"

// From COMMAND LIST and ACL CAT of Redis 8.8 and Valkey 9.1; Sentinel; the categories of the modules that Redis 8 bundles.
static const char names[] =
    "@array @bloom @cms @cuckoo @json @search @tdigest @timeseries @topk "
    "arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset arnext arop "
    "arring arscan arseek arset bgrewriteaof bgsave client|capa client|import-source client|pause client|unpause "
    "cluster clusterscan commandlog digest failover himport hotkeys increx latency|graph lolwut memory|malloc-stats "
    "memory|purge memory|stats migrate module|load module|loadex module|unload move pfdebug pfselftest psync replconf "
    "replicaof restore-asking save script|show sentinel shutdown slaveof swapdb sync trimslots vadd vcard vdim vemb "
    "vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim waitaof xackdel xcfgset xdelex xidmprecord "
    "xnack";

bool sk_acl_is_foreign(sk_slice name)
{
    sk_slice rest = name, command;
    if (!sk_text_next(&rest, '|', &command)) return false;
    if (memchr(command.data, '.', command.size)) return true; // a module's
    for (sk_slice list = sk_slice_text(names), word; sk_text_next_word(&list, &word);) {
        if (sk_slice_equal(word, name) || (rest.size && sk_slice_equal(word, command))) return true;
    }
    return false;
}
