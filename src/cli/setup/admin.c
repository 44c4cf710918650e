#include "cli/setup/admin.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/calendar.h"
#include "kit/addresses.h"
#include "kit/duration.h"
#include "kit/login.h"
#include "tls/pki.h"

#define LOOPBACK  "127.0.0.1"
#define CANDIDATE SK_SETUP_ADMIN "/new"     // beside the key in use, which may be on an encrypted disk
#define LASTING   SK_SETUP_ADMIN "/lasting" // marks a certificate that lasts as long as the authority

enum { NEW_LOGIN_PATIENCE_S = 20 };

typedef struct admin_login {
    sk_endpoint node;
    sk_tls_config tls;
} admin_login;

// ---- Commands ----

// Without a folder, it logs in as nobody.
static admin_login login_at(const sk_setup_job *job, const char *host, const char *folder)
{
    admin_login login = {0};
    (void)sk_endpoint_parse(sk_setup_address(job->arena, host, job->port), 0, &login.node);
    if (!folder) return login;
    login.tls.authorities = SK_SETUP_AUTHORITY;
    login.tls.certificate = sk_setup_format(job->arena, "%s/client.crt", folder);
    login.tls.key = sk_setup_format(job->arena, "%s/client.key", folder);
    return login;
}

static admin_login saved_login(const sk_setup_job *job)
{
    static const sk_flag flags[] = {SK_FLAGS_SERVER};
    static const sk_verb verb = {
        .name = "setup", .usage = "--finish", .flags = flags, .flag_count = sizeof flags / sizeof *flags};
    sk_arguments *saved = sk_arena_take(job->arena, sizeof *saved);
    *saved = (sk_arguments){.verb = &verb};
    admin_login login = login_at(job, LOOPBACK, NULL);
    if (job->has_failed || sk_login_load(saved)) return login;
    if (sk_login_saved(saved, "SKEIN_ADDR") && !sk_addresses_read(saved)) login.node = saved->nodes[0];
    login.node.credentials.user = sk_login_saved(saved, "SKEIN_USER");
    login.node.credentials.password = sk_login_saved(saved, "SKEIN_PASS");
    login.tls.authorities = sk_login_saved(saved, "SKEIN_CACERT");
    login.tls.key = sk_login_saved(saved, "SKEIN_KEY");
    if (login.tls.key) login.tls.certificate = sk_login_saved(saved, "SKEIN_CERT");
    return login;
}

static bool may_pass(int code)
{
    return code == SK_EXIT_UNAVAILABLE || code == SK_EXIT_TRY_LATER;
}

// Sends the words, or without any the part. Each attempt connects anew, since the node's users change meanwhile.
static const sk_resp_value *call(sk_setup_job *job, admin_login login, unsigned patience_s, const char *const *words,
                                 enum sk_new_site_part part)
{
    sk_resp_value *reply = sk_arena_take(job->arena, sizeof *reply);
    *reply = (sk_resp_value){.type = SK_RESP_FAILURE};
    if (job->has_failed) return reply;
    sk_tls_problem problem;
    bool has_tls = login.tls.authorities || login.tls.certificate;
    if (has_tls) login.node.credentials.tls = sk_tls_open(&login.tls, &problem);
    if (has_tls && !login.node.credentials.tls) {
        reply->text = sk_arena_copy(job->arena, sk_slice_text(problem.text));
        return reply;
    }
    sk_word_list list = words ? sk_setup_words(job, words) : (sk_word_list){0};
    sk_ns deadline = sk_setup_deadline(patience_s);
    int code;
    do {
        sk_server server;
        sk_server_init_node(&server, NULL, &login.node, 0);
        code = words ? sk_words_call(&server, &list) : sk_new_site_add(&server, part);
        if (code) reply->text = sk_arena_copy(job->arena, sk_slice_text(server.problem));
        else *reply = sk_resp_copy(job->arena, server.reply);
        sk_server_deinit(&server);
    } while (may_pass(code) && sk_setup_pause(job, deadline));
    sk_tls_close(login.node.credentials.tls);
    return reply;
}

