#include "cli/device/removal.h"

#include <stdio.h>
#include <string.h>

#include "kit/consent.h"
#include "kit/series_removal.h"
#include "resp/error_codes.h"
#include "site/series/format/origin.h"

static int find_series(sk_device_session *session, const json_t *ids, sk_word_list *keys)
{
    for (size_t i = 0; sk_device_has_flag(session, "--series") && i < json_array_size(ids); i++) {
        sk_word_list condition = {.arena = keys->arena};
        sk_words_add_joined(&condition, "device=", sk_device_slice(json_array_get(ids, i)));
        sk_words_add(&condition, SK_COPY_LABEL "=");
        sk_series_find_by_labels(&session->server, &condition, keys);
        if (session->server.code) return sk_server_complain(&session->server);
    }
    return SK_EXIT_OK;
}

// Series go last and need level 5. So does a mark, which is refused while the devices are still there.
static int require_trash(sk_server *server)
{
    if (!sk_server_ask(server, (const char *const[]){"TRASH", "MARK", NULL})) return SK_EXIT_OK;
    // A narrow user may remove without the right to mark, and so may anybody on a full site.
    sk_slice error = sk_slice_text(server->problem);
    bool may_be_old = sk_error_is(error, SK_ERROR_GENERAL) || sk_error_is(error, SK_ERROR_TRY_AGAIN);
    if (may_be_old) fputs("skein device: nothing was removed; --series needs all nodes upgraded\n", stderr);
    else (void)sk_server_open(server);
    return sk_server_complain(server);
}

bool sk_device_removal_begin(sk_device_session *session, const json_t *ids, int *code)
{
    const sk_arguments *arguments = session->arguments;
    sk_arena arena = {0};
    sk_word_list keys = {.arena = &arena};
    size_t count = json_array_size(ids);
    *code = find_series(session, ids, &keys);
    sk_arena_deinit(&arena);
    if (*code) return false;
    char what[100];
    int size = snprintf(what, sizeof what, "%zu device%s", count, count == 1 ? "" : "s");
    if (keys.count) (void)snprintf(what + size, sizeof what - (size_t)size, " and %zu series", keys.count);
    for (size_t i = 0; sk_is_dry_run(arguments) && !sk_device_has_flag(session, "--json") && i < count; i++)
        puts(json_string_value(json_array_get(ids, i)));
    // A script is told the numbers afterwards.
    bool is_worth_saying =
        sk_is_dry_run(arguments) ? count > 0 : (count > 1 || keys.count) && sk_consent_is_needed(arguments);
    json_t *figures = json_pack("{s:o, s:I}", "devices", json_deep_copy(ids), "series", (json_int_t)keys.count);
    const char *said = is_worth_saying ? what : NULL;
    if (keys.count ? !sk_consent_to_delete(&session->server, arguments, said, figures, code)
                   : !sk_consent_to_trash(&session->server, arguments, said, figures, code))
        return false;
    if (keys.count) *code = require_trash(&session->server);
    else sk_consent_begin_removal(&session->server);
    return !*code;
}

// A device that has registered itself has the token in its password, so its next login registers it again.
static void warn_of_invitations(sk_device_session *session)
{
    sk_server *server = &session->server;
    if (sk_device_has_flag(session, "--json")) return;
    if (sk_server_ask(server, (const char *const[]){"DEVICE", "INVITATIONS", NULL})) server->code = 0; // all is removed
    else if (server->reply->count)
        fputs("skein device: an invitation is open, and a device that knows it can register again: "
              "see skein device invitations. To keep it out, add it again with: disabled yes\n",
              stderr);
}

int sk_device_removal_end(sk_device_session *session, const json_t *ids)
{
    sk_arena arena = {0};
    sk_word_list keys = {.arena = &arena};
    int code = find_series(session, ids, &keys);
    if (!code && keys.count) {
        size_t removed = sk_series_remove_keys(&session->server, &keys);
        if (!sk_device_has_flag(session, "--json")) printf("removed %zu series\n", removed);
        code = sk_server_complain(&session->server);
    }
    if (!code) warn_of_invitations(session);
    sk_arena_deinit(&arena);
    return code;
}

void sk_device_warn_of_idle_conditions(sk_device_session *session, int end)
{
    char *const *words = session->arguments->list;
    for (int at = 1; at + 2 < end; at += sk_device_condition_size(session->arguments, at)) {
        const char *const find[] = {"DEVICE", "FIND", words[at + 1], words[at + 2], "COUNT", "1", NULL};
        if (sk_slice_equal_nocase(sk_slice_text(words[at]), "not") && !sk_server_ask(&session->server, find) &&
            !session->server.reply->count)
            fprintf(stderr, "skein device: no device has %s %s, so `not` leaves none out. Is it spelled right?\n",
                    words[at + 1], words[at + 2]);
    }
}
