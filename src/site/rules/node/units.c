#include "site/rules/node/units.h"

#include "site/rules/state/device_clock.h"
#include "site/series/format/value_unit.h"

enum sk_limit_kind sk_limit_of_plain_rule(const sk_rule *rule)
{
    enum sk_aggregator how = rule->aggregator;
    bool counts = rule->window_ms && !rule->of_change &&
                  (how == SK_AGGREGATE_COUNT || how == SK_AGGREGATE_COUNT_NAN || how == SK_AGGREGATE_COUNT_ALL);
    if (!rule->threshold || rule->threshold == SK_RULE_STILL || rule->word.size || counts) return SK_LIMIT_NONE;
    return rule->limit == 0 && (rule->threshold != SK_RULE_OUTSIDE || rule->low == 0) ? SK_LIMIT_ZERO : SK_LIMIT_OTHER;
}

static bool drops_unit(enum sk_function_code code)
{
    return code == SK_FN_COUNT_OVER_TIME || code == SK_FN_CHANGES || code == SK_FN_RESETS ||
           code == SK_FN_PRESENT_OVER_TIME || code == SK_FN_TIMESTAMP || code == SK_FN_COUNT || code == SK_FN_GROUP ||
           code == SK_FN_COUNT_VALUES || code == SK_FN_ABSENT || code == SK_FN_ABSENT_OVER_TIME;
}

// In a product or quotient of two series, the other one may make up for the unit.
static bool passes_unit(const sk_expr *expr, size_t argument)
{
    if (expr->kind == SK_EXPR_CALL) return !drops_unit(expr->function->code);
    if (expr->kind != SK_EXPR_BINARY) return true;
    if (expr->gives_bool) return false;
    if (expr->binary == SK_BINARY_ADD || expr->binary == SK_BINARY_SUBTRACT || expr->binary == SK_BINARY_OR)
        return true;
    return expr->arguments[1 - argument]->type == SK_PROMQL_SCALAR || (expr->binary >= SK_BINARY_EQUAL && !argument);
}

// `above` is the limit that the value of `expr` meets on its way to the result.
static enum sk_limit_kind find_limit(const sk_expr *expr, const sk_expr *selector, enum sk_limit_kind above)
{
    if (expr == selector) return above;
    for (size_t i = 0; i < expr->argument_count; i++) {
        enum sk_limit_kind limit = passes_unit(expr, i) ? above : SK_LIMIT_NONE;
        bool compares = expr->kind == SK_EXPR_BINARY && sk_binary_compares(expr->binary);
        const sk_expr *other = compares ? expr->arguments[1 - i] : NULL;
        if (other && other->type == SK_PROMQL_SCALAR && limit != SK_LIMIT_OTHER)
            limit = other->kind == SK_EXPR_NUMBER && other->number == 0 ? SK_LIMIT_ZERO : SK_LIMIT_OTHER;
        limit = find_limit(expr->arguments[i], selector, limit);
        if (limit) return limit;
    }
    return SK_LIMIT_NONE;
}

enum sk_limit_kind sk_limit_of_selector(const sk_expr *query, const sk_expr *selector)
{
    return find_limit(query, selector, SK_LIMIT_NONE);
}

static bool is_of_temperature(uint32_t code)
{
    return code == sk_description_unit_code(sk_slice_text("C")) ||
           code == sk_description_unit_code(sk_slice_text("F")) || code == sk_description_unit_code(sk_slice_text("K"));
}

void sk_unit_check_begin(sk_unit_check *self, const sk_keyspace *keyspace, const sk_rule *rule, uint64_t wall_ms)
{
    self->limited_ms = sk_rule_row_number(keyspace, SK_RULE_ROW(LIMITED, .id = rule->id));
    if (self->limited_ms > wall_ms + SK_RULE_NEAR_MS) self->limited_ms = 0; // the date was ahead
}

// The mark lies just behind the last reading in the old unit, which may be far older than the change. The next reading
// dates that better, unless it is only the oldest that has not expired.
static bool is_relabelled_since(const sk_series *series, const sk_description *description, uint64_t time)
{
    int64_t mark = sk_description_relabelled(description);
    if (mark <= 0 || (uint64_t)mark > time) return mark > 0;
    sk_series_reader reader;
    sk_sample next, oldest;
    sk_series_reader_init(&reader, series);
    return sk_series_first_from(&reader, (uint64_t)mark, &next) && next.time > time &&
           sk_series_first_from(&reader, 0, &oldest) && oldest.time < (uint64_t)mark;
}

void sk_unit_check_add(sk_unit_check *self, size_t selector, enum sk_limit_kind limit, sk_slice key,
                       const sk_series *series)
{
    if (!limit || self->complaint.size || !series->description.size) return;
    sk_description description = sk_description_of(series->description);
    sk_slice unit = sk_value_unit(&description);
    uint32_t code = sk_description_unit_code(unit);
    if (!code || (limit == SK_LIMIT_ZERO && !is_of_temperature(code))) return;
    if (is_relabelled_since(series, &description, self->limited_ms)) {
        sk_slice written = description.given[SK_FIELD_UNIT][SK_AUTHOR_WRITER];
        sk_buffer_printf(&self->complaint,
                         "has a limit from before a series changed its unit to %.*s: change the limit. If it is right, "
                         "or you have converted the readings, say skein series set --relabelled 0 for ",
                         (int)written.size, (const char *)written.data);
        sk_buffer_append_slice(&self->complaint, key);
    } else if (!self->code || selector != self->selector) {
        self->selector = selector;
        self->code = code;
        sk_buffer_set(&self->unit, unit);
        sk_buffer_set(&self->key, key);
    } else if (code != self->code) {
        sk_buffer_printf(&self->complaint,
                         "has one limit for series in %.*s and in %.*s: give each unit its own rule, or convert with "
                         "skein series set --scale and --unit. Compare ",
                         (int)self->unit.size, (const char *)self->unit.data, (int)unit.size, (const char *)unit.data);
        sk_buffer_append_slice(&self->complaint, sk_buffer_slice(&self->key));
        sk_buffer_append_text(&self->complaint, " and ");
        sk_buffer_append_slice(&self->complaint, key);
    }
}

void sk_unit_check_deinit(sk_unit_check *self)
{
    sk_buffer_deinit(&self->unit);
    sk_buffer_deinit(&self->key);
    sk_buffer_deinit(&self->complaint);
}