static const sk_resp_value *require(sk_setup_job *job, const char *const *words, const sk_resp_value *reply)
{
    if (reply->type != SK_RESP_FAILURE) return reply;
    sk_setup_warn(job, "%s", sk_setup_keep(job->arena, reply->text));
    sk_setup_fail(job, "the node refused %s %s. Mend that, and run this again", words[0], words[1]);
    return reply;
}

const sk_resp_value *sk_setup_ask(sk_setup_job *job, unsigned patience_s, const char *const *words)
{
    return call(job, saved_login(job), patience_s, words, SK_NEW_SITE_PARTS);
}

const sk_resp_value *sk_setup_send(sk_setup_job *job, const char *const *words)
{
    return require(job, words, sk_setup_ask(job, SK_SETUP_PATIENCE_S, words));
}

void sk_setup_add_part(sk_setup_job *job, enum sk_new_site_part part)
{
    require(job, sk_new_site_words(part), call(job, saved_login(job), SK_SETUP_PATIENCE_S, NULL, part));
}

// ---- Subcommands ----

static sk_word_list skein_words(const sk_setup_job *job, const char *const *words)
{
    sk_word_list list = sk_setup_words(job, SK_WORDS(job->skein));
    while (*words) sk_words_add(&list, *words++);
    return list;
}

static sk_setup_result run_patiently(sk_setup_job *job, const char *const *words)
{
    sk_ns deadline = sk_setup_deadline(SK_SETUP_PATIENCE_S);
    sk_setup_result result;
    do result = sk_setup_run(job, SK_SETUP_TAKE_ALL, skein_words(job, words));
    while (may_pass(result.code) && sk_setup_pause(job, deadline));
    if (!result.code) return result;
    if (*result.output) fprintf(stderr, "%s\n", result.output);
    if (*result.errors) fprintf(stderr, "%s\n", result.errors);
    return result;
}

const char *sk_setup_skein(sk_setup_job *job, const char *const *words)
{
    sk_setup_result result = run_patiently(job, words);
    return result.code ? NULL : result.output;
}

const char *sk_setup_skein_must(sk_setup_job *job, const char *const *words)
{
    sk_setup_result result = run_patiently(job, words);
    if (!result.code) return result.output;
    if (!job->has_failed) job->exit_code = result.code;
    job->has_failed = true;
    return "";
}

json_t *sk_setup_skein_json(sk_setup_job *job, const char *const *words, int *code)
{
    sk_word_list list = skein_words(job, words);
    sk_words_add(&list, "--json");
    sk_setup_result result = sk_setup_run(job, SK_SETUP_TAKE_ALL, list);
    if (code) *code = result.code;
    return json_loads(result.output, 0, NULL);
}

// ---- The saved login ----

// A node that does not know its users yet lets anybody in, as `default`.
static bool is_admin(sk_setup_job *job, admin_login login)
{
    return sk_slice_equal(call(job, login, 0, SK_WORDS("ACL", "WHOAMI"), SK_NEW_SITE_PARTS)->text,
                          sk_slice_text("admin"));
}

bool sk_setup_is_admin_at(sk_setup_job *job, const char *host, const char *folder)
{
    return is_admin(job, login_at(job, host, folder));
}

void sk_setup_add_admin(sk_setup_job *job)
{
    const char *const *words = SK_WORDS("ACL", "SETUSER", "admin", "on", "~*", "&*", "+@all");
    const char *password = sk_setup_noted(job, "first-password");
    admin_login first = login_at(job, LOOPBACK, NULL);
    if (*password) first.node.credentials = (sk_credentials){.user = "default", .password = password};
    if (!is_admin(job, saved_login(job)))
        require(job, words, call(job, first, SK_SETUP_PATIENCE_S, words, SK_NEW_SITE_PARTS));
}

// A voter can issue any certificate, so one for admin gives its root nothing new, and may last as long as the authority.
static bool issue_candidate(sk_setup_job *job, uint64_t machine)
{
    sk_pki_subject admin = {.user = "admin", .machine = machine, .hosts = "", .days = SK_PKI_AUTHORITY_DAYS};
    sk_tls_problem problem;
    if (!sk_pki_issue(job->tls_dir, &admin, CANDIDATE, &problem)) {
        sk_setup_warn(job, "%s", problem.text);
        return false;
    }
    for (sk_ns deadline = sk_setup_deadline(NEW_LOGIN_PATIENCE_S); !sk_setup_is_admin_at(job, LOOPBACK, CANDIDATE);) {
        if (!sk_setup_pause(job, deadline)) return false;
    }
    return true;
}

