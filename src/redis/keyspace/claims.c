#include "redis/keyspace/claims.h"

#include "base/words.h"

enum { KEY_SIZE_MAX = 256, HOLDER_SIZE_MAX = 96, UNIQUE_BYTES = 8 };

// "nobody", or HOST:PID:UNIQUE.
static bool is_holder(sk_slice value)
{
    const size_t digits = (size_t)2 * UNIQUE_BYTES;
    uint8_t unique[UNIQUE_BYTES];
    if (sk_slice_equal(value, sk_slice_text("nobody"))) return true;
    return value.size > digits && value.size <= HOLDER_SIZE_MAX && value.data[value.size - digits - 1] == ':' &&
           sk_text_read_hex(sk_text_after(value, value.size - digits), unique, sizeof unique);
}

bool sk_is_claim(sk_slice key, sk_slice holder)
{
    return key.size <= KEY_SIZE_MAX &&
           (sk_text_take(&key, "connector:") || sk_text_take(&key, "bridge:") || sk_text_take(&key, "float:")) &&
           is_holder(holder);
}

bool sk_sets_claim_or_note(const sk_slice argv[3])
{
    sk_slice key = argv[1];
    return sk_slice_equal_nocase(argv[0], "set") && (sk_is_claim(key, argv[2]) || sk_text_take(&key, "connector:"));
}
