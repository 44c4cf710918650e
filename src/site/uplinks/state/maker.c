#include "site/uplinks/state/maker.h"

#include "base/words.h"
#include "redis/arguments.h"
#include "resp/number.h"

bool sk_uplink_creates_series(const sk_request *request)
{
    if (strcmp(request->command->name, "uplink|create") != 0 || request->argc < 4) return false;
    sk_slice rest = request->argv[3], word;
    return sk_text_next(&rest, 0, &word) && sk_slice_equal_nocase(word, "series");
}

uint32_t sk_uplink_maker_named(sk_slice word)
{
    sk_slice kind;
    int64_t id;
    bool is_named =
        sk_text_next(&word, 0, &kind) && sk_slice_equal_nocase(kind, "series") && sk_number_parse(word, &id);
    return is_named && id > 0 && id <= UINT32_MAX ? (uint32_t)id : 0;
}

// No condition and no number reads "keys", and a second KEYS is refused. A selector may read so.
sk_slice sk_uplink_keys_given(const sk_request *request)
{
    bool has_selector = request->argc > 4 && sk_slice_equal_nocase(request->argv[4], "match");
    for (size_t at = has_selector ? 6 : 4; at + 1 < request->argc; at++) {
        if (sk_slice_equal_nocase(request->argv[at], "keys")) return request->argv[at + 1];
    }
    return (sk_slice){0};
}

bool sk_uplink_maker_may(sk_command_call *call, const sk_uplink *uplink)
{
    if (!uplink->maker) return true;
    const sk_command_context *context = call->context;
    if (!context->user_may)
        return sk_call_fail(call, "ERR this uplink has a maker, whose rights a transaction cannot check");
    const sk_slice argv[] = {sk_slice_text("uplink"), sk_slice_text("create"), sk_uplink_name(uplink),
                             sk_slice_text("series"), sk_slice_text("keys"),   sk_uplink_keys(uplink)};
    sk_buffer command = {0};
    sk_command_encode(&command, uplink->keys_size ? 6 : 4, argv);
    bool may = context->user_may(context->owner, uplink->maker, sk_buffer_slice(&command));
    sk_buffer_deinit(&command);
    return may || sk_call_fail(call, "NOPERM the user who made this uplink may not read its series: give that user the "
                                     "rights back, or repeat UPLINK CREATE as another");
}
