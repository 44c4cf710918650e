#include "site/rules/state/remarks.h"

#include <inttypes.h>
#include <stdio.h>
#include "base/hash.h"
#include "base/json_read.h"
#include "base/words.h"
#include "promql/syntax.h"
#include "redis/arguments.h"
#include "site/registry/format/wish.h"
#include "site/registry/state/entities.h"
#include "site/registry/state/motors.h"
#include "site/registry/state/output_rows.h"
#include "site/registry/state/switches.h"
#include "site/registry/state/table.h"
#include "site/rules/state/narrow_range.h"
#include "site/rules/state/progress.h"
#include "site/series/format/text.h"

typedef struct remark_list {
    const sk_rule *rule;
    sk_reply *reply; // NULL: only the first limit that keeps the rule from firing is wanted, and stays in `text`
    const sk_keyspace *guarded; // the rule's space, where narrow ranges matter; else NULL
    bool knows_all;
    sk_buffer text;
    size_t count;
} remark_list;

static void end_remark(remark_list *self)
{
    self->count++;
    if (!self->reply) return;
    sk_reply_bulk(self->reply, sk_buffer_slice(&self->text));
    sk_buffer_clear(&self->text);
}

// ---- Limits ----

static void append_number(remark_list *self, const char *before, double number)
{
    char text[SK_SAMPLE_TEXT_MAX];
    sk_buffer_append_text(&self->text, before);
    sk_buffer_append(&self->text, text, sk_sample_format(text, number));
}

static bool tell_if_excluded(remark_list *self, enum sk_binary sign, double limit, bool is_above)
{
    double low = self->rule->valid_low, high = self->rule->valid_high;
    bool is_strict = sign == SK_BINARY_GREATER || sign == SK_BINARY_LESS;
    if (!self->rule->has_range || (!self->reply && self->count)) return false;
    if (sign == SK_BINARY_UNEQUAL || (!is_strict && low <= limit && limit <= high)) return false;
    if (sign != SK_BINARY_EQUAL && (is_above ? high > limit : low < limit)) return false;
    append_number(self, "no valid reading, from ", low);
    append_number(self, " to ", high);
    sk_buffer_append_text(&self->text, sign == SK_BINARY_EQUAL ? ", is =" : is_above ? ", is >" : ", is <");
    append_number(self, is_strict ? " " : "= ", limit);
    end_remark(self);
    return true;
}

// `is_turned`: the limit stands to the left of the sign.
static void check_limit(remark_list *self, const sk_expr *selector, enum sk_binary sign, double number, bool is_turned)
{
    sk_guarded_limit limit = {selector, number, (sign == SK_BINARY_GREATER || sign == SK_BINARY_AT_LEAST) != is_turned};
    if (tell_if_excluded(self, sign, number, limit.is_above)) return;
    if (!self->guarded || sign == SK_BINARY_EQUAL || sign == SK_BINARY_UNEQUAL) return;
    if (sk_find_narrow_range_of_rule(self->rule, limit, &self->text)) end_remark(self);
    if (sk_find_narrow_range_of_series(self->guarded, self->rule, limit, self->knows_all, &self->text))
        end_remark(self);
}

// The selector between whose least and greatest reading its values lie, or NULL. Those of a state's word are only 0 and 1.
static const sk_expr *readings_behind(const sk_expr *expr)
{
    for (; expr->kind == SK_EXPR_CALL; expr = expr->arguments[0]) {
        enum sk_function_code code = expr->function->code;
        if (code != SK_FN_MIN && code != SK_FN_MAX && code != SK_FN_AVG && code != SK_FN_MIN_OVER_TIME &&
            code != SK_FN_MAX_OVER_TIME && code != SK_FN_AVG_OVER_TIME && code != SK_FN_LAST_OVER_TIME)
            return NULL;
    }
    for (size_t i = 0; i < expr->matcher_count; i++) {
        if (sk_slice_equal(expr->matchers[i].name, SK_STATE_LABEL)) return NULL;
    }
    return expr->kind == SK_EXPR_SELECTOR ? expr : NULL;
}

// NOLINTNEXTLINE(misc-no-recursion): the parser bounds the depth
static void check_comparisons(remark_list *self, const sk_expr *expr)
{
    bool compares = expr->kind == SK_EXPR_BINARY && sk_binary_compares(expr->binary);
    const sk_keyspace *guarded = self->guarded;
    for (size_t i = 0; i < expr->argument_count; i++) {
        if (i == 1 && expr->kind == SK_EXPR_BINARY && expr->binary == SK_BINARY_UNLESS) {
            if (!self->reply) return;
            self->guarded = NULL; // what is hidden here keeps no rule from firing
        }
        check_comparisons(self, expr->arguments[i]);
        const sk_expr *selector = compares ? readings_behind(expr->arguments[i]) : NULL;
        if (selector && expr->arguments[1 - i]->kind == SK_EXPR_NUMBER)
            check_limit(self, selector, expr->binary, expr->arguments[1 - i]->number, i == 1);
    }
    self->guarded = guarded;
}

