#include "mqtt/rights.h"

#include "base/words.h"
#include "mqtt/topic.h"

enum { DENY = 0, BOTH = SK_TOPIC_READ | SK_TOPIC_WRITE };

// A word that does not end in `=` has no filter, and matches everything.
static const struct rule_kind {
    const char *word;
    unsigned access;
} kinds[] = {{"topic=", BOTH},
             {"topic-read=", SK_TOPIC_READ},
             {"topic-write=", SK_TOPIC_WRITE},
             {"topic-deny=", DENY},
             {"alltopics", BOTH},
             {"notopics", DENY}};

typedef struct rule {
    const struct rule_kind *kind; // NULL: the word is no rule
    bool everything;
    sk_slice filter;
} rule;

static rule rule_of(sk_slice word)
{
    const uint8_t *sign = word.size > 0 ? memchr(word.data, '=', word.size) : NULL;
    size_t size = sign ? (size_t)(sign - word.data) + 1 : word.size;
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        if (sk_slice_equal_nocase(sk_slice_make(word.data, size), kinds[i].word))
            return (rule){.kind = &kinds[i], .everything = !sign, .filter = sk_text_after(word, size)};
    }
    return (rule){0};
}

// Takes the last rule off a list.
static bool take_last(sk_slice *list, rule *last)
{
    if (list->size == 0) return false;
    const uint8_t *blank = memrchr(list->data, ' ', list->size);
    size_t before = blank ? (size_t)(blank - list->data) : 0;
    *last = rule_of(sk_text_after(*list, blank ? before + 1 : 0));
    list->size = before;
    return last->kind != NULL;
}

// ---- Matching ----

static sk_slice stands_for(const sk_mqtt_rights *rights, uint8_t letter)
{
    return letter == 'u' ? rights->name : letter == 'c' ? rights->client_id : sk_slice_text(letter == '_' ? " " : "%");
}

static bool spells(const sk_mqtt_rights *rights, sk_slice pattern, sk_slice level)
{
    for (size_t i = 0; i < pattern.size; i++) {
        bool escape = pattern.data[i] == '%' && i + 1 < pattern.size;
        sk_slice part = escape ? stands_for(rights, pattern.data[++i]) : sk_slice_make(pattern.data + i, 1);
        if (part.size == 0 || !sk_text_begins(level, part)) return false;
        level = sk_text_after(level, part.size);
    }
    return level.size == 0;
}

// Whether the rule matches all, or else some, of the topics that `filter` matches. A topic is a filter too.
static bool applies(const sk_mqtt_rights *rights, rule one, sk_slice filter, bool to_all)
{
    if (one.everything) return true;
    if (sk_text_begins(filter, sk_slice_text("$")) != sk_text_begins(one.filter, sk_slice_text("$"))) return false;
    for (;;) {
        sk_slice pattern, level;
        bool rule_goes_on = sk_mqtt_level_take(&one.filter, &pattern);
        bool filter_goes_on = sk_mqtt_level_take(&filter, &level);
        if (sk_mqtt_level_is(pattern, '#')) return true;
        if (sk_mqtt_level_is(level, '#')) return !to_all;
        bool alike = sk_mqtt_level_is(level, '+') ? !to_all : spells(rights, pattern, level);
        if (!alike && !sk_mqtt_level_is(pattern, '+')) return false;
        if (!filter_goes_on) return !rule_goes_on || sk_mqtt_level_is(one.filter, '#');
        if (!rule_goes_on) return !to_all && sk_mqtt_level_is(filter, '#');
    }
}

bool sk_mqtt_rights_allow(const sk_mqtt_rights *rights, enum sk_topic_access access, sk_slice filter)
{
    rule last;
    for (sk_slice list = rights->rules; take_last(&list, &last);) {
        if (last.kind->access == DENY && applies(rights, last, filter, false)) return false;
        if ((last.kind->access & access) && applies(rights, last, filter, true)) return true;
    }
    return rights->otherwise;
}

bool sk_mqtt_rights_allow_some(const sk_mqtt_rights *rights, enum sk_topic_access access, sk_slice filter)
{
    rule last;
    for (sk_slice list = rights->rules; take_last(&list, &last);) {
        if (last.kind->access == DENY && applies(rights, last, filter, true)) return false;
        if ((last.kind->access & access) && applies(rights, last, filter, false)) return true;
    }
    return rights->otherwise;
}

bool sk_mqtt_rights_deny_filter(const sk_mqtt_rights *rights, sk_slice filter)
{
    rule last;
    for (sk_slice list = rights->rules; take_last(&list, &last) && !last.everything;) {
        if (last.kind->access == DENY && applies(rights, last, filter, true)) return true;
        if ((last.kind->access & SK_TOPIC_READ) && applies(rights, last, filter, false)) return false;
    }
    return false;
}

// ---- Changing ----

bool sk_mqtt_rights_is_rule(sk_slice word)
{
    return rule_of(word).kind != NULL;
}

static const char *check_filter(sk_slice filter)
{
    if (!sk_mqtt_filter_valid(filter)) return "Not a topic filter: + and # must be whole levels, and # the last";
    for (size_t i = 0; i < filter.size; i++) {
        bool escape = filter.data[i] == '%';
        if (escape) i++;
        if (escape ? i == filter.size || !strchr("uc_%", filter.data[i]) : filter.data[i] == ' ')
            return "In a topic filter write %u for the user, %c for the client, %_ for a blank and %% for %";
    }
    return NULL;
}

const char *sk_mqtt_rights_add(sk_buffer *rules, sk_slice word)
{
    rule added = rule_of(word);
    bool has_filter = added.kind && !added.everything;
    const char *wrong = has_filter ? check_filter(added.filter) : NULL;
    if (wrong) return wrong;
    // Earlier rules that can no longer decide anything go.
    sk_buffer list = {0};
    for (sk_slice rest = sk_buffer_slice(rules), earlier; has_filter && sk_text_next_word(&rest, &earlier);) {
        rule other = rule_of(earlier);
        if (other.kind == added.kind && sk_slice_equal(other.filter, added.filter)) continue;
        sk_buffer_append_slice(&list, earlier);
        sk_buffer_append_byte(&list, ' ');
    }
    if (added.kind) sk_buffer_append_text(&list, added.kind->word);
    sk_buffer_append_slice(&list, added.filter);
    sk_buffer_deinit(rules);
    *rules = list;
    return NULL;
}
