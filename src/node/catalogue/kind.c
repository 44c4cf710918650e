#include "node/catalogue/kind.h"

#include <stdio.h>
#include "base/phrases.h"
#include "base/words.h"
#include "promql/number.h"
#include "redis/cachespace/cachespace.h"
#include "redis/cachespace/commands.h"
#include "redis/command.h"
#include "redis/keyspace/gap.h"
#include "redis/mergespace/mergespace.h"
#include "redis/registers/registers.h"
#include "redis/conflict/rule.h"
#include "resp/number.h"

static sk_machine *open_keyspace(sk_node_id node, sk_slice options)
{
    return sk_keyspace_open(&(sk_keyspace_limits){0});
}

static const char *const register_options[] = {SK_OPTION_DELAY, NULL};
static const char *const keyspace_options[] = {SK_OPTION_POLICY, SK_OPTION_DELAY, NULL};

bool sk_space_options_policy(sk_slice encoded, enum sk_eviction_policy *out)
{
    sk_slice words[SK_SPACE_OPTION_WORDS_MAX];
    size_t count = sk_space_options_decode(encoded, words).count;
    *out = SK_POLICY_NONE;
    for (size_t i = 0; i + 1 < count; i += 2) {
        if (sk_slice_equal(words[i], sk_slice_text(SK_OPTION_POLICY))) return sk_policy_parse(words[i + 1], out);
    }
    return true;
}

bool sk_space_options_compress(sk_slice encoded)
{
    sk_slice words[SK_SPACE_OPTION_WORDS_MAX];
    return !sk_slice_equal_nocase(sk_space_option(sk_space_options_decode(encoded, words), SK_OPTION_COMPRESS), "no");
}

sk_history_options sk_space_options_history(sk_slice encoded)
{
    sk_slice words[SK_SPACE_OPTION_WORDS_MAX];
    sk_space_options options = sk_space_options_decode(encoded, words);
    int64_t max;
    if (!sk_number_parse(sk_space_option(options, SK_OPTION_HISTORY), &max) || max <= 0) return (sk_history_options){0};
    return (sk_history_options){(uint64_t)max,
                                sk_slice_equal_nocase(sk_space_option(options, SK_OPTION_HISTORY_FULL), "refuse")};
}

static bool keyspace_options_ok(sk_slice options, sk_slice given, bool created, sk_buffer *why)
{
    enum sk_eviction_policy policy;
    if (sk_space_options_policy(options, &policy)) return true;
    sk_buffer_append_text(why, "OPTION " SK_OPTION_POLICY " is one of " SK_POLICY_NAMES);
    return false;
}

static const sk_space_kind ordered_kind = {
    .open = open_keyspace,
    .facts = sk_keyspace_facts_of,
    .has_prefix = sk_keyspace_has_prefix,
    .weight = sk_keyspace_weight,
    .votes = sk_keyspace_of,
    .set_memory_max = sk_keyspace_set_memory_max,
    .options = keyspace_options,
    .options_help = "has the options memory-max, " SK_OPTION_POLICY ", " SK_OPTION_HISTORY ", " SK_OPTION_HISTORY_FULL
                    " and " SK_OPTION_DELAY,
    .options_ok = keyspace_options_ok,
};

// ---- Spaces that order each key by itself ----

static sk_machine *open_registers(sk_node_id node, sk_slice options)
{
    return sk_registers_open();
}

static const sk_space_kind register_kind = {
    .open = open_registers,
    .facts = sk_registers_facts,
    .unsupported = sk_registers_unsupported,
    .votes = sk_registers_votes,
    .votes_by_key = true,
    .answers_late = true,
    .set_memory_max = sk_registers_set_memory_max,
    .options = register_options,
    .options_help = "has the options memory-max and " SK_OPTION_DELAY,
};

// ---- Caches. Their protocol checks the options ----

static void set_cachespace_options(sk_machine *machine, sk_slice encoded)
{
    sk_slice words[SK_SPACE_OPTION_WORDS_MAX];
    enum sk_eviction_policy policy;
    (void)sk_space_options_policy(encoded, &policy);
    sk_slice transactions = sk_space_option(sk_space_options_decode(encoded, words), "transactions");
    sk_cachespace_set_options(machine, policy, sk_slice_equal_nocase(transactions, "split"));
}

static sk_machine *open_cachespace(sk_node_id node, sk_slice options)
{
    sk_machine *machine = sk_cachespace_open();
    set_cachespace_options(machine, options);
    return machine;
}

