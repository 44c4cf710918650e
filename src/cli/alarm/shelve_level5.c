#include "cli/alarm/shelve_level5.h"

#include "kit/errors.h"
#include "kit/spelling.h"
#include "site/series/format/selector.h"

// A query's alarms are named by selectors, and those of other rules by keys. A key may really have quotes, so the words
// are first tried as they are.
int sk_level5_ask_shelve(sk_server *server, const sk_arguments *arguments, const char *comment, bool is_query)
{
    enum { AS_TYPED, AS_KEY, SORTED, BY_LABELS };
    char *const *list = arguments->list;
    sk_slice typed = sk_slice_text(list[2]);
    sk_buffer name = {0};
    for (int spelling = AS_TYPED; spelling <= (is_query ? AS_TYPED : BY_LABELS); spelling++) {
        sk_buffer_clear(&name);
        if (is_query) sk_selector_quote(&name, typed);
        else if (spelling == AS_TYPED) sk_buffer_append_slice(&name, typed);
        else if (spelling == BY_LABELS ? !sk_spelling_find(&name, arguments, typed)
                                       : !sk_spelling_key(&name, typed, spelling == SORTED))
            break;
        sk_buffer_append_byte(&name, 0);
        const char *const words[] = {"ALARM", "SHELVE", list[1], (const char *)name.data, list[3], comment, NULL};
        if (!sk_server_ask(server, words) || !sk_server_failed_with(server, SK_ERROR_GENERAL)) break;
    }
    sk_buffer_deinit(&name);
    return server->code;
}
