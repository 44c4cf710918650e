#include "cli/cluster/wear.h"

#include <stdio.h>

#include "cli/cluster/ask_member.h"
#include "kit/ask.h"
#include "kit/terminal.h"

enum { SHOWN_PERCENT_MIN = 5, LIFE_DAYS_MAX = 36500 };

// For a node without the setting flash-endurance. It is a round number to scale from, and is printed as an assumption.
static const long long assumed_endurance = 10 * 1000LL * 1000 * 1000 * 1000;

static long long endurance_of(const json_t *report)
{
    long long stated = sk_ask_number(report, "flash_endurance_bytes");
    return stated > 0 ? stated : assumed_endurance;
}

static long long life_days_of(const json_t *report)
{
    long long daily = sk_ask_number(report, "daily_bytes");
    return endurance_of(report) / (daily > 0 ? daily : 1);
}

// NULL: it does not answer, or the user may not know.
static json_t *ask_causes(const sk_cluster_view *cluster, const sk_endpoint *entry, long long id)
{
    for (const sk_node_view *node = cluster->nodes; node < cluster->nodes + cluster->count; node++) {
        if (node->id == id) return sk_cli_ask_member(node, entry, (const char *const[]){"NODE", "WEAR", NULL});
    }
    return NULL;
}

json_t *sk_cli_wear_ask(const sk_cluster_view *cluster, const sk_endpoint *entry, const json_t *report)
{
    const json_t *nodes = json_object_get(report, "nodes"), *worst = NULL;
    json_int_t id = 0;
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *one = json_object_get(json_array_get(nodes, i), "report");
        if (!json_object_get(one, "sync_causes") || (worst && life_days_of(one) >= life_days_of(worst))) continue;
        worst = one;
        id = sk_ask_number(json_array_get(nodes, i), "id");
    }
    if (!worst) return NULL;
    json_t *causes = ask_causes(cluster, entry, id);
    json_int_t days = life_days_of(worst);
    return json_pack("{s:I,s:I,s:I,s:I,s:b,s:I,s:o}", "node", id, "daily_bytes", sk_ask_number(worst, "daily_bytes"),
                     "daily_syncs", sk_ask_number(worst, "daily_syncs"), "endurance_bytes", endurance_of(worst),
                     "endurance_assumed", !sk_ask_number(worst, "flash_endurance_bytes"), "life_days",
                     days < LIFE_DAYS_MAX ? days : LIFE_DAYS_MAX, "causes",
                     causes ? causes : json_incref(json_object_get(worst, "sync_causes")));
}

static void print_life(const json_t *wear)
{
    char rated[16];
    long long days = sk_ask_number(wear, "life_days");
    printf("      a new card rated for %s would last ",
           sk_view_bytes(rated, sizeof rated, (uint64_t)sk_ask_number(wear, "endurance_bytes")));
    if (days >= LIFE_DAYS_MAX) printf("over 100 years");
    else if (days >= 365) printf("%.1f years", (double)days / 365.25);
    else printf("%lld day%s", days, days == 1 ? "" : "s");
    puts(json_is_true(json_object_get(wear, "endurance_assumed")) ? " (see flash-endurance)" : "");
}

static void print_cause(const json_t *cause)
{
    char text[400];
    const char *example = json_string_value(json_object_get(cause, "example"));
    printf("      %lld %% of syncs: %s", sk_ask_number(cause, "percent"),
           sk_terminal_copy(text, sizeof text, sk_slice_text(sk_ask_text(cause, "cause"))));
    if (example && *example) {
        printf(" (e.g. %s ", sk_terminal_copy(text, sizeof text, sk_slice_text(sk_ask_text(cause, "kind"))));
        printf("%s)", sk_terminal_copy(text, sizeof text, sk_slice_text(example)));
    }
    putchar('\n');
}

void sk_cli_wear_print(const json_t *wear)
{
    if (!sk_ask_number(wear, "daily_syncs")) return;
    char daily[16];
    printf("flash: node %lld writes %s a day, in %lld syncs\n", sk_ask_number(wear, "node"),
           sk_view_bytes(daily, sizeof daily, (uint64_t)sk_ask_number(wear, "daily_bytes")),
           sk_ask_number(wear, "daily_syncs"));
    print_life(wear);
    const json_t *causes = json_object_get(wear, "causes");
    for (size_t i = 0; sk_ask_number(json_array_get(causes, i), "percent") >= SHOWN_PERCENT_MIN; i++)
        print_cause(json_array_get(causes, i));
}
