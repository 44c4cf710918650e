#include "cli/device/profiles.h"

#include <inttypes.h>
#include <stdio.h>
#include "base/assert.h"
#include "base/hash.h"
#include "base/json_read.h"
#include "cli/profile/builtin.h"
#include "cli/user/user.h"
#include "client/text_file.h"
#include "kit/output.h"
#include "kit/terminal.h"
#include "site/registry/state/record.h"

// ---- Reading ----

// A file's user is named after its rights. So editing a file, or having two of one name, changes no other device's.
static void name_profile(sk_device_profile *profile, const char *wanted, const sk_builtin_profile *builtin)
{
    sk_word_list names = {.arena = &profile->arena};
    sk_slice rights = sk_slice_text(sk_words_quote(&profile->rights));
    char of_file[32];
    (void)snprintf(of_file, sizeof of_file, "file-%010" PRIx64, sk_hash64(0, rights.data, rights.size) >> 24);
    sk_words_add_joined(&names, SK_PROFILE_PREFIX, sk_slice_text(builtin ? builtin->name : of_file));
    profile->name = wanted;
    profile->user = sk_words_last(&names);
}

static int load(const char *wanted, const char *id, sk_device_profile *out)
{
    sk_buffer text = {0};
    char shown[sizeof out->problem];
    const sk_builtin_profile *builtin = sk_builtin_profile_text(wanted, &text);
    const char *problem = builtin ? NULL : sk_text_file_read(wanted, SK_PROFILE_SIZE_MAX, &text);
    bool good = !problem && sk_device_profile_read(out, sk_buffer_slice(&text), id);
    if (good) name_profile(out, wanted, builtin);
    else if (problem)
        fprintf(stderr, "skein device: %s: %s; `skein device profile` lists the built-in ones\n", wanted, problem);
    else
        fprintf(stderr, "skein device: %s: %s\n", wanted,
                sk_terminal_copy(shown, sizeof shown, sk_slice_text(out->problem)));
    sk_buffer_deinit(&text);
    return good ? 0 : SK_EXIT_FAILED;
}

// ---- Its user ----

static bool has_word(const sk_word_list *words, const char *word)
{
    for (size_t i = 0; i < words->count; i++) {
        if (!strcmp(words->list[i], word)) return true;
    }
    return false;
}

// It has no password, so nobody logs in as it. What the owner has added to it stays.
static int make_user(sk_server *server, sk_device_profile *profile)
{
    sk_listed_user user = {0};
    sk_word_list request = {.arena = &profile->arena};
    if (sk_server_ask(server, (const char *const[]){"ACL", "LIST", NULL})) return sk_server_complain(server);
    for (size_t i = 0; i < server->reply->count; i++) {
        sk_listed_user one = sk_listed_user_read(&profile->arena, server->reply->items[i].text);
        if (!strcmp(one.name, profile->user)) user = one;
    }
    sk_words_add_each(&request, "ACL SETUSER");
    sk_words_add(&request, profile->user);
    size_t bare = request.count;
    if (!user.name) sk_words_add(&request, "on");
    for (size_t i = 0; i < profile->rights.count; i++) {
        if (!has_word(&user.rules, profile->rights.list[i])) sk_words_add(&request, profile->rights.list[i]);
    }
    if (request.count > bare) sk_words_call(server, &request);
    return sk_server_complain(server);
}

int sk_device_prepare_profile(sk_device_session *session, const char *wanted, const char *id, sk_device_profile *out)
{
    *out = (sk_device_profile){0};
    if (!sk_device_is_word(sk_slice_text(id)))
        return sk_cli_usage(session->arguments->verb, "a device's id has up to 128 letters, digits and _-.:@");
    int code = load(wanted, id, out);
    if (!code) code = make_user(&session->server, out);
    if (code) sk_device_profile_deinit(out);
    return code;
}

// ---- Its entities ----

static bool declares(const sk_device_profile *profile, sk_slice key)
{
    for (size_t i = 0; i < profile->entity_count; i++) {
        if (sk_slice_equal(key, sk_slice_text(profile->entities[i].list[0]))) return true;
    }
    return false;
}

static bool lists(const sk_resp_value *entities, sk_slice key)
{
    for (size_t i = 0; i < entities->count; i++) {
        if (sk_slice_equal(sk_resp_field(&entities->items[i], "key")->text, key)) return true;
    }
    return false;
}

