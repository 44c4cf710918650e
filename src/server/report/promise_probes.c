#include "server/report/promise_probes.h"

#include "base/level.h"
#include "base/text.h"
#include "site/registry/state/called.h"
#include "site/series/format/description.h"
#include "site/series/state/index.h"

#define PROBE "device_probe"

enum { ROWS_MAX = 100 }; // further devices get theirs as these are dealt with

// Copies from other sites have a prefix, and are told of there.
static bool has_changed(const sk_series_search *search)
{
    if (!search->matches || !sk_text_begins(search->key, sk_slice_text(PROBE "{"))) return false;
    return sk_state_word(sk_description_of(search->series.description).words, SK_STATE_WORD_FIRST + 1, &(sk_slice){0});
}

static void add_row(const sk_keyspace *keyspace, sk_slice id, sk_promises *out)
{
    sk_slice name = sk_device_called_in(keyspace, id);
    const char *which = sk_promises_print(out, "%.*s", (int)id.size, (const char *)id.data);
    const char *text = sk_promises_print(
        out,
        "A probe of %.*s has another id, so its series and their rules may now have another probe's readings. Check "
        "which is which, and then run sudo skein series remove '" PROBE "{device=\"%s\"}'",
        (int)name.size, (const char *)name.data, which);
    sk_promise row = {SK_PROMISE_BROKEN, sk_promises_print(out, "probes/%s", which), "A device's probes have changed",
                      text};
    sk_promises_add_private(out, row, "probes", "A probe has another id, so rules may have another probe's readings");
}

void sk_promises_judge_probes(const sk_node *node, sk_promises *out)
{
    const sk_keyspace *keyspace = node->broker.keyspace;
    if (!keyspace || node->env.level < SK_LEVEL_6) return;
    sk_series_store store = sk_series_store_of(keyspace);
    sk_filter filter = {1, {{.name = sk_slice_text("__name__"), .values = sk_slice_text(PROBE)}}};
    sk_series_search search;
    sk_slice told[ROWS_MAX], id;
    sk_device device;
    size_t count = 0;
    for (sk_series_search_begin(&search, &store, &filter, NULL); count < ROWS_MAX && sk_series_search_next(&search);) {
        if (!has_changed(&search) || !sk_labels_get(search.series.labels, sk_slice_text("device"), &id) ||
            !sk_device_get(keyspace, id, &device) || device.fields[SK_DEVICE_DISABLED].size)
            continue;
        size_t i = 0;
        while (i < count && !sk_slice_equal(told[i], id)) i++;
        if (i == count) add_row(keyspace, told[count++] = id, out);
    }
}
