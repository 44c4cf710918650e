// SPACE: creating, altering, dropping and listing spaces.
#include "base/byte_size.h"
#include "node/catalogue/protection.h"
#include "server/command/family.h"

#include <inttypes.h>
#include <stdio.h>
#include "node/engine/risk.h"
#include "redis/keyspace/gap.h"
#include "site/broker/node/link_status.h"
#include "node/engine/byzantine.h"
#include "node/router/new_limit.h"
#include "resp/number.h"
#include "server/command/own_key.h"
#include "server/command/spread.h"
#include "server/report/history.h"

// ---- Arguments ----

typedef struct arguments {
    sk_space_record record;
    uint32_t what; // of enum sk_alter
    bool prefix, protocol, number;
    sk_slice options[SK_SPACE_OPTION_WORDS_MAX]; // names and values in turn
    size_t option_count;                         // of both together
    bool own_options;                            // some are the kind's or the protocol's
} arguments;

static bool is_keyword(sk_slice word)
{
    static const char *const keywords[] = {"prefix", "protocol", "number", "durability", "reads", "option"};
    for (size_t i = 0; i < sizeof keywords / sizeof *keywords; i++) {
        if (sk_slice_equal_nocase(word, keywords[i])) return true;
    }
    return false;
}

static bool read_name(sk_node_call *call, arguments *out)
{
    const char *why = sk_space_name_refused(call->argv[2]);
    if (why) {
        sk_reply_errorf(&call->reply, "ERR %s", why);
        return false;
    }
    memcpy(out->record.name, call->argv[2].data, call->argv[2].size);
    return true;
}

static bool read_protocol(sk_node_call *call, sk_slice name, arguments *out)
{
    const sk_protocol *protocol = sk_protocol_named(name);
    if (protocol) {
        out->protocol = true;
        snprintf(out->record.protocol, sizeof out->record.protocol, "%s", protocol->name);
        return true;
    }
    sk_buffer known = {0};
    for (size_t i = 0; i < sk_protocol_count(); i++)
        sk_buffer_printf(&known, "%s%s", i ? ", " : "", sk_protocol_at(i)->name);
    sk_reply_errorf(&call->reply, "ERR there is no protocol '%.*s': use one of %.*s", SK_CALL_TEXT(name),
                    (int)known.size, (const char *)known.data);
    sk_buffer_deinit(&known);
    return false;
}

// DURABILITY always | group MS ms | volatile. Advances `*at` from the value to the next keyword.
static bool read_durability(sk_node_call *call, size_t *at, arguments *out)
{
    int64_t ms = 0;
    sk_slice value = call->argv[(*at)++];
    out->what |= SK_ALTER_DURABILITY;
    if (sk_slice_equal_nocase(value, "always")) {
        out->record.durability = SK_DURABILITY_ALWAYS;
    } else if (sk_slice_equal_nocase(value, "volatile")) {
        out->record.durability = SK_DURABILITY_VOLATILE;
    } else if (sk_slice_equal_nocase(value, "group") && *at + 1 < call->argc &&
               sk_slice_equal_nocase(call->argv[*at], "ms") && sk_number_parse(call->argv[*at + 1], &ms) && ms > 0 &&
               ms <= 60 * 1000) {
        out->record.durability = SK_DURABILITY_GROUP;
        out->record.durability_ms = (uint32_t)ms;
        *at += 2;
    } else {
        sk_reply_error(&call->reply, "ERR DURABILITY is always, group MS milliseconds (1 to 60000), or volatile");
        return false;
    }
    return true;
}

// OPTION name value [name value ...], as often as one likes; `*at` as above.
static bool read_option(sk_node_call *call, size_t *at, arguments *out)
{
    for (; *at + 1 < call->argc && !is_keyword(call->argv[*at]); *at += 2) {
        if (out->option_count == SK_SPACE_OPTION_WORDS_MAX) {
            sk_reply_error(&call->reply, "ERR too many options");
            return false;
        }
        out->options[out->option_count++] = call->argv[*at];
        out->options[out->option_count++] = call->argv[*at + 1];
    }
    out->what |= SK_ALTER_OPTIONS;
    return true;
}

