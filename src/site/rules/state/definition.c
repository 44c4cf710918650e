#include "site/rules/state/definition.h"

#include <math.h>
#include <stdio.h>
#include "base/json_read.h"
#include "base/words.h"
#include "mqtt/topic.h"
#include "redis/keyspace/feed.h"
#include "site/registry/format/order.h"
#include "site/registry/format/wish.h"
#include "site/rules/state/when.h"
#include "site/series/format/duration.h"
#include "site/series/format/text.h"
#include "resp/number.h"
#include "wire/codec.h"

enum { SOURCE_AT = 3, OVERLAP_MAX = 1000, ALARMS_KEPT = 10000, NUMBERS = 12, ALARM_NUMBERS = 7, LEVEL_5_NUMBERS = 5 };
enum { REMIND_MIN_MS = 1000, QUERY_EVERY_MIN_MS = 100, HEALTH_FOR_MS = 60000 };

static const char clear_is_beyond[] = "ERR CLEAR must not be beyond the threshold, or the alarm would end as it begins";

// ---- Parsing ----

typedef struct rule_parser {
    sk_rule *rule;
    const sk_request *request;
    size_t at;
    size_t key_at; // of the stream that it reads or writes
    bool has_aggregator, has_clear, has_for;
    bool is_query;      // whatever its WHEN is
    bool when_compares; // the threshold is that of WHEN
    uint64_t span_ms;   // of CHANGE or STILL
    sk_when outer;      // the outermost comparison of WHEN
} rule_parser;

// Names stand in metrics and in INFO without escapes.
static bool name_valid(sk_slice name)
{
    return sk_text_is_name(name, "-./:_") && name.size <= SK_RULE_NAME_MAX;
}

// If so, passes the word and points `values` at its arguments.
static bool is_option(rule_parser *parser, const char *word, size_t count, const sk_slice **values)
{
    const sk_request *request = parser->request;
    if (parser->at + count >= request->argc || !sk_slice_equal_nocase(request->argv[parser->at], word)) return false;
    *values = request->argv + parser->at + 1;
    parser->at += 1 + count;
    return true;
}

static const char *parse_duration(sk_slice text, int64_t least, uint64_t *out)
{
    int64_t number;
    if (!sk_number_parse(text, &number) || number < least || (uint64_t)number > SK_RULE_DURATION_MAX)
        return "ERR WINDOW, EVERY, LATE and IDLE are positive numbers of milliseconds, and MAXLEN is a count";
    *out = (uint64_t)number;
    return NULL;
}

static const char *parse_limit(sk_slice text, double *out)
{
    return sk_sample_parse(text, out) && isfinite(*out) ? NULL : "ERR ABOVE, BELOW and CLEAR are numbers";
}

static const char *parse_threshold(sk_rule *rule, enum sk_rule_threshold threshold, sk_slice text)
{
    if (rule->threshold) return "ERR a rule has one threshold: ABOVE or BELOW";
    rule->threshold = threshold;
    return parse_limit(text, &rule->limit);
}

static const char *parse_text(sk_slice text, sk_slice *out)
{
    if (out->size || !text.size) return "ERR TO, CALL, PUBLISH and DESIRE are given once each, and with a name";
    *out = text;
    return NULL;
}

static const char *parse_keys(sk_rule *rule, sk_slice pattern)
{
    if (rule->keys.size || !pattern.size) return "ERR KEYS is given once, and with a pattern";
    rule->keys = pattern;
    return NULL;
}

static const char *parse_desire(sk_rule *rule, const sk_slice *values)
{
    for (size_t i = 0; i < 2; i++) {
        sk_slice patch;
        if (!sk_json_read(values[1 + i], &patch) || sk_json_type_of(patch) != SK_JSON_OBJECT)
            return "ERR DESIRE takes a device and two JSON objects: for when the alarm begins, and for when it ends";
        rule->texts[SK_RULE_PATCH_FIRING + i] = patch;
    }
    return parse_text(values[0], &rule->texts[SK_RULE_DEVICE]);
}

const char *sk_rule_severity_name(enum sk_severity severity)
{
    static const char *const names[SK_SEVERITIES] = {"none", "info", "warning", "critical"};
    return names[severity];
}

static const char *parse_severity(sk_rule *rule, sk_slice text)
{
    for (rule->severity = SK_SEVERITY_CRITICAL; rule->severity; rule->severity--) {
        if (sk_slice_equal_nocase(text, sk_rule_severity_name(rule->severity))) return NULL;
    }
    return "ERR SEVERITY is info, warning or critical";
}

