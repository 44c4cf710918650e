#include "eval/routed_script.h"

#include "base/words.h"
#include "redis/keyspace/scripts.h"

// Neither a Lua script nor a SHA-1 begins with these bytes.
static const char mark[] = "\1routed\1";

static sk_slice behind(sk_slice text, size_t size)
{
    return sk_slice_make(text.data + size, text.size - size);
}

bool sk_script_is_routable(const sk_command *row)
{
    return sk_text_begins(sk_slice_text(row->name), sk_slice_text("eval"));
}

void sk_routed_script_mark(const sk_command *row, sk_slice *argv, const sk_keyspace *target,
                           const sk_keyspace *default_space, sk_buffer *room)
{
    if (sk_text_begins(argv[1], sk_slice_text(mark))) return;
    sk_stored_script stored;
    bool lacks_text = strstr(row->name, "sha") && !(target && sk_keyspace_script(target, argv[1], &stored));
    if (lacks_text && default_space && sk_keyspace_script(default_space, argv[1], &stored)) {
        argv[0] = sk_slice_text(strstr(row->name, "_ro") ? "eval_ro" : "eval");
        argv[1] = stored.text;
    }
    sk_buffer_deinit(room); // one long text must not keep its memory
    sk_buffer_append_text(room, mark);
    sk_buffer_append_slice(room, argv[1]);
    argv[1] = sk_buffer_slice(room);
}

sk_slice sk_routed_script_unmark(sk_request_read *read, sk_slice prefix, sk_buffer *room)
{
    const sk_request *request = &read->request;
    if (!sk_script_is_routable(request->command) || !sk_text_begins(read->argv[1], sk_slice_text(mark)))
        return (sk_slice){0};
    read->argv[1] = behind(read->argv[1], strlen(mark));
    if (!prefix.size) return prefix;
    sk_buffer_append_slice(room, prefix);
    for (sk_key key = {0}; sk_request_next_key(request, &key);) {
        sk_buffer_append_slice(room, prefix);
        sk_buffer_append_slice(room, read->argv[key.at]);
    }
    size_t at = prefix.size;
    for (sk_key key = {0}; sk_request_next_key(request, &key); at += read->argv[key.at].size)
        read->argv[key.at] = sk_buffer_part(room, at, prefix.size + read->argv[key.at].size);
    return sk_buffer_part(room, 0, prefix.size);
}

const char *sk_routed_script_cut(const sk_command *row, size_t argc, sk_slice *argv, sk_slice prefix)
{
    if (row->flags & (SK_COMMAND_NODE | SK_COMMAND_PUBLISH)) return NULL;
    // In the routed view FLUSHDB or KEYS would mean the default space, where this script is not.
    if (!sk_command_next_key(row, argc, argv, &(sk_key){0}) || sk_command_has_key_patterns(row, argc, argv))
        return "ERR under a space's prefix a script must name each key: SELECT the space for other commands";
    for (sk_key key = {0}; sk_command_next_key(row, argc, argv, &key);) {
        if (!sk_text_begins(argv[key.at], prefix)) return SK_ERR_FOREIGN_KEY;
        argv[key.at] = behind(argv[key.at], prefix.size);
    }
    return NULL;
}