static bool read_pair(sk_node_call *call, size_t *at, arguments *out)
{
    sk_slice keyword = call->argv[(*at)++];
    if (*at == call->argc || !is_keyword(keyword)) {
        sk_reply_errorf(&call->reply,
                        "ERR syntax error at '%.*s': expected PREFIX, PROTOCOL, NUMBER, DURABILITY or READS with a "
                        "value, or OPTION with names and values",
                        SK_CALL_TEXT(keyword));
        return false;
    }
    if (sk_slice_equal_nocase(keyword, "durability")) return read_durability(call, at, out);
    if (sk_slice_equal_nocase(keyword, "option")) return read_option(call, at, out);
    sk_slice value = call->argv[(*at)++];
    if (sk_slice_equal_nocase(keyword, "prefix")) {
        out->prefix = true;
        out->record.prefix = value;
        if (value.size && value.size <= SK_SPACE_PREFIX_MAX) return true;
        sk_reply_errorf(&call->reply, "ERR a prefix has 1 to %d bytes", SK_SPACE_PREFIX_MAX);
        return false;
    }
    if (sk_slice_equal_nocase(keyword, "protocol")) return read_protocol(call, value, out);
    if (sk_slice_equal_nocase(keyword, "reads")) {
        out->what |= SK_ALTER_READS;
        if (sk_reads_mode_parse(value, &out->record.reads)) return true;
        sk_reply_error(&call->reply, "ERR READS is linearizable, session or local");
        return false;
    }
    int64_t number;
    out->number = true;
    if (sk_number_parse(value, &number) && number >= 2 && number <= SK_SPACE_NUMBER_MAX) {
        out->record.number = (uint32_t)number;
        return true;
    }
    sk_reply_errorf(&call->reply, "ERR NUMBER is from 2 to %d: 0 and 1 are always databases", SK_SPACE_NUMBER_MAX);
    return false;
}

// Behind the name.
static bool read_arguments(sk_node_call *call, arguments *out)
{
    *out = (arguments){.record = {.phase = SK_PHASE_ACTIVE}};
    if (sk_call_too_many(call, 2) || !read_name(call, out)) return false;
    for (size_t at = 3; at < call->argc;) {
        if (!read_pair(call, &at, out)) return false;
    }
    return true;
}

static bool is_yes_or_no(sk_slice word)
{
    return sk_slice_equal_nocase(word, "yes") || sk_slice_equal_nocase(word, "no");
}

// The kind's own word for an option's name; NULL (and answered): it has none of that name.
static const char *option_name(sk_node_call *call, const sk_protocol *protocol, sk_slice name)
{
    const sk_space_kind *kind = sk_space_kind_of(protocol);
    for (const char *const *known = protocol->options ? protocol->options : kind->options; *known; known++) {
        if (sk_slice_equal_nocase(name, *known)) return *known;
    }
    sk_reply_errorf(&call->reply, "ERR OPTION '%.*s': a %s space %s", SK_CALL_TEXT(name), protocol->name,
                    protocol->options ? protocol->options_help : kind->options_help);
    return NULL;
}

static bool is_history_option(sk_slice name)
{
    return sk_slice_equal_nocase(name, SK_OPTION_HISTORY) || sk_slice_equal_nocase(name, SK_OPTION_HISTORY_FULL);
}

// Sets the name and the value as they are kept. A size is written into `room`.
static bool read_history_option(sk_node_call *call, const sk_protocol *protocol, const sk_slice *given, sk_slice *kept,
                                uint8_t room[24])
{
    bool is_size = sk_slice_equal_nocase(given[0], SK_OPTION_HISTORY);
    uint64_t size = 0;
    const char *error = NULL;
    if (protocol->kind != SK_KIND_KEYS || !sk_protocol_trusts_leader(protocol))
        error = "ERR only raft and primary spaces can keep their history on disk";
    else if (call->node->env.level < SK_LEVEL_4)
        error = "ERR history on disk needs cluster level 4: see NODE LEVEL RAISE";
    else if (is_size && !sk_byte_size_parse(given[1], &size))
        error = "ERR OPTION " SK_OPTION_HISTORY " is a size such as 20gb, or 0 to keep all samples in memory";
    else if (!is_size && !sk_slice_equal_nocase(given[1], "drop") && !sk_slice_equal_nocase(given[1], "refuse"))
        error = "ERR OPTION " SK_OPTION_HISTORY_FULL " is drop or refuse";
    if (error) sk_reply_error(&call->reply, error);
    kept[0] = sk_slice_text(is_size ? SK_OPTION_HISTORY : SK_OPTION_HISTORY_FULL);
    kept[1] = is_size ? sk_slice_make(room, sk_number_format(room, (int64_t)size)) : given[1];
    return !error;
}

bool sk_request_sets_history(const sk_command *row, const sk_request *request)
{
    if (strcmp(row->name, "space|create") != 0 && strcmp(row->name, "space|alter") != 0) return false;
    for (size_t i = 4; i + 1 < request->argc; i++) {
        sk_slice value = request->argv[i + 1];
        bool valid = sk_byte_size_parse(value, &(uint64_t){0}) || sk_slice_equal_nocase(value, "drop") ||
                     sk_slice_equal_nocase(value, "refuse");
        if (valid && is_history_option(request->argv[i])) return true;
    }
    return false;
}

static bool read_sync_option(sk_node_call *call, const sk_protocol *protocol, sk_slice value)
{
    if (!protocol->commits_from_memory)
        sk_reply_errorf(&call->reply, "ERR OPTION sync-every is for raft spaces, and this is a %s space",
                        protocol->name);
    else if (!sk_space_sync_parse(value, &(uint32_t){0}))
        sk_reply_error(&call->reply, "ERR OPTION sync-every is a duration from 100ms to 30s, such as 5s, or off");
    else return true;
    return false;
}