// A limit that was written in °F is never reached once the readings are converted.
static void warn_of_conversion(const char *id, const sk_resp_value *present, const sk_device_profile *profile)
{
    sk_slice unit = sk_slice_text("device_fahrenheit");
    if (lists(present, sk_slice_text("temperature")) && !lists(present, unit) && declares(profile, unit))
        fprintf(stderr,
                "skein device: warning: if %s is set to °F, its temperature is converted to °C from level 6 on. Its "
                "rules then need their limits in °C\n",
                id);
}

static void queue_removals(sk_device_session *session, const char *id, const sk_device_profile *profile,
                           json_t *requests)
{
    const sk_resp_value *present = session->server.reply;
    for (size_t i = 0; i < present->count; i++) {
        sk_slice key = sk_resp_field(&present->items[i], "key")->text;
        sk_slice source = sk_resp_field(&present->items[i], "source")->text;
        if (sk_text_begins(source, sk_slice_text(SK_PROFILE_PREFIX)) && !declares(profile, key))
            json_array_append_new(requests, json_pack("[ssos]", "ENTITY", id, sk_device_text(key), "DEL"));
    }
}

static int send_requests(sk_device_session *session, const json_t *requests)
{
    sk_server *server = &session->server;
    for (size_t at = 0; at < json_array_size(requests);) {
        if (sk_device_transact(session, requests, &at, &(bool){false})) return server->code;
        for (size_t i = 0; i < server->reply->count; i++) {
            if (server->reply->items[i].type != SK_RESP_FAILURE) continue;
            sk_server_fail(server, SK_EXIT_FAILED, server->reply->items[i].text);
            return sk_server_complain(server);
        }
    }
    return 0;
}

int sk_device_declare_profile(sk_device_session *session, const char *id, const sk_device_profile *profile)
{
    json_t *requests = json_array();
    sk_device_add_word(session, "ENTITIES");
    sk_device_add_word(session, id);
    int code = sk_device_call(session);
    if (!code) warn_of_conversion(id, session->server.reply, profile);
    if (!code) queue_removals(session, id, profile, requests);
    for (const sk_word_list *one = profile->entities; one < profile->entities + profile->entity_count; one++) {
        sk_device_add_word(session, "ENTITY");
        sk_device_add_word(session, id);
        for (size_t i = 0; i < one->count; i++) sk_device_add_word(session, one->list[i]);
        sk_device_add_word(session, "SOURCE");
        sk_device_add_word(session, profile->user);
        sk_device_queue(session, requests);
    }
    if (!code) code = send_requests(session, requests);
    if (code)
        fprintf(stderr, "skein device: %s lacks readings until you say: skein device set %s --profile %s\n", id, id,
                profile->name);
    json_decref(requests);
    return code;
}

// ---- For the firmware ----

static const json_t *choose_port(const json_t *ports, const char *scheme)
{
    for (size_t i = 0; i < json_array_size(ports); i++) {
        const json_t *one = json_array_get(ports, i);
        if (!strcmp(json_string_value(json_object_get(one, "scheme")), scheme)) return json_object_get(one, "port");
    }
    return NULL;
}

// It names a port without TLS if there is one, since few such devices can check the site's certificate.
void sk_device_add_setup(json_t *facts, const sk_device_profile *profile)
{
    static const char *const unused[] = {"topics", "subscribe", "report", "try"};
    const json_t *plain = choose_port(json_object_get(facts, "ports"), "mqtt");
    const json_t *port = plain ? plain : choose_port(json_object_get(facts, "ports"), "mqtts");
    json_t *lines = json_array();
    sk_arena arena = {0};
    sk_buffer line = {0};
    sk_word_list pairs = {.arena = &arena};
    sk_words_add_option(&pairs, "host", json_string_value(json_array_get(json_object_get(facts, "hosts"), 0)));
    sk_words_add_option(&pairs, "password", json_string_value(json_object_get(facts, "password")));
    if (port) sk_words_add(&pairs, "port");
    if (port) sk_words_add_number(&pairs, json_integer_value(port));
    for (size_t i = 0; i < profile->setup.count; i++, sk_buffer_clear(&line)) {
        sk_device_profile_fill(&line, profile->setup.list[i], &pairs);
        json_array_append_new(lines, sk_device_text(sk_buffer_slice(&line)));
    }
    if (port && !plain)
        json_array_append_new(
            lines, json_string("This site has no port without TLS. Turn TLS on in the device, or add one: run "
                               "sudo skein-setup --plain-port 1883 on each machine."));
    for (size_t i = 0; i < sizeof unused / sizeof *unused; i++) json_object_del(facts, unused[i]);
    json_object_set_new(facts, "setup", lines);
    sk_buffer_deinit(&line);
    sk_arena_deinit(&arena);
}

