// skein import: one pass over the source that copies, and a second that compares.
#include <inttypes.h>
#include <stdio.h>

#include "import/redis/clash.h"
#include "import/redis/compare.h"
#include "import/redis/series.h"
#include "import/redis/source.h"
#include "import/mosquitto/import.h"

enum { COMPLAINTS_MAX = 20 }; // in one pass

typedef struct importing {
    sk_import_source source;
    sk_server skein;
    sk_key_batch batch, copies;
    uint64_t good, bad; // keys of this pass
    uint64_t homeless;  // and those of databases that Skein cannot keep apart
} importing;

static void count_key(importing *job, const sk_dumped_key *key, const char *problem)
{
    if (!key->payload.size && !key->problem) return; // it was deleted after SCAN had named it
    if (!problem) job->good++;
    else if (++job->bad <= COMPLAINTS_MAX) sk_migrate_complain("import", key->name, problem);
}

static void copy_batch(importing *job)
{
    sk_key_batch_write(&job->batch, &job->skein);
    for (size_t i = 0; i < job->batch.count && !job->skein.code; i++)
        count_key(job, &job->batch.keys[i], job->batch.keys[i].problem);
}

static void compare_batch(importing *job)
{
    const sk_dumped_key *keys = job->batch.keys;
    sk_key_batch *copies = &job->copies;
    sk_key_batch_reset(copies, job->batch.count);
    for (size_t i = 0; i < job->batch.count; i++) copies->keys[copies->count++].name = keys[i].name;
    sk_key_batch_read(copies, &job->skein);
    sk_series_take_fingerprints(&job->batch);
    sk_series_take_fingerprints(copies);
    for (size_t i = 0; i < copies->count && !job->skein.code; i++)
        count_key(job, &keys[i], sk_dumped_key_difference(&keys[i], &copies->keys[i]));
}

// For an import of all databases. False: Skein has no such database of its own.
static bool select_database(importing *job)
{
    sk_server *skein = &job->skein;
    if (skein->database == job->source.database) return true;
    if (job->source.database == 1) { // an older cluster takes it for a name of database 0, whose keys would be replaced
        sk_server_send(skein, "SPACE INFO default");
        if (sk_resp_field(sk_server_reply(skein), "number")->integer == 1) return false;
    }
    sk_server_send(skein, "SELECT %u", (uint64_t)job->source.database);
    if (sk_server_reply(skein)->type == SK_RESP_FAILURE) return false;
    skein->database = job->source.database;
    return true;
}

static void take_batch(importing *job, bool copy)
{
    if (!job->batch.count) return;
    if (!job->source.all || select_database(job)) (copy ? copy_batch : compare_batch)(job);
    else if (!job->skein.code) job->homeless += job->batch.count;
}

// Says what went wrong with either side, and returns the exit code. 0: nothing did.
static int report(const importing *job)
{
    if (job->source.server.code) fprintf(stderr, "skein import: the source: %s\n", job->source.server.problem);
    else if (job->skein.code) fprintf(stderr, "skein import: %s\n", job->skein.problem);
    return job->source.server.code ? job->source.server.code : job->skein.code;
}

static bool is_inside(sk_import_position position)
{
    return position.database || position.at;
}

static void show_progress(const importing *job, bool copy, sk_import_position position)
{
    char database[24] = "";
    if (position.database) snprintf(database, sizeof database, "%lu:", position.database);
    if (copy)
        fprintf(stderr, "%" PRIu64 " keys copied; to go on from here: --resume %s%" PRIu64 "\n", job->good, database,
                position.at);
    else fprintf(stderr, "%" PRIu64 " keys compared\n", job->good + job->bad);
}

// False: it was stopped.
static bool run_pass(importing *job, bool copy, sk_import_position position)
{
    sk_ns shown = sk_client_now();
    job->good = job->bad = job->homeless = 0;
    do {
        sk_import_position next = position;
        int attempts = 0;
        if (sk_import_source_next(&job->source, &next, &job->batch)) break;
        do take_batch(job, copy);
        while (sk_server_retry(&job->skein, &attempts));
        if (job->skein.code) break;
        position = next;
        if (is_inside(position) && sk_client_now() - shown >= SK_S) {
            show_progress(job, copy, position);
            shown = sk_client_now();
        }
    } while (is_inside(position));
    if (is_inside(position)) show_progress(job, copy, position);
    return !job->source.server.code && !job->skein.code;
}

static void say_what_is_left_out(const importing *job)
{
    const sk_import_source *source = &job->source;
    if (job->homeless)
        printf("left out: %" PRIu64
               " keys of other databases, which this cluster lacks or takes for database 0 (see --db and --space)\n",
               job->homeless);
    if (source->elsewhere) printf("left out: %" PRIu64 " keys of other databases (see --db)\n", source->elsewhere);
    if (source->functions)
        printf("left out: %" PRIu64 " function libraries (use skein call FUNCTION LOAD)\n", source->functions);
    if (source->lost) printf("left out: %" PRIu64 " keys of the AOF's base, named above\n", source->lost);
    if (source->file.is_aof_base && !source->server.scratch)
        puts("left out: all later writes, since this is only the base of an AOF (import its folder)");
    if (source->notes.size) fwrite(source->notes.data, 1, source->notes.size, stdout);
}