static bool read_protect_option(sk_node_call *call, sk_slice value)
{
    if (!sk_slice_equal(call->argv[2], sk_slice_text("default")) || !is_yes_or_no(value))
        sk_reply_error(&call->reply,
                       "ERR OPTION " SK_OPTION_PROTECT " is yes or no, and the default space has it for all");
    else if (call->node->env.level < SK_LEVEL_6) sk_reply_error(&call->reply, SK_ERR_NEEDS_LEVEL_6);
    else return true;
    return false;
}

// memory-max, lookback, promql and compress are every kind's; the others go to the kind. `bytes` gets those as they are kept.
static bool read_options(sk_node_call *call, const sk_protocol *protocol, arguments *out, sk_buffer *bytes)
{
    sk_slice kept[SK_SPACE_OPTION_WORDS_MAX];
    size_t count = 0;
    uint8_t size_room[24];
    for (size_t i = 0; i < out->option_count; i += 2) {
        sk_slice name = out->options[i], value = out->options[i + 1];
        if (is_history_option(name)) {
            if (!read_history_option(call, protocol, out->options + i, kept + count, size_room)) return false;
            out->what |= SK_ALTER_POLICY;
            count += 2;
            continue;
        }
        if (sk_slice_equal_nocase(name, "memory-max")) {
            out->what |= SK_ALTER_MEMORY;
            if (sk_byte_size_parse(value, &out->record.memory_max)) continue;
            sk_reply_error(&call->reply, "ERR OPTION memory-max is a size such as 64mb, or 0 for no bound");
            return false;
        }
        if (sk_slice_equal_nocase(name, SK_OPTION_LOOKBACK)) {
            kept[count++] = sk_slice_text(SK_OPTION_LOOKBACK);
            kept[count++] = value;
            if (sk_space_lookback_parse(value, &(uint64_t){0})) continue;
            sk_reply_error(&call->reply, "ERR OPTION lookback is a duration such as 90m or 30d, or default for 5m");
            return false;
        }
        if (sk_slice_equal_nocase(name, SK_OPTION_PROMQL)) {
            kept[count++] = sk_slice_text(SK_OPTION_PROMQL);
            kept[count++] = value;
            if (sk_space_arithmetic_parse(value, &(enum sk_arithmetic){0})) continue;
            sk_reply_error(&call->reply, "ERR OPTION promql is sensors, strict, or default");
            return false;
        }
        if (sk_slice_equal_nocase(name, SK_OPTION_WAIVED) && sk_slice_equal(call->argv[2], sk_slice_text("default"))) {
            kept[count++] = sk_slice_text(SK_OPTION_WAIVED);
            kept[count++] = value;
            if (sk_space_waived_parse(value, &(unsigned){0})) continue;
            sk_reply_error(&call->reply,
                           "ERR OPTION waived is none, or some of backup, delivery and unguarded, with commas");
            return false;
        }
        if (sk_slice_equal_nocase(name, SK_OPTION_PROTECT)) {
            kept[count++] = sk_slice_text(SK_OPTION_PROTECT);
            kept[count++] = value;
            out->what |= SK_ALTER_POLICY; // so that the reply waits until it holds
            if (read_protect_option(call, value)) continue;
            return false;
        }
        if (sk_slice_equal_nocase(name, SK_OPTION_SYNC)) {
            kept[count++] = sk_slice_text(SK_OPTION_SYNC);
            kept[count++] = value;
            if (read_sync_option(call, protocol, value)) continue;
            return false;
        }
        bool compress = sk_slice_equal_nocase(name, SK_OPTION_COMPRESS);
        if (compress && !is_yes_or_no(value)) {
            sk_reply_error(&call->reply, "ERR OPTION " SK_OPTION_COMPRESS " is yes or no");
            return false;
        }
        const char *known = compress ? SK_OPTION_COMPRESS : option_name(call, protocol, name);
        if (!known) return false;
        out->own_options |= !compress;
        if (!strcmp(known, SK_OPTION_DELAY) && !sk_space_delay_parse(value, &(sk_ns){0})) {
            sk_reply_error(&call->reply, "ERR OPTION commit-delay is 0, 1ms to 100ms, or default for each node's own");
            return false;
        }
        if (!strcmp(known, SK_OPTION_POLICY)) out->what |= SK_ALTER_POLICY;
        kept[count++] = sk_slice_text(known);
        kept[count++] = value;
    }
    if (count) sk_command_encode(bytes, count, kept);
    else out->what &= ~(uint32_t)SK_ALTER_OPTIONS;
    return true;
}

static bool protocol_accepts(sk_node_call *call, const sk_protocol *protocol, sk_slice all, sk_slice given,
                             bool created)
{
    sk_slice all_words[SK_SPACE_OPTION_WORDS_MAX], given_words[SK_SPACE_OPTION_WORDS_MAX];
    sk_member members[SK_NODES_MAX];
    const char *why =
        protocol->options_refused(sk_space_options_decode(all, all_words), sk_space_options_decode(given, given_words),
                                  created, sk_wanted_members(&call->node->members, members));
    if (why) sk_reply_errorf(&call->reply, "ERR %s", why);
    return !why;
}

