#include "kit/switches.h"

#include "base/json_write.h"
#include "base/words.h"
#include "kit/request.h"

// Frees the text.
static void refuse(sk_server *server, sk_buffer *why)
{
    sk_server_fail(server, SK_EXIT_FAILED, sk_buffer_slice(why));
    sk_buffer_deinit(why);
}

const char *sk_switch_choose(sk_server *server, sk_arena *arena, sk_slice id, sk_slice name)
{
    const sk_slice request[] = {sk_slice_text("DEVICE"), sk_slice_text("ENTITIES"), id};
    if (sk_server_call(server, 3, request)) return NULL;
    sk_word_list keys = {.arena = arena}, chief = {.arena = arena}, heard = {.arena = arena};
    const char *usual = NULL;
    for (size_t i = 0; i < server->reply->count; i++) {
        const sk_resp_value *entity = &server->reply->items[i];
        sk_slice key = sk_resp_field(entity, "key")->text;
        if (!sk_resp_field(entity, "command")->text.size) continue;
        sk_words_add_slice(&keys, key);
        if (sk_slice_equal(key, name)) return sk_words_last(&keys);
        if (sk_slice_equal(key, sk_slice_text("switch"))) usual = sk_words_last(&keys);
        if (sk_resp_field(entity, "housekeeping")->integer) continue;
        sk_words_add_slice(&chief, key);
        if (sk_resp_field(entity, "heard")->integer) sk_words_add_slice(&heard, key);
    }
    // A profile declares a relay also for the dimmers and shutters of its family.
    if (!name.size && usual)
        return heard.count == 1 && sk_text_is_among(sk_slice_text(heard.list[0]), "light cover") ? heard.list[0]
                                                                                                 : usual;
    if (!name.size && chief.count == 1) return chief.list[0];
    sk_buffer why = {0};
    sk_buffer_append_slice(&why, id);
    if (keys.count) sk_buffer_printf(&why, ": name one of its switches: %s", sk_words_quote(&keys));
    else
        sk_buffer_append_text(&why, " has no switch that its profile or its announcements name: see skein device show");
    refuse(server, &why);
    return NULL;
}

const char *sk_switch_patch(sk_server *server, sk_arena *arena, sk_slice id, const char *key, sk_slice word)
{
    sk_word_list check = {.arena = arena};
    sk_buffer text = {0};
    sk_buffer_printf(&text, "{\"%s\":", key);
    sk_json_append_string(&text, word, SK_JSON_SHORTEST);
    sk_buffer_append_byte(&text, '}');
    sk_words_add_each(&check, "DEVICE CHECK");
    sk_words_add_slice(&check, id);
    sk_words_add_slice(&check, sk_buffer_slice(&text));
    sk_buffer_deinit(&text);
    if (sk_words_call(server, &check)) return NULL;
    if (!server->reply->count) return sk_words_last(&check);
    sk_buffer why = {0};
    sk_buffer_append_slice(&why, id);
    sk_buffer_append_byte(&why, '/');
    sk_buffer_append_slice(&why, server->reply->items[0].text);
    refuse(server, &why);
    return NULL;
}
