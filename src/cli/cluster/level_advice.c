#include "cli/cluster/level_advice.h"

#include <limits.h>
#include <stdio.h>

#include "kit/ask.h"

void sk_cli_level_advise(const sk_endpoint *entry)
{
    json_t *levels; // NULL from an older node, and for a user who may not ask
    sk_ask_node(NULL, entry, (const char *const[]){"NODE", "LEVEL", NULL}, &levels);
    const json_t *programs = json_object_get(levels, "programs");
    long long level = sk_ask_number(levels, "level"), offered = json_array_size(programs) ? LLONG_MAX : 0;
    for (size_t i = 0; i < json_array_size(programs); i++) {
        long long own = sk_ask_number(json_array_get(programs, i), "level");
        if (own < offered) offered = own;
    }
    if (offered > level)
        printf("the cluster is at level %lld, and all nodes offer %lld: the corrections of the newer release wait for "
               "`sudo skein-setup --upgrade` (without the package, `skein call NODE LEVEL RAISE`), after which no node "
               "can go back\n",
               level, offered);
    json_decref(levels);
}
