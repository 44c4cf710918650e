#include "server/report/user_certificates.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/words.h"
#include "node/access/shown.h"
#include "node/catalogue/catalogue_machine.h"
#include "node/members/wall.h"
#include "redis/keyspace/data.h"
#include "resp/number.h"
#include "server/command/command.h"

enum { HOUR_MS = 3600 * 1000 };
enum { REFRESH_MS = 6 * HOUR_MS, IN_USE_MS = 36 * HOUR_MS, ENDED_MS = 7 * 24 * HOUR_MS }; // a daily job stays in use

static sk_shown_certificates load(const sk_node *node, uint32_t user, uint64_t now_ms)
{
    sk_shown_certificates shown = sk_shown_load(&node->spaces, user);
    if (shown.older_used_ms + IN_USE_MS < now_ms || shown.older_used_ms > now_ms + IN_USE_MS) shown.older_end_ms = 0;
    return shown;
}

// One for each new record, so there are never many more records than there have been users at one time.
static void forget_a_removed_user(const sk_node *node, sk_space *system)
{
    sk_tree_cursor cursor;
    sk_tree_seek(&cursor, &sk_catalogue_machine_keyspace(system->machine)->keys, sk_slice_text(SK_SHOWN_KEY_PREFIX));
    for (sk_slice key; sk_tree_next(&cursor, &key, &(sk_value){0}) && sk_text_take(&key, SK_SHOWN_KEY_PREFIX);) {
        int64_t number;
        uint32_t user = sk_number_parse(key, &number) ? (uint32_t)number : 0;
        if (user >= node->users.table.next_id || sk_user_by_id(&node->users.table, user)) continue;
        char room[SK_SHOWN_KEY_SIZE];
        sk_slice argv[] = {sk_slice_text("DEL"), sk_shown_key(user, room)};
        sk_engine_submit(sk_engine_of(system), NULL, 0, 2, false, 2, argv);
        return;
    }
}

// False: it is nothing new.
static bool learn(sk_shown_certificates *shown, uint64_t begin_ms, uint64_t end_ms, uint64_t now_ms)
{
    if (begin_ms > shown->begin_ms || (begin_ms == shown->begin_ms && end_ms > shown->end_ms)) {
        *shown = (sk_shown_certificates){.begin_ms = begin_ms, .end_ms = end_ms};
        return true;
    }
    if (end_ms == shown->end_ms || end_ms > now_ms + SK_CERTIFICATE_NOTICE_MS) return false;
    if (shown->older_end_ms && shown->older_end_ms <= end_ms && now_ms < shown->older_used_ms + REFRESH_MS)
        return false;
    shown->older_end_ms = end_ms;
    shown->older_used_ms = now_ms;
    return true;
}

bool sk_user_certificate_note(sk_node *node, const char *name, uint64_t begin_ms, uint64_t end_ms)
{
    sk_space *system = node->spaces.list[SK_SPACE_SYSTEM];
    const sk_user *user = sk_user_by_name(&node->users.table, sk_slice_text(name));
    if (!user || !user->on || node->env.level < SK_LEVEL_5 || node->env.identity.witness || node->env.stopping ||
        !system->status.leader || sk_space_is_loading(system))
        return false;
    uint64_t now_ms = sk_wall_look(&node->members).now_ms;
    sk_shown_certificates shown = load(node, user->id, now_ms);
    bool is_first = !shown.end_ms;
    if (!learn(&shown, begin_ms, end_ms, now_ms)) return false;
    char room[SK_SHOWN_KEY_SIZE], text[96];
    (void)snprintf(text, sizeof text, "%" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64, shown.begin_ms, shown.end_ms,
                   shown.older_end_ms, shown.older_used_ms);
    sk_slice argv[] = {sk_slice_text("SET"), sk_shown_key(user->id, room), sk_slice_text(text)};
    sk_engine_submit(sk_engine_of(system), NULL, 0, 2, false, 3, argv);
    if (is_first) forget_a_removed_user(node, system);
    return true;
}

uint64_t sk_user_certificate_ending(const sk_node *node, uint32_t user, uint64_t now_ms)
{
    sk_shown_certificates shown = load(node, user, now_ms);
    if (shown.end_ms > now_ms + SK_CERTIFICATE_NOTICE_MS || shown.end_ms + ENDED_MS < now_ms) return shown.older_end_ms;
    return shown.older_end_ms && shown.older_end_ms < shown.end_ms ? shown.older_end_ms : shown.end_ms;
}
