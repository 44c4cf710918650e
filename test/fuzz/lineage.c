// The lineage in a hello, in the log and in the catalogue. Whatever is read is written in a form that reads the same.
#include "base/assert.h"
#include "node/lineage/format.h"
#include "test/support/fuzz.h"

static void copy_hello(sk_slice bytes, sk_buffer *out)
{
    sk_lineage_hello hello;
    sk_lineage_hello_read(bytes, &hello);
    sk_lineage_hello_write(&hello, out);
    SK_ASSERT(out->size <= SK_HELLO_LINEAGE_MAX);
}

static void copy_record(sk_slice bytes, sk_buffer *out)
{
    sk_lineage_record record;
    sk_lineage_record_read(bytes, &record);
    sk_lineage_record_write(&record, out);
}

static void copy_past(sk_slice bytes, sk_buffer *out)
{
    sk_past past;
    sk_reader reader = sk_reader_make(bytes);
    if (!sk_past_read(&past, &reader)) past = (sk_past){0};
    sk_past_write(&past, out);
}

static void copy_twice(void (*copy)(sk_slice bytes, sk_buffer *out), sk_slice bytes)
{
    sk_buffer first = {0}, second = {0};
    copy(bytes, &first);
    copy(sk_buffer_slice(&first), &second);
    SK_ASSERT(sk_slice_equal(sk_buffer_slice(&first), sk_buffer_slice(&second)));
    sk_buffer_deinit(&first);
    sk_buffer_deinit(&second);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    copy_twice(copy_hello, sk_slice_make(data, size));
    copy_twice(copy_record, sk_slice_make(data, size));
    copy_twice(copy_past, sk_slice_make(data, size));
    return 0;
}