static void check_limits(remark_list *self)
{
    const sk_rule *rule = self->rule;
    if (rule->window_ms && sk_rule_measure(rule) != SK_MEASURE_LEVEL) return;
    sk_syntax syntax = {0};
    sk_buffer why = {0};
    const sk_expr *expr = rule->when.size ? sk_promql_parse(&syntax, rule->when, &why) : NULL;
    if (expr && expr->kind != SK_EXPR_SELECTOR) {
        check_comparisons(self, expr);
    } else if (!rule->word.size) {
        bool is_band = rule->threshold == SK_RULE_OUTSIDE;
        if (is_band || rule->threshold == SK_RULE_BELOW)
            check_limit(self, NULL, SK_BINARY_LESS, is_band ? rule->low : rule->limit, false);
        if (is_band || rule->threshold == SK_RULE_ABOVE) check_limit(self, NULL, SK_BINARY_GREATER, rule->limit, false);
    }
    sk_buffer_deinit(&why);
    sk_arena_deinit(&syntax.arena);
}

bool sk_rule_find_excluded_limit(const sk_rule *rule, sk_buffer *out)
{
    remark_list self = {.rule = rule, .text = *out};
    if (rule->has_range) check_limits(&self);
    *out = self.text;
    return self.count;
}

// ---- Switches ----

// A lock and a button of one word run nothing, and a switch that takes any number stops at 0.
static bool lacks_stop(sk_slice key, const sk_entity *entity)
{
    size_t count = 0;
    for (sk_slice items = entity->items, word, payload; sk_entity_next(&items, SK_ENTITY_SEND, &word, &payload);) {
        char text[SK_ORDER_VALUE_SIZE];
        (void)snprintf(text, sizeof text, "%.*s", (int)word.size, (const char *)word.data);
        if (sk_word_stops(text) || !strcmp(text, "*")) return false;
        count++;
    }
    sk_slice name = entity->fields[SK_ENTITY_NAME], component = entity->fields[SK_ENTITY_COMPONENT];
    return count > 1 && !sk_text_is_among(component.size ? component : name.size ? name : key, "lock");
}

// Another rule of the same severity has another first word for the switch.
static bool can_tie(const sk_rule *rule, const sk_keyspace *keyspace, sk_slice key, sk_slice patch)
{
    sk_slice own = sk_json_member(patch, key);
    sk_wish other;
    for (sk_slice name = {}; sk_wish_after(keyspace, rule->texts[SK_RULE_DEVICE], &name, &other, NULL);) {
        if (other.severity != rule->severity || sk_slice_equal(name, rule->name)) continue;
        sk_slice word = sk_json_member(other.first, key);
        if (own.size && word.size && !sk_slice_equal(own, word)) return true;
    }
    return false;
}

// Any of the rule's three words may be the one that closes.
static void check_door(remark_list *self, const sk_keyspace *keyspace, sk_slice id, sk_slice key,
                       const sk_slice patches[2])
{
    char words[3][SK_ORDER_VALUE_SIZE] = {};
    sk_slice safe = self->rule->extras.safe;
    for (size_t i = 0; i < 2; i++) {
        sk_slice value = sk_json_member(patches[i], key);
        if (value.size) sk_switch_word(value, words[i]);
    }
    if (safe.size && safe.size < sizeof words[2]) memcpy(words[2], safe.data, safe.size);
    size_t at = 0, count = sizeof words / sizeof *words;
    while (at < count && !sk_motor_door_is_guessed(keyspace, id, key, words[at])) at++;
    if (at == count) return;
    bool is_door = sk_motor_door_of(keyspace, id, key, words[at]) == SK_DOOR_YES;
    sk_buffer_printf(&self->text,
                     "the switch %.*s is taken for a %s: say `class door` or `class valve` for it in the device's "
                     "profile",
                     (int)key.size, (const char *)key.data,
                     is_door ? "door, and is told to close only once" : "valve, and may be told to close repeatedly");
    end_remark(self);
}

