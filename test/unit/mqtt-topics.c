// Matching of topics against the standard's examples; the trie, seeking and users' rights against plain matching.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>
#include "acl/topics.h"
#include "base/prng.h"
#include "base/words.h"
#include "mqtt/topic.h"
#include "mqtt/trie.h"

#define T sk_slice_text

enum { TEXT_MAX = 16, LIST_MAX = 1000 };

typedef struct list {
    char texts[LIST_MAX][TEXT_MAX];
    size_t count;
} list;

static list topics, filters; // all of up to three levels from a few, in byte order

static int compare(const void *a, const void *b)
{
    return strcmp(a, b);
}

static int make_lists(void **state)
{
    static const char *const levels[] = {"", "a", "a!", "a0", "$a", "b", "+", "#"};
    for (unsigned number = 0; number < 8 + 64 + 512; number++) {
        char text[TEXT_MAX];
        const char *first = levels[number % 8], *second = levels[number / 8 % 8], *third = levels[number / 64 % 8];
        if (number < 8) snprintf(text, sizeof text, "%s", first);
        else if (number < 8 + 64) snprintf(text, sizeof text, "%s/%s", first, second);
        else snprintf(text, sizeof text, "%s/%s/%s", first, second, third);
        if (sk_mqtt_topic_valid(T(text))) memcpy(topics.texts[topics.count++], text, sizeof text);
        if (sk_mqtt_filter_valid(T(text))) memcpy(filters.texts[filters.count++], text, sizeof text);
    }
    qsort(topics.texts, topics.count, TEXT_MAX, compare);
    return topics.count == 6 + 36 + 216 - 1 && filters.count == 8 + 56 + 392 - 1 ? 0 : -1;
}

static void the_standards_examples(void **state)
{
    static const struct {
        const char *filter, *topic;
        bool matches;
    } rows[] = {{"sport/tennis/player1/#", "sport/tennis/player1", true},
                {"sport/tennis/player1/#", "sport/tennis/player1/score/wimbledon", true},
                {"sport/tennis/+", "sport/tennis/player1/ranking", false},
                {"sport/+", "sport", false},
                {"sport/+", "sport/", true},
                {"+/+", "/finance", true},
                {"/+", "/finance", true},
                {"+", "/finance", false},
                {"#", "$SYS/x", false},
                {"+/monitor/Clients", "$SYS/monitor/Clients", false},
                {"$SYS/#", "$SYS/x", true},
                {"ACCOUNTS", "Accounts", false},
                {"sport/#", "sports", false}};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        assert_int_equal(sk_mqtt_matches(T(rows[i].filter), T(rows[i].topic)), rows[i].matches);
}

static void count_visit(void *context, void *value)
{
    (*(unsigned *)value)++;
}

static void the_trie_finds_what_matches(void **state)
{
    static unsigned visits[LIST_MAX];
    bool held[LIST_MAX] = {0};
    sk_prng prng;
    sk_mqtt_trie trie;
    sk_prng_init(&prng, 1);
    sk_mqtt_trie_init(&trie, (sk_hash_key){1, 2});
    for (unsigned step = 0; step < 6000; step++) {
        size_t at = (size_t)sk_prng_below(&prng, filters.count);
        bool add = step / 1500 % 2 == 0 && sk_prng_below(&prng, 4) > 0;
        sk_slice filter = T(filters.texts[at]);
        assert_ptr_equal(sk_mqtt_trie_get(&trie, filter), held[at] ? &visits[at] : NULL);
        void *old = add ? sk_mqtt_trie_put(&trie, filter, &visits[at]) : sk_mqtt_trie_remove(&trie, filter);
        assert_ptr_equal(old, held[at] ? &visits[at] : NULL);
        held[at] = add;
        sk_slice topic = T(topics.texts[sk_prng_below(&prng, topics.count)]);
        size_t count = sk_mqtt_trie_match(&trie, topic, count_visit, NULL);
        for (size_t i = 0; i < filters.count; i++) {
            assert_int_equal(visits[i], held[i] && sk_mqtt_matches(T(filters.texts[i]), topic));
            count -= visits[i];
            visits[i] = 0;
        }
        assert_int_equal(count, 0);
    }
    for (size_t i = 0; i < filters.count; i++) sk_mqtt_trie_remove(&trie, T(filters.texts[i]));
    assert_true(trie.count == 0 && trie.memory == 0);
}

static void M37_the_deepest_topic_with_a_branch_at_every_level(void **state)
{
    char text[2 * SK_MQTT_LEVELS_MAX + 1];
    size_t size = 2 * SK_MQTT_LEVELS_MAX - 1;
    sk_mqtt_trie trie;
    sk_mqtt_trie_init(&trie, (sk_hash_key){1, 2});
    for (size_t i = 0; i < sizeof text; i++) text[i] = i % 2 ? '/' : '+';
    assert_false(sk_mqtt_filter_valid(sk_slice_make(text, sizeof text)));
    for (size_t i = 0; i <= size + 1; i += 2) {
        sk_mqtt_trie_put(&trie, sk_slice_make(text, size), text);
        text[i] = 'a';
    }
    assert_false(sk_mqtt_topic_valid(sk_slice_make(text, sizeof text)));
    assert_true(sk_mqtt_topic_valid(sk_slice_make(text, size)));
    assert_int_equal(sk_mqtt_trie_match(&trie, sk_slice_make(text, size), NULL, NULL), SK_MQTT_LEVELS_MAX + 1);
    sk_mqtt_trie_deinit(&trie, NULL, NULL);
}

