// The file of ended logins. Any bytes are refused or read, and a file that is cut or altered is always refused.
#include "base/assert.h"
#include "connectors/backup/endings_file.h"
#include "test/support/fuzz.h"

static const sk_secret key = {{1}};

static bool reads_as(sk_slice bytes, sk_slice ended)
{
    sk_endings_file file = {0};
    bool is_read = sk_endings_file_read(&file, &key, bytes);
    SK_ASSERT(is_read ? sk_slice_equal(sk_buffer_slice(&file.ended), ended) : !file.ended.size);
    sk_endings_file_deinit(&file);
    return is_read;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    sk_slice input = sk_slice_make(data, size);
    sk_endings_file file = {0};
    (void)sk_endings_file_read(&file, &key, input);
    sk_buffer bytes = {0};
    sk_buffer_set(&file.ended, input);
    sk_endings_file_write(&file, &key, &bytes);
    SK_ASSERT(reads_as(sk_buffer_slice(&bytes), input) == !(size % SK_LOGIN_ID_SIZE));
    size_t at = size < 4 ? 0 : sk_get_u32(data) % bytes.size;
    SK_ASSERT(!reads_as(sk_buffer_part(&bytes, 0, at), input));
    bytes.data[at] ^= 1;
    SK_ASSERT(!reads_as(sk_buffer_slice(&bytes), input));
    sk_buffer_deinit(&bytes);
    sk_endings_file_deinit(&file);
    return 0;
}
