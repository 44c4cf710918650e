#include "site/rules/state/concerns.h"

#include "base/words.h"
#include "site/registry/state/gateway.h"
#include "site/rules/state/condition.h"
#include "site/rules/state/other_sites.h"
#include "site/rules/state/retired.h"
#include "site/rules/state/track.h"
#include "site/rules/state/unknown.h"
#include "site/series/format/origin.h"
#include "site/series/format/shown.h"
#include "site/series/format/site_scope.h"
#include "site/series/state/selection.h"

enum { GATEWAYS_MAX = 4 };

typedef struct concern_walk {
    const sk_keyspace *keyspace;
    const sk_rule *rule;
    sk_concern_visitor *visit;
    void *context;
    sk_slice gateway;    // if set, only this gateway and what is behind it are visited
    sk_buffer labels;    // a set, with which a query's inputs must agree
    bool is_result;      // the labels are a result's, and not an input's
    bool is_of_own_site; // the rule keeps sites apart, and the subject is not a copy
    bool takes_retired;
} concern_walk;

static bool is_behind(const concern_walk *walk, sk_slice id)
{
    sk_device device;
    for (size_t i = 0; id.size && i <= GATEWAYS_MAX; i++) {
        if (sk_slice_equal(id, walk->gateway)) return true;
        if (id.size > SK_DEVICE_WORD_MAX || !sk_device_get(walk->keyspace, id, &device)) break;
        id = sk_gateway_of(walk->keyspace, id, &device);
    }
    return false;
}

static bool visit_series(const concern_walk *walk, sk_slice key, const sk_series *series)
{
    if (walk->gateway.size && !is_behind(walk, sk_labels_own_device(series->labels))) return true;
    if (!walk->takes_retired && sk_series_retired_since(walk->keyspace, key, series)) return true;
    return walk->visit(walk->context, key, series->labels);
}

static bool visit_key(const concern_walk *walk, sk_slice key)
{
    sk_series_store store = sk_series_store_of(walk->keyspace);
    sk_series series;
    return !sk_series_get(&store, key, &series) || visit_series(walk, key, &series);
}

static bool visit_tracks(const concern_walk *walk)
{
    const sk_rule_row *tracks = SK_RULE_ROW(TRACK, .id = walk->rule->id);
    sk_slice key;
    for (uint64_t i = 0; sk_rule_row_at(walk->keyspace, tracks, i, &key, &(sk_value){0}); i++) {
        if (!visit_key(walk, key)) return false;
    }
    return true;
}

// ---- Devices ----

static bool visit_device(const concern_walk *walk, sk_slice id)
{
    sk_buffer labels = {0};
    sk_labels_add(&labels, sk_slice_text("device"), id);
    bool goes_on = walk->visit(walk->context, (sk_slice){0}, sk_buffer_slice(&labels));
    sk_buffer_deinit(&labels);
    return goes_on;
}

static bool is_of_kind(const concern_walk *walk, sk_slice id)
{
    sk_slice kind = walk->rule->texts[SK_RULE_SOURCE];
    sk_device device;
    return !kind.size ||
           (sk_device_get(walk->keyspace, id, &device) && sk_slice_equal(kind, device.fields[SK_DEVICE_KIND]));
}

static bool visit_devices(const concern_walk *walk)
{
    for (sk_slice id = {0}; sk_device_row_after(walk->keyspace, SK_DEVICE_KEY(RECORD, id), &id, NULL);) {
        if (is_of_kind(walk, id) && (!walk->gateway.size || is_behind(walk, id)) && !visit_device(walk, id))
            return false;
    }
    return true;
}

// ---- Health ----

static bool takes_orders(const sk_keyspace *keyspace, sk_slice id)
{
    return sk_device_row_get(keyspace, SK_DEVICE_KEY(WISHED, id), &(sk_value){0}) ||
           sk_device_row_get(keyspace, SK_DEVICE_KEY(DECLARED, id), &(sk_value){0});
}

static bool visit_ordered_devices(const concern_walk *walk)
{
    for (sk_slice id = {0}; sk_device_row_after(walk->keyspace, SK_DEVICE_KEY(RECORD, id), &id, NULL);) {
        if (takes_orders(walk->keyspace, id) && !visit_device(walk, id)) return false;
    }
    return true;
}

// The alarms outputs/KIND/ID/SWITCH and orders/KIND/ID/POINT concern their device. The others concern the site.
static bool visit_device_of_promise(const concern_walk *walk, sk_slice name)
{
    sk_slice family, kind, id;
    bool has_device = sk_text_next(&name, '/', &family) && sk_text_is_among(family, "outputs orders") &&
                      sk_text_next(&name, '/', &kind) && sk_text_next(&name, '/', &id) && name.size;
    return !has_device || visit_device(walk, id);
}