static void seeking_skips_no_match(void **state)
{
    sk_buffer from = {0};
    for (size_t f = 0; f < filters.count; f++) {
        sk_slice filter = T(filters.texts[f]);
        bool more = true;
        size_t misses = 0;
        sk_buffer_clear(&from);
        for (size_t t = 0; t < topics.count; t++) {
            sk_slice topic = T(topics.texts[t]);
            bool visited = more && sk_slice_compare(topic, sk_buffer_slice(&from)) >= 0;
            if (sk_mqtt_matches(filter, topic)) {
                assert_true(visited && sk_text_begins(topic, sk_mqtt_filter_prefix(filter)));
            } else if (visited) {
                more = sk_mqtt_filter_seek(filter, topic, &from);
                assert_true(!more || sk_slice_compare(sk_buffer_slice(&from), topic) > 0);
                misses++;
            }
        }
        if (!sk_mqtt_filter_has_wildcard(filter)) assert_in_range(misses, 0, 8);
    }
    sk_buffer_deinit(&from);
}

// ---- Rights ----

static sk_user user;

static sk_topic_caller with_rules(const char *rules, const char *name, const char *client)
{
    assert_null(sk_topics_apply(&user, T("resettopics")));
    for (sk_slice rest = T(rules), word; sk_text_next_word(&rest, &word);) assert_null(sk_topics_apply(&user, word));
    return (sk_topic_caller){.user = &user, .name = T(name), .client_id = T(client)};
}

static bool reads(sk_topic_caller caller, const char *topic)
{
    return sk_topics_allow(&caller, SK_TOPIC_READ, T(topic));
}

static void the_last_rule_that_matches_decides(void **state)
{
    sk_topic_caller caller = with_rules("topic=a/# topic-deny=a/b/# topic-write=a/b/c topic-read=$SYS/#", "u", "c");
    assert_true(reads(caller, "a") && reads(caller, "$SYS/x"));
    assert_false(reads(caller, "b") || reads(caller, "a/b") || reads(caller, "a/b/c"));
    assert_true(sk_topics_allow(&caller, SK_TOPIC_WRITE, T("a/b/c")));
    assert_false(sk_topics_allow(&caller, SK_TOPIC_WRITE, T("$SYS/x")));
    assert_true(sk_topics_deny_filter(&caller, T("a/b/+")));
    assert_false(sk_topics_deny_filter(&caller, T("#")) || sk_topics_deny_filter(&caller, T("a/+/c")));
    assert_false(reads(with_rules("", "u", "c"), "a")); // M36
    user.unrestricted = true;
    assert_true(reads(with_rules("topic-deny=b", "u", "c"), "$a"));
    assert_false(reads(with_rules("notopics topic=b", "u", "c"), "$a"));
    user.unrestricted = false;
    with_rules("topic=a alltopics TOPIC=b topic=c topic=b", "", "");
    assert_true(sk_slice_equal(sk_buffer_slice(&user.topics), T("alltopics topic=c topic=b")));
    const char *const wrong[] = {"topic=", "topic=a#", "topic=%x", "topic=a%", "topic=a b"};
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) assert_non_null(sk_topics_apply(&user, T(wrong[i])));
}

static void M33_names_are_plain_text_within_one_level(void **state)
{
    const char *rules = "topic=%c/# topic=home/dev-%u/100%%%_up";
    assert_true(reads(with_rules(rules, "u", "c"), "c/x"));
    assert_true(reads(with_rules(rules, "u", "c"), "home/dev-u/100% up"));
    assert_false(reads(with_rules(rules, "u", "#"), "c/x") || reads(with_rules(rules, "u", "+"), "c/x"));
    assert_false(reads(with_rules(rules, "u", "c/x"), "c/x/y") || reads(with_rules(rules, "u", "%u"), "u/x"));
    assert_false(reads(with_rules(rules, "u", "$SYS"), "$SYS/x") || reads(with_rules(rules, "u", ""), "/x"));
    assert_false(reads(with_rules(rules, "", "c"), "home/dev-/100% up"));
}

static void a_refused_filter_would_have_delivered_nothing(void **state)
{
    sk_prng prng;
    unsigned refused = 0;
    sk_prng_init(&prng, 2);
    for (unsigned round = 0; round < 300; round++) {
        char rules[100];
        const char *denied = filters.texts[sk_prng_below(&prng, filters.count)];
        const char *allowed = filters.texts[sk_prng_below(&prng, filters.count)];
        snprintf(rules, sizeof rules, "alltopics topic-deny=%s topic-read=%s", denied, allowed);
        sk_topic_caller caller = with_rules(rules, "u", "c");
        for (size_t t = 0; t < topics.count; t++) {
            sk_slice topic = T(topics.texts[t]);
            assert_int_equal(reads(caller, topics.texts[t]),
                             sk_mqtt_matches(T(allowed), topic) || !sk_mqtt_matches(T(denied), topic));
        }
        for (size_t f = 0; f < filters.count; f++) {
            if (!sk_topics_deny_filter(&caller, T(filters.texts[f]))) continue;
            refused++;
            for (size_t t = 0; t < topics.count; t++)
                assert_false(sk_mqtt_matches(T(filters.texts[f]), T(topics.texts[t])) &&
                             reads(caller, topics.texts[t]));
        }
    }
    assert_true(refused > 300);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_standards_examples),
        cmocka_unit_test(the_trie_finds_what_matches),
        cmocka_unit_test(M37_the_deepest_topic_with_a_branch_at_every_level),
        cmocka_unit_test(seeking_skips_no_match),
        cmocka_unit_test(the_last_rule_that_matches_decides),
        cmocka_unit_test(M33_names_are_plain_text_within_one_level),
        cmocka_unit_test(a_refused_filter_would_have_delivered_nothing),
    };
    int failed = cmocka_run_group_tests(tests, make_lists, NULL);
    sk_buffer_deinit(&user.topics);
    return failed;
}
