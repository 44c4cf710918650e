// FEED START, STOP and INFO, and reading the feed (docs/programming/messages.md).
#include "redis/family/feed.h"

#include <inttypes.h>

#include "redis/family/stream_call.h"
#include "redis/table.h"

enum { BYTES_MIN = 1024, BYTES_DEFAULT = 4 * 1024 * 1024, BYTES_MAX = 256 * 1024 * 1024 }; // decide outcomes
// A reader with a prefix is told the position after so many bytes of other keys' entries.
enum { PROGRESS_BYTES = 16 * 1024 };

static bool check_on(sk_command_call *call)
{
    return sk_feed_is_on(call->keyspace) ||
           sk_call_fail(call, "NOFEED this space has no change feed: FEED START begins one");
}

// FEED START [MAXBYTES bytes]
void sk_run_feed_start(sk_command_call *call)
{
    int64_t bytes = sk_feed_is_on(call->keyspace) ? (int64_t)sk_feed_bytes_max(call->keyspace) : BYTES_DEFAULT;
    if (call->argc != 2 && (call->argc != 4 || !sk_call_is(call, 2, "maxbytes"))) {
        sk_reply_error(&call->reply, SK_ERR_SYNTAX);
        return;
    }
    if (call->argc == 4 && !sk_call_integer(call, 3, &bytes)) return;
    if (bytes < BYTES_MIN || bytes > BYTES_MAX) {
        sk_reply_errorf(&call->reply, "ERR MAXBYTES must be from %d to %d", BYTES_MIN, BYTES_MAX);
        return;
    }
    sk_feed_start(call->keyspace, (uint64_t)bytes);
    sk_reply_stream_id(&call->reply, sk_feed_newest(call->keyspace));
}

void sk_run_feed_stop(sk_command_call *call)
{
    sk_feed_stop(call->keyspace);
    sk_reply_simple(&call->reply, "OK");
}

void sk_run_feed_info(sk_command_call *call)
{
    if (!check_on(call)) return;
    const sk_tree *table = &call->keyspace->metadata.tables[SK_TABLE_FEED];
    sk_reply *reply = &call->reply;
    sk_reply_map(reply, 5);
    sk_reply_text(reply, "oldest");
    sk_reply_stream_id(reply, sk_feed_oldest(call->keyspace));
    sk_reply_text(reply, "newest");
    sk_reply_stream_id(reply, sk_feed_newest(call->keyspace));
    sk_reply_text(reply, "entries");
    sk_reply_integer(reply, (int64_t)table->count - 1);
    sk_reply_text(reply, "bytes");
    sk_reply_integer(reply, (int64_t)table->bytes);
    sk_reply_text(reply, "maxbytes");
    sk_reply_integer(reply, (int64_t)sk_feed_bytes_max(call->keyspace));
}

void sk_run_feed_help(sk_command_call *call)
{
    static const char *const lines[] = {
        "FEED <subcommand> [<arg> ...]. Subcommands are:",
        "START [MAXBYTES <bytes>]",
        "    Records this space's changes, for XREAD STREAMS __feed__ <position>. Returns the newest position.",
        "STOP",
        "    Ends the feed and drops its entries.",
        "INFO",
        "    Returns its oldest and newest position and its size.",
    };
    sk_reply_lines(&call->reply, lines, sizeof lines / sizeof lines[0]);
}

// ---- XREAD ----

bool sk_call_feed_check(sk_command_call *call, size_t id)
{
    sk_stream_id from, oldest = sk_feed_oldest(call->keyspace), newest = sk_feed_newest(call->keyspace);
    if (!check_on(call)) return false;
    if (sk_call_is(call, id, "$")) return true;
    if (!sk_call_stream_id(call, id, &from)) return false;
    if (sk_stream_id_less(from, oldest))
        sk_reply_errorf(&call->reply, "FEEDGONE %" PRIu64 "-%" PRIu64 " is the oldest position that the feed still has",
                        oldest.ms, oldest.sequence);
    else if (sk_stream_id_less(newest, from))
        sk_reply_errorf(&call->reply, "FEEDAHEAD %" PRIu64 "-%" PRIu64 " is the newest position of the feed", newest.ms,
                        newest.sequence);
    else if (sk_feed_was_skipped(call->keyspace, from, &oldest))
        sk_reply_errorf(&call->reply,
                        "FEEDGONE %" PRIu64 "-%" PRIu64 " is where the feed goes on after a restore or a gap",
                        oldest.ms, oldest.sequence);
    else return true;
    return false;
}

static void reply_progress(sk_reply *reply, sk_stream_id id)
{
    sk_reply_array(reply, 2);
    sk_reply_stream_id(reply, id);
    sk_reply_array(reply, 2);
    sk_reply_text(reply, "event");
    sk_reply_text(reply, "progress");
}

bool sk_call_feed_read(sk_command_call *call, size_t name, size_t id, uint64_t count)
{
    sk_reply *reply = &call->reply;
    sk_stream_id last;
    if (!sk_stream_id_parse(call->argv[id], 0, &last)) return false;
    uint64_t skipped_max = sk_feed_bytes_max(call->keyspace) / 8;
    if (skipped_max > PROGRESS_BYTES) skipped_max = PROGRESS_BYTES;
    size_t begin = reply->out->size, given = 0, looked = 0, skipped = 0;
    sk_tree_cursor cursor;
    sk_slice key;
    sk_value entry;
    sk_feed_seek(call->keyspace, last, &cursor);
    for (; !reply->over && sk_tree_next(&cursor, &key, &entry); looked++) {
        sk_stream_id next = sk_feed_id_of(key);
        bool enough =
            given >= count || looked >= SK_COLLECTION_STEPS_MAX || reply->out->size - begin >= SK_COLLECTION_BYTES_MAX;
        if (enough && next.ms != last.ms) break;
        last = next;
        if (sk_feed_selects(call->argv[name], entry.bytes)) {
            sk_reply_stream_entry(reply, next, entry.bytes);
            given++;
        } else {
            skipped += key.size + entry.bytes.size;
        }
    }
    sk_collection_charge(call, looked, 0);
    if (!given && skipped && skipped >= skipped_max) {
        reply_progress(reply, last);
        given++;
    }
    if (given) sk_reply_insert_head(reply, begin, sk_reply_array, given);
    return given > 0;
}
