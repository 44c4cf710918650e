// skein backup fetches a backup from a node. skein restore and skein recover work on a directory, so skeind does them.
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/words.h"
#include "cli/cluster/recover.h"
#include "cli/cluster/restore.h"
#include "kit/backup.h"
#include "kit/consent.h"
#include "kit/new_file.h"
#include "kit/output.h"
#include "tools/playground/playground.h"
#include "client/passphrase.h"

// An earlier backup of that name is replaced only by a whole one.
static void write_file(sk_backup_fetcher *fetcher, const char *path, sk_backup_output *out)
{
    sk_server *node = fetcher->node;
    out->file = sk_new_file_open(path);
    sk_server_check_io(node, out->file != NULL);
    if (!out->file) return;
    sk_backup_fill(fetcher, out);
    sk_server_check_io(node, sk_new_file_close(out->file, path, !node->code));
    if (!node->code && *fetcher->lack) fprintf(stderr, "skein backup: it lacks %s\n", fetcher->lack);
}

static void print_result(const sk_arguments *arguments, const sk_backup_output *out)
{
    const char *path = arguments->list[0];
    if (sk_output_wants_json(arguments))
        sk_output_json_line("{s:o, s:I, s:b, s:b}", "file", sk_output_bytes(sk_slice_text(path)), "bytes",
                            (json_int_t)out->size, "encrypted", out->passphrase.size > 0, "authority",
                            out->authority.key.size > 0);
    else
        printf("%s: %zu bytes, read back and verified%s%s\n", path, out->size,
               out->passphrase.size ? "; encrypted" : "", out->authority.key.size ? ", with the authority" : "");
}

static int read_secrets(const sk_arguments *arguments, sk_backup_output *out)
{
    const char *path = sk_cli_value(arguments, "--passphrase-file"), *dir = sk_cli_value(arguments, "--authority");
    if (dir && !path) return sk_cli_usage(arguments->verb, "--authority needs --passphrase-file");
    const char *why = path ? sk_passphrase_read(path, &out->passphrase) : NULL;
    if (why) return sk_cli_usage(arguments->verb, "%s: %s", path, why);
    sk_tls_problem problem;
    if (!dir || sk_pki_export_authority(dir, &out->authority, &problem)) return 0;
    return sk_cli_usage(arguments->verb, "%s", problem.text);
}

static int run_backup(const sk_arguments *arguments)
{
    const char *only = sk_cli_value(arguments, "--space"), *without = sk_cli_value(arguments, "--without");
    if (only && without) return sk_cli_usage(arguments->verb, "give --space or --without, not both");
    sk_backup_choice choice = {0};
    if (only) choice.only = sk_slice_text(only);
    if (without) choice.without = sk_slice_text(without);
    struct stat facts;
    if (arguments->count != 1) return sk_cli_usage(arguments->verb, "one file name is wanted");
    if (!strcmp(arguments->list[0], "list")) { // a person wants a listing, but a script means the file
        const char *advice = "it makes a backup, and lists none. For scheduled ones, see skein connector list; to look "
                             "into a file, skein restore FILE --check. For a file of this name, say ./list";
        if (sk_is_at_terminal()) return sk_cli_usage(arguments->verb, "%s", advice);
        fprintf(stderr, "skein backup: %s\n", advice);
    }
    if (!lstat(arguments->list[0], &facts) && !S_ISREG(facts.st_mode))
        return sk_cli_usage(arguments->verb, "'%s' is not a regular file", arguments->list[0]);
    sk_server node;
    sk_server_init_cluster(&node, arguments, 0);
    sk_backup_output out = {0};
    int code = read_secrets(arguments, &out);
    sk_backup_fetcher fetcher = {.node = &node,
                                 .choice = choice,
                                 .is_stale = sk_cli_value(arguments, "--stale"),
                                 .may_lack = sk_cli_value(arguments, "--partial")};
    if (!code && !sk_server_open(&node)) write_file(&fetcher, arguments->list[0], &out);
    if (!sk_server_finish(&node) && !code) print_result(arguments, &out);
    sk_buffer_deinit(&out.passphrase);
    sk_buffer_deinit(&out.sealed);
    sk_pki_bundle_deinit(&out.authority);
    return code ? code : node.code;
}

static bool wants_endings(const sk_arguments *arguments)
{
    return sk_cli_value(arguments, "--force") && !sk_cli_value(arguments, "--rehearse") &&
           !sk_cli_value(arguments, "--revive-logins");
}

