#include "site/rules/state/share.h"

#include "site/series/state/index.h"

// Finds the device in a key, t{device=a,n=1}, or in a name as PromQL spells it, t{device="a", n="1"}.
static sk_slice device_in(sk_slice name)
{
    for (size_t at = 0; at < name.size; at++) {
        sk_slice rest = sk_text_after(name, at + 1);
        if (!strchr("{, ", name.data[at]) || !sk_text_take(&rest, "device=")) continue;
        const char *ends = sk_text_take(&rest, "\"") ? "\"" : ",}";
        size_t size = 0;
        while (size < rest.size && !strchr(ends, rest.data[size])) size++;
        return sk_slice_make(rest.data, size);
    }
    return (sk_slice){0};
}

sk_slice sk_alarm_payer(const sk_keyspace *keyspace, sk_slice subject, sk_series_payers *room)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series series;
    if (!sk_series_get(&store, subject, &series)) {
        // A gateway may have invented the device, which any of its series shows.
        sk_slice device = device_in(subject), key;
        if (!device.size || !sk_series_of_device(&store, device, &key, 1).count || !sk_series_get(&store, key, &series))
            return sk_account_make(room->room, SK_ACCOUNT_DEVICE, device);
    }
    sk_series_payers_of(&series, room);
    return sk_series_main_payer(room);
}