// Those of `space`, NULL: one to be created. What is given is in `given`, what the space then has in `all`.
static bool options_ok(sk_node_call *call, const sk_protocol *protocol, arguments *args, const sk_space_record *space,
                       sk_buffer *given, sk_buffer *all)
{
    char nodes[SK_SPREAD_TEXT_SIZE];
    if (!sk_spread_to_nodes(call, protocol, space, args->options, args->option_count, nodes) ||
        !read_options(call, protocol, args, given))
        return false;
    if (space && protocol->refuses.changed_limit && (args->what & SK_ALTER_MEMORY)) {
        sk_reply_errorf(&call->reply, "ERR memory-max %s", protocol->refuses.changed_limit);
        return false;
    }
    if (!given->size)
        return space || !protocol->options_refused ||
               protocol_accepts(call, protocol, (sk_slice){0}, (sk_slice){0}, true);
    if (!sk_catalogue_merge_options(space ? space->options : (sk_slice){0}, sk_buffer_slice(given), all)) {
        sk_reply_errorf(&call->reply, "ERR the options are too long: %d bytes at most, together",
                        (int)SK_SPACE_OPTIONS_MAX);
        return false;
    }
    if (!args->own_options && (space || !protocol->options)) return true;
    if (protocol->options)
        return protocol_accepts(call, protocol, sk_buffer_slice(all), sk_buffer_slice(given), !space);
    sk_buffer why = {0};
    const sk_space_kind *kind = sk_space_kind_of(protocol);
    bool good = !kind->options_ok || kind->options_ok(sk_buffer_slice(all), sk_buffer_slice(given), !space, &why);
    if (!good) sk_reply_errorf(&call->reply, "ERR %.*s", (int)why.size, (const char *)why.data);
    sk_buffer_deinit(&why);
    return good;
}

static bool durability_and_reads_ok(sk_node_call *call, const sk_protocol *protocol, const arguments *args)
{
    const char *why = sk_durability_refused(protocol, args->record.durability);
    if (why)
        sk_reply_errorf(&call->reply, "ERR DURABILITY %s: a %s space %s", sk_durability_name(args->record.durability),
                        protocol->name, why);
    if (!why && protocol->refuses.local_reads && args->record.reads > SK_READS_LINEARIZABLE) {
        sk_reply_errorf(&call->reply, "ERR READS %s: a node of a %s space %s", sk_reads_mode_name(args->record.reads),
                        protocol->name, protocol->refuses.local_reads);
        return false;
    }
    if (why || !protocol->refuses.linearizable_reads || args->record.reads != SK_READS_LINEARIZABLE) return !why;
    sk_reply_errorf(&call->reply, "ERR READS linearizable: a %s space %s. Use READS local", protocol->name,
                    protocol->refuses.linearizable_reads);
    return false;
}

// ---- Changes: asked of the system space, answered when they are done ----

// `limited`: the space whose bound or policy the request changes, or NULL.
static void submit(sk_node_call *call, const sk_buffer *request, const sk_space_record *limited)
{
    sk_space *system = call->node->spaces.list[SK_SPACE_SYSTEM];
    if (sk_proposals_full(&sk_engine_of(system)->pending.proposals)) {
        sk_reply_error(&call->reply,
                       "CLUSTERDOWN too many requests wait for the system space: certainly not applied, try again");
        return;
    }
    call->deferred = true;
    sk_slice bytes = sk_buffer_slice(request);
    if (limited) sk_new_limit_begin(&call->node->router.databases, call->client, call->slot, limited->id, bytes);
    else sk_engine_submit_encoded(sk_engine_of(system), call->client, call->slot, call->client->resp, bytes);
}

static bool genesis_ok(sk_node_call *call, const sk_space_record *record)
{
    sk_trust trust;
    const char *why = sk_byzantine_read_genesis(&call->node->env, record, &trust);
    if (why) sk_reply_errorf(&call->reply, "ERR %s", why);
    return !why;
}

void sk_node_run_space_create(sk_node_call *call)
{
    arguments args;
    if (!read_arguments(call, &args)) return;
    if (!args.prefix || !args.protocol) {
        sk_reply_error(
            &call->reply,
            "ERR a space needs a PREFIX and a PROTOCOL: SPACE CREATE name PREFIX p PROTOCOL " SK_PROTOCOL_DEFAULT);
        return;
    }
    const sk_protocol *protocol = sk_protocol_find(args.record.protocol);
    if (protocol->level > call->node->env.level) { // dispatch.c has raised it, unless this command came another way
        sk_reply_errorf(&call->reply, "ERR a %s space needs a higher level: see NODE LEVEL", protocol->name);
        return;
    }
    if (sk_links_write_below(&call->node->broker, args.record.prefix)) {
        sk_reply_error(&call->reply, "ERR an MQTT link writes keys with this prefix into the default space, where the "
                                     "new space would hide them: UNLINK it, create the space, and LINK it again");
        return;
    }
    args.record.memory_max = protocol->byzantine ? SK_GENESIS_MEMORY_DEFAULT : call->node->env.config.space_memory_max;
    if (!(args.what & SK_ALTER_READS)) args.record.reads = sk_reads_mode_default(protocol);
    sk_buffer given = {0}, options = {0}, request = {0};
    if (durability_and_reads_ok(call, protocol, &args) && options_ok(call, protocol, &args, NULL, &given, &options)) {
        args.record.options = sk_buffer_slice(&options);
        sk_catalogue_write_create(&request, &args.record);
        if (!protocol->byzantine || genesis_ok(call, &args.record)) submit(call, &request, NULL);
    }
    sk_buffer_deinit(&given);
    sk_buffer_deinit(&options);
    sk_buffer_deinit(&request);
}