// ---- Queries ----

// The selector with a further equality for each label that its series must share with the alarm.
static sk_expr narrowed(const concern_walk *walk, const sk_condition_selector *selector, sk_arena *arena)
{
    sk_expr expr = *selector->expr;
    size_t more = 1;
    for (sk_slice rest = sk_buffer_slice(&walk->labels), name, value; sk_label_set_next(&rest, &name, &value);) more++;
    sk_label_matcher *matchers = sk_arena_take(arena, (expr.matcher_count + more) * sizeof *matchers);
    sk_promql_guide *guides = sk_arena_take(arena, (expr.guide_count + more) * sizeof *guides);
    for (size_t i = 0; i < expr.matcher_count; i++) matchers[i] = expr.matchers[i];
    for (size_t i = 0; i < expr.guide_count; i++) guides[i] = expr.guides[i];
    for (sk_slice rest = sk_buffer_slice(&walk->labels), name, value; sk_label_set_next(&rest, &name, &value);) {
        if (walk->is_result && !sk_label_choice_has(&selector->shared, name)) continue;
        matchers[expr.matcher_count] = (sk_label_matcher){.name = name, .value = value};
        guides[expr.guide_count++] = (sk_promql_guide){name, &matchers[expr.matcher_count++].value, 1};
    }
    if (walk->is_of_own_site) matchers[expr.matcher_count++] = (sk_label_matcher){.name = SK_ORIGIN_LABEL};
    expr.matchers = matchers;
    expr.guides = guides;
    return expr;
}

static bool visit_inputs(const concern_walk *walk)
{
    sk_selector_scope scope = {.devices = sk_device_labels_of_registered(walk->keyspace)};
    sk_series_store store = sk_series_store_of(walk->keyspace);
    sk_condition condition;
    sk_selection selection;
    sk_buffer why = {0};
    bool goes_on = sk_condition_init(&condition, walk->rule->when, &why);
    for (size_t i = 0; goes_on && i < condition.count; i++) {
        const sk_condition_selector *selector = &condition.selectors[i];
        if (walk->is_result && !sk_condition_may_give(selector, sk_buffer_slice(&walk->labels))) continue;
        sk_expr expr = narrowed(walk, selector, &condition.syntax.arena);
        bool has_found = false;
        for (sk_selection_begin(&selection, &expr, &scope, &store); goes_on && sk_selection_step(&selection);) {
            has_found |= selection.matches;
            if (selection.matches) goes_on = visit_series(walk, selection.found.key, &selection.found.series);
        }
        if (walk->is_result && selector->is_input && selector->is_required && !has_found) goes_on = false;
    }
    sk_condition_deinit(&condition);
    sk_buffer_deinit(&why);
    return goes_on;
}

// A subject spells its labels, so they are known after its row has gone. False: it was too long for that.
static bool read_labels(concern_walk *walk, sk_slice subject)
{
    if (sk_slice_equal(subject, sk_slice_text("{}"))) return true;
    sk_syntax syntax = {0};
    const sk_expr *expr = sk_selector_parse(&syntax, subject, NULL);
    for (size_t i = 0; expr && i < expr->matcher_count; i++)
        sk_label_set_put(&walk->labels, expr->matchers[i].name, expr->matchers[i].value);
    bool is_read = expr && !sk_label_set_get(sk_buffer_slice(&walk->labels), SK_SPACE_LABEL).size;
    sk_arena_deinit(&syntax.arena);
    return is_read;
}

// ---- Any rule ----

static bool visit_all(const concern_walk *walk)
{
    if (walk->rule->watches == SK_RULE_DEVICES) return visit_devices(walk);
    if (walk->rule->watches == SK_RULE_HEALTH) return visit_ordered_devices(walk);
    return walk->rule->watches == SK_RULE_QUERY ? visit_inputs(walk) : visit_tracks(walk);
}

bool sk_rule_visit_watched(const sk_keyspace *keyspace, const sk_rule *rule, sk_concern_visitor *visit, void *context)
{
    return visit_all(&(concern_walk){keyspace, rule, visit, .context = context, .takes_retired = true});
}

typedef struct sensor_count {
    concern_walk walk;
    uint64_t seen, watched;
} sensor_count;

static bool count_sensor(void *context, sk_slice key, sk_slice labels)
{
    sensor_count *count = context;
    const concern_walk *walk = &count->walk;
    sk_rule_track track;
    (void)labels;
    count->seen++;
    count->watched +=
        !sk_rule_is_of_series(walk->rule) ||
        (sk_rule_track_get(walk->keyspace, walk->rule->id, key, &track) && !(track.flags & SK_TRACK_GONE));
    return true;
}