// ---- Words of `skein device` ----

int sk_device_set_profile(sk_device_session *session)
{
    const sk_arguments *arguments = session->arguments;
    sk_device_profile profile;
    if (arguments->count < 2) return sk_cli_usage(arguments->verb, "set needs an id");
    int code = sk_device_prepare_profile(session, sk_cli_value(arguments, "--profile"), arguments->list[1], &profile);
    if (code) return code;
    sk_device_add_arguments(session, 0, 2);
    sk_device_add_word(session, "USER");
    sk_device_add_word(session, profile.user);
    sk_device_add_arguments(session, 2, arguments->count);
    code = sk_device_call(session);
    if (!code) code = sk_device_declare_profile(session, arguments->list[1], &profile);
    sk_device_profile_deinit(&profile);
    return code;
}

int sk_device_import_profile(sk_device_session *session, const char *id, sk_slice device)
{
    sk_slice user = sk_json_member(device, sk_slice_text("user"));
    sk_device_profile profile;
    if (!sk_text_take(&user, "\"" SK_PROFILE_PREFIX)) return 0;
    user.size--;
    const sk_builtin_profile *one = sk_builtin_profiles;
    while (one->name && !sk_slice_equal(user, sk_slice_text(one->name))) one++;
    if (!one->name) {
        fprintf(stderr, "skein device: %s lacks readings until you say: skein device set %s --profile FILE\n", id, id);
        return 0;
    }
    int code = sk_device_prepare_profile(session, one->name, id, &profile);
    if (code) return code;
    code = sk_device_declare_profile(session, id, &profile);
    sk_device_profile_deinit(&profile);
    return code;
}

static json_t *list_of(const sk_word_list *words)
{
    json_t *list = json_array();
    for (size_t i = 0; i < words->count; i++) json_array_append_new(list, json_string(words->list[i]));
    return list;
}

// With what follows from it for a device {id}. The dashboard's profiles are made of this, by script/profiles.
static void print_as_json(const char *name, sk_slice text)
{
    sk_device_profile profile = {0};
    int code = load(name, "{id}", &profile);
    SK_ASSERT(!code);
    sk_word_list refused = {.arena = &profile.arena};
    json_t *entities = json_array();
    if (profile.refused_ids) sk_words_add_each(&refused, profile.refused_ids);
    for (size_t i = 0; i < profile.entity_count; i++) json_array_append_new(entities, list_of(&profile.entities[i]));
    sk_output_json_line("{sssosssosososo}", "name", name, "text", sk_device_text(text), "user", profile.user, "rights",
                        list_of(&profile.rights), "refused_ids", list_of(&refused), "setup", list_of(&profile.setup),
                        "entities", entities);
    sk_device_profile_deinit(&profile);
}

int sk_device_print_profile(const sk_arguments *arguments)
{
    bool wants_json = sk_output_wants_json(arguments);
    for (const sk_builtin_profile *one = sk_builtin_profiles; arguments->count == 1 && one->name; one++) {
        if (wants_json) sk_output_json_line("{ssss}", "name", one->name, "summary", one->summary);
        else printf("%-12s %s\n", one->name, one->summary);
    }
    if (arguments->count == 1) return sk_output_flush(arguments->verb);
    sk_buffer text = {0};
    if (arguments->count > 2 || !sk_builtin_profile_text(arguments->list[1], &text))
        return sk_cli_usage(arguments->verb, "profile takes one of the names that `skein device profile` lists");
    if (wants_json) print_as_json(arguments->list[1], sk_buffer_slice(&text));
    else printf("%.*s", (int)text.size, (const char *)text.data);
    sk_buffer_deinit(&text);
    return sk_output_flush(arguments->verb);
}