void sk_node_run_space_sign(sk_node_call *call)
{
    arguments args;
    if (!read_arguments(call, &args)) return;
    const sk_protocol *protocol = args.protocol ? sk_protocol_find(args.record.protocol) : NULL;
    if (!args.prefix || !protocol || !protocol->byzantine || args.option_count == SK_SPACE_OPTION_WORDS_MAX) {
        sk_reply_error(&call->reply, "ERR a genesis has a PREFIX, a PROTOCOL whose members sign, and OPTION members");
        return;
    }
    // The options are read as SPACE CREATE will read them, which insists on this one.
    args.options[args.option_count++] = sk_slice_text("signatures");
    args.options[args.option_count++] = sk_slice_text("none");
    args.record.memory_max = SK_GENESIS_MEMORY_DEFAULT;
    sk_buffer given = {0}, options = {0};
    if (options_ok(call, protocol, &args, NULL, &given, &options)) {
        args.record.options = sk_buffer_slice(&options);
        sk_reply_own_signature(call, &args.record);
    }
    sk_buffer_deinit(&given);
    sk_buffer_deinit(&options);
}

static const sk_space_record *find_named(sk_node_call *call, sk_slice name)
{
    const sk_space_record *record = sk_catalogue_by_name(&call->node->spaces.cache.known, name);
    if (!record)
        sk_reply_errorf(&call->reply, "ERR there is no space '%.*s': SPACE LIST shows all spaces", SK_CALL_TEXT(name));
    return record;
}

void sk_call_alter_space(sk_node_call *call, uint32_t also)
{
    arguments args;
    if (!read_arguments(call, &args)) return;
    const sk_space_record *record = find_named(call, call->argv[2]);
    if (!record) return;
    if (args.prefix || args.protocol || args.number) {
        sk_reply_error(&call->reply,
                       "ERR prefix, protocol and number of a space never change: create another one and copy its keys");
        return;
    }
    const sk_protocol *protocol = sk_protocol_find(record->protocol);
    if (!protocol || !args.what) {
        sk_reply_error(&call->reply,
                       protocol ? "ERR nothing to alter: give READS, DURABILITY or OPTION" : SK_ERR_SYNTAX);
        return;
    }
    sk_buffer given = {0}, options = {0}, request = {0};
    bool good = !(args.what & (SK_ALTER_DURABILITY | SK_ALTER_READS)) || durability_and_reads_ok(call, protocol, &args);
    if (good && options_ok(call, protocol, &args, record, &given, &options)) {
        args.record.options = sk_buffer_slice(&given);
        sk_catalogue_write_alter(&request, &args.record, args.what | also);
        submit(call, &request, args.what & (SK_ALTER_MEMORY | SK_ALTER_POLICY) ? record : NULL);
    }
    sk_buffer_deinit(&given);
    sk_buffer_deinit(&options);
    sk_buffer_deinit(&request);
}

void sk_node_run_space_alter(sk_node_call *call)
{
    sk_call_alter_space(call, 0);
}

bool sk_request_sets_policy(const sk_command *row, const sk_request *request)
{
    bool config = !strcmp(row->name, "config|set");
    if (!config && strcmp(row->name, "space|create") != 0 && strcmp(row->name, "space|alter") != 0) return false;
    for (size_t i = 2; i + 1 < request->argc; i++) {
        // So do the options that an old member would not know.
        if (!config && is_yes_or_no(request->argv[i + 1]) &&
            (sk_slice_equal_nocase(request->argv[i], "mqtt") ||
             sk_slice_equal_nocase(request->argv[i], SK_OPTION_COMPRESS)))
            return true;
        if (!config && sk_slice_equal_nocase(request->argv[i], SK_OPTION_DELAY) &&
            sk_space_delay_parse(request->argv[i + 1], &(sk_ns){0}))
            return true;
        enum sk_eviction_policy policy;
        if (sk_slice_equal_nocase(request->argv[i], config ? "maxmemory-policy" : SK_OPTION_POLICY) &&
            sk_policy_parse(request->argv[i + 1], &policy) && (policy || !config))
            return true;
    }
    return false;
}

void sk_node_run_space_separate(sk_node_call *call)
{
    sk_buffer request = {0};
    sk_catalogue_write_separate(&request);
    submit(call, &request, NULL);
    sk_buffer_deinit(&request);
}

