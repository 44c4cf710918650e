// Registers whose key begins with SK_WATCHED_MARK, for a part that watches them. OPTION conflict does not apply.
#include "redis/mergespace/data.h"

#include "base/hash.h"
#include "redis/part.h"
#include "wire/codec.h"

static sk_mergespace *mergespace_of(sk_machine *machine) // NULL: it is another kind
{
    return machine->mergeable == &sk_merge_ops ? sk_mergespace_of(machine) : NULL;
}

static sk_register_news news_of(sk_slice key, const sk_head *head)
{
    const sk_sibling *winner = NULL;
    SK_EACH_PART (part, NULL, winner) winner = part->winner(key, &head->scalar.reg);
    if (!winner) return (sk_register_news){.key = key};
    return (sk_register_news){key, winner->value, sk_head_deadline(head),
                              sk_hash_mix(sk_hash_mix(0, winner->dot.actor), winner->dot.counter)};
}

static void tell(void *watcher, sk_slice key, const sk_head *head)
{
    if (!key.size || key.data[0] != SK_WATCHED_MARK) return;
    sk_register_news news = news_of(key, head);
    sk_buffer text = {0};
    sk_write_varint(&text, news.deadline_ms);
    sk_write_varint(&text, news.winner);
    sk_buffer_append_slice(&text, news.value);
    sk_notice_add(watcher, &(sk_notice){SK_NOTICE_REGISTER, .name = key, .text = sk_buffer_slice(&text)});
    sk_buffer_deinit(&text);
}

bool sk_register_news_read(const sk_notice *notice, sk_register_news *out)
{
    sk_reader reader = sk_reader_make(notice->text);
    out->key = notice->name;
    out->deadline_ms = sk_read_varint(&reader);
    out->winner = sk_read_varint(&reader);
    out->value = sk_read_bytes(&reader, sk_reader_left(&reader));
    return !reader.bad;
}

bool sk_mergespace_takes_topics(sk_machine *machine)
{
    const sk_mergespace *space = mergespace_of(machine);
    return space && space->options.topics;
}

bool sk_mergespace_watch(sk_machine *machine, sk_buffer *notices)
{
    sk_mergespace *space = mergespace_of(machine);
    if (!space || space->state.watcher == notices) return false;
    space->state.watcher = notices;
    space->state.changed = notices ? tell : NULL;
    return true;
}

sk_register_news sk_mergespace_register(sk_machine *machine, sk_slice key)
{
    sk_mergespace *space = sk_mergespace_of(machine);
    uint8_t tag;
    sk_mergeable_head(&space->state, key, &space->head, &tag);
    return news_of(key, &space->head);
}

void sk_mergespace_seek(sk_machine *machine, sk_tree_cursor *cursor)
{
    sk_key_seek(cursor, &sk_mergespace_of(machine)->state, 0);
}

bool sk_mergespace_next(sk_machine *machine, sk_tree_cursor *cursor, sk_register_news *out)
{
    sk_slice key;
    for (sk_value value; sk_key_next(cursor, &key, &value);) {
        if (!(value.tag & SK_SLOT_REGISTER) || !key.size || key.data[0] != SK_WATCHED_MARK) continue;
        *out = sk_mergespace_register(machine, key);
        return true;
    }
    return false;
}
