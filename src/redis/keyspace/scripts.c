#include "redis/keyspace/scripts.h"

bool sk_keyspace_script(const sk_keyspace *keyspace, sk_slice name, sk_stored_script *out)
{
    if (name.size != sizeof out->name - 1) return false;
    for (size_t i = 0; i < name.size; i++) {
        uint8_t c = name.data[i];
        out->name[i] = (char)(c >= 'A' && c <= 'Z' ? c + 'a' - 'A' : c);
    }
    out->name[name.size] = '\0';
    const sk_tree *tables = keyspace->metadata.tables;
    sk_slice key = sk_slice_make(out->name, name.size);
    sk_value value;
    if (!sk_tree_get(&tables[SK_TABLE_SCRIPTS], key, &value) &&
        !sk_tree_get(&tables[SK_TABLE_SCRIPTS_CACHED], key, &value))
        return false;
    out->text = value.bytes;
    return true;
}