static const char *parse_time(sk_slice text, uint64_t least, uint64_t *out)
{
    if (sk_duration_parse(text, out) && *out >= least && *out <= SK_RULE_DURATION_MAX) return NULL;
    return "ERR a time is such as 90s or 15m; REMIND is at least 1s, and a query's EVERY 100ms";
}

static const char *parse_for(rule_parser *parser, sk_slice text)
{
    parser->has_for = true;
    return parse_time(text, 0, &parser->rule->for_ms);
}

static const char *parse_say(sk_rule *rule, sk_slice text)
{
    if (rule->say.size || !text.size) return "ERR SAY is given once, and with a text";
    rule->say = text;
    return NULL;
}

static const char *parse_band(const sk_slice *values, double *low, double *high)
{
    bool good = !parse_limit(values[0], low) && !parse_limit(values[1], high) && *low <= *high;
    return good ? NULL : "ERR OUTSIDE and its CLEAR take two numbers, the lower one first";
}

static const char *parse_valid(sk_rule *rule, const sk_slice *values)
{
    rule->has_range = true;
    return parse_band(values, &rule->valid_low, &rule->valid_high) ? "ERR VALID takes two numbers, the lower one first"
                                                                   : NULL;
}

const char *sk_rule_parse_unknown(sk_rule *rule, sk_slice text)
{
    rule->unknown_ms = 0;
    rule->unknown = sk_slice_equal_nocase(text, "off") ? SK_UNKNOWN_OFF : SK_UNKNOWN_ON;
    if (rule->unknown == SK_UNKNOWN_OFF || !parse_time(text, 1, &rule->unknown_ms)) return NULL;
    return "ERR UNKNOWN takes a time such as 1m, or OFF";
}

static const char *parse_span(rule_parser *parser, sk_slice text, bool is_still)
{
    if (parser->span_ms || (is_still && parser->rule->threshold))
        return "ERR a rule has one of CHANGE and STILL, and STILL takes no threshold";
    if (is_still) parser->rule->threshold = SK_RULE_STILL;
    parser->rule->of_change = !is_still;
    return parse_time(text, 1, &parser->span_ms);
}

// Those that any rule with alarms has. False: it is none of them.
static bool parse_alarm_option(rule_parser *parser, const char **error)
{
    sk_rule *rule = parser->rule;
    const sk_slice *value;
    if (is_option(parser, "severity", 1, &value)) *error = parse_severity(rule, *value);
    else if (is_option(parser, "for", 1, &value)) *error = parse_for(parser, *value);
    else if (is_option(parser, "remind", 1, &value)) *error = parse_time(*value, REMIND_MIN_MS, &rule->remind_ms);
    else if (is_option(parser, "say", 1, &value)) *error = parse_say(rule, *value);
    else if (is_option(parser, "unknown", 1, &value)) *error = sk_rule_parse_unknown(rule, *value);
    else if (is_option(parser, "valid", 2, &value)) *error = parse_valid(rule, value);
    else if ((rule->when.size || rule->watches) && is_option(parser, "idle", 1, &value))
        *error = parse_time(*value, 1, &rule->idle_ms);
    else if (rule->when.size && is_option(parser, "every", 1, &value))
        *error = parse_time(*value, QUERY_EVERY_MIN_MS, &rule->every_ms);
    else return false;
    return true;
}

// False: it is none of options.def.
static bool parse_extra(rule_parser *parser, const char **error)
{
    const sk_request *request = parser->request;
    size_t taken =
        sk_rule_extras_parse(&parser->rule->extras, request->argv + parser->at, request->argc - parser->at, error);
    parser->at += taken;
    return taken > 0;
}

