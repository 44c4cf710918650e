#include "kit/switches.h"

#include "base/json_write.h"
#include "base/words.h"
#include "kit/device_names.h"
#include "site/registry/format/template.h"
#include "site/registry/format/wish.h"

// The text goes on from the device's name. Frees it.
static void refuse(sk_server *server, sk_arena *arena, sk_slice id, sk_buffer *why)
{
    sk_word_list kept = {.arena = arena};
    sk_words_add_slice(&kept, id);
    sk_words_add_joined(&kept, sk_device_called(server, arena, sk_words_last(&kept)), sk_buffer_slice(why));
    sk_server_fail(server, SK_EXIT_FAILED, sk_slice_text(sk_words_last(&kept)));
    sk_buffer_deinit(why);
}

static bool takes(const sk_resp_value *entity, const char *word)
{
    const sk_resp_value *sends = sk_resp_field(entity, "sends");
    for (size_t i = 0; i < sends->count; i++) {
        if (sk_slice_equal_nocase(sk_resp_item(&sends->items[i], 0)->text, word)) return true;
    }
    return false;
}

// A number is for a blind's position, and `off` for a thermostat's mode. Empty: there is not just one appliance.
static sk_slice key_of_appliance(const sk_resp_value *entities, const char *word)
{
    sk_slice main_key = {0}, taker = {0};
    if (sk_template_number(sk_slice_text(word), &(double){0})) word = "*";
    for (size_t i = 0; i < entities->count; i++) {
        const sk_resp_value *entity = &entities->items[i];
        sk_slice role = sk_resp_field(entity, "role")->text, key = sk_resp_field(entity, "key")->text;
        bool is_main = sk_text_is_among(role, "main");
        if (is_main && main_key.size) return (sk_slice){0};
        if (is_main) main_key = key;
        if (takes(entity, word) && (is_main || (!taker.size && sk_text_is_among(role, "part")))) taker = key;
    }
    return main_key.size && taker.size ? taker : main_key;
}

// Only such a device finds fault with a member that it does not know.
bool sk_switches_are_set_points(sk_server *server, sk_slice id)
{
    const sk_slice request[] = {sk_slice_text("DEVICE"), sk_slice_text("CHECK"), id, sk_slice_text("{\"?\":0}")};
    if (!sk_server_call(server, 4, request)) return server->reply->count > 0;
    if (server->reply && server->code != SK_EXIT_TRY_LATER) server->code = 0;
    return false;
}

const char *sk_switch_choose(sk_server *server, sk_arena *arena, sk_slice id, sk_slice name, sk_slice word)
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
    sk_words_add_slice(&chief, word);
    sk_slice own = key_of_appliance(server->reply, sk_words_last(&chief));
    sk_words_add_slice(&chief, own);
    if (!name.size && own.size) return sk_words_last(&chief);
    bool has_set_points = !keys.count && sk_switches_are_set_points(server, id);
    if (server->code) return NULL;
    sk_words_add_slice(&chief, name);
    if (has_set_points && name.size) return sk_words_last(&chief);
    sk_buffer why = {0};
    if (keys.count) sk_buffer_printf(&why, ": name one of its switches: %s", sk_words_quote(&keys));
    else if (has_set_points) sk_buffer_append_text(&why, ": name one of the set-points of its map");
    else
        sk_buffer_append_text(&why, " has no switch that its profile or its announcements name: see skein device show");
    refuse(server, arena, id, &why);
    return NULL;
}

const char *sk_switch_patch(sk_server *server, sk_arena *arena, sk_slice id, const char *key, sk_slice word)
{
    sk_word_list check = {.arena = arena};
    sk_buffer text = {0};
    bool is_set_point = sk_switches_are_set_points(server, id);
    if (server->code) return NULL;
    sk_word_list kept = {.arena = arena};
    sk_words_add_slice(&kept, word);
    sk_buffer_append_byte(&text, '{');
    sk_json_append_string(&text, sk_slice_text(key), SK_JSON_SHORTEST);
    sk_buffer_append_byte(&text, ':');
    if (is_set_point) sk_word_append_json(&text, sk_words_last(&kept));
    else sk_json_append_string(&text, word, SK_JSON_SHORTEST);
    sk_buffer_append_byte(&text, '}');
    sk_words_add_each(&check, "DEVICE CHECK");
    sk_words_add_slice(&check, id);
    sk_words_add_slice(&check, sk_buffer_slice(&text));
    sk_buffer_deinit(&text);
    if (sk_words_call(server, &check)) return NULL;
    if (!server->reply->count) return sk_words_last(&check);
    sk_buffer why = {0};
    sk_buffer_append_byte(&why, '/');
    sk_buffer_append_slice(&why, server->reply->items[0].text);
    refuse(server, arena, id, &why);
    return NULL;
}
