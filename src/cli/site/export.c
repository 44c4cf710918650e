#include "cli/site/export.h"

#include <stdio.h>

#include "base/level.h"
#include "base/words.h"
#include "cli/board/board.h"
#include "cli/series/set.h"
#include "cli/site/services.h"
#include "connectors/runner/kinds.h"
#include "cli/link/link.h"
#include "cli/rule/switch.h"
#include "cli/site/rules.h"
#include "cli/site/spaces.h"
#include "cli/site/users.h"
#include "cli/user/user.h"
#include "kit/errors.h"
#include "kit/optional.h"
#include "kit/terminal.h"
#include "site/series/format/text.h"
#include "wire/connectors.h"

typedef struct exporter {
    sk_server *server;
    sk_arena *arena;
    sk_ring *out;
    const char *space, *prefix; // of what a space has of its own
    bool *is_whole;
    sk_resp_value *users; // asked for when a line first needs them
} exporter;

// It lasts until the next line is begun.
static sk_word_list *begin(const exporter *job, const char *start)
{
    sk_site_line *line = sk_ring_push(job->out);
    *line = (sk_site_line){.words = {.arena = job->arena}};
    sk_words_add_each(&line->words, start);
    return &line->words;
}

// A copy of the reply; empty after a failure. A cluster that does not know the command has no such settings.
static sk_resp_value ask(const exporter *job, const char *command, const char *last)
{
    sk_server *server = job->server;
    sk_word_list request = {.arena = job->arena};
    sk_words_add_each(&request, command);
    if (last && *last) sk_words_add(&request, last);
    if (server->code) return (sk_resp_value){0};
    int attempts = 0;
    while (sk_words_call(server, &request) == SK_EXIT_TRY_LATER && sk_server_retry(server, &attempts)) {
    }
    if (!server->code) return sk_resp_copy(job->arena, server->reply);
    if (sk_server_failed_with(server, SK_ERROR_UNKNOWN_COMMAND)) server->code = 0;
    return (sk_resp_value){0};
}

// For settings that the files of earlier releases did not have, so that their users need no further right.
static sk_resp_value ask_if_allowed(const exporter *job, const char *command, const char *last, const char *otherwise)
{
    if (job->server->code) return (sk_resp_value){0};
    sk_resp_value reply = ask(job, command, last);
    if (job->server->code != SK_EXIT_NO_PERMISSION) return reply;
    fprintf(stderr, "skein site: %s: %s\n", otherwise, job->server->problem);
    *job->is_whole = false;
    job->server->code = 0;
    return reply;
}

// For the last line. Only what a user has made can be stopped, and the site may be unable to name that user.
static void note_user(const exporter *job, sk_slice name, bool is_stopped)
{
    if (!name.size && is_stopped) name = sk_slice_text("?");
    if (!name.size) return;
    if (!job->users->count) *job->users = ask(job, "ACL LIST", NULL);
    if (sk_site_user_has_all_rights(job->users, name)) return;
    sk_site_line *line = sk_ring_at(job->out, job->out->count - 1);
    line->user = sk_terminal_copy(sk_arena_take(job->arena, name.size + 1), name.size + 1, name);
}

// ---- What each space has ----

static void export_space(const exporter *job)
{
    sk_resp_value info = ask(job, "SPACE INFO", job->space);
    if (info.count) sk_space_spell(begin(job, "space"), &info);
}

static void export_functions(const exporter *job)
{
    sk_server *server = job->server;
    if (*job->prefix) sk_remote_close(&server->remote);
    server->space = *job->prefix ? job->space : NULL;
    sk_resp_value libraries = ask(job, "FUNCTION LIST WITHCODE", NULL);
    server->space = NULL;
    if (*job->prefix) sk_remote_close(&server->remote);
    for (size_t i = 0; i < libraries.count; i++) {
        sk_word_list *line = begin(job, *job->prefix ? "call --space" : "call");
        if (*job->prefix) sk_words_add(line, job->space);
        sk_words_add_each(line, "FUNCTION LOAD REPLACE");
        sk_words_add_slice(line, sk_resp_field(&libraries.items[i], "library_code")->text);
    }
}

static void add_retention(sk_word_list *line, int64_t ms)
{
    if (ms > 0) sk_words_add_time(line, ms);
    else sk_words_add(line, "forever");
}