static const char *parse_option(rule_parser *parser)
{
    const char *error;
    sk_rule *rule = parser->rule;
    const sk_slice *value;
    if (is_option(parser, "call", 1, &value)) return parse_text(*value, &rule->texts[SK_RULE_CALL]);
    if (is_option(parser, "replace", 0, &value)) {
        rule->replaces = true;
        return NULL;
    }
    if (rule->of_stream) return "ERR a rule on a stream takes CALL function, and nothing else";
    if (parse_alarm_option(parser, &error) || parse_extra(parser, &error)) return error;
    if (is_option(parser, "change", 1, &value)) return parse_span(parser, *value, false);
    if (is_option(parser, "still", 1, &value)) return parse_span(parser, *value, true);
    if (is_option(parser, "outside", 2, &value)) {
        if (rule->threshold || parser->has_clear) return "ERR a rule has one threshold, and OUTSIDE comes before CLEAR";
        rule->threshold = SK_RULE_OUTSIDE;
        return parse_band(value, &rule->low, &rule->limit);
    }
    bool is_band = rule->threshold == SK_RULE_OUTSIDE || parser->outer.form == SK_WHEN_OUTSIDE;
    if (is_band && is_option(parser, "clear", 2, &value)) {
        parser->has_clear = true;
        return parse_band(value, &rule->low_clear, &rule->clear);
    }
    if (is_option(parser, "window", 1, &value)) return parse_duration(*value, 1, &rule->window_ms);
    if (is_option(parser, "every", 1, &value)) return parse_duration(*value, 1, &rule->every_ms);
    if (is_option(parser, "late", 1, &value)) return parse_duration(*value, 0, &rule->late_ms);
    if (is_option(parser, "idle", 1, &value)) return parse_duration(*value, 1, &rule->idle_ms);
    if (is_option(parser, "maxlen", 1, &value)) return parse_duration(*value, 1, &rule->length_max);
    if (is_option(parser, "above", 1, &value)) return parse_threshold(rule, SK_RULE_ABOVE, *value);
    if (is_option(parser, "below", 1, &value)) return parse_threshold(rule, SK_RULE_BELOW, *value);
    if (is_option(parser, "publish", 1, &value)) return parse_text(*value, &rule->texts[SK_RULE_TOPIC]);
    if (is_option(parser, "keys", 1, &value)) return parse_keys(rule, *value);
    if (is_option(parser, "desire", 3, &value)) return parse_desire(rule, value);
    if (is_option(parser, "to", 1, &value)) {
        parser->key_at = parser->at - 1;
        return parse_text(*value, &rule->texts[SK_RULE_TO]);
    }
    if (!is_band && is_option(parser, "clear", 1, &value)) {
        parser->has_clear = true;
        return parse_limit(*value, &rule->clear);
    }
    if (!is_option(parser, "aggregation", 1, &value)) return SK_ERR_SYNTAX;
    parser->has_aggregator = true;
    return sk_aggregator_parse(*value, &rule->aggregator) ? NULL : "ERR unknown AGGREGATION: use one of TS.RANGE";
}

static const char *parse_when(rule_parser *parser, sk_slice text)
{
    static const enum sk_rule_threshold thresholds[] = {[SK_WHEN_ABOVE] = SK_RULE_ABOVE,
                                                        [SK_WHEN_BELOW] = SK_RULE_BELOW,
                                                        [SK_WHEN_EQUAL] = SK_RULE_EQUAL,
                                                        [SK_WHEN_OUTSIDE] = SK_RULE_OUTSIDE};
    sk_rule *rule = parser->rule;
    sk_buffer why = {0};
    sk_when when;
    if (text.size > SK_RULE_TEXTS_MAX) return "ERR a rule has at most 4096 bytes";
    bool good = sk_when_read(text, &when, &why);
    if (!good) snprintf((char *)rule->bytes, sizeof rule->bytes, "ERR in the condition: %.*s", (int)why.size, why.data);
    sk_buffer_deinit(&why);
    if (!good) return (const char *)rule->bytes;
    if (parser->is_query) when = (sk_when){.form = SK_WHEN_QUERY};
    parser->outer = sk_when_outer(text);
    rule->when = text;
    rule->watches = when.form == SK_WHEN_QUERY ? SK_RULE_QUERY : SK_RULE_SERIES;
    rule->threshold = thresholds[when.form];
    rule->limit = when.limit;
    rule->low = when.low;
    parser->when_compares = rule->threshold != SK_RULE_NO_THRESHOLD;
    return NULL;
}

// Each condition has an equals sign, and no option has.
static const char *parse_source(rule_parser *parser)
{
    sk_rule *rule = parser->rule;
    const sk_request *request = parser->request;
    const sk_slice *value;
    if (is_option(parser, "stream", 1, &value)) {
        rule->of_stream = true;
        rule->texts[SK_RULE_SOURCE] = *value;
        parser->key_at = parser->at - 1;
        return NULL;
    }
    if (is_option(parser, "when", 1, &value)) return parse_when(parser, *value);
    if (is_option(parser, "external", 0, &value)) rule->watches = SK_RULE_EXTERNAL;
    else if (is_option(parser, "health", 0, &value)) rule->watches = SK_RULE_HEALTH;
    else if (is_option(parser, "devices", 0, &value)) rule->watches = SK_RULE_DEVICES;
    if (rule->watches == SK_RULE_DEVICES && is_option(parser, "kind", 1, &value)) rule->texts[SK_RULE_SOURCE] = *value;
    if (rule->watches) return NULL;
    if (!is_option(parser, "series", 0, &value) || !is_option(parser, "filter", 1, &value))
        return "ERR a rule reads SERIES FILTER condition ..., or STREAM key, or is WHEN 'query', DEVICES, HEALTH or "
               "EXTERNAL";
    sk_request conditions = {.argv = value};
    for (parser->at--; parser->at < request->argc; parser->at++, conditions.argc++) {
        sk_slice word = request->argv[parser->at];
        if (!word.size || !memchr(word.data, '=', word.size)) break;
    }
    sk_filter filter;
    const char *error = conditions.argc ? sk_filter_parse(&filter, conditions.argc, value)
                                        : "ERR FILTER needs conditions such as kind=temp";
    rule->texts[SK_RULE_SOURCE] = sk_slice_make(rule->bytes, sk_request_size(&conditions));
    if (!error && rule->texts[SK_RULE_SOURCE].size <= SK_RULE_TEXTS_MAX) sk_request_put(rule->bytes, &conditions);
    return error;
}