// Refuses a DROP that is bound to fail, before a leaderless space is closed on every node for it.
static bool drop_refused(sk_node_call *call)
{
    const sk_node *node = call->node;
    const sk_space_record *record = sk_catalogue_by_name(&node->spaces.cache.known, call->argv[2]);
    const sk_space *space = record ? sk_spaces_find(&call->node->spaces, record->id) : NULL;
    if (space && space->protocol->refuses.drop_without_force) {
        sk_reply_errorf(&call->reply, "ERR %s", space->protocol->refuses.drop_without_force);
        return true;
    }
    if (!space || !space->protocol->leaderless) return false;
    if (space->kind->facts(space->machine).keys) {
        sk_reply_error(&call->reply, SK_ERR_SPACE_HOLDS_KEYS);
        return true;
    }
    for (size_t i = 0; i < node->members.peer_count; i++) {
        if (node->members.peers[i].linked || sk_members_is_witness(&node->members, node->members.peers[i].id)) continue;
        sk_reply_errorf(&call->reply, SK_ERR_SPACE_MISSES_NODE, node->members.peers[i].id);
        return true;
    }
    return false;
}

// Only the primary knows whether enough copies work. Other nodes go by their own links.
static bool misses_copy(const sk_space *space)
{
    for (size_t i = 0; !sk_space_leads(space) && i < space->members->peer_count; i++) {
        const sk_peer *peer = &space->members->peers[i];
        sk_peer_status copy = space->protocol->peer_status(space->replica, peer->id);
        if (!peer->linked && !copy.remote && !copy.absent) return true;
    }
    return false;
}

// Only its primary can close a primary space, and an unfinished DROP would hold up every other CREATE and DROP.
static bool lacks_primary(sk_node_call *call)
{
    const sk_space_record *record = sk_catalogue_by_name(&call->node->spaces.cache.known, call->argv[2]);
    const sk_space *space = record ? sk_spaces_find(&call->node->spaces, record->id) : NULL;
    if (!space || !space->protocol->primary_backup) return false;
    sk_space_facts facts = sk_facts_of_space(call->node, space->index, false);
    const char *why = facts.only_behind ? NULL : facts.why_not;
    if (!why && misses_copy(space)) why = "a copy that is in sync is out of reach";
    if (why) sk_reply_errorf(&call->reply, "ERR the space must be writable to be dropped: %s", why);
    return why != NULL;
}

// Programs may wait for the plain OK of a second FORCE, so its warning is in the log, and `skein space` prints it.
static void warn_of_unheard(sk_node *node, sk_slice name)
{
    const sk_space_record *record = sk_catalogue_by_name(&node->spaces.cache.known, name);
    if (!record || record->phase != SK_PHASE_UNHEARD) return;
    sk_buffer text = {0};
    sk_log(node->env.sink, SK_LOG_WARN, "msg=\"a second FORCE frees the prefix\" space=%s why=\"%s\"", record->name,
           sk_drop_reports_explain(&node->cluster, record, &text));
    sk_buffer_deinit(&text);
}

void sk_node_run_space_drop(sk_node_call *call)
{
    bool force = call->argc == 4 && sk_slice_equal_nocase(call->argv[3], "force");
    if (call->argc > 3 && !force) {
        sk_reply_error(&call->reply, SK_ERR_SYNTAX);
        return;
    }
    if (lacks_primary(call) || (!force && drop_refused(call))) return;
    if (force) warn_of_unheard(call->node, call->argv[2]);
    sk_buffer request = {0};
    sk_catalogue_write_drop(&request, call->argv[2], force);
    submit(call, &request, NULL);
    sk_buffer_deinit(&request);
}

// ---- LIST, INFO and ROUTE ----

static void pair_durability(sk_reply *reply, const sk_space_record *record)
{
    const sk_protocol *protocol = sk_protocol_find(record->protocol);
    bool keeps_nothing = protocol && sk_space_kind_of(protocol)->transient;
    char text[32];
    snprintf(text, sizeof text, "%s", keeps_nothing ? "none" : sk_durability_name(record->durability));
    if (record->durability == SK_DURABILITY_GROUP)
        snprintf(text, sizeof text, "group %" PRIu32 " ms", record->durability_ms);
    sk_pair_text(reply, "durability", text);
}

enum { RECORD_PAIRS = 8 };

static void reply_record(sk_reply *reply, const sk_space_record *record)
{
    sk_pair_text(reply, "name", record->name);
    sk_pair_integer(reply, "id", record->id);
    sk_pair_integer(reply, "number", record->number);
    sk_pair_bytes(reply, "prefix", record->prefix);
    sk_pair_text(reply, "protocol", record->protocol);
    sk_pair_text(reply, "phase", sk_space_phase_name(record->phase));
    pair_durability(reply, record);
    sk_pair_text(reply, "reads", sk_reads_mode_name(record->reads));
}

// Stands in for the default space's record until the catalogue has one.
static const sk_space_record undecided = {.id = SK_SPACE_DEFAULT,
                                          .name = "default",
                                          .protocol = SK_PROTOCOL_DEFAULT,
                                          .phase = SK_PHASE_ACTIVE,
                                          .reads = SK_READS_LINEARIZABLE};

