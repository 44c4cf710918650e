// skein ca: replaces the certificate authority of a running site.
//
//   1. This machine makes a new authority. Every node trusts both, and the voters fetch the key (host/renewal.h).
//      The old one goes on signing for nodes (tls/issuers.h).
//   2. With --now, every node gets a certificate of the new one,
//   3. and then stops trusting the old one.
//   4. The connectors get new passwords, since a card that has the old key has those too.
//
// A step begins when all nodes have done the one before, so they can always link. Each may be repeated. This machine's
// ca.crt changes first and last, so it has two authorities exactly while a replacement is under way.
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/level.h"
#include "base/text.h"
#include "base/words.h"
#include "connectors/runner/actions.h"
#include "kit/action.h"
#include "kit/ask.h"
#include "kit/login.h"
#include "kit/new_file.h"
#include "kit/optional.h"
#include "kit/output.h"
#include "kit/terminal.h"
#include "tls/pki.h"

#define DIR_DEFAULT "/var/lib/skein/tls"
#define PEM_END     "-----END CERTIFICATE-----\n"

enum { MEMBERS_MAX = 16, AUTHORITIES_MAX = 16, RENEW_TRIES = 60 };

static const sk_ns patience = 30 * SK_S, renew_pause = 500 * SK_MS;

static const sk_flag flags[] = {
    SK_FLAGS_SERVER,
    {"--dir", NULL, "DIR", "the tls directory of the node on this machine (default " DIR_DEFAULT ")"},
    {"--now", NULL, NULL, "replace: end the old CA too; a client that lacks the new one cannot connect then"},
    {"--names", NULL, "LIST", "replace: limit the new CA to these domains and networks (default: as the old one)"},
    SK_FLAG_JSON,
};

typedef struct ca_member {
    int64_t id;
    sk_endpoint address;
    sk_endpoint advertised; // where clients find it; zeroed if that is unknown
} ca_member;

typedef struct ca_job {
    const sk_arguments *arguments;
    const char *dir;
    char path[PATH_MAX]; // the path of this machine's ca.crt
    sk_certificate authorities[AUTHORITIES_MAX];
    size_t authority_count;
    ca_member members[MEMBERS_MAX]; // this machine's node is the last
    size_t member_count;
    sk_tls_files files;
    sk_server node; // the member that was asked last
    sk_tls *pinned; // the TLS context of `node`, if it is not the login's
    sk_tls_problem problem;
} ca_job;

#define FAIL(job, ...) ((void)snprintf((job)->problem.text, sizeof(job)->problem.text, __VA_ARGS__), false)

// ---- The members ----

// Connects anew each time, which reads the login's files again. With a `pin`, any node of that authority will do.
static bool ask_once(ca_job *job, sk_endpoint address, const char *pin, const char *const *words)
{
    sk_server_deinit(&job->node);
    sk_tls_close(job->pinned);
    sk_tls_config config = {.pin = pin, .certificate = job->files.config.certificate, .key = job->files.config.key};
    job->pinned = pin ? sk_tls_open(&config, &job->problem) : NULL;
    if (job->pinned) {
        address.credentials.tls = job->pinned;
        address.credentials.files = NULL;
    }
    sk_server_init_node(&job->node, NULL, &address, patience);
    return !sk_server_ask(&job->node, words);
}

// A site that has left the networks to which its authority is limited has no certificates for its addresses yet.
static bool ask(ca_job *job, const ca_member *member, const char *const *words)
{
    bool good = ask_once(job, member->address, NULL, words);
    for (size_t i = 0; !good && i < job->authority_count && sk_remote_tls_failed(&job->node.remote); i++)
        good = ask_once(job, member->address, job->authorities[i].fingerprint, words);
    return good || FAIL(job, "node %" PRId64 ": %.400s", member->id, job->node.problem);
}

static bool read_authorities(ca_job *job)
{
    job->authority_count = AUTHORITIES_MAX;
    return sk_pki_describe(job->dir, SK_TLS_AUTHORITIES, job->authorities, &job->authority_count, &job->problem);
}