static void add_tiers(sk_word_list *line, const sk_resp_value *tiers)
{
    sk_buffer names = {0};
    for (size_t i = 0; i < tiers->count; i++) {
        const sk_resp_value *tier = &tiers->items[i], *next = sk_resp_item(tiers, i + 1);
        if (names.size) sk_buffer_append_byte(&names, ',');
        sk_buffer_append_slice(&names, sk_resp_item(tier, 0)->text);
        int64_t bucket_ms = sk_resp_item(tier, 1)->integer, kept_ms = sk_resp_item(tier, 2)->integer;
        if (sk_resp_item(next, 1)->integer == bucket_ms && sk_resp_item(next, 2)->integer == kept_ms) continue;
        sk_words_add(line, "keep");
        sk_words_add_slice(line, sk_buffer_slice(&names));
        sk_words_add_time(line, bucket_ms);
        add_retention(line, kept_ms);
        sk_buffer_clear(&names);
    }
    sk_buffer_deinit(&names);
}

static void export_downsampling(const exporter *job)
{
    sk_resp_value policies = ask(job, "TS.DOWNSAMPLE LIST", job->prefix);
    for (size_t i = 0; i < policies.count; i++) {
        const sk_resp_value *policy = &policies.items[i], *filter = sk_resp_field(policy, "filter");
        sk_word_list *line = begin(job, "series downsample --");
        sk_words_add_joined(line, job->prefix, sk_resp_field(policy, "pattern")->text);
        sk_slice match = sk_resp_field(policy, "match")->text;
        if (match.size) sk_words_add(line, "match");
        if (match.size) sk_words_add_slice(line, match);
        if (filter->count) sk_words_add(line, "filter");
        for (size_t k = 0; k < filter->count; k++) sk_words_add_slice(line, filter->items[k].text);
        if (sk_resp_field(policy, "raw")->type == SK_RESP_INTEGER) {
            sk_words_add(line, "raw");
            add_retention(line, sk_resp_field(policy, "raw")->integer);
        }
        add_tiers(line, sk_resp_field(policy, "keep"));
        note_user(job, (sk_slice){0}, sk_resp_field(policy, "stopped")->integer);
    }
}

static void export_descriptions(const exporter *job)
{
    sk_resp_value patterns = ask_if_allowed(job, "TS.DESCRIBE LIST", job->prefix, "descriptions are left out");
    for (size_t i = 0; i < patterns.count; i++) {
        sk_word_list words = {.arena = job->arena}, *line = begin(job, "series set");
        sk_series_pattern_spell(&words, job->prefix, &patterns.items[i]);
        sk_words_add_list(line, words.list + 1, words.count - 1);
        sk_words_add_option(line, "--", words.list[0]);
        line->is_cut |= words.is_cut;
    }
}

static void export_rules(const exporter *job)
{
    sk_resp_value rules = ask(job, "RULE LIST", job->prefix);
    for (size_t i = 0; i < rules.count; i++) {
        const char *switches = sk_rule_switch_flag(job->server, job->arena, &rules.items[i]);
        sk_rule_spell(begin(job, ""), &rules.items[i], job->prefix, switches);
        note_user(job, sk_resp_field(&rules.items[i], "user")->text, false);
    }
}

// One that holds only once is no setting. Its words may begin with a dash.
static void export_quiet_time(const exporter *job, sk_slice rule, const sk_resp_value *quiet)
{
    sk_slice during = sk_resp_field(quiet, "during")->text, zone = sk_resp_field(quiet, "zone")->text, name;
    if (!during.size || !sk_text_next(&zone, '=', &name)) return;
    sk_word_list *line = begin(job, "alarm quiet");
    sk_words_add_joined(line, "--tz=", name);
    sk_words_add(line, "--");
    sk_words_add_joined(line, job->prefix, rule);
    sk_words_add_slice(line, sk_resp_field(quiet, "pattern")->text);
    sk_words_add_slice(line, during);
    sk_slice comment = sk_resp_field(quiet, "comment")->text;
    if (comment.size && !memchr(comment.data, 0, comment.size)) sk_words_add_slice(line, comment);
    // Whoever may silence an alarm must not be able to stop the export.
    if (!line->is_cut) return;
    fputs("skein site: a quiet time is left out, since its pattern has a zero byte\n", stderr);
    sk_ring_pop_back(job->out, 1);
}

