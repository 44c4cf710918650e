// TS.DOWNSAMPLE (docs/manual/history.md). A pattern counts as a key, so it chooses the space, and it takes the rights
// to all keys that it could match (acl/check.c).
#include "base/words.h"
#include "redis/arguments.h"
#include "redis/table.h"
#include "resp/number.h"
#include "resp/pairs.h"
#include "site/series/format/duration.h"
#include "site/series/state/downsample.h"
#include "site/series/state/known_time.h"
#include "site/series/state/policy_changes.h"
#include "site/series/state/stored_selector.h"
#include "site/series/state/table.h"
#include "base/level.h"

enum { BUCKET_MIN_MS = 1000 };

#define DURATIONS "such as 90s, 15m, 1h, 30d, 2w or 10y"

// What a node has put behind the pattern (policy.h). Returns the verdict; empty: there is none.
static sk_slice split_pattern(sk_slice word, sk_slice *pattern, uint32_t *maker)
{
    sk_slice digits = {0};
    int64_t id;
    *pattern = word;
    sk_text_next(&word, 0, pattern);
    sk_text_next(&word, 0, &digits);
    *maker = sk_number_parse(digits, &id) && id > 0 && id <= UINT32_MAX ? (uint32_t)id : 0;
    return word;
}

// pattern [FILTER condition... | MATCH selector], from argv[2] on. Each condition has an equals sign, and no option has.
static const char *parse_name(const sk_command_call *call, sk_series_policy *policy, size_t *at)
{
    sk_slice words[1 + SK_MATCHERS_MAX];
    size_t count = 1;
    split_pattern(call->argv[2], &words[0], &policy->maker);
    bool filters = sk_call_is(call, 3, "filter");
    for (*at = filters ? 4 : 3; filters && *at < call->argc && count <= SK_MATCHERS_MAX; ++*at) {
        if (!call->argv[*at].size || !memchr(call->argv[*at].data, '=', call->argv[*at].size)) break;
        words[count++] = call->argv[*at];
    }
    if (filters && count == 1) return "ERR TSDB: FILTER needs conditions such as kind=temp";
    if (call->context->level >= SK_LEVEL_6 && sk_call_option(call, 3, "match", 1)) {
        words[count++] = SK_MATCH_WORD;
        words[count++] = call->argv[4];
        *at = 5;
        // Whoever may give the pattern * may read all keys, and so may know the devices.
        const char *error =
            sk_stored_selector_check(call->keyspace, words[2], sk_slice_equal(words[0], sk_slice_text("*")));
        if (error) return error;
    }
    sk_buffer *name = &call->keyspace->scratch;
    sk_buffer_clear(name);
    sk_command_encode(name, count, words);
    if (!words[0].size || name->size > sizeof policy->name)
        return "ERR TSDB: a pattern and its conditions have 1 to 1000 bytes, and a pattern has no zero byte";
    memcpy(policy->name, name->data, policy->name_size = name->size);
    return sk_series_policy_selector(sk_series_policy_name(policy), &(sk_slice){0}, &(sk_filter){0});
}

// A number alone is milliseconds elsewhere. Here RAW 30, meant as days, would erase all series' samples.
static bool parse_retention(sk_slice text, uint64_t *out)
{
    *out = 0;
    return sk_slice_equal_nocase(text, "forever") ||
           (sk_duration_parse(text, out) && text.data[text.size - 1] > '9' && *out);
}

// aggregator[,aggregator...] bucket retention
static const char *parse_tiers(const sk_slice *words, sk_series_policy *policy)
{
    sk_policy_tier tier;
    size_t before = policy->tier_count;
    if (!sk_duration_parse(words[1], &tier.bucket_ms) || tier.bucket_ms < BUCKET_MIN_MS)
        return "ERR TSDB: a bucket is a second or more, " DURATIONS;
    if (!parse_retention(words[2], &tier.retention_ms) || (tier.retention_ms && tier.retention_ms < tier.bucket_ms))
        return "ERR TSDB: KEEP ends with 'forever' or a time that is no shorter than the bucket, " DURATIONS;
    for (sk_slice rest = words[0], name; sk_text_next(&rest, ',', &name);) {
        if (!sk_aggregator_parse(name, &tier.aggregator)) return "ERR TSDB: Unknown aggregation type";
        if (policy->tier_count == SK_DOWNSAMPLINGS_MAX) return "ERR TSDB: a series has at most 8 rules";
        for (const sk_policy_tier *other = policy->tiers; other < policy->tiers + policy->tier_count; other++) {
            if (other->aggregator == tier.aggregator && other->bucket_ms == tier.bucket_ms)
                return "ERR TSDB: KEEP names an aggregator twice for one bucket";
        }
        policy->tiers[policy->tier_count++] = tier;
    }
    return policy->tier_count > before ? NULL : "ERR TSDB: Unknown aggregation type";
}