static void check_switch(remark_list *self, const sk_keyspace *keyspace, sk_slice key, const sk_slice patches[2])
{
    sk_slice id = self->rule->texts[SK_RULE_DEVICE];
    sk_entity entity;
    if (!sk_entity_key_is_valid(key) || !sk_entity_get(keyspace, id, key, &entity)) return;
    check_door(self, keyspace, id, key, patches);
    if (!lacks_stop(key, &entity)) return;
    // An announced choice is mostly a setting, and its owner cannot rename its words.
    bool is_announced = entity.fields[SK_ENTITY_COMPONENT].size;
    if (is_announced && !can_tie(self->rule, keyspace, key, patches[0])) return;
    sk_buffer_printf(&self->text, "no word of the switch %.*s is known to stop it, so a start may win over a stop: %s",
                     (int)key.size, (const char *)key.data,
                     is_announced
                         ? "give the rule that stops it a higher severity"
                         : "name its stop off in the device's profile, or make the rule that stops it critical");
    end_remark(self);
}

static sk_slice object_in(sk_slice text)
{
    sk_slice value;
    return sk_json_read(text, &value) && sk_json_type_of(value) == SK_JSON_OBJECT ? value : sk_slice_text("{}");
}

static void check_switches(remark_list *self, const sk_keyspace *keyspace)
{
    const sk_slice *texts = self->rule->texts;
    if (!sk_device_is_word(texts[SK_RULE_DEVICE])) return;
    const sk_slice patches[2] = {object_in(texts[SK_RULE_PATCH_FIRING]), object_in(texts[SK_RULE_PATCH_RESOLVED])};
    for (size_t i = 0; i < 2; i++)
        for (sk_slice rest = patches[i], name, value; sk_json_next(&rest, &name, &value);) {
            sk_slice key = sk_switch_key(name);
            if (i == 0 || !sk_json_member(patches[0], key).size) check_switch(self, keyspace, key, patches);
        }
}

// ---- All remarks ----

static void check_kind(remark_list *self, const sk_keyspace *keyspace, sk_slice kind)
{
    sk_buffer term = {0};
    sk_buffer_append_byte(&term, SK_TERM_KIND);
    sk_buffer_append_slice(&term, kind);
    if (kind.size > SK_DEVICE_TEXT_MAX ||
        !sk_device_row_count(keyspace, SK_DEVICE_GROUP(INDEX, sk_buffer_slice(&term)))) {
        sk_buffer_append_text(&self->text, "no device is of the kind ");
        sk_buffer_append_slice(&self->text, kind);
        end_remark(self);
    }
    sk_buffer_deinit(&term);
}

bool sk_rule_gets_remark_rows(const sk_rule *rule)
{
    if (!sk_rule_is_of_series(rule)) return rule->watches == SK_RULE_QUERY;
    sk_slice when = rule->when;
    bool may_choose = when.size && (memchr(when.data, '|', when.size) || memmem(when.data, when.size, "kind", 4));
    return sk_rule_tells_unknown(rule) && (rule->window_ms || may_choose);
}

void sk_rule_remarks_mark(const sk_rule *rule, sk_buffer *out)
{
    sk_buffer_append_byte(out, 0);
    sk_buffer_printf(out, "%" PRIx64, sk_hash64(rule->window_ms, rule->when.data, rule->when.size));
}

static bool is_surveyed(const sk_keyspace *keyspace, const sk_rule *rule)
{
    sk_buffer mark = {0};
    sk_rule_remarks_mark(rule, &mark);
    bool is_marked = sk_rule_row_exists(keyspace, SK_RULE_ROW(REMARK, .id = rule->id, .name = sk_buffer_slice(&mark)));
    sk_buffer_deinit(&mark);
    return is_marked;
}

static void add_surveyed(remark_list *self, const sk_keyspace *keyspace)
{
    const sk_rule_row *rows = SK_RULE_ROW(REMARK, .id = self->rule->id);
    sk_slice name;
    for (uint64_t i = 0; sk_rule_row_at(keyspace, rows, i, &name, &(sk_value){0}); i++) {
        if (!name.size || !name.data[0]) continue;
        sk_buffer_append_slice(&self->text, name);
        end_remark(self);
    }
}

void sk_rule_reply_remarks(sk_reply *reply, const sk_keyspace *keyspace, const sk_rule *rule, bool knows_all)
{
    if (sk_rule_gets_remark_rows(rule) && !is_surveyed(keyspace, rule)) {
        sk_reply_null(reply);
        return;
    }
    remark_list self = {.rule = rule, .reply = reply, .knows_all = knows_all};
    if (sk_rule_needs_wide_ranges(rule)) self.guarded = keyspace;
    size_t begin = reply->out->size;
    sk_slice source = rule->texts[SK_RULE_SOURCE];
    if (sk_rule_gets_remark_rows(rule)) add_surveyed(&self, keyspace);
    if (rule->watches == SK_RULE_DEVICES && source.size && knows_all) check_kind(&self, keyspace, source);
    if (rule->has_range || self.guarded) check_limits(&self);
    if (knows_all) check_switches(&self, keyspace);
    sk_reply_insert_head(reply, begin, sk_reply_array, self.count);
    sk_buffer_deinit(&self.text);
}
