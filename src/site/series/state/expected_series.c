#include "site/series/state/expected_series.h"

#include "redis/keyspace/data.h"
#include "site/series/state/index.h"

bool sk_series_is_expected(const sk_keyspace *keyspace, sk_slice key)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_slice label = sk_slice_text("__name__"), name;
    sk_buffer labels = {0};
    bool has_namesake = sk_labels_of_key(key, &labels) && sk_labels_get(sk_buffer_slice(&labels), label, &name) &&
                        sk_series_with_label(&store, label, name, NULL, 0);
    sk_buffer_deinit(&labels);
    // The message's other readings must not be refused for its sake.
    return has_namesake && !sk_keyspace_is_full(keyspace, 0) && !sk_tree_get(&store.keys, key, &(sk_value){0});
}