// The place in ca.crt of the authority that has signed the member's certificate. -1: see the problem.
static int rank_of(ca_job *job, const ca_member *member)
{
    if (!ask(job, member, (const char *const[]){"NODE", "AUTHORITY", NULL})) return -1;
    for (size_t i = 0; i < job->authority_count; i++) {
        if (sk_slice_equal(sk_resp_item(job->node.reply, 0)->text, sk_slice_text(job->authorities[i].fingerprint)))
            return (int)i;
    }
    (void)FAIL(job, "node %" PRId64 " has no certificate from %.300s", member->id, job->path);
    return -1;
}

static bool add_member(ca_job *job, const sk_resp_value *row, const sk_server *entry)
{
    char address[SK_HOST_SIZE_MAX];
    ca_member *member = &job->members[job->member_count++];
    *member = (ca_member){.id = sk_resp_field(row, "id")->integer, .address = entry->endpoint};
    sk_terminal_copy(address, sizeof address, sk_resp_field(row, "client_address")->text);
    if (sk_endpoint_parse(address, 0, &member->advertised) ||
        sk_text_is_among(sk_slice_text(member->advertised.host), "0.0.0.0 ::"))
        member->advertised = (sk_endpoint){0};
    if (!sk_resp_field(row, "self")->integer &&
        (!sk_resp_field(row, "linked")->integer || sk_endpoint_parse(address, 0, &member->address)))
        return FAIL(job, "node %" PRId64 " is away: bring it back, or run skein member remove %" PRId64, member->id,
                    member->id);
    member->address.credentials = job->arguments->credentials;
    if (member->address.credentials.tls) member->address.credentials.files = &job->files;
    return true;
}

static bool find_members(ca_job *job, sk_server *entry)
{
    sk_certificate own;
    if (!read_authorities(job) || !sk_pki_describe(job->dir, SK_TLS_NODE_CERT, &own, &(size_t){1}, &job->problem))
        return false;
    if (!sk_server_has_level(entry, SK_LEVEL_6))
        return FAIL(job, "this needs cluster level 6: see docs/manual/upgrading.md");
    if (sk_server_ask(entry, (const char *const[]){"NODE", "LIST", NULL})) return false;
    const sk_resp_value *last = NULL;
    for (size_t i = 0; i < entry->reply->count && i < MEMBERS_MAX; i++) {
        const sk_resp_value *row = &entry->reply->items[i];
        if (sk_resp_field(row, "id")->integer == own.node) last = row;
        else if (!add_member(job, row, entry)) return false;
    }
    if (!last) return FAIL(job, "%.300s is not the directory of a member", job->dir);
    bool good = add_member(job, last, entry);
    for (size_t i = 0; good && i < job->member_count; i++) good = rank_of(job, &job->members[i]) >= 0;
    return good;
}

// ---- The saved login ----

static bool rewrite(ca_job *job, const char *path, sk_slice text, mode_t mode)
{
    FILE *file = sk_new_file_open(path);
    bool written = file && fwrite(text.data, 1, text.size, file) == text.size && !fchmod(fileno(file), mode);
    return (file && sk_new_file_close(file, path, written) && written) ||
           FAIL(job, "%.300s: %s", path, strerror(errno));
}

static bool renew_saved_certificate(ca_job *job)
{
    const sk_tls_config *login = &job->files.config;
    if (!login->certificate || sk_pki_is_from_newest(job->dir, login->certificate)) return true;
    sk_certificate old;
    if (!sk_pki_describe(*login->certificate == '/' ? "" : ".", login->certificate, &old, &(size_t){1}, &job->problem))
        return false;
    sk_pki_subject subject = {
        .user = old.name, .machine = old.machine, .days = (int)((old.not_after - old.not_before) / SK_TLS_DAY_S) - 1};
    sk_pki_bundle bundle = {0};
    bool good = sk_pki_make_key(&bundle, &job->problem) && sk_pki_sign(job->dir, &subject, &bundle, &job->problem) &&
                rewrite(job, login->key, sk_buffer_slice(&bundle.key), 0600) &&
                rewrite(job, login->certificate, sk_buffer_slice(&bundle.certificate), 0600);
    sk_pki_bundle_deinit(&bundle);
    return good;
}

// ---- The steps ----

// Appends the machines' addresses and the hosts of this node's certificate, which include the virtual IP, each with a
// comma. A site that has moved beyond its authority's networks has no use for the latter.
static void list_needed_hosts(const ca_job *job, sk_buffer *out)
{
    const char *own = job->members[job->member_count - 1].advertised.host;
    if (sk_pki_permits(job->dir, own, false, &(sk_tls_problem){0})) sk_pki_list_hosts(job->dir, out);
    for (size_t i = 0; i < job->member_count; i++) {
        const char *host = job->members[i].advertised.host;
        if (*host) sk_buffer_printf(out, "%s,", host);
    }
}

