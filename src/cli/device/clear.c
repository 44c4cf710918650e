// clear ID (docs/manual/recipes/zigbee2mqtt.md): a person's reading ends the device's dangers.
#include <stdio.h>
#include "base/words.h"
#include "cli/device/words.h"
#include "kit/device_names.h"
#include "kit/output.h"
#include "site/registry/format/danger.h"

// A profile's reading has neither a component nor a class, so its name tells.
static bool may_be_danger(const sk_resp_value *entity)
{
    sk_slice component = sk_resp_field(entity, "component")->text;
    if (!sk_resp_field(entity, "heard")->integer) return false;
    if (!component.size)
        return sk_text_is_among(sk_resp_field(entity, "name")->text, "water_leak smoke gas_detected") &&
               sk_text_is_among(sk_resp_field(entity, "type")->text, "state");
    return sk_text_is_among(sk_resp_field(entity, "class")->text, SK_DANGER_CLASSES) &&
           sk_text_is_among(component, "binary_sensor");
}

// False also if the server has failed.
static bool is_on(sk_server *server, const sk_resp_value *entity)
{
    const sk_slice get[] = {sk_slice_text("TS.GET"), sk_resp_field(entity, "series")->text};
    return may_be_danger(entity) && !sk_server_call(server, sizeof get / sizeof *get, get) &&
           sk_slice_equal(sk_resp_item(server->reply, 1)->text, sk_slice_text("1"));
}

static bool turn_off(sk_server *server, sk_slice series)
{
    const sk_slice add[] = {sk_slice_text("TS.ADD"), series, sk_slice_text("*"), sk_slice_text("0")};
    return !sk_server_call(server, sizeof add / sizeof *add, add);
}

// To end a danger that the device still reports would open its valve.
static void refuse_if_reported(sk_server *server, const sk_resp_value *entities)
{
    for (size_t i = 0; i < entities->count && !server->code; i++) {
        if (sk_resp_field(&entities->items[i], "doubted")->integer || !is_on(server, &entities->items[i])) continue;
        sk_server_fail(server, SK_EXIT_FAILED,
                       sk_slice_text("the device still reports the danger, so nothing is cleared. If you have looked "
                                     "and it is over, say --yes: the rules then switch back. A gateway may repeat the "
                                     "danger until you have set the sensor off once and it has reported the end"));
    }
}

static void clear(sk_device_session *session, sk_arena *arena, const char *id)
{
    sk_server *server = &session->server;
    if (sk_server_ask(server, (const char *const[]){"DEVICE", "GET", id, NULL})) return;
    if (!server->reply->count) {
        sk_server_fail(server, SK_EXIT_FAILED, sk_slice_text("no such device"));
        return;
    }
    if (sk_server_ask(server, (const char *const[]){"DEVICE", "ENTITIES", id, NULL})) return;
    sk_resp_value all = sk_resp_copy(arena, server->reply);
    int count = 0;
    if (!sk_device_has_flag(session, "--yes")) refuse_if_reported(server, &all);
    for (size_t i = 0; i < all.count && !server->code; i++)
        count += is_on(server, &all.items[i]) && turn_off(server, sk_resp_field(&all.items[i], "series")->text);
    if (server->code) return;
    if (sk_device_has_flag(session, "--json")) sk_output_json_line("{sssi}", "id", id, "cleared", count);
    else
        printf("%s %s.\n", sk_device_called(server, arena, id),
               count ? "is now clear" : "reports no leak, smoke or gas");
}

int sk_device_run_clear(sk_device_session *session)
{
    const sk_arguments *arguments = session->arguments;
    if (arguments->count != 2) return sk_cli_usage(arguments->verb, "clear takes one device");
    sk_arena arena = {0};
    clear(session, &arena, arguments->list[1]);
    sk_arena_deinit(&arena);
    return session->server.code ? sk_server_complain(&session->server) : sk_output_flush(arguments->verb);
}
