#include "cli/alarm/listing.h"

#include <stdio.h>
#include <time.h>

#include "base/words.h"

static int read_space(sk_server *server, const sk_rule_listing *listing, const char *prefix, json_t *items)
{
    if (sk_server_ask(server, (const char *const[]){listing->command, "LIST", *prefix ? prefix : NULL, NULL}))
        return sk_server_complain(server);
    for (size_t i = 0; i < server->reply->count; i++) {
        json_t *item = listing->convert(sk_resp_item(server->reply, i));
        json_object_set_new(item, listing->field, json_sprintf("%s%s", prefix, sk_ask_text(item, listing->field)));
        json_array_append_new(items, item);
    }
    if (server->reply->count == SK_SPACE_LISTED_MAX && !strcmp(listing->command, "ALARM"))
        fprintf(stderr, "skein alarm: only the %d most urgent of a space are listed; try --rule\n",
                SK_SPACE_LISTED_MAX);
    return 0;
}

// The reply also has rules whose names only begin so.
static int read_rule(sk_server *server, const sk_rule_listing *listing, const char *rule, json_t *items)
{
    if (sk_server_ask(server, (const char *const[]){listing->command, "LIST", rule, NULL}))
        return sk_server_complain(server);
    for (size_t i = 0; i < server->reply->count; i++) {
        json_t *item = listing->convert(sk_resp_item(server->reply, i));
        const char *name = sk_ask_text(item, listing->field);
        size_t size = strlen(name), whole = strlen(rule);
        if (size <= whole && !strcmp(rule + whole - size, name)) {
            json_object_set_new(item, listing->field, json_string(rule));
            json_array_append(items, item);
        }
        json_decref(item);
    }
    return 0;
}

int sk_listing_prefixes(sk_server *server, json_t **out)
{
    *out = NULL;
    if (sk_server_ask(server, (const char *const[]){"SPACE", "LIST", NULL})) return server->code;
    json_t *spaces = sk_ask_json(server->reply), *space;
    size_t index;
    *out = json_array();
    json_array_foreach(spaces, index, space)
    {
        const char *prefix = json_string_value(json_object_get(space, "prefix"));
        if (!prefix) prefix = "";
        if (!sk_text_is_among(sk_slice_text(sk_ask_text(space, "protocol")), "raft primary")) continue;
        if (*prefix || !strcmp(sk_ask_text(space, "name"), "default")) json_array_append_new(*out, json_string(prefix));
    }
    json_decref(spaces);
    return 0;
}

int sk_listing_read(sk_server *server, const sk_rule_listing *listing, const char *rule, json_t *items)
{
    json_t *prefixes = NULL, *prefix;
    size_t index;
    int code = rule                                     ? read_rule(server, listing, rule, items)
               : sk_listing_prefixes(server, &prefixes) ? sk_server_complain(server)
                                                        : 0;
    json_array_foreach(prefixes, index, prefix)
    {
        int failed = read_space(server, listing, json_string_value(prefix), items);
        if (failed) code = failed;
    }
    json_decref(prefixes);
    server->code = 0; // it has complained
    return code;
}

json_t *sk_listing_local_time(long long wall_ms)
{
    char text[64] = "";
    time_t seconds = (time_t)(wall_ms / 1000);
    struct tm local;
    if (seconds && localtime_r(&seconds, &local)) (void)strftime(text, sizeof text, "%F %T", &local);
    return json_string(text);
}

json_t *sk_rule_json(const sk_resp_value *info)
{
    json_t *rule = json_object();
    for (size_t i = 0; i + 1 < info->count; i += 2) {
        const sk_resp_value *value = &info->items[i + 1];
        json_t *name = sk_ask_json(&info->items[i]);
        json_t *member = value->type == SK_RESP_ARRAY  ? json_array()
                         : value->type == SK_RESP_NULL ? json_null()
                                                       : sk_ask_json(value);
        for (size_t k = 0; value->type == SK_RESP_ARRAY && k < value->count; k++)
            json_array_append_new(member, sk_ask_json(&value->items[k]));
        json_object_set_new(rule, json_string_value(name), member);
        json_decref(name);
    }
    return rule;
}