static const char *parse_policy(const sk_command_call *call, sk_series_policy *policy, bool *prunes)
{
    size_t at;
    const char *error = parse_name(call, policy, &at);
    for (; !error && at < call->argc; at++) {
        if (sk_call_option(call, at, "raw", 1)) {
            policy->sets_retention = parse_retention(call->argv[++at], &policy->retention_ms);
            if (!policy->sets_retention) error = "ERR TSDB: RAW takes 'forever' or a time with its unit, " DURATIONS;
        } else if (sk_call_option(call, at, "keep", 3)) {
            error = parse_tiers(call->argv + at + 1, policy);
            at += 3;
        } else if (sk_call_is(call, at, "prune")) {
            *prunes = true;
        } else {
            error = SK_ERR_SYNTAX;
        }
    }
    return error;
}

// Void if another user has given the policy meanwhile. One that goes on takes up the series that it has missed.
static void take_verdict(sk_keyspace *keyspace, const sk_series_policy *judged, bool stops, uint64_t wall_ms)
{
    sk_series_policy policy;
    if (!sk_series_policy_get(keyspace, sk_series_policy_name(judged), &policy)) return;
    if (!policy.maker || policy.maker != judged->maker || policy.is_stopped == stops) return;
    policy.is_stopped = stops;
    if (stops) {
        sk_series_policy_put(keyspace, &policy);
        return;
    }
    policy.found = 0;
    sk_downsample_set(keyspace, &policy, false, wall_ms);
}

// From level 5 on the administrators have their number, and each other user has too, so nobody can use up another's.
static const char *lack_of_room(const sk_command_call *call, uint32_t maker)
{
    sk_series_policy other;
    size_t own = 0, of_users = 0, all = 0;
    for (; sk_series_policy_at(call->keyspace, all, &other); all++) {
        own += other.maker == maker;
        of_users += other.maker != 0;
    }
    if (call->context->level < SK_LEVEL_5)
        return all < SK_SERIES_POLICIES_MAX ? NULL : "ERR TSDB: a space has at most 64 downsampling policies";
    if (own >= SK_SERIES_POLICIES_MAX) return "ERR TSDB: a space has at most 64 downsampling policies of one user";
    if (maker && of_users >= (size_t)3 * SK_SERIES_POLICIES_MAX)
        return "ERR TSDB: a space has at most 192 downsampling policies of users who are no administrators";
    return NULL;
}

void sk_run_ts_downsample_set(sk_command_call *call)
{
    sk_series_policy policy = {0}, other;
    bool prunes = false;
    const char *error = parse_policy(call, &policy, &prunes);
    if (!error && !sk_series_policy_get(call->keyspace, sk_series_policy_name(&policy), &other))
        error = lack_of_room(call, policy.maker);
    if (error) {
        sk_reply_error(&call->reply, error);
        return;
    }
    uint64_t wall_ms = sk_call_wall_ms(call) > 0 ? (uint64_t)sk_call_wall_ms(call) : 0;
    sk_slice verdict = split_pattern(call->argv[2], &(sk_slice){0}, &policy.maker);
    if (call->context->level >= SK_LEVEL_5) sk_downsample_use_buckets(call->keyspace);
    if (call->context->level >= SK_LEVEL_6) sk_known_time_turn_on(call->keyspace);
    if (verdict.size) take_verdict(call->keyspace, &policy, sk_slice_equal_nocase(verdict, "stop"), wall_ms);
    else if (call->context->level >= SK_LEVEL_5) sk_policy_change(call->keyspace, &policy, prunes, wall_ms);
    else sk_downsample_set(call->keyspace, &policy, prunes, wall_ms);
    sk_reply_simple(&call->reply, "OK");
}

void sk_run_ts_downsample_preview(sk_command_call *call)
{
    sk_series_policy policy = {0};
    bool prunes = false;
    const char *error = call->keyspace->querying ? parse_policy(call, &policy, &prunes)
                                                 : "ERR TS.DOWNSAMPLE TEST cannot be part of a transaction that writes";
    if (error) sk_reply_error(&call->reply, error);
    else
        sk_policy_change_preview(call, &policy, prunes,
                                 sk_call_wall_ms(call) > 0 ? (uint64_t)sk_call_wall_ms(call) : 0);
}