static void export_quiet_times(const exporter *job)
{
    sk_resp_value rules = ask(job, "RULE LIST", job->prefix);
    for (size_t i = 0; i < rules.count; i++) {
        const sk_resp_value *own = sk_resp_field(&rules.items[i], "quiet");
        for (size_t k = 0; k < own->count; k++)
            export_quiet_time(job, sk_resp_field(&rules.items[i], "name")->text, &own->items[k]);
    }
    if (job->server->code || !sk_server_has_level(job->server, SK_LEVEL_6)) return;
    sk_word_list all = {.arena = job->arena};
    sk_words_add_joined(&all, job->prefix, sk_slice_text("*"));
    sk_resp_value shared = ask_if_allowed(job, "ALARM SILENCES", all.list[0], "quiet times for all rules are left out");
    for (size_t i = 0; i < shared.count; i++) export_quiet_time(job, sk_slice_text("*"), &shared.items[i]);
}

// Numbered databases, which have no prefix, come into being when a program selects them.
static void in_spaces(exporter *job, const char *protocols, void (*export)(const exporter *job))
{
    sk_resp_value spaces = ask(job, "SPACE LIST", NULL);
    for (size_t i = 0; i < spaces.count; i++) {
        const sk_resp_value *space = &spaces.items[i];
        sk_word_list names = {.arena = job->arena};
        sk_words_add_slice(&names, sk_resp_field(space, "name")->text);
        sk_words_add_slice(&names, sk_resp_field(space, "prefix")->text);
        job->space = names.list[0];
        job->prefix = names.list[1];
        if (!sk_slice_equal_nocase(sk_resp_field(space, "phase")->text, "active")) continue;
        if (!*job->prefix && !names.is_cut && strcmp(job->space, "default") != 0) continue;
        if (!protocols || sk_text_is_among(sk_resp_field(space, "protocol")->text, protocols)) export(job);
        if (!job->server->code) continue;
        fprintf(stderr, "skein site: cannot read the settings of the space %s\n", job->space);
        return;
    }
}

// ---- What the site has ----

// The link of devices' readings is a setting only once it has been given options.
static bool comes_by_itself(const sk_resp_value *link)
{
    enum { RETENTION_AT = 4 };
    return link->count == RETENTION_AT + 1 && !link->items[RETENTION_AT].integer &&
           sk_slice_equal(link->items[0].text, sk_slice_text(SK_READINGS_OF_DEVICES));
}

static void export_links(const exporter *job)
{
    if (job->server->code) return;
    // It is unknown below level 4, where no link has a user, and needs a right that the export does not.
    sk_resp_value infos = ask(job, "MQTT LINKINFO", NULL);
    bool has_infos = infos.count > 0, is_denied = job->server->code == SK_EXIT_NO_PERMISSION;
    if (is_denied || job->server->code == SK_EXIT_FAILED) job->server->code = 0;
    sk_resp_value links = has_infos ? infos : ask(job, "MQTT LINKS", NULL);
    if (is_denied && links.count)
        fputs("skein site: this login cannot see whose rights the links have, which needs MQTT LINKINFO\n", stderr);
    for (size_t i = 0; i < links.count; i++) {
        const sk_resp_value *link = has_infos ? sk_resp_field(&links.items[i], "link") : &links.items[i];
        if (comes_by_itself(link)) continue;
        sk_link_spell(begin(job, "link add"), link);
        if (!has_infos) continue;
        note_user(job, sk_resp_field(&links.items[i], "user")->text,
                  sk_slice_equal_nocase(sk_resp_field(&links.items[i], "state")->text, "stopped"));
    }
}

static void export_discovery(const exporter *job)
{
    sk_resp_value prefixes = ask_if_allowed(job, "DEVICE ADOPTIONS", NULL, "discovery is left out");
    for (size_t i = 0; i + 1 < prefixes.count; i += 2) {
        sk_word_list *line = begin(job, "device adopt");
        sk_words_add_slice(line, prefixes.items[i + 1].text);
        if (sk_slice_equal(prefixes.items[i].text, prefixes.items[i + 1].text)) continue;
        sk_words_add(line, "prefix");
        sk_words_add_slice(line, prefixes.items[i].text);
    }
}

static void add_flag(sk_word_list *line, const sk_resp_value *definition, const char *field, const sk_flag *flag)
{
    for (size_t i = 0; i + 1 < definition->count; i += 2) {
        if (!sk_slice_equal(definition->items[i].text, sk_slice_text(field))) continue;
        sk_words_add(line, flag->name);
        if (flag->value) sk_words_add_slice(line, definition->items[i + 1].text);
    }
}

