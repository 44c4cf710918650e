#include "node/space/changes.h"

#include "base/assert.h"
#include "redis/request.h"
#include "wire/codec.h"

static void note(sk_changes *changes, uint32_t space, bool whole, sk_slice key)
{
    sk_write_varint(&changes->bytes, space);
    sk_write_u8(&changes->bytes, whole);
    sk_write_sized(&changes->bytes, key);
}

void sk_changes_note(sk_changes *changes, uint32_t space, sk_slice command)
{
    if (!*changes->wanted) return;
    sk_request_read read;
    sk_request_read_begin(&read, command);
    const sk_command *row = read.request.command;
    for (sk_key key = {0}; sk_request_next_key(&read.request, &key);) {
        if ((key.use & SK_KEY_HOW) != SK_KEY_LOOK) note(changes, space, false, read.argv[key.at]);
    }
    if (row && (row->flags & SK_COMMAND_WHOLE_SPACE) && (row->flags & SK_COMMAND_WRITE))
        note(changes, space, true, (sk_slice){0});
    sk_request_read_end(&read);
}

bool sk_changes_next(const sk_changes *changes, size_t *at, sk_change *out)
{
    if (*at == changes->bytes.size) return false;
    sk_reader reader = sk_reader_make(sk_slice_make(changes->bytes.data + *at, changes->bytes.size - *at));
    out->space = (uint32_t)sk_read_varint(&reader);
    out->whole = sk_read_u8(&reader);
    out->key = sk_read_sized(&reader);
    SK_ASSERT(!reader.bad);
    *at = changes->bytes.size - sk_reader_left(&reader);
    return true;
}
