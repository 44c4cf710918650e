#include "cli/promise/health.h"

#include <stdio.h>

#include "base/words.h"
#include "kit/ask.h"
#include "kit/output.h"

enum { BROKEN_SHOWN = 12, COLUMNS = 80 };

bool sk_health_is_well(const json_t *health)
{
    return json_is_true(json_object_get(health, "well"));
}

// During an upgrade the leader may be of a release that does not hear who is catching up.
json_t *sk_health_of_site(json_t *report)
{
    json_t *health = sk_health_in(report), *node;
    size_t index;
    if (!sk_health_is_well(health)) return health;
    json_array_foreach(json_object_get(report, "nodes"), index, node)
    {
        if (!json_is_true(json_object_get(json_object_get(node, "report"), "catching_up"))) continue;
        json_object_set_new(health, "well", json_false());
        json_array_append_new(json_object_get(health, "news"),
                              json_sprintf("Node %lld is catching up", sk_ask_number(node, "id")));
    }
    return health;
}

// In lines that fit a terminal. `indent` begins all but the first.
static void print_paragraph(const char *start, const char *indent, sk_slice text)
{
    size_t column = strlen(start), least = column;
    fputs(start, stdout);
    for (sk_slice word; sk_text_next_word(&text, &word); column += word.size) {
        if (column > least && column + 1 + word.size > COLUMNS) {
            printf("\n%s", indent);
            column = least = strlen(indent);
        }
        if (column > least) putchar(' ');
        column += column > least;
        sk_output_text(word);
    }
    putchar('\n');
}

static void print_broken(const json_t *promises)
{
    size_t index, count = 0;
    json_t *one;
    json_array_foreach(promises, index, one)
    {
        if (!strcmp(sk_ask_text(one, "state"), "broken") && count++ < BROKEN_SHOWN)
            print_paragraph("! ", "  ", sk_slice_text(sk_ask_text(one, "text")));
    }
    if (count > BROKEN_SHOWN) printf("! and %zu more: see skein promise\n", count - BROKEN_SHOWN);
}

void sk_health_print(const json_t *health)
{
    const json_t *news = json_object_get(health, "news");
    long long shelved = sk_ask_number(health, "shelved");
    sk_buffer verdict = {0};
    if (!health) sk_buffer_append_text(&verdict, "No node in reach can say whether all is well. ");
    if (sk_health_is_well(health)) sk_buffer_append_text(&verdict, "All is well. ");
    for (size_t i = 0; json_is_string(json_array_get(news, i)); i++)
        sk_buffer_printf(&verdict, "%s. ", json_string_value(json_array_get(news, i)));
    if (shelved) sk_buffer_printf(&verdict, "%lld alarm%s shelved.", shelved, shelved > 1 ? "s are" : " is");
    print_paragraph("", "", sk_buffer_slice(&verdict));
    print_broken(json_object_get(health, "promises"));
    const json_t *advice = json_object_get(health, "advice");
    for (size_t i = 0; i < json_array_size(advice); i++)
        print_paragraph("Advice: ", "  ", sk_slice_text(sk_ask_text(json_array_get(advice, i), "text")));
    putchar('\n');
    sk_buffer_deinit(&verdict);
}
