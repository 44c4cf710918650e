#include "wire/login_set.h"

#include <stdlib.h>
#include "wire/codec.h"

static int compare(const void *a, const void *b)
{
    return memcmp(a, b, SK_LOGIN_ID_SIZE);
}

void sk_login_set_sort(sk_buffer *ids)
{
    if (ids->size) qsort(ids->data, ids->size / SK_LOGIN_ID_SIZE, SK_LOGIN_ID_SIZE, compare);
}

bool sk_login_set_has(sk_slice set, uint64_t id)
{
    uint8_t wanted[SK_LOGIN_ID_SIZE];
    sk_put_u64(wanted, id);
    return set.size && bsearch(wanted, set.data, set.size / SK_LOGIN_ID_SIZE, SK_LOGIN_ID_SIZE, compare);
}

void sk_login_set_subtract(sk_slice set, sk_slice without, sk_buffer *out)
{
    for (size_t at = 0; at + SK_LOGIN_ID_SIZE <= set.size; at += SK_LOGIN_ID_SIZE) {
        if (!sk_login_set_has(without, sk_get_u64(set.data + at)))
            sk_buffer_append(out, set.data + at, SK_LOGIN_ID_SIZE);
    }
}