static const sk_space_kind cache_kind = {
    .open = open_cachespace,
    .facts = sk_cachespace_facts,
    .unsupported = sk_cachespace_unsupported,
    .answers_late = true,
    .transient = true,
    .set_memory_max = sk_cachespace_set_memory_max,
    .set_options = set_cachespace_options,
};

// ---- Mergeable spaces ----

static const uint64_t drift_max_ms = 500; // of stamps; decides no outcome (clock/hlc.h)

static const char *const mergespace_options[] = {"register", "counter",       "conflict", "rule",
                                                 "mqtt",     SK_OPTION_DELAY, NULL};
static const char mergespace_options_help[] =
    "has the options register (lww or mv), counter (pn or g), conflict (last-writer, "
    "merge or custom), rule, mqtt (yes or no), memory-max and " SK_OPTION_DELAY;

static bool take_conflict(enum sk_conflict *out, sk_slice value)
{
    static const char *const names[] = {"last-writer", "merge", "custom"};
    for (int i = 0; i < 3; i++) {
        if (!sk_slice_equal_nocase(value, names[i])) continue;
        *out = (enum sk_conflict)i;
        return true;
    }
    return false;
}

// One option's place in `out`. False: no such option or value.
static bool take_option(sk_mergespace_options *out, sk_slice name, sk_slice value)
{
    if (sk_slice_equal_nocase(name, SK_OPTION_COMPRESS) || sk_slice_equal_nocase(name, SK_OPTION_LOOKBACK)) return true;
    if (sk_slice_equal_nocase(name, SK_OPTION_PROMQL)) return true;
    if (sk_slice_equal_nocase(name, "conflict")) return take_conflict(&out->conflict, value);
    if (sk_slice_equal_nocase(name, "rule")) {
        out->rule = value;
        return true;
    }
    if (sk_slice_equal_nocase(name, "mqtt")) {
        out->topics = sk_slice_equal_nocase(value, "yes");
        return out->topics || sk_slice_equal_nocase(value, "no");
    }
    if (sk_slice_equal_nocase(name, "register")) {
        out->multi_value = sk_slice_equal_nocase(value, "mv");
        return out->multi_value || sk_slice_equal_nocase(value, "lww");
    }
    if (!sk_slice_equal_nocase(name, "counter")) return sk_slice_equal_nocase(name, SK_OPTION_DELAY);
    out->grow_only = sk_slice_equal_nocase(value, "g");
    return out->grow_only || sk_slice_equal_nocase(value, "pn");
}

// All of them. False: one is not good, `*name` is its name.
static bool take_options(sk_mergespace_options *out, sk_slice options, sk_slice *name)
{
    sk_slice words[SK_SPACE_OPTION_WORDS_MAX];
    bool good = true;
    size_t count = sk_space_options_decode(options, words).count;
    for (size_t i = 0; i + 1 < count; i += 2) {
        if (take_option(out, words[i], words[i + 1])) continue;
        *name = words[i];
        good = false;
    }
    return good;
}

// A rule may be given ahead of `conflict custom`, but hardly on purpose when the space is created. (A refusal by this
// node's catalogue, which may be old, would be wrong for whoever has just altered the other option elsewhere.)
static bool mergespace_options_ok(sk_slice options, sk_slice given, bool created, sk_buffer *why)
{
    sk_mergespace_options all = {0}, fresh = {0};
    sk_slice name;
    if (!take_options(&all, options, &name)) {
        sk_buffer_printf(why, "OPTION '%.*s' has no such value: ", (int)name.size, (const char *)name.data);
        sk_buffer_append_text(
            why, "register is lww or mv, counter pn or g, conflict last-writer, merge or custom (with a rule), "
                 "mqtt yes or no");
        return false;
    }
    (void)take_options(&fresh, given, &name);
    if (created && fresh.rule.data && all.conflict != SK_CONFLICT_CUSTOM) {
        sk_buffer_append_text(why, "OPTION 'rule' goes with OPTION conflict custom");
        return false;
    }
    if (all.conflict == SK_CONFLICT_CUSTOM && !all.rule.data) {
        sk_buffer_append_text(
            why, "OPTION 'conflict': custom needs a rule, such as OPTION rule \"return function(s) return s[1] end\"");
        return false;
    }
    sk_buffer said = {0};
    bool good = !fresh.rule.data || sk_rule_check(fresh.rule, &said);
    if (!good) sk_buffer_printf(why, "OPTION 'rule': %.*s", (int)said.size, (const char *)said.data);
    sk_buffer_deinit(&said);
    return good;
}