// CHANGE and STILL are windows that slide.
static const char *complete_span(rule_parser *parser)
{
    sk_rule *rule = parser->rule;
    if (!parser->span_ms) return NULL;
    if (rule->window_ms || parser->has_aggregator)
        return "ERR CHANGE and STILL take the place of WINDOW and AGGREGATION";
    if (rule->threshold == SK_RULE_STILL && parser->has_clear) return "ERR STILL takes no CLEAR";
    parser->has_aggregator = true;
    rule->aggregator = rule->of_change ? SK_AGGREGATE_LAST : SK_AGGREGATE_RANGE;
    rule->window_ms = parser->span_ms;
    if (!rule->every_ms) rule->every_ms = sk_rule_span_step(rule->window_ms);
    return NULL;
}

static const char *complete_clear_of_query(const rule_parser *parser)
{
    sk_rule *rule = parser->rule;
    const sk_when *outer = &parser->outer;
    if (outer->form == SK_WHEN_QUERY)
        return "ERR CLEAR needs a condition that ends in < or > and a number, such as a - b > 3";
    rule->clears_query = outer->form == SK_WHEN_OUTSIDE ? 2 : 1;
    bool is_beyond =
        sk_when_holds(outer, rule->clear) || (rule->clears_query == 2 && sk_when_holds(outer, rule->low_clear));
    return is_beyond ? clear_is_beyond : NULL;
}

// EVERY makes a query even of a plain comparison.
static const char *complete_query(const rule_parser *parser)
{
    sk_rule *rule = parser->rule;
    sk_slice topic = rule->texts[SK_RULE_TOPIC], device = rule->texts[SK_RULE_DEVICE];
    if (parser->when_compares && rule->every_ms && !rule->window_ms) {
        rule->watches = SK_RULE_QUERY;
        rule->threshold = SK_RULE_NO_THRESHOLD;
        rule->limit = rule->low = 0;
    }
    if (rule->threshold == SK_RULE_EQUAL && parser->has_clear) return "ERR a comparison with == takes no CLEAR";
    if (rule->watches != SK_RULE_QUERY) return NULL;
    if (rule->threshold || rule->window_ms || parser->has_aggregator || rule->late_ms || rule->idle_ms ||
        rule->keys.size)
        return "ERR thresholds, windows, IDLE and KEYS need a plain condition such as temp > 30, "
               "without EVERY; so do --silent, --still and --change";
    // Nothing says whose series a label of the result has come from (labels.h).
    if (topic.size && memchr(topic.data, '{', topic.size)) return "ERR the topic of a query takes no {label}";
    if (device.size && memchr(device.data, '{', device.size)) return "ERR the device of a query takes no {label}";
    if (!rule->every_ms) rule->every_ms = SK_RULE_QUERY_EVERY_MS;
    return parser->has_clear ? complete_clear_of_query(parser) : NULL;
}

const char *sk_rule_check_unknown(const sk_rule *rule)
{
    if (rule->unknown == SK_UNKNOWN_OFF && (rule->extras.safe.size || rule->extras.refresh_ms))
        return "ERR with UNKNOWN OFF a rule never notices that it is blind, so it takes no safe word and no REFRESH";
    if (rule->unknown && !sk_rule_can_be_unknown(rule))
        return "ERR UNKNOWN is for a rule that makes alarms of series, of a query or of devices";
    if (rule->watches == SK_RULE_DEVICES && rule->idle_ms && rule->unknown == SK_UNKNOWN_OFF)
        return "ERR with UNKNOWN OFF only lost devices make alarms, so IDLE would do nothing";
    return NULL;
}