// A renewal drops the hosts that the new authority forbids, and no client could connect there with TLS.
static bool check_names(ca_job *job, const char *names)
{
    sk_buffer hosts = {0}, missing = {0};
    list_needed_hosts(job, &hosts);
    for (sk_slice rest = sk_buffer_slice(&hosts), one; rest.size && sk_text_next(&rest, ',', &one);) {
        char host[SK_HOST_SIZE_MAX];
        sk_terminal_copy(host, sizeof host, one);
        if (!sk_pki_would_permit(names, host) && !sk_text_is_among(one, missing.size ? (const char *)missing.data : ""))
            sk_buffer_printf(&missing, "%s ", host);
    }
    bool good = !missing.size || FAIL(job, "the site's certificates need more than these --names. Add: %.400s",
                                      (const char *)missing.data);
    sk_buffer_deinit(&hosts);
    sk_buffer_deinit(&missing);
    return good;
}

static bool make_authority(ca_job *job)
{
    if (job->files.config.certificate && !sk_login_saved(job->arguments, "SKEIN_CERT"))
        return FAIL(job, "your certificate would end on the way: use the saved login, or a password");
    const char *names = sk_cli_value(job->arguments, "--names");
    if (job->authority_count == 1)
        return (!names || check_names(job, names)) && sk_pki_add_authority(job->dir, names, &job->problem) &&
               read_authorities(job);
    if (names) return FAIL(job, "the new CA is made already: go on without --names");
    return sk_pki_key_rank(job->dir, &job->problem) == 0 ||
           FAIL(job, "this machine lacks the new CA's key: go on where you began");
}

static bool spread(ca_job *job, bool only_newest)
{
    sk_buffer bytes = {0};
    bool good = sk_pki_read_authorities(job->dir, &bytes, &job->problem);
    sk_buffer_append_byte(&bytes, 0);
    char *text = (char *)bytes.data, *end = strstr(text, PEM_END);
    if (only_newest && end) end[strlen(PEM_END)] = 0;
    for (size_t i = 0; good && i < job->member_count; i++)
        good = ask(job, &job->members[i], (const char *const[]){"NODE", "TRUST", text, NULL});
    const char *copy = sk_login_saved(job->arguments, "SKEIN_CACERT");
    if (good && copy && strcmp(copy, job->path) != 0) good = rewrite(job, copy, sk_slice_text(text), 0644);
    sk_buffer_deinit(&bytes);
    return good && read_authorities(job);
}

static bool renew_node(ca_job *job, const ca_member *member)
{
    for (int i = 0; i < RENEW_TRIES; i++) {
        int rank = rank_of(job, member);
        if (rank <= 0) return !rank;
        if (!ask(job, member, (const char *const[]){"NODE", "RENEW", NULL})) return false;
        sk_client_sleep(renew_pause);
    }
    return FAIL(job, "node %" PRId64 " gets no new certificate: look at its clock and its log", member->id);
}

static bool renew_connectors(ca_job *job)
{
    return ask(job, &job->members[job->member_count - 1], (const char *const[]){"NODE", "AUTHORITY", NULL}) &&
           (sk_connector_renew_logins(&job->node) ||
            FAIL(job, "the connectors keep their old passwords: %.400s", job->node.problem));
}

static bool replace(ca_job *job)
{
    if (!make_authority(job)) return false;
    bool ends_old = sk_cli_value(job->arguments, "--now");
    bool good = spread(job, false) && renew_saved_certificate(job);
    for (size_t i = 0; good && ends_old && i < job->member_count; i++) good = renew_node(job, &job->members[i]);
    if (good && (!ends_old || (spread(job, true) && renew_connectors(job)))) return true;
    fputs("skein ca: it is not finished. Mend what follows, and run the same command again\n", stderr);
    return false;
}

// ---- Devices that lack the new authority ----