static const char *ability(const sk_node *node, const sk_space_record *record, sk_space_facts *facts)
{
    for (size_t i = 0; i < node->spaces.count; i++) {
        if (node->spaces.list[i]->id != record->id || node->spaces.list[i]->closing) continue;
        *facts = sk_facts_of_space(node, i, false);
        return node->spaces.list[i]->closed_for ? "it is being dropped" : facts->why_not;
    }
    *facts = (sk_space_facts){0};
    return record->phase == SK_PHASE_CREATING ? "it is being created" : "it is not open on this node yet";
}

static void list_one(sk_node_call *call, const sk_space_record *record)
{
    sk_space_facts facts;
    sk_buffer text = {0};
    const char *why = ability(call->node, record, &facts);
    if (record->phase == SK_PHASE_UNHEARD) why = sk_drop_reports_explain(&call->node->cluster, record, &text);
    const sk_protocol *protocol = sk_protocol_find(record->protocol);
    sk_reply_map(&call->reply, RECORD_PAIRS + 6);
    reply_record(&call->reply, record);
    sk_pair_integer(&call->reply, "keys", facts.keys);
    sk_pair_integer(&call->reply, "bytes", facts.bytes);
    sk_pair_integer(&call->reply, "writable", !why);
    sk_pair_integer(&call->reply, "readable", facts.readable);
    sk_pair_text(&call->reply, "why", why ? why : "");
    sk_pair_integer(&call->reply, "transient", protocol && sk_space_kind_of(protocol)->transient);
    sk_buffer_deinit(&text);
}

void sk_node_run_space_list(sk_node_call *call)
{
    const sk_catalogue *known = &call->node->spaces.cache.known;
    bool decided = sk_catalogue_by_id(known, SK_SPACE_DEFAULT) != NULL;
    sk_reply_array(&call->reply, known->count + !decided);
    if (!decided) list_one(call, &undecided);
    for (size_t i = 0; i < known->count; i++) list_one(call, &known->records[i]);
}

static void reply_options(sk_reply *reply, const sk_space_record *record)
{
    sk_slice words[SK_SPACE_OPTION_WORDS_MAX];
    sk_space_options options = sk_space_options_decode(record->options, words);
    sk_reply_text(reply, "options");
    sk_reply_array(reply, options.count);
    for (size_t i = 0; i < options.count; i++) sk_reply_bulk(reply, words[i]);
}

static void reply_positions(sk_reply *reply, const sk_space_facts *facts)
{
    char digest[24];
    snprintf(digest, sizeof digest, "%016" PRIx64, facts->digest);
    sk_pair_text(reply, "role", sk_role_name(facts->status.role));
    sk_pair_integer(reply, "leader", facts->status.leader);
    sk_pair_integer(reply, "epoch", facts->status.epoch);
    sk_pair_integer(reply, "first", facts->status.first);
    sk_pair_integer(reply, "last", facts->status.last);
    sk_pair_integer(reply, "committed", facts->status.committed);
    sk_pair_integer(reply, "applied", facts->applied);
    sk_pair_integer(reply, "snapshot_position", facts->snapshot_position);
    sk_pair_integer(reply, "clock_ms", facts->clock_ms);
    sk_pair_text(reply, "digest", digest);
}

// Until a space is open, its options are taken for the weakest.
static bool is_linearizable(const sk_protocol *protocol, const sk_space_facts *facts)
{
    bool may_lose =
        sk_space_kind_of(protocol)->transient || (facts->name ? facts->status.may_lose : protocol->failover_may_lose);
    return sk_reads_mode_default(protocol) == SK_READS_LINEARIZABLE && !may_lose;
}