static const char *complete_alarms(const rule_parser *parser)
{
    sk_rule *rule = parser->rule;
    if (!rule->severity && (rule->watches || rule->when.size || parser->has_for || rule->remind_ms || rule->say.size))
        rule->severity = SK_SEVERITY_WARNING;
    if (rule->watches == SK_RULE_HEALTH && !parser->has_for) rule->for_ms = HEALTH_FOR_MS;
    bool has_odd_idle = rule->idle_ms && rule->watches != SK_RULE_DEVICES;
    if (rule->watches && (rule->threshold || rule->window_ms || rule->late_ms || has_odd_idle || rule->keys.size ||
                          (rule->texts[SK_RULE_DEVICE].size && rule->watches != SK_RULE_QUERY)))
        return "ERR DEVICES, HEALTH and EXTERNAL take only SEVERITY, FOR, REMIND, SAY, TO, MAXLEN, CALL and PUBLISH";
    if (rule->severity && !rule->watches && !rule->threshold && !rule->idle_ms)
        return "ERR an alarm needs a condition: a comparison, ABOVE, BELOW, OUTSIDE, STILL or IDLE";
    if (rule->has_range && (!rule->severity || (rule->watches && rule->watches != SK_RULE_QUERY)))
        return "ERR VALID is for a rule that makes alarms of series or of a query";
    return sk_rule_check_unknown(rule);
}

static const char *complete_windows(const rule_parser *parser)
{
    sk_rule *rule = parser->rule;
    if (!rule->window_ms != !parser->has_aggregator) return "ERR WINDOW and AGGREGATION need each other";
    if (rule->every_ms > rule->window_ms) return "ERR EVERY needs a WINDOW that is at least as long";
    if (!rule->every_ms) rule->every_ms = rule->window_ms;
    if (rule->window_ms > rule->every_ms * OVERLAP_MAX) return "ERR EVERY is at least a thousandth of WINDOW";
    if (rule->idle_ms && rule->idle_ms <= rule->late_ms) return "ERR IDLE must be longer than LATE";
    if (!rule->window_ms) rule->aggregator = SK_AGGREGATE_LAST;
    if (!parser->has_clear) rule->clear = rule->limit;
    else if (!rule->threshold) return "ERR CLEAR needs ABOVE or BELOW";
    if (!parser->has_clear) rule->low_clear = rule->low;
    bool beyond = rule->threshold == SK_RULE_BELOW ? rule->clear < rule->limit
                                                   : rule->clear > rule->limit || rule->low_clear < rule->low;
    return beyond ? clear_is_beyond : NULL;
}

static const char *complete_effects(sk_rule *rule)
{
    sk_slice *texts = rule->texts;
    if (rule->of_stream) return texts[SK_RULE_CALL].size ? NULL : "ERR a rule on a stream needs CALL function";
    if (!texts[SK_RULE_TO].size && (!texts[SK_RULE_CALL].size || rule->severity)) {
        texts[SK_RULE_TO] = sk_slice_text("alarms");
        if (!rule->length_max) rule->length_max = ALARMS_KEPT;
    }
    if (rule->length_max && !texts[SK_RULE_TO].size) return "ERR MAXLEN needs TO";
    if (sk_feed_is_name(texts[SK_RULE_TO])) return "ERR the change feed cannot be written";
    if (texts[SK_RULE_TOPIC].size && !sk_mqtt_topic_valid(texts[SK_RULE_TOPIC]))
        return "ERR invalid topic: it must be text without + and #";
    if (texts[SK_RULE_DEVICE].size && !rule->threshold && !rule->idle_ms && rule->watches != SK_RULE_QUERY)
        return "ERR DESIRE needs ABOVE, BELOW or IDLE";
    return NULL;
}

static const char *check_switching(const sk_rule *rule)
{
    const sk_rule_extras *extras = &rule->extras;
    if (!sk_rule_has_switch_options(rule)) return NULL;
    if (!rule->texts[SK_RULE_DEVICE].size || !rule->severity)
        return "ERR SAFE, KEEP, REFRESH, LEAST, SWITCHONLY and UNTILACK are for a rule that has a SEVERITY and "
               "switches, by DESIRE or --switch";
    if (extras->safe.size >= SK_ORDER_VALUE_SIZE) return "ERR SAFE takes a word such as off";
    if (extras->refresh_ms && extras->refresh_ms < SK_WISH_REFRESH_MIN_MS) return "ERR REFRESH is at least 1s";
    if (extras->only_switches && !rule->threshold && rule->watches != SK_RULE_QUERY)
        return "ERR SWITCHONLY needs a condition on a value";
    sk_slice second = rule->texts[SK_RULE_PATCH_RESOLVED];
    if (extras->until_ack && (extras->only_switches || !sk_json_next(&second, NULL, &(sk_slice){0})))
        return "ERR UNTILACK needs an alarm to acknowledge, and a second word, as in siren=on,off";
    return NULL;
}

// The router and the check of rights must have taken the same argument for a key.
static bool keys_agree(const rule_parser *parser)
{
    size_t last = 0;
    for (sk_key key = {0}; sk_request_next_key(parser->request, &key);) last = key.at;
    return last == parser->key_at;
}

