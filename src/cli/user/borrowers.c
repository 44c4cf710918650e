#include "cli/user/borrowers.h"

enum { NAMED_MAX = 5 };

// The devices behind the id `after`, or the first ones. False: there are no more, or the server has failed.
static bool ask_for_page(sk_server *server, const char *after)
{
    const char *const words[] = {"DEVICE", "FIND", "FULL", "COUNT", "200", after ? "AFTER" : NULL, after, NULL};
    int attempts = 0;
    while (sk_server_ask(server, words) == SK_EXIT_TRY_LATER && sk_server_retry(server, &attempts)) {
    }
    if (!server->code) return server->reply->count;
    server->code = 0;
    return false;
}

const char *sk_user_borrowers(sk_server *server, const char *user, sk_arena *arena)
{
    sk_buffer ids = {0};
    size_t count = 0;
    for (const char *after = NULL; ask_for_page(server, after);) {
        sk_slice id = {0};
        for (size_t i = 0; i < server->reply->count; i++) {
            const sk_resp_value *device = &server->reply->items[i];
            id = sk_resp_field(device, "id")->text;
            if (sk_slice_equal(sk_resp_field(device, "user")->text, sk_slice_text(user)) && ++count <= NAMED_MAX)
                sk_buffer_printf(&ids, "%s%.*s", count > 1 ? ", " : "", (int)id.size, (const char *)id.data);
        }
        sk_word_list last = {.arena = arena};
        sk_words_add_slice(&last, id);
        after = last.list[0];
    }
    if (count > NAMED_MAX) sk_buffer_printf(&ids, " and %zu more", count - NAMED_MAX);
    sk_word_list said = {.arena = arena};
    if (count) sk_words_add_joined(&said, count > 1 ? "the devices " : "the device ", sk_buffer_slice(&ids));
    sk_buffer_deinit(&ids);
    return count ? said.list[0] : NULL;
}
