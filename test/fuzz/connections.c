// What the holder of a virtual IP address tells the standbys. Whatever a standby has made of it, it tells on completely.
#include "base/assert.h"
#include "connectors/address/connections.h"
#include "test/support/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    sk_connections holder = {0}, standby = {0};
    sk_buffer news = {0};
    sk_connections_hear(&holder, sk_slice_make(data, size));
    for (int beat = 0; beat < 2 * SK_CONNECTION_PARTS; beat++) {
        sk_buffer_clear(&news);
        sk_connections_tell(&holder, &news);
        sk_connections_hear(&standby, sk_buffer_slice(&news));
    }
    for (size_t i = 0; i < SK_CONNECTION_PARTS; i++) {
        SK_ASSERT(holder.parts[i].size % sizeof(sk_client_connection) == 0);
        SK_ASSERT(sk_slice_equal(sk_buffer_slice(&holder.parts[i]), sk_buffer_slice(&standby.parts[i])));
    }
    sk_buffer_deinit(&news);
    sk_connections_deinit(&holder);
    sk_connections_deinit(&standby);
    return 0;
}