static const char *parse(sk_rule *rule, const sk_request *create, bool is_query)
{
    rule_parser parser = {
        .rule = rule, .is_query = is_query, .request = create, .at = SOURCE_AT, .key_at = SOURCE_AT - 1};
    memset(rule, 0, offsetof(sk_rule, bytes));
    rule->name = create->argv[2];
    if (!name_valid(rule->name)) return "ERR a rule's name has 1 to 64 letters, digits and - . / : _";
    const char *error = parse_source(&parser);
    while (!error && parser.at < create->argc) error = parse_option(&parser);
    if (!error) error = complete_span(&parser);
    if (!error) error = complete_query(&parser);
    if (!error && !rule->of_stream && rule->watches != SK_RULE_QUERY) error = complete_windows(&parser);
    if (!error) error = complete_alarms(&parser);
    if (!error) error = complete_effects(rule);
    if (!error) error = check_switching(rule);
    if (error) return error;
    if (!keys_agree(&parser)) return "ERR an argument 'to' must come after the option TO";
    size_t size = rule->keys.size + rule->say.size + rule->when.size + sk_rule_extras_size(&rule->extras);
    for (size_t i = 0; i < SK_RULE_TEXTS; i++) size += rule->texts[i].size;
    return size > SK_RULE_TEXTS_MAX ? "ERR a rule has at most 4096 bytes" : NULL;
}

const char *sk_rule_parse(sk_rule *rule, const sk_request *create)
{
    return parse(rule, create, false);
}

const char *sk_rule_parse_as_query(sk_rule *rule, const sk_request *create)
{
    return parse(rule, create, true);
}

bool sk_rule_has_alarm_options(const sk_rule *rule)
{
    return rule->severity || rule->of_change || rule->threshold > SK_RULE_BELOW;
}

bool sk_rule_needs_level_4(const sk_request *create)
{
    sk_rule rule;
    return create->argc > SOURCE_AT && !sk_rule_parse(&rule, create) &&
           (rule.keys.size || sk_rule_has_alarm_options(&rule));
}

bool sk_rule_has_level_5_options(const sk_rule *rule)
{
    return rule->unknown || rule->has_range || rule->word.size || (rule->watches == SK_RULE_DEVICES && rule->idle_ms) ||
           (rule->watches == SK_RULE_QUERY && rule->texts[SK_RULE_DEVICE].size);
}

bool sk_rule_needs_level_5(const sk_request *create)
{
    sk_rule rule;
    return create->argc > SOURCE_AT && !sk_rule_parse(&rule, create) && sk_rule_has_level_5_options(&rule);
}

bool sk_rule_has_level_6_options(const sk_rule *rule)
{
    return sk_rule_extras_size(&rule->extras) > 0 || rule->clears_query ||
           (rule->has_range && (rule->watches == SK_RULE_QUERY || rule->window_ms));
}

bool sk_rule_needs_level_6(const sk_request *create)
{
    sk_rule rule;
    return create->argc > SOURCE_AT && !sk_rule_parse(&rule, create) && sk_rule_has_level_6_options(&rule);
}

void sk_rule_filter(const sk_rule *rule, sk_slice conditions[SK_MATCHERS_MAX], sk_filter *out)
{
    size_t count = rule->when.size ? 0 : sk_command_peek(rule->texts[SK_RULE_SOURCE], conditions, SK_MATCHERS_MAX);
    if (!count || sk_filter_parse(out, count, conditions)) out->count = 0;
}

bool sk_rule_matches(const sk_rule *rule, sk_slice labels)
{
    sk_slice conditions[SK_MATCHERS_MAX];
    sk_filter filter;
    sk_rule_filter(rule, conditions, &filter);
    return sk_filter_matches(&filter, labels);
}

// ---- As a row ----

enum { KEEPS_CLAIMS = 1, HAS_DEVICE_LABELS = 2, HAS_EXTRAS = 4, CLEARS_QUERY = 8, CLEARS_QUERY_BAND = 16 };

