#include "cli/rule/dropped.h"

#include "cli/rule/options.h"
#include "cli/rule/switch.h"
#include "site/series/format/duration.h"

// What only RULE CREATE can give a rule.
static const sk_rule_option others[] = {{"TO", .field = "to"},     {"CALL", .field = "call"},
                                        {"KEYS", .field = "keys"}, {"AGGREGATION", .field = "aggregation"},
                                        {"LATE", .field = "late"}, {0}};

static void append_items(sk_buffer *out, const sk_resp_value *items, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (i) sk_buffer_append_byte(out, ',');
        if (items[i].type == SK_RESP_INTEGER) sk_duration_append(out, (uint64_t)items[i].integer);
        else sk_buffer_append_slice(out, items[i].text);
    }
}

// Without CLEAR, RULE INFO has the limits in its place.
static void append_clear(sk_buffer *out, const sk_resp_value *info)
{
    const sk_resp_value *band = sk_resp_field(info, "outside");
    sk_slice clear = sk_resp_field(info, "clear")->text;
    if (band->count == 4 && !(sk_slice_equal(band->items[0].text, band->items[2].text) &&
                              sk_slice_equal(band->items[1].text, band->items[3].text)))
        append_items(out, band->items + 2, 2);
    else if (!sk_slice_equal(clear, sk_resp_field(info, "above")->text) &&
             !sk_slice_equal(clear, sk_resp_field(info, "below")->text))
        sk_buffer_append_slice(out, clear);
}

// Appends nothing if the rule does not have the option.
static void append_value(sk_buffer *out, const sk_resp_value *info, const sk_rule_option *option)
{
    const sk_resp_value *value = sk_resp_field(info, option->field);
    sk_slice type = sk_resp_field(info, "type")->text;
    bool is_zero = value->type == SK_RESP_INTEGER && !value->integer;
    if (!strcmp(option->field, "every") && !sk_slice_equal(type, sk_slice_text("query"))) return;
    if (!strcmp(option->field, "source") && !sk_slice_equal(type, sk_slice_text("devices"))) return;
    if (!strcmp(option->field, "clear")) append_clear(out, info);
    else if (is_zero)
        sk_buffer_append_text(out, option->kind == SK_OPTION_TIME_OR_OFF ? "off"
                                   : !strcmp(option->field, "remind")    ? "0"
                                                                         : "");
    else if (value->type == SK_RESP_ARRAY) append_items(out, value->items, value->count);
    else append_items(out, value, 1);
}

static void compare(const sk_rule_option *option, const sk_resp_value *before, const sk_resp_value *after,
                    sk_word_list *out)
{
    sk_buffer old = {0}, new = {0};
    append_value(&old, before, option);
    append_value(&new, after, option);
    if (old.size && !sk_slice_equal(sk_buffer_slice(&old), sk_buffer_slice(&new))) {
        sk_words_add(out, option->flag);
        if (option->kind != SK_OPTION_FLAG) sk_words_add_slice(out, sk_buffer_slice(&old));
    }
    sk_buffer_deinit(&old);
    sk_buffer_deinit(&new);
}

static void find_dropped(sk_server *server, const sk_arguments *arguments, const sk_resp_value *before,
                         const sk_resp_value *after, sk_word_list *out)
{
    for (const sk_rule_option *option = sk_rule_options; option->flag; option++) {
        if (!sk_cli_value(arguments, option->flag)) compare(option, before, after, out);
    }
    if (!sk_cli_value(arguments, "--switch")) {
        const char *switches = sk_rule_switch_flag(server, out->arena, before);
        sk_words_add_option(out, "--switch", switches);
        if (!switches) compare(&(sk_rule_option){"DESIRE", .field = "desire"}, before, after, out);
    }
    for (const sk_rule_option *option = others; option->flag; option++) compare(option, before, after, out);
}

sk_resp_value sk_rule_copy_info(sk_server *server, sk_arena *arena, const char *name)
{
    if (!sk_server_ask(server, (const char *const[]){"RULE", "INFO", name, NULL}))
        return sk_resp_copy(arena, server->reply);
    if (server->reply && server->code != SK_EXIT_TRY_LATER) server->code = 0;
    return (sk_resp_value){0};
}

const char *sk_rule_dropped(sk_server *server, const sk_arguments *arguments, sk_arena *arena,
                            const sk_resp_value *before)
{
    sk_word_list flags = {.arena = arena};
    sk_resp_value after = sk_rule_copy_info(server, arena, arguments->list[1]);
    if (after.count) find_dropped(server, arguments, before, &after, &flags);
    return flags.count ? sk_words_quote(&flags) : NULL;
}
