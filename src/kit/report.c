#include "kit/report.h"

#include "kit/ask.h"

json_t *sk_health_in(const json_t *report)
{
    json_t *best = NULL, *node;
    size_t index;
    json_array_foreach(json_object_get(report, "nodes"), index, node)
    {
        json_t *health = json_object_get(json_object_get(node, "report"), "health");
        if (json_is_true(json_object_get(health, "leads"))) return health;
        if (health && (!best || sk_ask_number(node, "id") == sk_ask_number(report, "self"))) best = health;
    }
    return best;
}