static void encode(const sk_rule *rule, uint32_t user, bool paused, uint8_t traits, sk_buffer *out)
{
    uint64_t numbers[NUMBERS] = {user,          paused,        rule->of_stream,  rule->window_ms,  rule->every_ms,
                                 rule->late_ms, rule->idle_ms, rule->length_max, rule->aggregator, rule->threshold};
    memcpy(&numbers[10], &rule->limit, sizeof(double));
    memcpy(&numbers[11], &rule->clear, sizeof(double));
    for (size_t i = 0; i < NUMBERS; i++) sk_write_varint(out, numbers[i]);
    for (size_t i = 0; i < SK_RULE_TEXTS; i++) sk_write_sized(out, rule->texts[i]);
    if (sk_rule_extras_size(&rule->extras)) traits |= HAS_EXTRAS;
    if (rule->clears_query) traits |= rule->clears_query == 2 ? CLEARS_QUERY_BAND : CLEARS_QUERY;
    if (!rule->keys.size && !traits && !sk_rule_has_alarm_options(rule)) return; // as at level 3
    sk_write_sized(out, rule->keys);
    sk_write_u8(out, traits);
    if (traits & HAS_EXTRAS) sk_write_varint(out, sk_rule_extras_size(&rule->extras));
    sk_rule_extras_encode(&rule->extras, out);
    if (!sk_rule_has_alarm_options(rule)) return;
    const uint64_t more[ALARM_NUMBERS] = {rule->watches,
                                          rule->severity,
                                          rule->of_change,
                                          rule->for_ms,
                                          rule->remind_ms,
                                          sk_bits_of(rule->low),
                                          sk_bits_of(rule->low_clear)};
    for (size_t i = 0; i < ALARM_NUMBERS; i++) sk_write_varint(out, more[i]);
    sk_write_sized(out, rule->say);
    if (rule->when.size || sk_rule_has_level_5_options(rule)) sk_write_sized(out, rule->when);
    const uint64_t last[LEVEL_5_NUMBERS] = {rule->unknown, rule->unknown_ms, rule->has_range,
                                            sk_bits_of(rule->valid_low), sk_bits_of(rule->valid_high)};
    for (size_t i = 0; sk_rule_has_level_5_options(rule) && i < LEVEL_5_NUMBERS; i++) sk_write_varint(out, last[i]);
    if (!rule->word.size) return;
    sk_write_varint(out, (uint64_t)(rule->word.data - rule->when.data));
    sk_write_varint(out, rule->word.size);
}

static bool keep(sk_rule *rule, size_t *used, sk_slice text, sk_slice *out)
{
    if (text.size > sizeof rule->bytes - *used) return false;
    if (text.size) memcpy(rule->bytes + *used, text.data, text.size);
    *out = sk_slice_make(rule->bytes + *used, text.size);
    *used += text.size;
    return true;
}

static bool decode_alarm_options(sk_reader *reader, size_t *used, sk_rule *out)
{
    uint64_t numbers[ALARM_NUMBERS] = {0};
    bool has_them = sk_reader_left(reader);
    for (size_t i = 0; has_them && i < ALARM_NUMBERS; i++) numbers[i] = sk_read_varint(reader);
    if (numbers[0] > SK_RULE_HEALTH || numbers[1] >= SK_SEVERITIES) return false;
    out->watches = (enum sk_rule_subjects)numbers[0];
    out->severity = (enum sk_severity)numbers[1];
    out->of_change = numbers[2];
    out->for_ms = numbers[3];
    out->remind_ms = numbers[4];
    out->low = sk_double_of(numbers[5]);
    out->low_clear = sk_double_of(numbers[6]);
    return keep(out, used, has_them ? sk_read_sized(reader) : (sk_slice){0}, &out->say) &&
           keep(out, used, sk_reader_left(reader) ? sk_read_sized(reader) : (sk_slice){0}, &out->when);
}

static bool decode_level_5_options(sk_reader *reader, sk_rule *out)
{
    uint64_t numbers[LEVEL_5_NUMBERS] = {0};
    bool has_them = sk_reader_left(reader);
    for (size_t i = 0; has_them && i < LEVEL_5_NUMBERS; i++) numbers[i] = sk_read_varint(reader);
    if (numbers[0] > SK_UNKNOWN_ON) return false;
    out->unknown = (enum sk_rule_unknown)numbers[0];
    out->unknown_ms = numbers[1];
    out->has_range = numbers[2];
    out->valid_low = sk_double_of(numbers[3]);
    out->valid_high = sk_double_of(numbers[4]);
    out->replaces = false;
    out->word = (sk_slice){0};
    if (!sk_reader_left(reader)) return true;
    uint64_t at = sk_read_varint(reader), size = sk_read_varint(reader);
    if (at > out->when.size || size > out->when.size - at) return false;
    out->word = sk_slice_make(out->when.data + at, (size_t)size);
    return true;
}

