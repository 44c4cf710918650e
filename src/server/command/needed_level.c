#include "server/command/needed_level.h"

#include "base/level.h"
#include "server/command/family.h"
#include "server/command/spread.h"
#include "site/broker/state/link_options.h"
#include "site/registry/state/output_commands.h"
#include "site/registry/state/record.h"
#include "site/rules/state/silence.h"
#include "site/rules/state/alteration.h"
#include "site/series/state/describe.h"
#include "site/rules/state/when.h"
#include "site/series/state/payload.h"
#include "site/uplinks/state/maker.h"

// Old programs would not know the new space's protocol.
static bool creates_newer_space(const sk_command *row, const sk_request *request)
{
    for (size_t i = 3; row->name[0] == 's' && !strcmp(row->name, "space|create") && i + 1 < request->argc; i++) {
        const sk_protocol *protocol = sk_protocol_named(request->argv[i + 1]);
        if (protocol && protocol->level >= SK_LEVEL_3 && sk_slice_equal_nocase(request->argv[i], "protocol"))
            return true;
    }
    return false;
}

static bool sets_lookback(const sk_command *row, const sk_request *request)
{
    if (strcmp(row->name, "space|create") != 0 && strcmp(row->name, "space|alter") != 0) return false;
    for (size_t i = 3; i + 1 < request->argc; i++) {
        if (sk_slice_equal_nocase(request->argv[i], SK_OPTION_LOOKBACK) &&
            sk_space_lookback_parse(request->argv[i + 1], &(uint64_t){0}))
            return true;
    }
    return false;
}

static bool chooses_arithmetic(const sk_command *row, const sk_request *request)
{
    if (!(row->flags & SK_COMMAND_NODE)) return false;
    if (strcmp(row->name, "space|create") != 0 && strcmp(row->name, "space|alter") != 0) return false;
    for (size_t i = 3; i + 1 < request->argc; i++) {
        if (sk_slice_equal_nocase(request->argv[i], SK_OPTION_PROMQL) &&
            sk_space_arithmetic_parse(request->argv[i + 1], &(enum sk_arithmetic){0}))
            return true;
    }
    return false;
}

static bool calls_newer_function(const sk_command *row, const sk_request *request)
{
    sk_rule rule;
    return row->name[0] == 'r' && !strcmp(row->name, "rule|create") && request->argc > 3 &&
           !sk_rule_parse(&rule, &(sk_request){row, request->argc, request->argv}) && sk_when_needs_level_5(rule.when);
}

// Whether it sets the waivers, and `promises` are among them.
static bool waives(const sk_command *row, const sk_request *request, unsigned promises)
{
    unsigned waived;
    for (size_t i = 3; !strcmp(row->name, "space|alter") && i + 1 < request->argc; i++) {
        if (sk_slice_equal_nocase(request->argv[i], SK_OPTION_WAIVED) &&
            sk_space_waived_parse(request->argv[i + 1], &waived) && (waived & promises) == promises)
            return true;
    }
    return false;
}

static bool sets_sync(const sk_command *row, const sk_request *request)
{
    if (strcmp(row->name, "space|create") != 0 && strcmp(row->name, "space|alter") != 0) return false;
    for (size_t i = 3; i + 1 < request->argc; i++) {
        if (sk_slice_equal_nocase(request->argv[i], SK_OPTION_SYNC) &&
            sk_space_sync_parse(request->argv[i + 1], &(uint32_t){0}))
            return true;
    }
    return false;
}

static bool dates_certificate(const sk_command *row, const sk_request *request)
{
    if (row->name[0] != 'd' || (strcmp(row->name, "device|add") != 0 && strcmp(row->name, "device|set") != 0))
        return false;
    size_t at = 3;
    while (at + 1 < request->argc && !sk_slice_equal_nocase(request->argv[at], SK_DEVICE_OPTION_EXPIRES) &&
           !sk_slice_equal_nocase(request->argv[at], SK_DEVICE_OPTION_RENEWAL))
        at += 2;
    return at + 1 < request->argc;
}

static bool has_word_for_orders(const sk_command *row, const sk_request *request)
{
    if (row->name[0] != 'd') return false;
    if (!strcmp(row->name, "device|desire"))
        return request->argc == 5 && sk_slice_equal_nocase(request->argv[4], "automatic");
    for (size_t i = 5; !strcmp(row->name, "device|rollout") && i + 1 < request->argc; i++) {
        sk_slice next = request->argv[i + 1]; // behind a value that is "trial" comes no number
        if (sk_slice_equal_nocase(request->argv[i], "trial") && next.size && next.data[0] >= '0' && next.data[0] <= '9')
            return true;
    }
    return false;
}

static bool has_word_for_silences(const sk_command *row, const sk_request *request)
{
    sk_request own = {row, request->argc, request->argv};
    return row->name[0] == 'a' && (sk_silence_request_is_for_all(&own) || sk_silence_request_counts(&own));
}

