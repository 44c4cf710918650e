#include "site/rules/node/broken_links.h"

#include <string.h>
#include "base/assert.h"

enum { LINKS_MAX = 256 };

typedef struct broken_link {
    uint8_t name[SK_DEVICE_WORD_MAX];
    size_t size, count; // the size of its name, and how many of the rule's subjects are behind it
    enum sk_presence_state state;
    uint64_t since_ms; // the newest reading of those that are overdue; 0: none is
} broken_link;

bool sk_broken_links_count(sk_buffer *links, const sk_reading_route *route, uint64_t overdue_since_ms)
{
    broken_link *link = (broken_link *)(void *)links->data;
    size_t count = links->size / sizeof *link, at = 0;
    while (at < count && !sk_slice_equal(sk_slice_make(link[at].name, link[at].size), route->broken)) at++;
    if (at == LINKS_MAX) return false;
    if (at == count) {
        broken_link added = {.size = route->broken.size, .state = route->of_broken.state};
        SK_ASSERT(added.size <= sizeof added.name);
        memcpy(added.name, route->broken.data, added.size);
        sk_buffer_append(links, &added, sizeof added);
    }
    link = (broken_link *)(void *)links->data + at;
    link->count++;
    link->since_ms = sk_rule_later(link->since_ms, overdue_since_ms);
    return true;
}

static void report(const broken_link *link, const sk_keyspace *keyspace, const sk_rule *rule, sk_findings *findings,
                   sk_buffer *text)
{
    sk_slice name = sk_slice_make(link->name, link->size);
    if (!link->since_ms) {
        if (rule->watches != SK_RULE_DEVICES) (void)sk_findings_keep(findings, keyspace, SK_FOUND_UNKNOWN, name);
        return;
    }
    sk_buffer_clear(text);
    if (rule->watches == SK_RULE_DEVICES) {
        sk_buffer_printf(text, " is %s, with %zu device%s behind it", sk_presence_name(link->state), link->count,
                         link->count == 1 ? "" : "s");
    } else {
        sk_buffer_printf(text, "%.*s cannot see %zu series, since ", (int)rule->name.size,
                         (const char *)rule->name.data, link->count);
        if (sk_slice_equal(name, SK_SUBJECT_SPACE)) sk_buffer_append_text(text, "its space is full");
        else
            sk_buffer_printf(text, "%.*s is %s", (int)name.size, (const char *)name.data,
                             sk_presence_name(link->state));
    }
    sk_finding finding = {true, name, sk_buffer_slice(text), (double)link->since_ms, .kind = SK_FOUND_UNKNOWN};
    (void)sk_findings_add(findings, keyspace, &finding);
}

void sk_broken_links_report(const sk_buffer *links, const sk_keyspace *keyspace, const sk_rule *rule,
                            sk_findings *findings)
{
    const broken_link *list = (const broken_link *)(const void *)links->data;
    sk_buffer text = {0};
    for (size_t i = 0; i < links->size / sizeof *list; i++) report(&list[i], keyspace, rule, findings, &text);
    sk_buffer_deinit(&text);
}