// Fills the object with what each device lacks. One node that has seen it ready is enough.
static bool find_lacking(ca_job *job, json_t *lacking)
{
    char made[24];
    (void)snprintf(made, sizeof made, "%" PRIu64, job->authorities->issued_ms);
    json_t *ready = json_object();
    bool good = true;
    for (size_t i = 0; good && i < job->member_count; i++) {
        good = ask(job, &job->members[i],
                   (const char *const[]){"NODE", "LACKING", job->authorities->fingerprint, made, NULL});
        for (size_t at = 0; good && at + 1 < job->node.reply->count; at += 2) {
            char id[SK_HOST_SIZE_MAX];
            const sk_resp_value *what = &job->node.reply->items[at + 1];
            sk_terminal_copy(id, sizeof id, job->node.reply->items[at].text);
            if (!what->text.size) json_object_set_new(ready, id, json_true());
            if (json_object_get(ready, id)) json_object_del(lacking, id);
            else json_object_set_new(lacking, id, sk_ask_json(what));
        }
    }
    json_decref(ready);
    return good;
}

static void print_state(const ca_job *job, json_t *lacking, bool has_changed)
{
    bool is_under_way = job->authority_count > 1;
    printf(is_under_way ? "The site trusts the new CA (%s), and still the old one.\n"
                        : "The site trusts one CA (%s).\n",
           job->authorities->name);
    puts(json_object_size(lacking) ? "These devices have not shown that they have it:" : "No device lacks it.");
    for (void *at = json_object_iter(lacking); at; at = json_object_iter_next(lacking, at)) {
        const char *id = json_object_iter_key(at);
        if (strcmp(sk_ask_text(lacking, id), "certificate") != 0)
            printf("    %-24s needs ca.crt, if it uses TLS\n", id);
        else printf("    %-24s needs the files of: skein device certificate %s --renew\n", id, id);
    }
    if (has_changed)
        printf("Browsers and programs need %s too, and users with a certificate need a new one.\n", job->path);
    if (is_under_way)
        puts("A device with a password can show it only afterwards. To end the old CA: skein ca replace --now");
    else if (has_changed && job->member_count > 1)
        puts("For their saved logins, run this on the other machines: sudo skein-setup --finish");
}

static int run_action(sk_server *entry, const sk_arguments *arguments)
{
    const char *dir = sk_cli_value(arguments, "--dir");
    bool replaces = !strcmp(arguments->list[0], "replace");
    if (!replaces && sk_cli_value(arguments, "--now")) return sk_cli_usage(arguments->verb, "--now is for replace");
    ca_job job = {.arguments = arguments, .dir = dir ? dir : DIR_DEFAULT, .files.config = arguments->tls_files.config};
    (void)snprintf(job.path, sizeof job.path, "%s/" SK_TLS_AUTHORITIES, job.dir);
    job.files.config.authorities = job.path;
    sk_server_init(&job.node);
    json_t *lacking = json_object();
    // Asking first proves the rights on every node before anything changes.
    bool good = find_members(&job, entry) && find_lacking(&job, lacking);
    if (good && replaces) good = replace(&job) && !json_object_clear(lacking) && find_lacking(&job, lacking);
    if (good && sk_output_wants_json(arguments))
        sk_output_json_line("{s:s, s:b, s:O}", "authority", job.authorities->fingerprint, "trusts_old",
                            job.authority_count > 1, "lacking", lacking);
    else if (good) print_state(&job, lacking, replaces);
    else if (!entry->code) fprintf(stderr, "skein ca: %s\n", job.problem.text);
    json_decref(lacking);
    int code = good ? SK_EXIT_OK : job.node.code == SK_EXIT_NO_PERMISSION ? job.node.code : SK_EXIT_FAILED;
    sk_server_deinit(&job.node);
    sk_tls_close(job.pinned);
    return code;
}

static int run(const sk_arguments *arguments)
{
    static const sk_action actions[] = {{"replace status", 1, 1, run_action}, {0}};
    return sk_action_run(arguments, actions, "say replace or status");
}

const sk_verb sk_verb_ca = {
    .name = "ca",
    .usage = "replace [--now] | status",
    .summary = "replaces the site's certificate authority",
    .help = "  replace        makes a new CA, which all machines trust beside the old one\n"
            "  replace --now  also ends the old one, as a stolen machine or card demands\n"
            "  status         changes nothing\n"
            "Each says which devices still lack the new CA. Run it as root on a machine with data, while all are on.\n",
    .flags = flags,
    .flag_count = sizeof flags / sizeof *flags,
    .run = run,
};