static void visit_series_of(const concern_walk *walk, sk_slice device)
{
    sk_filter filter = {1, {{.name = sk_slice_text("device"), .values = device}}};
    sk_series_store store = sk_series_store_of(walk->keyspace);
    sk_series_search search;
    for (sk_series_search_begin(&search, &store, &filter, NULL); sk_series_search_next(&search);) {
        if (search.matches) (void)visit_series(walk, search.key, &search.series);
    }
}

uint64_t sk_rule_count_sensors(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice device, size_t *work)
{
    sensor_count count = {.walk = {keyspace, rule, count_sensor, &count, .takes_retired = true}};
    if (rule->watches == SK_RULE_HEALTH) return 0;
    if (!device.size) {
        (void)visit_all(&count.walk);
    } else if (rule->watches == SK_RULE_DEVICES) {
        count.watched = sk_device_get(keyspace, device, &(sk_device){0}) && is_of_kind(&count.walk, device);
    } else if (rule->watches == SK_RULE_QUERY) {
        sk_label_set_put(&count.walk.labels, sk_slice_text("device"), device);
        (void)visit_inputs(&count.walk);
        sk_buffer_deinit(&count.walk.labels);
    } else if (sk_rule_is_of_series(rule)) {
        visit_series_of(&count.walk, device);
    }
    *work += (size_t)count.seen;
    return count.watched;
}

sk_slice sk_left_key_of(sk_slice name)
{
    bool is_of_series = sk_text_begins(name, sk_slice_text(SK_LEFT_SERIES));
    return is_of_series ? sk_text_after(name, sizeof SK_LEFT_SERIES - 1) : (sk_slice){0};
}

bool sk_alarm_visit_concerned(const sk_keyspace *keyspace, const sk_rule *rule, enum sk_alarm_cause cause,
                              sk_slice subject, sk_concern_visitor *visit, void *context)
{
    concern_walk walk = {keyspace, rule, visit, .context = context};
    if (rule->watches == SK_RULE_EXTERNAL) return true;
    if (rule->watches == SK_RULE_HEALTH) return visit_device_of_promise(&walk, subject);
    if (sk_rule_row_exists(keyspace, SK_RULE_ROW(TRACK, .id = rule->id, .name = subject)))
        return visit_key(&walk, subject);
    if (cause == SK_ALARM_ABSENCE && sk_text_begins(subject, sk_slice_text(SK_SUBJECT_BARRED)))
        return visit_key(&walk, sk_text_after(subject, sizeof SK_SUBJECT_BARRED - 1));
    if (cause == SK_ALARM_ABSENCE && sk_text_begins(subject, sk_slice_text(SK_SUBJECT_ZEROS)))
        return visit_key(&walk, sk_text_after(subject, sizeof SK_SUBJECT_ZEROS - 1));
    if (cause == SK_ALARM_ABSENCE && sk_text_begins(subject, sk_slice_text(SK_SUBJECT_CLOCK)))
        return visit_key(&walk, sk_text_after(subject, sizeof SK_SUBJECT_CLOCK - 1));
    if (cause == SK_ALARM_ABSENCE && sk_text_begins(subject, sk_slice_text(SK_SUBJECT_LEFT))) {
        sk_slice name = sk_text_after(subject, sizeof SK_SUBJECT_LEFT - 1), key = sk_left_key_of(name);
        if (sk_text_begins(name, sk_slice_text(SK_LEFT_GROUP))) return true;
        return key.size ? visit_key(&walk, key) : visit_device(&walk, name);
    }
    if (rule->watches == SK_RULE_DEVICES && sk_slice_equal(subject, SK_SUBJECT_UNHEARD)) return true;
    if (rule->watches == SK_RULE_DEVICES && is_of_kind(&walk, subject)) {
        // A gateway's alarm also stands for the devices behind it, which get none.
        walk.gateway = subject;
        return visit_device(&walk, subject) && (!sk_gateway_has_devices(keyspace, subject) || visit_devices(&walk));
    }
    if (cause == SK_ALARM_ABSENCE && subject.size <= SK_DEVICE_WORD_MAX &&
        sk_device_get(keyspace, subject, &(sk_device){0}))
        walk.gateway = subject;
    if (walk.gateway.size || sk_slice_equal(subject, SK_SUBJECT_SPACE) || sk_slice_equal(subject, SK_SUBJECT_UNITS))
        return visit_all(&walk);
    if (rule->watches != SK_RULE_QUERY || sk_slice_equal(subject, SK_SUBJECT_RULE) || sk_subject_is_remark(subject))
        return true;
    walk.is_result = cause == SK_ALARM_VALUE;
    walk.is_of_own_site = !sk_name_has_origin(subject) && sk_rule_keeps_sites_apart(rule);
    bool is_whole = read_labels(&walk, subject) && visit_inputs(&walk);
    sk_buffer_deinit(&walk.labels);
    return is_whole;
}
