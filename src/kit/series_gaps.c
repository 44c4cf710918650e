#include "kit/series_gaps.h"

#include "base/text.h"
#include "kit/series_session.h"
#include "site/series/format/batch.h"
#include "site/series/format/text.h"

enum { GAPS_AT_ONCE = 32 }; // The node may have to read a file for each.

static bool was_refused_with(const sk_server *server, const char *error)
{
    const sk_resp_value *reply = server->reply;
    return reply && reply->type == SK_RESP_FAILURE && sk_text_begins(reply->text, sk_slice_text(error));
}

bool sk_series_gaps_ask(sk_server *server, sk_slice key, uint64_t from, uint64_t to, bool only_first, sk_buffer *list)
{
    do {
        char text[SK_TIME_TEXT_MAX];
        sk_slice argv[] = {sk_slice_text("TS.INFO"), key, sk_slice_text("GAPS"), sk_series_number(text, from)};
        if (sk_server_call(server, 4, argv)) {
            if (was_refused_with(server, "ERR TSDB: TS.INFO takes only a key")) server->code = 0;
            return !server->code;
        }
        const sk_resp_value *times = sk_resp_item(server->reply, 1);
        for (size_t i = 0; i < times->count && (uint64_t)times->items[i].integer <= to; i++) {
            sk_write_varint(list, (uint64_t)times->items[i].integer);
            if (only_first) return true;
        }
        from = (uint64_t)sk_resp_item(server->reply, 0)->integer;
    } while (from && from <= to);
    return true;
}

bool sk_series_gaps_send(sk_server *server, sk_slice key, sk_slice list)
{
    sk_buffer batches[GAPS_AT_ONCE] = {0};
    sk_slice argv[1 + 2 * GAPS_AT_ONCE] = {sk_slice_text("TS.INGEST")};
    int code = 0;
    for (sk_reader in = sk_reader_make(list); !code && !in.bad && sk_reader_left(&in);) {
        size_t argc = 1;
        for (sk_buffer *one = batches; one < batches + GAPS_AT_ONCE && !in.bad && sk_reader_left(&in); one++) {
            uint64_t time = sk_read_varint(&in);
            sk_buffer_clear(one);
            // A batch without a time would mean the present.
            sk_batch_begin(one, &(sk_batch_head){.is_unreadable = true, .is_history = true, .unread_ms = time + !time});
            argv[argc++] = key;
            argv[argc++] = sk_buffer_slice(one);
        }
        code = sk_server_call(server, argc, argv);
    }
    for (size_t i = 0; i < GAPS_AT_ONCE; i++) sk_buffer_deinit(&batches[i]);
    return !code;
}

bool sk_series_gaps_need_level(const sk_server *server)
{
    return was_refused_with(server, SK_ERR_BAD_BATCH);
}