static sk_machine *open_mergespace(sk_node_id node, sk_slice options)
{
    sk_mergespace_options taken = {.node = node, .drift_max_ms = drift_max_ms};
    sk_slice ignored;
    (void)take_options(&taken, options, &ignored);
    return sk_mergespace_open(&taken);
}

static void set_mergespace_options(sk_machine *machine, sk_slice options)
{
    sk_mergespace_options taken = {0};
    sk_slice ignored;
    (void)take_options(&taken, options, &ignored);
    sk_mergespace_set_options(machine, &taken);
}

static sk_keyspace_facts mergespace_facts(const sk_machine *machine)
{
    sk_mergespace_facts facts = sk_mergespace_facts_of(machine);
    return (sk_keyspace_facts){.keys = facts.keys, .expires = facts.expires, .bytes = facts.bytes};
}

static const sk_space_kind mergeable_kind = {
    .open = open_mergespace,
    .facts = mergespace_facts,
    .weight = sk_mergespace_weight,
    .set_memory_max = sk_mergespace_set_memory_max,
    .options = mergespace_options,
    .options_help = mergespace_options_help,
    .options_ok = mergespace_options_ok,
    .set_options = set_mergespace_options,
};

const sk_space_kind *sk_space_kind_of(const sk_protocol *protocol)
{
    static const sk_space_kind *const kinds[] = {[SK_KIND_KEYS] = &ordered_kind,
                                                 [SK_KIND_MERGEABLE] = &mergeable_kind,
                                                 [SK_KIND_REGISTERS] = &register_kind,
                                                 [SK_KIND_CACHE] = &cache_kind};
    return kinds[protocol->kind];
}

const char *sk_durability_refused(const sk_protocol *protocol, enum sk_durability durability)
{
    if (durability == SK_DURABILITY_ALWAYS) return NULL;
    return durability == SK_DURABILITY_GROUP ? protocol->refuses.group_durability : protocol->refuses.no_durability;
}

sk_space_options sk_space_options_decode(sk_slice encoded, sk_slice words[SK_SPACE_OPTION_WORDS_MAX])
{
    int count = encoded.size ? sk_command_decode(encoded, words, SK_SPACE_OPTION_WORDS_MAX) : 0;
    return (sk_space_options){.words = words, .count = count > 0 ? (size_t)count : 0};
}

bool sk_space_delay_parse(sk_slice text, sk_ns *out)
{
    enum { MS_MAX = 100 }; // as the setting's: well below an election timeout
    int64_t ms = 0;
    *out = SK_NEVER;
    if (sk_slice_equal_nocase(text, "default")) return true;
    bool has_unit = text.size > 2 && sk_slice_equal_nocase(sk_slice_make(text.data + text.size - 2, 2), "ms");
    if (has_unit) text.size -= 2;
    if (!sk_number_parse(text, &ms) || ms < 0 || ms > (has_unit ? MS_MAX : 0)) return false;
    *out = (sk_ns)ms * SK_MS;
    return true;
}

bool sk_space_lookback_parse(sk_slice text, uint64_t *ms)
{
    int64_t given = 0;
    bool good = sk_slice_equal_nocase(text, "default") || (sk_promql_read_units(text, &given) && given > 0);
    *ms = good ? (uint64_t)given : 0;
    return good;
}

uint64_t sk_space_options_lookback(sk_slice encoded)
{
    sk_slice words[SK_SPACE_OPTION_WORDS_MAX];
    uint64_t ms;
    (void)sk_space_lookback_parse(sk_space_option(sk_space_options_decode(encoded, words), SK_OPTION_LOOKBACK), &ms);
    return ms;
}

bool sk_space_arithmetic_parse(sk_slice text, enum sk_arithmetic *out)
{
    *out = sk_slice_equal_nocase(text, "strict")    ? SK_ARITHMETIC_STRICT
           : sk_slice_equal_nocase(text, "sensors") ? SK_ARITHMETIC_SENSORS
                                                    : SK_ARITHMETIC_DEFAULT;
    return *out != SK_ARITHMETIC_DEFAULT || sk_slice_equal_nocase(text, "default");
}

