// The connector of a receiver with the one recipient `a`, for the node of timed_node.h.
#ifndef SK_TEST_SUPPORT_PHONE_H
#define SK_TEST_SUPPORT_PHONE_H

#include "test/support/timed_node.h"

// Takes the next message, and appends "ID RULE EVENT STATE: TEXT;" for each of its alarms. False: there is none.
static inline bool phone_take_message(const char *receiver, sk_buffer *out)
{
    static const char *const fields[][2] = {{"rule", " "}, {"event", " "}, {"state", ": "}, {"text", ";"}};
    char line[80];
    sk_buffer tokens = {0};
    snprintf(line, sizeof line, "RECEIVER NEXT %s COUNT 32", receiver);
    sk_resp_value reply = ask_value(&site.w, &site.client, line);
    assert_int_not_equal(reply.type, SK_RESP_FAILURE);
    const sk_resp_value *alarms = sk_resp_field(&reply, "alarms");
    for (size_t i = 0; i < alarms->count; i++) {
        sk_buffer_printf(out, "%" PRId64 " ", sk_resp_field(&alarms->items[i], "id")->integer);
        for (size_t k = 0; k < sizeof fields / sizeof *fields; k++) {
            sk_buffer_append_slice(out, sk_resp_field(&alarms->items[i], fields[k][0])->text);
            sk_buffer_append_text(out, fields[k][1]);
        }
        sk_buffer_append_byte(&tokens, ' ');
        sk_buffer_append_slice(&tokens, sk_resp_field(&alarms->items[i], "token")->text);
    }
    sk_resp_value_deinit(&reply);
    if (!tokens.size) return false;
    MUST("RECEIVER NOTE %s TO a ALARMS%.*s", receiver, (int)tokens.size, (const char *)tokens.data);
    MUST("RECEIVER CONFIRM %s TO a ALARMS%.*s", receiver, (int)tokens.size, (const char *)tokens.data);
    sk_buffer_deinit(&tokens);
    return true;
}

#endif
