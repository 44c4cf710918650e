#include "cli/connect/ask.h"

#include <stdio.h>
#include "base/assert.h"
#include "cli/terminal.h"

enum { ANSWER_S = 5, WORDS_MAX = 8, TEXT_MAX = 256 };

static json_t *to_json(const sk_resp_value *value)
{
    char text[TEXT_MAX];
    if (value->type == SK_RESP_INTEGER) return json_integer(value->integer);
    if (value->type != SK_RESP_ARRAY) return json_string(sk_terminal_copy(text, sizeof text, value->text));
    bool pairs = value->count && value->count % 2 == 0 && value->items[0].type == SK_RESP_BULK;
    json_t *all = pairs ? json_object() : json_array();
    for (size_t i = 0; i < value->count; i += pairs ? 2 : 1) {
        if (pairs)
            json_object_set_new(all, sk_terminal_copy(text, sizeof text, value->items[i].text),
                                to_json(&value->items[i + 1]));
        else json_array_append_new(all, to_json(&value->items[i]));
    }
    return all;
}

int sk_ask(const sk_verb *verb, const sk_endpoint *endpoint, const char *const *words, json_t **out)
{
    sk_slice argv[WORDS_MAX];
    size_t argc = 0;
    for (; words[argc]; argc++) {
        SK_ASSERT(argc < WORDS_MAX);
        argv[argc] = sk_slice_text(words[argc]);
    }
    sk_remote remote;
    sk_remote_init(&remote);
    sk_ns deadline = sk_client_now() + ANSWER_S * SK_S;
    const sk_resp_value *reply = NULL;
    int error = sk_remote_open(&remote, endpoint, deadline);
    if (!error) error = sk_remote_call(&remote, argc, argv, deadline, &reply);
    int code = error ? SK_EXIT_UNAVAILABLE : reply->type == SK_RESP_FAILURE ? sk_cli_exit_code(reply->text) : 0;
    char text[TEXT_MAX];
    if (code && verb)
        fprintf(stderr, "skein %s: %s\n", verb->name,
                error ? remote.problem : sk_terminal_copy(text, sizeof text, reply->text));
    *out = code ? NULL : to_json(reply);
    sk_remote_deinit(&remote);
    return code;
}

long long sk_ask_number(const json_t *object, const char *name)
{
    return json_integer_value(json_object_get(object, name));
}

const char *sk_ask_text(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));
    return text ? text : "-";
}