static int copy_and_compare(importing *job, const sk_arguments *arguments, sk_import_position position)
{
    const char *space = sk_cli_value(arguments, "--space");
    if (sk_server_open(&job->skein) || (space && sk_server_select_space(&job->skein, space))) return report(job);
    if (job->source.all) { // a cluster that 0.2.0 founded takes only database 0, as it did, until SPACE SEPARATE
        sk_server_send(&job->skein, "SPACE INFO default");
        job->source.all = sk_resp_field(sk_server_reply(&job->skein), "number")->integer != 1;
        if (!job->source.all) sk_buffer_clear(&job->source.databases);
    }
    if (!sk_cli_value(arguments, "--compare-only")) {
        bool moves = job->source.wanted && !space && !is_inside(position);
        if (moves && sk_import_clashes(&job->source, &job->skein)) return SK_EXIT_FAILED;
        if (job->source.server.code || job->skein.code || !run_pass(job, true, position)) return report(job);
        printf("%" PRIu64 " keys copied, %" PRIu64 " failed\n", job->good, job->bad);
    }
    uint64_t failed = job->bad;
    if (!run_pass(job, false, (sk_import_position){0})) return report(job);
    printf("%" PRIu64 " keys equal, %" PRIu64 " differ\n", job->good, job->bad);
    say_what_is_left_out(job);
    return failed || job->bad || job->homeless || job->source.lost ? SK_EXIT_FAILED : SK_EXIT_OK;
}

static int run_mosquitto(const sk_arguments *arguments)
{
    static const char *const for_keys[] = {"--db", "--match", "--space", "--resume", "--compare-only"};
    for (size_t i = 0; i < sizeof for_keys / sizeof *for_keys; i++) {
        if (sk_cli_value(arguments, for_keys[i])) return sk_cli_usage(arguments->verb, "%s is for keys", for_keys[i]);
    }
    if (arguments->count != 2) return sk_cli_usage(arguments->verb, "name a mosquitto.conf or a mosquitto.db");
    return sk_mosquitto_import(arguments, arguments->list[1], sk_cli_value(arguments, "--dry-run") != NULL);
}

static int run(const sk_arguments *arguments)
{
    if (arguments->count > 0 && !strcmp(arguments->list[0], "mosquitto")) return run_mosquitto(arguments);
    if (sk_cli_value(arguments, "--dry-run")) return sk_cli_usage(arguments->verb, "--dry-run is for mosquitto");
    if (sk_cli_value(arguments, "--bridges")) return sk_cli_usage(arguments->verb, "--bridges is for mosquitto");
    if (sk_cli_value(arguments, "--revive-logins"))
        return sk_cli_usage(arguments->verb, "--revive-logins is for mosquitto");
    importing job = {0};
    const char *resume = sk_cli_value(arguments, "--resume");
    sk_slice text = sk_slice_text(resume ? resume : "0");
    sk_import_position position = {0};
    if (resume && strchr(resume, ':')) position.database = (unsigned long)sk_migrate_take_number(&text);
    position.at = sk_migrate_take_number(&text);
    if (arguments->count != 1) return sk_cli_usage(arguments->verb, "one source is wanted");
    if (resume && (text.size || resume[strspn(resume, "0123456789:")]))
        return sk_cli_usage(arguments->verb, "--resume takes a number, or DATABASE:NUMBER");
    sk_server_init_cluster(&job.skein, arguments, 0);
    int code = sk_import_source_init(&job.source, arguments->list[0], sk_cli_value(arguments, "--db"),
                                     !sk_cli_value(arguments, "--space"), sk_cli_value(arguments, "--match"));
    code = code ? report(&job) : copy_and_compare(&job, arguments, position);
    sk_import_source_deinit(&job.source);
    sk_server_deinit(&job.skein);
    sk_arena_deinit(&job.batch.arena);
    sk_arena_deinit(&job.copies.arena);
    return code;
}

static const sk_flag flags[] = {
    SK_FLAGS_SERVER,
    {"--db", NULL, "N",
     "only this database of the source, into database 0 (default: each into its own; with --space: 0)"},
    {"--match", NULL, "PATTERN", "only keys that match, as in SCAN"},
    {"--space", NULL, "NAME", "put all keys into this space, behind its prefix (default: route each by its name)"},
    {"--resume", NULL, "POSITION", "go on from a position that an earlier run printed"},
    {"--compare-only", NULL, NULL, "write nothing"},
    {"--bridges", NULL, "FILE", "mosquitto: where its bridges are written, for skein bridge (default bridges.conf)"},
    {"--revive-logins", NULL, NULL, "mosquitto: also bring back the users and passwords that have ended here"},
    {"--dry-run", NULL, NULL, "mosquitto: make every check and say what would be taken, but write nothing"},
};

const sk_verb sk_verb_import = {
    .name = "import",
    .usage = "redis://[[USER]:PASSWORD@]HOST[:PORT] | FILE | AOF-FOLDER | - | mosquitto FILE [flags]",
    .summary = "copies keys from Redis, Valkey, KeyDB, an RDB file or an AOF; takes over a Mosquitto",
    .help =
        "Copies all types with their deadlines, then reads both sides again and compares them. Keys of the same name\n"
        "are replaced; other keys stay. The source is only read. Its password may also be given in $REDISCLI_AUTH.\n"
        "A file may be gzip'ed; - is the standard input. Lines with \"left out\" say what was not copied.\n"
        "Exit code 0 means that every key of the source is equal here, so stop the writers first.\n"
        "\n"
        "mosquitto FILE reads a mosquitto.conf and the files that it names, or a mosquitto.db alone. It imports\n"
        "users, topic rights, retained messages and sessions, prints the listeners as a setting, and lists each line\n"
        "that it did not take; then the exit code is 1. Stop Mosquitto first, so that it saves its database.\n",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .run = run,
};