static bool decode(sk_slice name, const sk_value *row, sk_rule *out)
{
    sk_reader reader = sk_reader_make(row->bytes);
    uint64_t numbers[NUMBERS];
    size_t used = 0;
    for (size_t i = 0; i < NUMBERS; i++) numbers[i] = sk_read_varint(&reader);
    if (!row->meta || numbers[8] >= SK_AGGREGATORS || numbers[9] > SK_RULE_EQUAL) return false;
    out->id = row->meta;
    out->user = (uint32_t)numbers[0];
    out->paused = numbers[1];
    out->of_stream = numbers[2];
    out->window_ms = numbers[3];
    out->every_ms = numbers[4];
    out->late_ms = numbers[5];
    out->idle_ms = numbers[6];
    out->length_max = numbers[7];
    out->aggregator = (enum sk_aggregator)numbers[8];
    out->threshold = (enum sk_rule_threshold)numbers[9];
    memcpy(&out->limit, &numbers[10], sizeof(double));
    memcpy(&out->clear, &numbers[11], sizeof(double));
    bool good = name.size <= SK_RULE_NAME_MAX && keep(out, &used, name, &out->name);
    for (size_t i = 0; good && i < SK_RULE_TEXTS; i++) good = keep(out, &used, sk_read_sized(&reader), &out->texts[i]);
    bool has_more = sk_reader_left(&reader);
    good = good && keep(out, &used, has_more ? sk_read_sized(&reader) : (sk_slice){0}, &out->keys);
    uint8_t traits = has_more ? sk_read_u8(&reader) : 0;
    out->keeps_claims = traits & KEEPS_CLAIMS;
    out->has_device_labels = traits & HAS_DEVICE_LABELS;
    out->clears_query = traits & CLEARS_QUERY_BAND ? 2 : (traits & CLEARS_QUERY) != 0;
    sk_slice extras = {0};
    if (traits & HAS_EXTRAS) good = good && keep(out, &used, sk_read_sized(&reader), &extras);
    good = good && sk_rule_extras_decode(&out->extras, extras);
    return good && decode_alarm_options(&reader, &used, out) && decode_level_5_options(&reader, out) && !reader.bad;
}

bool sk_rule_same_definition(const sk_rule *one, const sk_rule *other)
{
    sk_buffer bytes[2] = {0};
    encode(one, 0, false, 0, &bytes[0]);
    encode(other, 0, false, 0, &bytes[1]);
    bool same = sk_slice_equal(sk_buffer_slice(&bytes[0]), sk_buffer_slice(&bytes[1]));
    sk_buffer_deinit(&bytes[0]);
    sk_buffer_deinit(&bytes[1]);
    return same;
}

bool sk_rule_decode(sk_slice name, sk_slice bytes, sk_rule *out)
{
    return decode(name, &(sk_value){.bytes = bytes, .meta = 1}, out);
}

bool sk_rule_get(const sk_keyspace *keyspace, sk_slice name, sk_rule *out)
{
    sk_value row;
    return sk_rule_row_get(keyspace, SK_RULE_ROW(RULE, .name = name), &row) && decode(name, &row, out);
}

static bool row_at(const sk_keyspace *keyspace, size_t index, sk_slice *key, sk_value *row)
{
    return index < SK_RULES_MAX && sk_tree_at(sk_rule_table(keyspace), index, key, row) && key->size &&
           key->data[0] == SK_RULE_ROW_RULE;
}

bool sk_rule_at(const sk_keyspace *keyspace, size_t index, sk_rule *out)
{
    sk_slice key;
    sk_value row;
    return row_at(keyspace, index, &key, &row) && decode(sk_text_after(key, 1), &row, out);
}

// Each event asks this, so the other rules are not decoded.
bool sk_rule_next_of_stream(const sk_keyspace *keyspace, size_t *index, sk_rule *out)
{
    sk_tree_cursor cursor;
    sk_slice key;
    sk_value row;
    if (*index >= sk_rule_table(keyspace)->count) return false;
    sk_tree_seek_at(&cursor, sk_rule_table(keyspace), *index);
    while (sk_tree_next(&cursor, &key, &row) && key.size && key.data[0] == SK_RULE_ROW_RULE) {
        sk_reader numbers = sk_reader_make(row.bytes);
        (void)sk_read_varint(&numbers); // its user
        (void)sk_read_varint(&numbers); // its pause
        ++*index;
        if (sk_read_varint(&numbers)) return sk_rule_at(keyspace, *index - 1, out);
    }
    return false;
}

void sk_rule_put(sk_rule_editor *editor, const sk_rule *rule)
{
    sk_buffer bytes = {0};
    uint8_t traits = (rule->keeps_claims ? KEEPS_CLAIMS : 0) | (rule->has_device_labels ? HAS_DEVICE_LABELS : 0);
    encode(rule, rule->user, rule->paused, traits, &bytes);
    sk_rule_row_put(editor, SK_RULE_ROW(RULE, .name = rule->name), sk_buffer_slice(&bytes), rule->id);
    sk_buffer_deinit(&bytes);
}