static bool stores_selector(const sk_command *row, const sk_request *request)
{
    size_t at = sk_uplink_creates_series(&(sk_request){row, request->argc, request->argv}) ? 4 : 3;
    if (at == 3 && strncmp(row->name, "ts.downsample|", strlen("ts.downsample|")) != 0) return false;
    return at + 1 < request->argc && sk_slice_equal_nocase(request->argv[at], "match");
}

static bool sends_changes(const sk_command *row, const sk_request *request)
{
    if (!sk_uplink_creates_series(&(sk_request){row, request->argc, request->argv})) return false;
    for (size_t i = 4; i + 1 < request->argc; i++) {
        if (sk_slice_equal_nocase(request->argv[i], "with") &&
            sk_slice_equal_nocase(request->argv[i + 1], "descriptions"))
            return true;
    }
    return false;
}

static bool needs_level_3(const sk_command *row, const sk_request *request)
{
    bool writes_series = !(row->flags & (SK_COMMAND_READ | SK_COMMAND_NODE)) && sk_request_uses_series(request);
    return (row->flags & SK_COMMAND_LEVEL_3) || writes_series || sk_request_sets_policy(row, request) ||
           sk_request_places_service(row, request) || creates_newer_space(row, request);
}

// New commands have the flag. New words of older commands are recognised here, and refused where they are applied.
static bool needs_level_4(const sk_command *row, const sk_request *request)
{
    if (row->flags & SK_COMMAND_LEVEL_4) return true;
    if ((row->flags & SK_COMMAND_NODE) && (sk_request_sets_history(row, request) || sets_lookback(row, request)))
        return true;
    if ((row->flags & SK_COMMAND_NODE) && sk_request_spreads(row, request)) return true;
    if (!strcmp(row->name, "rule|create"))
        return sk_rule_needs_level_4(&(sk_request){row, request->argc, request->argv});
    sk_request own = {row, request->argc, request->argv};
    if (sk_uplink_creates_series(&own)) return sk_uplink_keys_given(&own).size;
    size_t options = !strcmp(row->name, "device|invite") ? 5 : 3;
    if (!strcmp(row->name, "device|add") || !strcmp(row->name, "device|set") || options == 5)
        return request->argc > options &&
               sk_device_options_need_level_4(request->argv + options, request->argc - options);
    if (!strcmp(row->name, "mqtt|link")) return sk_link_needs_level_4(request->argc, request->argv);
    return false;
}

static bool needs_level_5(const sk_command *row, const sk_request *request)
{
    if (!strcmp(row->name, "ts.del"))
        return sk_series_del_gives_up(request->argc, request->argv) ||
               sk_series_del_keeps(request->argc, request->argv);
    if (sk_request_description_level(&(sk_request){row, request->argc, request->argv})) return true;
    if (!strcmp(row->name, "mqtt|link") && sk_link_needs_level_5(request->argc, request->argv)) return true;
    if ((row->flags & SK_COMMAND_NODE) && sets_sync(row, request)) return true;
    if (has_word_for_orders(row, request)) return true;
    if (!strcmp(row->name, "device|adopt"))
        return request->argc % 2 == 0 && sk_slice_equal_nocase(request->argv[request->argc - 1], "readings");
    if (chooses_arithmetic(row, request) || calls_newer_function(row, request)) return true;
    if (row->flags & SK_COMMAND_NODE ? waives(row, request, 0) : dates_certificate(row, request)) return true;
    if (!strcmp(row->name, "rule|create") && sk_rule_needs_level_5(&(sk_request){row, request->argc, request->argv}))
        return true;
    return sk_command_level(row) == SK_LEVEL_5;
}

static bool needs_level_6(const sk_command *row, const sk_request *request)
{
    if (!strcmp(row->name, "rule|alter")) return !sk_rule_alters_only_unknown(request);
    if (!strcmp(row->name, "rule|create"))
        return sk_rule_needs_level_6(&(sk_request){row, request->argc, request->argv});
    if (sk_request_description_level(&(sk_request){row, request->argc, request->argv}) == SK_LEVEL_6) return true;
    if (has_word_for_silences(row, request) || waives(row, request, SK_WAIVED_UNGUARDED)) return true;
    if (stores_selector(row, request) || sends_changes(row, request)) return true;
    if (!strcmp(row->name, "device|desire")) return sk_desire_needs_level_6(request->argc, request->argv);
    return sk_command_level(row) == SK_LEVEL_6;
}

unsigned sk_needed_level(const sk_node *node, const sk_request *request, bool once)
{
    const sk_command *row = request->command;
    if (row && (row->flags & SK_COMMAND_NODE)) row = sk_row_of_request(node->commands, request->argc, request->argv);
    if (!row) return SK_LEVEL_FIRST;
    if (needs_level_6(row, request)) return SK_LEVEL_6;
    if (needs_level_5(row, request)) return SK_LEVEL_5;
    if (needs_level_4(row, request)) return SK_LEVEL_4;
    return once || needs_level_3(row, request) ? SK_LEVEL_3 : SK_LEVEL_FIRST;
}