// The tag by which a certificate ends when this machine leaves the site. 0: the node has an older program.
static uint64_t machine_tag(sk_setup_job *job, admin_login login)
{
    return (uint64_t)call(job, login, NEW_LOGIN_PATIENCE_S, SK_WORDS("NODE", "MACHINE"), SK_NEW_SITE_PARTS)->integer;
}

static bool is_up_to_date(sk_setup_job *job, admin_login login)
{
    sk_certificate own = {0};
    if (!login.tls.certificate || access(LASTING, F_OK) || !is_admin(job, login)) return false;
    if (!sk_pki_has(job->tls_dir, SK_TLS_AUTHORITY_KEY)) return true; // a better login needs the CA key
    (void)sk_pki_describe(SK_SETUP_ADMIN, "client.crt", &own, &(size_t){1}, &(sk_tls_problem){0});
    return own.machine == machine_tag(job, login) && (sk_pki_is_from_newest(job->tls_dir, login.tls.certificate) ||
                                                      sk_pki_key_rank(job->tls_dir, &(sk_tls_problem){0}));
}

static void end_candidate(sk_setup_job *job, bool is_kept)
{
    for (const char *const *name = SK_WORDS(SK_TLS_AUTHORITIES, "client.key", "client.crt"); *name; name++) {
        const char *from = sk_setup_format(job->arena, CANDIDATE "/%s", *name);
        if (is_kept)
            sk_setup_write(job, sk_setup_format(job->arena, SK_SETUP_ADMIN "/%s", *name), sk_setup_read(job, from),
                           0600);
        (void)unlink(from);
    }
    (void)rmdir(CANDIDATE);
}

static void save_login(sk_setup_job *job)
{
    char real[PATH_MAX];
    const char *old = sk_setup_read(job, SK_SETUP_LOGIN);
    sk_setup_write(job, LASTING, "", 0600);
    if (strstr(old, "SKEIN_PASS") && realpath(SK_SETUP_LOGIN, real)) {
        sk_setup_write(job, sk_setup_format(job->arena, "%s.old", real), old, 0600);
        sk_setup_say(job, "The saved login is a certificate now. The password that it had is in %s.old.", real);
    }
    sk_tls_config files = login_at(job, LOOPBACK, SK_SETUP_ADMIN).tls;
    const char *text =
        sk_setup_format(job->arena, "SKEIN_ADDR=" LOOPBACK ":%s\nSKEIN_CACERT=%s\nSKEIN_CERT=%s\nSKEIN_KEY=%s\n",
                        job->port, files.authorities, files.certificate, files.key);
    sk_setup_write(job, SK_SETUP_LOGIN, text, 0600);
}

// The new login replaces the present one only once it has worked.
const char *sk_setup_issue_login(sk_setup_job *job)
{
    if (job->has_failed || is_up_to_date(job, saved_login(job))) return NULL;
    if (!sk_pki_has(job->tls_dir, SK_TLS_AUTHORITY_KEY))
        return "it gets the authority's key only as a voter. When it is one, run: sudo skein-setup --finish";
    if (mkdir(SK_SETUP_ADMIN, 0700) && errno != EEXIST) return "/etc/skein cannot be written";
    // A node may demand a certificate even for telling its tag.
    bool works = issue_candidate(job, 0) && issue_candidate(job, machine_tag(job, login_at(job, LOOPBACK, CANDIDATE)));
    end_candidate(job, works);
    if (works) {
        save_login(job);
        return NULL;
    }
    char now[SK_MINUTE_TEXT_SIZE];
    return sk_setup_format(job->arena,
                           "check its clock, which says %s UTC, and that the user admin is on. "
                           "Then run: sudo skein-setup --finish",
                           sk_date_minute_text((uint64_t)sk_wall_ms(), now));
}