void sk_run_ts_downsample_drop(sk_command_call *call)
{
    sk_series_policy policy = {0}, old;
    size_t at;
    const char *error = parse_name(call, &policy, &at);
    if (error || at < call->argc) {
        sk_reply_error(&call->reply, error ? error : SK_ERR_SYNTAX);
        return;
    }
    sk_reply_integer(&call->reply, sk_series_policy_get(call->keyspace, sk_series_policy_name(&policy), &old));
    sk_downsample_drop(call->keyspace, sk_series_policy_name(&policy));
}

// ---- LIST ----

static void reply_number(sk_reply *reply, const char *name, uint64_t number)
{
    sk_reply_text(reply, name);
    sk_reply_integer(reply, (int64_t)number);
}

static void reply_policy(sk_command_call *call, const sk_series_policy *policy, const sk_slice *words, size_t count)
{
    sk_reply *reply = &call->reply;
    sk_slice name = sk_series_policy_name(policy);
    sk_value skipped = {0};
    (void)sk_series_row_get(call->keyspace, SK_SERIES_ROW_SKIPPED, name, &skipped);
    sk_slice match = sk_series_policy_match(name);
    if (match.size) count = 1;
    sk_reply_map(reply, match.size ? 10 : 9);
    sk_reply_text(reply, "pattern");
    sk_reply_bulk(reply, words[0]);
    sk_reply_text(reply, "filter");
    sk_reply_array(reply, count - 1);
    for (size_t i = 1; i < count; i++) sk_reply_bulk(reply, words[i]);
    sk_reply_text(reply, "raw");
    if (policy->sets_retention) sk_reply_integer(reply, (int64_t)policy->retention_ms);
    else sk_reply_null(reply);
    sk_reply_text(reply, "keep");
    sk_reply_array(reply, policy->tier_count);
    for (const sk_policy_tier *tier = policy->tiers; tier < policy->tiers + policy->tier_count; tier++) {
        sk_reply_array(reply, 3);
        sk_reply_text(reply, sk_aggregator_name(tier->aggregator));
        sk_reply_integer(reply, (int64_t)tier->bucket_ms);
        sk_reply_integer(reply, (int64_t)tier->retention_ms);
    }
    reply_number(reply, "found", policy->found);
    reply_number(reply, "filling", sk_downsample_is_filling(call->keyspace, name));
    reply_number(reply, "skipped", skipped.meta);
    sk_reply_text(reply, "last-skipped");
    if (skipped.meta) sk_reply_bulk(reply, skipped.bytes);
    else sk_reply_null(reply);
    reply_number(reply, "stopped", policy->is_stopped);
    if (match.size) sk_pair_bytes(reply, "match", match);
}

// TS.DOWNSAMPLE LIST [prefix]
void sk_run_ts_downsample_list(sk_command_call *call)
{
    if (call->argc > 3 && !sk_call_fail(call, SK_ERR_SYNTAX)) return;
    sk_slice prefix = call->argc > 2 ? call->argv[2] : sk_slice_text(""), words[1 + SK_MATCHERS_MAX];
    size_t begin = call->reply.out->size, listed = 0;
    sk_series_policy policy;
    for (size_t i = 0; sk_series_policy_at(call->keyspace, i, &policy); i++) {
        size_t count = sk_command_peek(sk_series_policy_name(&policy), words, 1 + SK_MATCHERS_MAX);
        if (!count || !sk_text_begins(words[0], prefix)) continue;
        reply_policy(call, &policy, words, count);
        listed++;
    }
    sk_reply_insert_head(&call->reply, begin, sk_reply_array, listed);
}

void sk_run_ts_downsample_help(sk_command_call *call)
{
    static const char *const lines[] = {
        "TS.DOWNSAMPLE <subcommand> [<arg> ...]. Subcommands are:",
        "SET <pattern> [FILTER <condition> ...] [RAW <time>] [KEEP <aggregator,...> <bucket> <time> ...] [PRUNE]",
        "    Downsamples present and future series, as in: SET air* RAW 30d KEEP avg,min,max 1h 10y",
        "LIST [<prefix>]",
        "    Returns the policies of one space, and whether they are still filling.",
        "DROP <pattern> [FILTER <condition> ...]",
        "    Ends a policy for future series. The present ones stay as they are.",
        "TEST <as for SET>",
        "    Returns how much that policy would delete.",
    };
    enum { LINES_OF_LEVEL_5 = 2 }; // replies within an entry must agree with an older member's
    sk_reply_lines(&call->reply, lines,
                   sizeof lines / sizeof lines[0] - (call->context->level < SK_LEVEL_5 ? LINES_OF_LEVEL_5 : 0));
}
