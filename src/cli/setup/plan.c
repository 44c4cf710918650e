#include "cli/setup/plan.h"

#include "base/words.h"
#include "cli/setup/texts.h"
#include "crypto/sha256.h"
#include "kit/cli.h"

enum { MADE_BY_BYTES = 8 };

const char *sk_setup_made_by(const sk_setup_request *asked, sk_arena *arena)
{
    uint8_t digest[SK_SHA256_SIZE];
    const char *line =
        sk_setup_format(arena, "%s%s\n", asked->token ? asked->token : "", asked->backup ? asked->backup : "");
    sk_sha256(sk_slice_text(line), digest);
    sk_buffer hex = {0};
    sk_text_append_hex(&hex, digest, MADE_BY_BYTES);
    const char *kept = sk_setup_keep(arena, sk_buffer_slice(&hex));
    sk_buffer_deinit(&hex);
    return kept;
}

static sk_setup_plan refuse(const char *why)
{
    return (sk_setup_plan){.refusal = {SK_EXIT_FAILED, why}};
}

static sk_setup_plan plan_start(enum sk_setup_step before, bool founds)
{
    sk_setup_plan plan = {.steps = {[SK_SETUP_CHECK] = true, [SK_SETUP_START] = true}};
    plan.steps[before] = true;
    plan.steps[founds ? SK_SETUP_FOUND_SITE : SK_SETUP_FINISH] = true;
    return plan;
}

static sk_setup_plan plan_new_node(const sk_setup_request *asked, const sk_setup_facts *facts)
{
    if (asked->task && !asked->join && !asked->backup) return refuse("this machine is no node yet");
    if (!asked->address) return (sk_setup_plan){.refusal = {SK_EXIT_USAGE, SK_SETUP_NEEDS_ADDRESS}};
    sk_setup_plan plan = plan_start(SK_SETUP_CONFIGURE_NODE, !asked->task);
    plan.steps[SK_SETUP_MAKE_NODE] = true;
    plan.puts_aside = asked->anew && (facts->is_node || (asked->join && facts->is_restoring));
    return plan;
}

static sk_setup_plan plan_existing_node(const sk_setup_request *asked, const sk_setup_facts *facts, sk_arena *arena)
{
    bool makes_node = asked->join || asked->backup;
    bool is_same_line = !strcmp(facts->made_by, sk_setup_made_by(asked, arena));
    if (asked->anew && !(asked->join && is_same_line)) return plan_new_node(asked, facts);
    if (makes_node && !(is_same_line && (asked->join || *facts->unfinished)))
        return refuse(sk_setup_format(arena,
                                      "this machine is a node already. To change an option, leave out --%s. "
                                      "To put its data aside and --%s all the same, add --anew",
                                      asked->task, asked->task));
    if (!makes_node && *facts->unconfigured)
        return refuse(
            sk_setup_format(arena, "it was interrupted early: repeat the line with --%s", facts->unconfigured));
    if (asked->upgrade) return (sk_setup_plan){.steps = {[SK_SETUP_CHECK] = true, [SK_SETUP_UPGRADE] = true}};
    if (asked->agent) return (sk_setup_plan){.steps = {[SK_SETUP_CHECK] = true, [SK_SETUP_AGENT] = true}};
    if (asked->after_restart)
        return (sk_setup_plan){.steps = {[SK_SETUP_CHECK] = true, [SK_SETUP_AFTER_RESTART] = true}};
    bool founds = !asked->recover && !strcmp(facts->unfinished, "found");
    sk_setup_plan plan = plan_start(*facts->unconfigured ? SK_SETUP_CONFIGURE_NODE : SK_SETUP_CHANGE_NODE, founds);
    plan.steps[SK_SETUP_RECOVER] = asked->recover;
    return plan;
}

static sk_setup_plan plan_after_interruption(const sk_setup_request *asked, const sk_setup_facts *facts,
                                             sk_arena *arena)
{
    if (!facts->is_recovering)
        return refuse(sk_setup_format(arena,
                                      "a restore or recovery was interrupted. Run: sudo skein-setup ADDRESS --restore "
                                      "BACKUP. A recovery's is the newest %s/lost/*.backup",
                                      facts->dir));
    if (!asked->recover && !asked->finish) return refuse("a recovery was interrupted. Run: sudo skein-setup --recover");
    sk_setup_plan plan = plan_start(SK_SETUP_CHANGE_NODE, false);
    plan.steps[SK_SETUP_RESUME_RECOVERY] = true;
    return plan;
}

sk_setup_plan sk_setup_plan_make(const sk_setup_request *asked, const sk_setup_facts *facts, sk_arena *arena)
{
    if ((facts->is_restoring || facts->is_recovering) && !asked->backup && !asked->anew)
        return plan_after_interruption(asked, facts, arena);
    // A fresh card's date lies before the first day of the backup's authority, which then issues nothing.
    if (facts->is_node && !strcmp(facts->unfinished, "restore") && !facts->has_certificate && !asked->anew) {
        if (!asked->backup)
            return refuse("the restore has made no certificate. Check the clock, and repeat the line with --restore");
        sk_setup_plan plan = plan_new_node(asked, facts);
        plan.repeats_restore = true;
        return plan;
    }
    if (!facts->is_node || (facts->is_restoring && asked->backup)) return plan_new_node(asked, facts);
    return plan_existing_node(asked, facts, arena);
}