void sk_node_run_space_info(sk_node_call *call)
{
    const sk_node *node = call->node;
    const sk_space_record *record = sk_catalogue_by_name(&node->spaces.cache.known, call->argv[2]);
    if (!record && sk_slice_equal_nocase(call->argv[2], "default")) record = &undecided;
    if (!record) {
        (void)find_named(call, call->argv[2]);
        return;
    }
    sk_space_facts facts;
    const char *why = ability(node, record, &facts);
    const sk_space *space = sk_spaces_find(&call->node->spaces, record->id);
    for (size_t i = 0; facts.name && i < node->spaces.count; i++) {
        if (node->spaces.list[i] == space) facts = sk_facts_of_space(node, i, true);
    }
    const sk_protocol *protocol = sk_protocol_find(record->protocol);
    char loss[48];
    const char *volatile_refused = protocol ? sk_durability_refused(protocol, SK_DURABILITY_GROUP) : NULL;
    sk_reply *reply = &call->reply;
    sk_reply_map(reply, RECORD_PAIRS + 18 + 11 + SK_HISTORY_PAIRS);
    reply_record(reply, record);
    sk_pair_text(reply, "promise", protocol ? protocol->promise : "unknown to this version");
    sk_pair_integer(reply, "linearizable", protocol && is_linearizable(protocol, &facts));
    sk_pair_integer(reply, "causal_order", protocol && protocol->causal_order);
    sk_pair_text(reply, "write_needs",
                 !protocol            ? ""
                 : protocol->writable ? protocol->writable
                                      : "a majority of the nodes");
    char durability_why[256] = "";
    if (volatile_refused)
        snprintf(durability_why, sizeof durability_why, "a %s space %s", protocol->name, volatile_refused);
    sk_pair_text(reply, "durability_why", durability_why);
    sk_durability_loss(protocol, record->durability, record->durability_ms, loss, sizeof loss);
    if (space && sk_engine_of(space)->sync_every_ms) sk_engine_loss(sk_engine_of(space), loss, sizeof loss);
    sk_pair_text(reply, "loss_window", facts.status.may_lose ? "up to max-lag writes in a failover" : loss);
    sk_pair_integer(reply, "not_synced", facts.not_synced);
    reply_options(reply, record);
    // A genesis fixes the limit, and a node that has not accepted it has applied none.
    bool has_limit = space && !space->protocol->leaderless && !space->status.remote &&
                     (!space->protocol->byzantine || space->controls.memory_max);
    sk_pair_integer(reply, "memory_max", has_limit ? space->controls.memory_max : record->memory_max);
    sk_pair_integer(reply, "keys", facts.keys);
    sk_pair_integer(reply, "bytes", facts.bytes);
    sk_pair_integer(reply, "version", record->version);
    sk_pair_integer(reply, "writable", !why);
    sk_pair_integer(reply, "readable", facts.readable);
    sk_pair_text(reply, "why", why ? why : "");
    reply_positions(reply, &facts);
    sk_history_reply_pairs(reply, space);
    const sk_keyspace *keyspace = space ? sk_keyspace_of(space->machine) : NULL;
    sk_pair_integer(reply, "history_index_bytes", keyspace ? keyspace->history.chunks * SK_CHUNK_MEMORY : 0);
    sk_gaps gaps = space ? sk_gaps_of(space->machine) : (sk_gaps){0};
    sk_pair_integer(reply, "at_risk", facts.status.at_risk);
    sk_pair_integer(reply, "possible_gaps", gaps.count);
    sk_pair_integer(reply, "gap_after_ms", gaps.after_ms);
}

void sk_node_run_space_protocols(sk_node_call *call)
{
    sk_reply *reply = &call->reply;
    sk_reply_array(reply, sk_protocol_count());
    for (size_t i = 0; i < sk_protocol_count(); i++) {
        const sk_protocol *protocol = sk_protocol_at(i);
        sk_reply_map(reply, 7);
        sk_pair_text(reply, "name", protocol->name);
        sk_pair_text(reply, "promise", protocol->promise);
        sk_pair_integer(reply, "causal_order", protocol->causal_order);
        sk_pair_integer(reply, "mergeable", protocol->mergeable);
        sk_pair_integer(reply, "byzantine", protocol->byzantine);
        sk_protocol_variant variant;
        size_t count = 0;
        while (sk_protocol_variant_at(protocol, count, &variant)) count++;
        sk_reply_text(reply, "variants");
        sk_reply_array(reply, count);
        for (size_t k = 0; sk_protocol_variant_at(protocol, k, &variant); k++) {
            sk_reply_map(reply, 2);
            sk_pair_text(reply, "words", variant.words);
            sk_pair_integer(reply, "nodes", variant.nodes);
        }
        sk_pair_integer(reply, "mining", protocol->mining != NULL);
    }
}

void sk_node_run_space_route(sk_node_call *call)
{
    const sk_catalogue *known = &call->node->spaces.cache.known;
    sk_slice key = call->argv[2];
    const sk_space_record *owner = sk_catalogue_owner(known, key);
    char why[SK_SPACE_PREFIX_MAX * 4 + 64];
    if (owner) {
        sk_buffer shown = {0};
        for (size_t i = 0; i < owner->prefix.size; i++) {
            uint8_t c = owner->prefix.data[i];
            sk_buffer_printf(&shown, c >= ' ' && c <= '~' ? "%c" : "\\x%02x", c);
        }
        snprintf(why, sizeof why, "the key begins with '%.*s'", (int)shown.size, (const char *)shown.data);
        sk_buffer_deinit(&shown);
    } else {
        snprintf(why, sizeof why, "no space has a prefix that begins the key");
    }
    const sk_space_record *record = owner ? owner : sk_catalogue_by_id(known, SK_SPACE_DEFAULT);
    if (!record) record = &undecided;
    size_t cut = owner ? owner->prefix.size : 0;
    sk_reply_map(&call->reply, 5);
    sk_pair_text(&call->reply, "space", record->name);
    sk_pair_integer(&call->reply, "number", record->number);
    sk_pair_text(&call->reply, "protocol", record->protocol);
    sk_pair_bytes(&call->reply, "key", sk_slice_make(key.data + cut, key.size - cut));
    sk_pair_text(&call->reply, "why", why);
}
