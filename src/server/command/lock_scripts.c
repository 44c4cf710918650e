#include "server/command/lock_scripts.h"

#include "base/level.h"
#include "crypto/sha1.h"
#include "node/catalogue/catalogue.h"
#include "node/router/scripts.h"
#include "redis/table.h"

// EVALSHA name 1 key token [milliseconds [replaces]]
enum { NAME_AT = 1, COUNT_AT, KEY_AT, TOKEN_AT, TIME_AT, REPLACES_AT };

// The SHA-1 of each script, by the place of its last argument. They have not changed since redis-py 4.3.
static const char *const names[] = {
    [TOKEN_AT] = "c3f8721cbb97f72bc19e972846bd7aaf91901658",    // release
    [TIME_AT] = "1cac51482acf5858da00f6d685d68f886cd6b6b2",     // reacquire
    [REPLACES_AT] = "a4e8783852e6b949f9ef3a97212805108459a890", // extend
};

static bool runs_no_scripts(const sk_client *client, sk_slice key)
{
    const sk_catalogue *known = client->all->users->catalogue;
    const sk_space_record *space =
        client->bound ? sk_catalogue_by_id(known, client->bound) : sk_catalogue_owner(known, key);
    const sk_protocol *protocol = space ? sk_protocol_find(space->protocol) : NULL;
    return protocol && !sk_scripts_run_in(protocol);
}

static bool is_lock_script(const sk_request *request)
{
    const char *name = names[request->argc - 1];
    if (!strcmp(request->command->name, "evalsha")) return sk_slice_equal_nocase(request->argv[NAME_AT], name);
    if (strcmp(request->command->name, "eval") != 0) return false;
    char own[SK_SHA1_HEX_SIZE + 1];
    sk_sha1_hex(request->argv[NAME_AT], own);
    return !strcmp(own, name);
}

void sk_lock_script_replace(const sk_client *client, sk_request *request, sk_slice room[SK_LOCK_COMMAND_WORDS_MAX])
{
    const sk_slice *argv = request->argv;
    size_t last = request->argc - 1, count = 0;
    if (client->env->level < SK_LEVEL_6 || last < TOKEN_AT || last > REPLACES_AT ||
        !sk_slice_equal(argv[COUNT_AT], sk_slice_text("1")) || !runs_no_scripts(client, argv[KEY_AT]) ||
        !is_lock_script(request))
        return;
    room[count++] = sk_slice_text(last == TOKEN_AT ? "delifeq" : "pexpire");
    room[count++] = argv[KEY_AT];
    if (last >= TIME_AT) {
        room[count++] = argv[TIME_AT];
        room[count++] = sk_slice_text("ifeq");
    }
    room[count++] = argv[TOKEN_AT];
    if (last == REPLACES_AT)
        room[count++] = sk_slice_text(sk_slice_equal(argv[REPLACES_AT], sk_slice_text("0")) ? "add" : "xx");
    *request = (sk_request){sk_command_find(room[0]), count, room};
}