enum sk_arithmetic sk_space_options_arithmetic(sk_slice encoded)
{
    sk_slice words[SK_SPACE_OPTION_WORDS_MAX];
    enum sk_arithmetic chosen;
    (void)sk_space_arithmetic_parse(sk_space_option(sk_space_options_decode(encoded, words), SK_OPTION_PROMQL),
                                    &chosen);
    return chosen;
}

bool sk_space_waived_parse(sk_slice text, unsigned *out)
{
    *out = 0;
    if (sk_slice_equal_nocase(text, "none")) return true;
    for (sk_slice name; text.size && sk_text_next(&text, ',', &name);) {
        if (sk_slice_equal_nocase(name, "backup")) *out |= SK_WAIVED_BACKUP;
        else if (sk_slice_equal_nocase(name, "delivery")) *out |= SK_WAIVED_DELIVERY;
        else if (sk_slice_equal_nocase(name, "unguarded")) *out |= SK_WAIVED_UNGUARDED;
        else return false;
    }
    return *out != 0;
}

unsigned sk_space_options_waived(sk_slice encoded)
{
    sk_slice words[SK_SPACE_OPTION_WORDS_MAX];
    unsigned waived;
    (void)sk_space_waived_parse(sk_space_option(sk_space_options_decode(encoded, words), SK_OPTION_WAIVED), &waived);
    return waived;
}

bool sk_space_sync_parse(sk_slice text, uint32_t *ms)
{
    enum { MS_MIN = 100 }; // below that, commit-delay does as much and loses nothing
    int64_t given = 0;
    bool off = sk_slice_equal_nocase(text, "0") || sk_slice_equal_nocase(text, "off");
    bool good =
        off || (sk_promql_read_units(text, &given) && (!given || given >= MS_MIN) && given <= SK_SYNC_EVERY_MS_MAX);
    *ms = good ? (uint32_t)given : 0;
    return good;
}

uint32_t sk_space_options_sync_ms(sk_space_options options)
{
    uint32_t ms;
    (void)sk_space_sync_parse(sk_space_option(options, SK_OPTION_SYNC), &ms);
    return ms;
}

sk_ns sk_space_options_delay(sk_space_options options)
{
    sk_ns delay;
    return sk_space_delay_parse(sk_space_option(options, SK_OPTION_DELAY), &delay) ? delay : SK_NEVER;
}

enum sk_reads_mode sk_reads_mode_default(const sk_protocol *protocol)
{
    if (protocol->mining) return SK_READS_LOCAL; // a linearizable read takes as long as a write
    if (!protocol->refuses.linearizable_reads) return SK_READS_LINEARIZABLE;
    return protocol->causal_order ? SK_READS_SESSION : SK_READS_LOCAL;
}

const char *sk_durability_name(enum sk_durability durability)
{
    static const char *const names[] = {"always", "group", "volatile"};
    return names[durability];
}

uint32_t sk_durability_window_ms(enum sk_durability durability, uint32_t group_ms)
{
    switch (durability) {
    case SK_DURABILITY_ALWAYS: return 0;
    case SK_DURABILITY_GROUP: return group_ms;
    case SK_DURABILITY_VOLATILE: return 2 * SK_VOLATILE_WRITTEN_MS;
    }
    return 0;
}

const char *sk_durability_loss(const sk_protocol *protocol, enum sk_durability durability, uint32_t group_ms, char *out,
                               size_t size)
{
    if (protocol && sk_space_kind_of(protocol)->transient) snprintf(out, size, SK_PHRASE_LOSES_ANY_KEY);
    else if (durability == SK_DURABILITY_ALWAYS) snprintf(out, size, "none");
    else if (durability == SK_DURABILITY_GROUP) snprintf(out, size, "%u ms", (unsigned)group_ms);
    else snprintf(out, size, "no bound (written about every %d ms)", SK_VOLATILE_WRITTEN_MS);
    return out;
}

static const char *const reads_names[] = {"default", "linearizable", "session", "local", "tentative"};

const char *sk_reads_mode_name(enum sk_reads_mode mode)
{
    return reads_names[mode];
}

bool sk_reads_mode_parse(sk_slice text, enum sk_reads_mode *out)
{
    for (int i = SK_READS_LINEARIZABLE; i <= SK_READS_LOCAL; i++) {
        if (!sk_slice_equal_nocase(text, reads_names[i])) continue;
        *out = (enum sk_reads_mode)i;
        return true;
    }
    return false;
}
