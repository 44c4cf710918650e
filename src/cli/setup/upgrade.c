// The two steps of an upgrade: the package runs the first on each machine, and the owner the second on one.
#include <inttypes.h>
#include <unistd.h>

#include "base/level.h"
#include "base/log.h"
#include "cli/setup/admin.h"
#include "cli/setup/steps.h"

void sk_setup_after_restart(sk_setup_job *job)
{
    if (!sk_setup_has(job, "setup")) {
        sk_setup_note_address(job);
        sk_setup_units_must(job, "reload");
    }
    const char *user = sk_setup_line_get(job->arena, sk_setup_read(job, SK_SETUP_LOGIN), "SKEIN_USER");
    if (!user || !strcmp(user, "admin")) (void)sk_setup_issue_login(job);
    if (access(SK_SETUP_LOGIN, F_OK)) return;
    sk_ns deadline = sk_setup_deadline(SK_SETUP_PATIENCE_S);
    int code;
    do json_decref(sk_setup_skein_json(job, SK_WORDS("status", "--check"), &code));
    while (code && sk_setup_pause(job, deadline));
    if (code)
        sk_setup_fail(job, "the site is not whole yet. Look at sudo skein status before you upgrade the next machine");
    sk_setup_say(
        job, "This node serves again. When all machines have the new package, run on one: sudo skein-setup --upgrade");
}

static int64_t level_of(sk_setup_job *job)
{
    return sk_resp_field(sk_setup_send(job, SK_WORDS("NODE", "LEVEL")), "level")->integer;
}

static bool is_allowed(sk_setup_job *job, const char *const *dry_run)
{
    return sk_slice_equal(sk_setup_ask(job, 0, dry_run)->text, sk_slice_text("OK"));
}

// Earlier releases gave viewers and tenants all of @connection. Their rights stay, since a program may need them.
static void name_users_who_can_pause(sk_setup_job *job)
{
    const sk_resp_value *users = sk_setup_ask(job, 0, SK_WORDS("ACL", "USERS"));
    bool has_named = false;
    for (size_t i = 0; i < users->count; i++) {
        const char *name = sk_setup_keep(job->arena, users->items[i].text);
        if (!is_allowed(job, SK_WORDS("ACL", "DRYRUN", name, "CLIENT", "PAUSE", "1")) ||
            is_allowed(job, SK_WORDS("ACL", "DRYRUN", name, "ACL", "SETUSER", name)))
            continue;
        char shown[160];
        sk_setup_say(job, "The user %s is no administrator, but can stop the site's programs.",
                     sk_log_escape(shown, sizeof shown, users->items[i].text));
        has_named = true;
    }
    if (has_named)
        sk_setup_say(job, "To prevent that, run for each: sudo skein call ACL SETUSER NAME '-client|pause' "
                          "'-client|unpause' '-client|kill' '-client|unblock'");
}

void sk_setup_upgrade(sk_setup_job *job)
{
    // This only decides the advice at the end, so its failure stops no upgrade.
    const sk_resp_value *space = sk_setup_ask(job, SK_SETUP_PATIENCE_S, SK_WORDS("SPACE", "INFO", "default"));
    if (space->type == SK_RESP_FAILURE) sk_setup_warn(job, "%s", sk_setup_keep(job->arena, space->text));
    const sk_resp_value *options = sk_resp_field(space, "options");
    int64_t level_before = level_of(job);
    const sk_resp_value *raised = sk_setup_ask(job, 0, SK_WORDS("NODE", "LEVEL", "RAISE"));
    if (raised->type == SK_RESP_FAILURE) {
        sk_setup_warn(job, "%s", sk_setup_keep(job->arena, raised->text));
        sk_setup_fail(job, "every machine must be on, and have the new package");
    }
    sk_setup_say(job, "The site is at level %" PRId64 ".", level_of(job));
    if (level_before < SK_LEVEL_4) {
        sk_setup_add_part(job, SK_NEW_SITE_HEALTH);
        sk_setup_add_part(job, SK_NEW_SITE_LOST_DEVICES);
        sk_setup_say(job, "A lost device or machine is an alarm now.");
    }
    if (space->type != SK_RESP_FAILURE && !sk_resp_field(options, "promql")->text.size)
        sk_setup_say(job, "Queries and rules calculate as before. For sensors, choose: sudo skein space alter default "
                          "option promql sensors");
    if (space->type != SK_RESP_FAILURE && !sk_resp_field(options, "protect-site")->text.size)
        sk_setup_say(job, "A program's flush can still erase readings. To prevent that: sudo skein space alter default "
                          "option protect-site yes");
    name_users_who_can_pause(job);
    sk_setup_say(job, "sudo skein status says whether anything else needs you.");
}