static int run_in_skeind(const sk_arguments *arguments)
{
    const sk_verb *verb = arguments->verb;
    bool restore = verb == &sk_verb_restore;
    if (arguments->count != restore ||
        !(sk_cli_value(arguments, "--dir") || sk_cli_value(arguments, restore ? "--check" : "--config")))
        return sk_cli_usage(verb, "this is wanted: %s", verb->usage);
    char skeind[PATH_MAX];
    const char *argv[4 + 2 * SK_FLAGS_MAX] = {skeind, verb->name}, **at = argv + 2;
    if (restore) *at++ = arguments->list[0];
    for (size_t i = 0; i < verb->flag_count; i++) {
        if (sk_text_is_among(sk_slice_text(verb->flags[i].name), "--credentials --as --revive-logins")) continue;
        if (arguments->values[i]) *at++ = verb->flags[i].name;
        if (arguments->values[i] && verb->flags[i].value) *at++ = arguments->values[i];
    }
    if (!sk_find_program("skeind", skeind, sizeof skeind)) {
        if (restore && sk_restore_needs_store(arguments)) return sk_restore_from_store(arguments, argv);
        const char *user = sk_cli_value(arguments, "--as");
        if (!restore && wants_endings(arguments) && sk_recover_serve_endings(user)) *at = "--served";
        if (!restore && !sk_restore_become(user)) return sk_cli_usage(verb, "it cannot act as the user %s", user);
        execv(skeind, (char **)(uintptr_t)argv);
    }
    fprintf(stderr, "skein %s: needs skeind, beside this program or in PATH\n", verb->name);
    return SK_EXIT_UNAVAILABLE;
}

static const sk_flag backup_flags[] = {
    SK_FLAGS_SERVER,
    {"--space", NULL, "NAME", "the keys of this space only"},
    {"--without", NULL, "NAME,...", "leave out the keys of these spaces"},
    {"--partial", NULL, NULL, "leave out spaces that are out of reach, and history that cannot be read"},
    {"--stale", NULL, NULL, "take what this node has, even if it reaches no majority"},
    {"--passphrase-file", NULL, "FILE", "encrypt it with the first line of FILE, or of standard input for -"},
    {"--authority", NULL, "DIR", "with that: include the authority and its key, from a voter's tls directory"},
    SK_FLAG_JSON,
};

const sk_verb sk_verb_backup = {
    .name = "backup",
    .usage = "FILE [flags]",
    .summary = "saves a running cluster to a file",
    .help = "Saves all spaces, on whichever nodes they lie, with their settings, users, services and scripts.\n"
            "The cluster serves meanwhile. Without --passphrase-file the file is not encrypted.\n",
    .flags = backup_flags,
    .flag_count = sizeof backup_flags / sizeof backup_flags[0],
    .run = run_backup,
};

static const sk_flag restore_flags[] = {
    {"--dir", NULL, "DIR", "the data directory to make"},
    {"--space", NULL, "NAME", "leave all other spaces empty"},
    {"--passphrase-file", NULL, "FILE", "for an encrypted backup"},
    {"--credentials", NULL, "FILE", "for SFTP or S3, as for the connector backup"},
    {"--rehearse", NULL, NULL, "leave out all connectors, so that it can run beside the site"},
    {"--succeed", NULL, NULL, "take the place of the backup's site; if that had several machines, they retire"},
    {"--if-gone", NULL, NULL, "refuse while a machine of the backup's site answers, unless it is a rehearsal"},
    {"--revive-logins", NULL, NULL, "keep the backup's logins that have ended since, as after a removal by mistake"},
    {"--as", NULL, "USER", "for root: read the backup as root, and write DIR as this user"},
    {"--check", NULL, NULL, "only load the backup and show what it holds"},
    {"--force", NULL, NULL, "if DIR holds a node, move its files to DIR/lost"},
    {"--for-setup", NULL, NULL, "for skein setup: print the facts that it reads, and no advice on the next steps"},
};

const sk_verb sk_verb_restore = {
    .name = "restore",
    .usage = "PLACE --dir DIR | PLACE --check",
    .summary = "makes a new cluster from a backup",
    .help = "Makes DIR a cluster of one with a new id. Start it, then add the other machines with skein member add.\n"
            "PLACE is a backup's file, or for the newest scheduled backup its connector's --to: a folder,\n"
            "sftp://HOST/FOLDER or s3+tls://HOST/BUCKET[/FOLDER]. For an older one, add /NAME.backup.\n",
    .flags = restore_flags,
    .flag_count = sizeof restore_flags / sizeof restore_flags[0],
    .run = run_in_skeind,
};

static const sk_flag recover_flags[] = {
    {"--dir", NULL, "DIR", "the data directory of a stopped node"},
    {"--force", NULL, NULL, "do it; without this it only shows what the node has"},
    {"--rehearse", NULL, NULL, "make an unrelated cluster without connectors, to read a retired node's data"},
    {"--revive-logins", NULL, NULL, "do not ask the backups' places which logins have ended while it was away"},
    {"--as", NULL, "USER", "for root: read those places as the connectors do, and write DIR as this user"},
    {"--config", NULL, "FILE", "the node's settings, which may name DIR"},
    {"--log-level", NULL, "LEVEL", "as for skeind"},
    {"--for-setup", NULL, NULL, "for skein setup: print the facts that it reads, and no advice on the next steps"},
};

const sk_verb sk_verb_recover = {
    .name = "recover",
    .usage = "--dir DIR [--force]",
    .summary = "makes a new cluster from one survivor, when the majority is lost for good",
    .help =
        "Makes DIR a cluster of one with a new id, with everything that is in its log. Writes that only other nodes\n"
        "had are lost. Start it, then add the other machines, with empty directories, by skein member add.\n",
    .flags = recover_flags,
    .flag_count = sizeof recover_flags / sizeof recover_flags[0],
    .run = run_in_skeind,
};