static void export_connectors(const exporter *job)
{
    sk_resp_value levels = ask(job, "NODE LEVEL", NULL);
    // Below level 4 there are none, and asking would raise the level for good.
    if (sk_resp_field(&levels, "level")->integer < SK_LEVEL_4) return;
    sk_resp_value all = ask(job, "CONNECTOR LIST", NULL);
    for (size_t i = 0; i < all.count; i++) {
        const sk_resp_value *one = &all.items[i];
        sk_word_list *line = begin(job, "connector add");
        sk_words_add_slice(line, sk_resp_field(one, "name")->text);
        sk_words_add_slice(line, sk_resp_field(one, "kind")->text);
        const sk_connector_kind *kind = sk_connector_kind_named(sk_words_last(line));
        if (!kind) {
            sk_server_fail(job->server, SK_EXIT_FAILED,
                           sk_slice_text("a connector is of a kind that this skein does not know: upgrade it"));
            return;
        }
        if (kind->operand) sk_words_add_slice(line, sk_resp_field(one, kind->operand)->text);
        for (size_t k = 0; k < kind->flag_count; k++) add_flag(line, one, kind->flags[k].name, &kind->flags[k]);
        add_flag(line, one, "on", &(sk_flag){.name = "--on", .value = ""});
        add_flag(line, one, "node", &(sk_flag){.name = "--node", .value = ""});
    }
}

// They lie in an ordinary key, to which a user who may read all other settings need not have the right.
static void export_boards(const exporter *job)
{
    sk_server *server = job->server;
    if (server->code) return;
    sk_ring boards;
    sk_ring_init(&boards, sizeof(sk_word_list));
    int attempts = 0;
    do sk_boards_read(server, job->arena, &boards);
    while (server->code == SK_EXIT_TRY_LATER && sk_server_retry(server, &attempts));
    if (server->code == SK_EXIT_NO_PERMISSION || server->code == SK_EXIT_FAILED) {
        fprintf(stderr, "skein site: the boards are left out: %s\n", server->problem);
        *job->is_whole = false;
        server->code = 0;
    }
    for (size_t i = 0; i < boards.count; i++) {
        const sk_word_list *board = sk_ring_at(&boards, i);
        sk_word_list *line = begin(job, "board add --");
        sk_words_add_list(line, board->list, board->count);
        line->is_cut |= board->is_cut;
    }
    sk_ring_deinit(&boards);
}

static void export_users(const exporter *job)
{
    sk_resp_value users = ask(job, "ACL LIST", NULL);
    for (size_t i = 0; i < users.count; i++) {
        sk_listed_user user = sk_listed_user_read(job->arena, users.items[i].text);
        if (sk_text_begins(sk_slice_text(user.name), sk_slice_text(SK_CONNECTOR_USER))) continue;
        sk_word_list *line = begin(job, "user add");
        sk_words_add(line, user.name);
        sk_words_add_list(line, user.rules.list, user.rules.count);
        if (!user.has_password && !user.is_open) sk_words_add(line, "--no-password");
        line->is_cut |= user.rules.is_cut;
    }
}

static void export_services(const exporter *job)
{
    sk_resp_value services = ask_if_allowed(job, "SERVICE LIST", NULL, "services are left out");
    for (size_t i = 0; i < services.count; i++) {
        sk_slice part = sk_resp_field(&services.items[i], "part")->text;
        if (!part.size || sk_slice_equal_nocase(part, "1"))
            sk_service_spell(begin(job, "service add"), &services.items[i]);
    }
}

bool sk_site_export(sk_server *server, enum sk_site_kind kind, sk_arena *arena, sk_ring *out)
{
    bool is_whole = true;
    sk_resp_value users = {0};
    exporter job = {.server = server, .arena = arena, .out = out, .is_whole = &is_whole, .users = &users};
    switch (kind) {
    case SK_SETTING_SPACE: in_spaces(&job, NULL, export_space); break;
    case SK_SETTING_FUNCTION: in_spaces(&job, "raft primary", export_functions); break;
    case SK_SETTING_DESCRIPTION: in_spaces(&job, "raft primary", export_descriptions); break;
    case SK_SETTING_LINK: export_links(&job); break;
    case SK_SETTING_DISCOVERY: export_discovery(&job); break;
    case SK_SETTING_DOWNSAMPLING: in_spaces(&job, "raft primary", export_downsampling); break;
    case SK_SETTING_RULE: in_spaces(&job, "raft primary", export_rules); break;
    case SK_SETTING_QUIET: in_spaces(&job, "raft primary", export_quiet_times); break;
    case SK_SETTING_CONNECTOR: export_connectors(&job); break;
    case SK_SETTING_BOARD: export_boards(&job); break;
    case SK_SETTING_USER: export_users(&job); break;
    case SK_SETTING_SERVICE: export_services(&job); break;
    case SK_SETTING_KINDS: SK_UNREACHABLE();
    }
    return is_whole;
}
