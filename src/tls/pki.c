#include "tls/pki.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/hash.h"
#include "tls/issuers.h"
#include "tls/names.h"

enum { PUBLIC_KEY_MAX = 2048, PEM_SIZE_MAX = 16 * 1024, SPREAD_DAYS = 7, URGENT_DAYS = 30 };
enum { GENERATIONS_SIZE_MAX = 128 * 1024, COPY_SIZE_MAX = 1024 * 1024 };

_Static_assert((int)SK_ISSUERS_MAX <= (int)SK_PKI_NO_KEY, "no rank means that there is no key");

// ---- Files ----

static const char *path_of(const char *dir, const char *name, char out[PATH_MAX])
{
    snprintf(out, PATH_MAX, "%s/%s", dir, name);
    return out;
}

bool sk_pki_has(const char *dir, const char *name)
{
    char path[PATH_MAX];
    return access(path_of(dir, name, path), F_OK) == 0 || (errno != ENOENT && errno != ENOTDIR);
}

bool sk_pki_can_save(const char *dir, sk_tls_problem *problem)
{
    char path[PATH_MAX], *existing = path;
    snprintf(path, sizeof path, "%s", dir);
    while (access(existing, F_OK) && errno == ENOENT && strlen(existing) > 1) existing = dirname(existing);
    return !access(existing, W_OK | X_OK) || sk_tls_fail(problem, "cannot write to %s: %s", dir, strerror(errno));
}

// What root creates in the daemon's directory must belong to the daemon.
static bool inherit_owner(int parent, int fd)
{
    struct stat status;
    return geteuid() != 0 ||
           (!fstat(parent, &status) && (status.st_uid == 0 || !fchown(fd, status.st_uid, status.st_gid)));
}

// Creates what is missing of the path. A descriptor, or -1 with errno.
static int open_directory(const char *dir)
{
    char path[PATH_MAX], *rest = NULL;
    snprintf(path, sizeof path, "%s", dir);
    int fd = open(dir, O_DIRECTORY | O_CLOEXEC);
    if (fd >= 0 || errno != ENOENT) return fd;
    fd = open(*dir == '/' ? "/" : ".", O_DIRECTORY | O_CLOEXEC);
    for (const char *name = strtok_r(path, "/", &rest); name && fd >= 0; name = strtok_r(NULL, "/", &rest)) {
        int parent = fd;
        bool made = mkdirat(parent, name, 0700) == 0;
        fd = made || errno == EEXIST ? openat(parent, name, O_DIRECTORY | O_CLOEXEC | (made ? O_NOFOLLOW : 0)) : -1;
        if (made && fd >= 0 && (!inherit_owner(parent, fd) || fsync(parent))) {
            close(fd);
            fd = -1;
        }
        close(parent);
    }
    return fd;
}

static bool write_file(const char *dir, const char *name, const sk_buffer *text, mode_t mode, sk_tls_problem *problem)
{
    char temporary[32];
    snprintf(temporary, sizeof temporary, "%s.new", name);
    int parent = open_directory(dir);
    if (parent < 0) return sk_tls_fail(problem, "cannot create %s: %s", dir, strerror(errno));
    unlinkat(parent, temporary, 0);
    int fd = openat(parent, temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    if (fd >= 0) errno = ENOSPC; // a short write sets none
    bool ok = fd >= 0 && inherit_owner(parent, fd) && write(fd, text->data, text->size) == (ssize_t)text->size &&
              !fsync(fd) && !renameat(parent, temporary, parent, name) && !fsync(parent);
    if (!ok) sk_tls_fail(problem, "cannot write %s/%s: %s", dir, name, strerror(errno));
    if (fd >= 0) close(fd);
    close(parent);
    return ok;
}

void sk_pki_copy(const char *dir, const char *name, sk_buffer *out)
{
    char path[PATH_MAX];
    struct stat status;
    int fd = open(path_of(dir, name, path), O_RDONLY | O_CLOEXEC);
    if (fd < 0) return;
    if (!fstat(fd, &status) && status.st_size > 0 && status.st_size <= COPY_SIZE_MAX) {
        sk_buffer_reserve(out, (size_t)status.st_size);
        if (read(fd, out->data, (size_t)status.st_size) == status.st_size) out->size = (size_t)status.st_size;
    }
    close(fd);
}

bool sk_pki_put_back(const char *dir, const char *name, const sk_buffer *text, sk_tls_problem *problem)
{
    return write_file(dir, name, text, strcmp(name, SK_TLS_NODE_KEY) ? 0644 : 0600, problem);
}

// ---- PEM text ----

// Moves what was written to `bio` to `out`, and frees `bio`.
static bool take_text(BIO *bio, bool written, sk_buffer *out, sk_tls_problem *problem)
{
    char *text = NULL;
    long size = written ? sk_ssl.BIO_get_mem_data(bio, &text) : 0;
    sk_buffer_append(out, text, (size_t)size);
    sk_ssl.BIO_free(bio);
    return written || sk_tls_fail(problem, "OpenSSL failed: %s", sk_openssl_reason());
}

static bool put_certificate(const X509 *certificate, sk_buffer *out, sk_tls_problem *problem)
{
    BIO *bio = sk_ssl.BIO_new(sk_ssl.BIO_s_mem());
    return take_text(bio, bio && certificate && sk_ssl.PEM_write_bio_X509(bio, certificate), out, problem);
}

static bool put_list(const sk_x509_list *list, sk_buffer *out, sk_tls_problem *problem)
{
    for (int i = 0; sk_x509_at(list, i); i++) {
        if (!put_certificate(sk_x509_at(list, i), out, problem)) return false;
    }
    return true;
}

static bool put_key(const EVP_PKEY *key, sk_buffer *out, sk_tls_problem *problem)
{
    BIO *bio = sk_ssl.BIO_new(sk_ssl.BIO_s_mem());
    return take_text(bio, bio && key && sk_ssl.PEM_write_bio_PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL), out,
                     problem);
}

static bool put_keys(const sk_issuers *issuers, sk_buffer *out, sk_tls_problem *problem)
{
    sk_buffer_reserve(out, PEM_SIZE_MAX); // growing would leave a copy in freed memory
    for (int i = 0; i < issuers->count; i++) {
        if (issuers->keys[i] && !put_key(issuers->keys[i], out, problem)) return false;
    }
    return true;
}

static EVP_PKEY *make_key(sk_pki_bundle *bundle, sk_tls_problem *problem)
{
    if (!sk_x509_ready(problem)) return NULL;
    EVP_PKEY *key = sk_ssl.EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    if (put_key(key, &bundle->key, problem)) {
        BIO *bio = sk_ssl.BIO_new(sk_ssl.BIO_s_mem());
        if (take_text(bio, bio && sk_ssl.PEM_write_bio_PUBKEY(bio, key), &bundle->public_key, problem)) return key;
    }
    sk_ssl.EVP_PKEY_free(key);
    return NULL;
}

static EVP_PKEY *parse_public_key(const sk_buffer *text, sk_tls_problem *problem)
{
    BIO *bio = text->size <= PUBLIC_KEY_MAX ? sk_ssl.BIO_new_mem_buf(text->data, (int)text->size) : NULL;
    EVP_PKEY *key = bio ? sk_ssl.PEM_read_bio_PUBKEY(bio, NULL, NULL, "") : NULL;
    sk_ssl.BIO_free(bio);
    if (!key) sk_tls_fail(problem, "the public key cannot be read");
    return key;
}

// ---- Certificates ----

typedef struct authority {
    X509 *issuer;
    EVP_PKEY *key;
} authority;

typedef struct profile {
    const char *name;
    int days, days_back;
    int64_t now;                                                 // 0: the clock's
    const char *constraints, *usage, *purposes, *names, *limits; // extensions in OpenSSL's notation; NULL: left out
    X509_EXTENSION *inherited;
} profile;

// Appends a certificate for `key`, self-signed if by->issuer is NULL. It starts a day ago, since clocks differ.
static bool certify(const authority *by, const profile *what, EVP_PKEY *key, sk_buffer *out, sk_tls_problem *problem)
{
    time_t now = what->now ? (time_t)what->now : time(NULL);
    if (now < (by->issuer ? sk_x509_describe(by->issuer).not_before : SK_TLS_CLOCK_MIN))
        return sk_tls_fail(problem, "set this machine's clock before it issues certificates");
    // It would never be valid, and might replace one that is.
    if (by->issuer && now - (int64_t)what->days_back * SK_TLS_DAY_S >= sk_x509_describe(by->issuer).not_after)
        return sk_tls_fail(problem, "the authority has expired, if this machine's clock is right");
    X509 *made = sk_ssl.X509_new();
    X509 *issuer = by->issuer ? by->issuer : made;
    uint64_t serial;
    bool ok = made && sk_ssl.X509_set_version(made, X509_VERSION_3) && sk_ssl.X509_set_pubkey(made, key) &&
              sk_ssl.RAND_bytes((uint8_t *)&serial, sizeof serial) == 1 &&
              sk_ssl.ASN1_INTEGER_set_uint64(sk_ssl.X509_get_serialNumber(made), serial) &&
              sk_ssl.X509_time_adj_ex(sk_ssl.X509_getm_notBefore(made), -1 - what->days_back, 0, &now) &&
              sk_ssl.X509_time_adj_ex(sk_ssl.X509_getm_notAfter(made), what->days, 0, &now) &&
              sk_ssl.X509_NAME_add_entry_by_NID(sk_ssl.X509_get_subject_name(made), NID_commonName, MBSTRING_ASC,
                                                (const uint8_t *)what->name, -1, -1, 0) &&
              sk_ssl.X509_set_issuer_name(made, sk_ssl.X509_get_subject_name(issuer));
    ok = ok && sk_x509_extend(made, issuer, NID_basic_constraints, what->constraints) &&
         sk_x509_extend(made, issuer, NID_key_usage, what->usage) &&
         sk_x509_extend(made, issuer, NID_ext_key_usage, what->purposes) &&
         sk_x509_extend(made, issuer, NID_subject_alt_name, what->names) &&
         sk_x509_extend(made, issuer, NID_subject_key_identifier, "hash") &&
         sk_x509_extend(made, issuer, NID_authority_key_identifier, by->issuer ? "keyid" : NULL) &&
         sk_x509_extend(made, issuer, NID_name_constraints, what->limits) &&
         (!what->inherited || sk_ssl.X509_add_ext(made, what->inherited, -1)) &&
         sk_ssl.X509_sign(made, by->key, sk_ssl.EVP_sha256()) > 0;
    ok = put_certificate(ok ? made : NULL, out, problem);
    sk_ssl.X509_free(made);
    return ok;
}

bool sk_pki_check_hosts(const char *hosts, sk_tls_problem *problem)
{
    sk_buffer names = {0};
    bool valid = sk_names_of_node(0, hosts, &names, problem);
    sk_buffer_deinit(&names);
    return valid;
}

static bool check_user(const char *user, sk_tls_problem *problem)
{
    size_t size = 0;
    while (user[size] > ' ' && user[size] <= '~') size++;
    return (size && size < SK_TLS_NAME_MAX && !user[size]) ||
           sk_tls_fail(problem, "a user's name must be 1 to 64 ASCII characters without spaces");
}

// ---- The authority ----

static sk_x509_list *read_list(const char *dir, const char *name, sk_tls_problem *problem)
{
    char path[PATH_MAX];
    return sk_x509_read(path_of(dir, name, path), problem);
}

// Fails without a key. Deinit it after a failure too.
static bool load_issuers(sk_issuers *issuers, const char *dir, sk_tls_problem *problem)
{
    *issuers = (sk_issuers){0};
    if (!sk_pki_has(dir, SK_TLS_AUTHORITY_KEY))
        return sk_tls_fail(problem,
                           "%s has no " SK_TLS_AUTHORITY_KEY
                           ": certificates are issued in the tls directory of a voter with data",
                           dir);
    return sk_issuers_init(issuers, dir, problem) && sk_issuers_read_keys(issuers, dir, problem);
}

static bool write_keys(const char *dir, const sk_issuers *issuers, sk_tls_problem *problem)
{
    sk_pki_bundle file = {0};
    bool ok = put_keys(issuers, &file.key, problem) && write_file(dir, SK_TLS_AUTHORITY_KEY, &file.key, 0600, problem);
    sk_pki_bundle_deinit(&file);
    return ok;
}

// An authority's key goes with it.
static bool write_authorities(const char *dir, const sk_buffer *text, sk_tls_problem *problem)
{
    if (!write_file(dir, SK_TLS_AUTHORITIES, text, 0644, problem)) return false;
    sk_issuers left;
    bool ok = !load_issuers(&left, dir, &(sk_tls_problem){0}) || !left.has_stray_key || write_keys(dir, &left, problem);
    sk_issuers_deinit(&left);
    return ok;
}

int sk_pki_key_rank(const char *dir, sk_tls_problem *problem)
{
    sk_issuers issuers;
    int rank = load_issuers(&issuers, dir, problem)    ? sk_issuers_for_clients(&issuers)
               : sk_pki_has(dir, SK_TLS_AUTHORITY_KEY) ? -1
                                                       : SK_PKI_NO_KEY;
    sk_issuers_deinit(&issuers);
    return rank;
}

bool sk_pki_permits(const char *dir, const char *hosts, bool wants_newest, sk_tls_problem *problem)
{
    sk_issuers issuers;
    bool ok = sk_issuers_init(&issuers, dir, problem) && sk_pki_check_hosts(hosts, problem) &&
              sk_names_permitted(sk_x509_at(issuers.trusted, 0), hosts, problem) &&
              (wants_newest || sk_names_permitted(sk_x509_at(issuers.trusted, issuers.shown), hosts, problem) ||
               sk_tls_fail(problem,
                           "the old authority is limited to other names than %.300s: first end it, with skein ca "
                           "replace --now",
                           hosts));
    sk_issuers_deinit(&issuers);
    return ok;
}

bool sk_pki_would_permit(const char *limits, const char *host)
{
    sk_buffer notation = {0};
    bool ok =
        !*limits || !sk_names_limits(limits, &notation, &(sk_tls_problem){0}) || sk_names_would_permit(&notation, host);
    sk_buffer_deinit(&notation);
    return ok;
}

bool sk_pki_add_authority(const char *dir, const char *limits, sk_tls_problem *problem)
{
    char name[SK_TLS_NAME_MAX];
    sk_pki_bundle made = {0};
    sk_buffer_reserve(&made.key, 2 * (size_t)PEM_SIZE_MAX); // so that put_keys does not move it
    authority by = {.key = make_key(&made, problem)};
    if (!by.key) {
        sk_pki_bundle_deinit(&made);
        return false;
    }
    uint32_t number = 0; // some clients tell authorities apart only by name
    sk_ssl.RAND_bytes((uint8_t *)&number, sizeof number);
    snprintf(name, sizeof name, SK_TLS_AUTHORITY_NAME "%08x", number);
    profile what = {.name = name,
                    .days = SK_PKI_AUTHORITY_DAYS,
                    .constraints = "critical,CA:TRUE,pathlen:0",
                    .usage = "critical,keyCertSign,cRLSign"};
    sk_issuers old = {0};
    bool ok = !sk_pki_has(dir, SK_TLS_AUTHORITIES) || sk_issuers_init(&old, dir, problem);
    if (old.trusted) (void)sk_issuers_read_keys(&old, dir, &(sk_tls_problem){0}); // a lost key is a reason to be here
    sk_buffer notation = {0};
    if (ok && limits && *limits) ok = sk_names_limits(limits, &notation, problem);
    what.limits = (const char *)notation.data;
    X509 *before = ok && !limits && old.trusted ? sk_x509_at(old.trusted, 0) : NULL;
    if (before)
        what.inherited = sk_ssl.X509_get_ext(before, sk_ssl.X509_get_ext_by_NID(before, NID_name_constraints, -1));
    // The key comes last: after a crash in between, the old key still has its certificate.
    ok = ok && certify(&by, &what, by.key, &made.authorities, problem) &&
         put_list(old.trusted, &made.authorities, problem) && put_keys(&old, &made.key, problem) &&
         write_file(dir, SK_TLS_AUTHORITIES, &made.authorities, 0644, problem) &&
         write_file(dir, SK_TLS_AUTHORITY_KEY, &made.key, 0600, problem);
    sk_buffer_deinit(&notation);
    sk_issuers_deinit(&old);
    sk_ssl.EVP_PKEY_free(by.key);
    sk_pki_bundle_deinit(&made);
    return ok;
}

static bool node_has_followed(X509 *newest, const char *dir, sk_tls_problem *problem)
{
    if (!sk_pki_has(dir, SK_TLS_NODE_CERT)) return true;
    sk_x509_list *own = read_list(dir, SK_TLS_NODE_CERT, problem);
    if (!own) return false;
    bool ok = sk_x509_has_signed(newest, sk_x509_at(own, 0)) ||
              sk_tls_fail(problem,
                          "this node's certificate is from an old authority, and it could not start again. Give every "
                          "node a new one first; here: skein pki node %u --dir %.100s --out %.100s",
                          sk_x509_describe(sk_x509_at(own, 0)).node, dir, dir);
    sk_x509_list_free(own);
    return ok;
}

bool sk_pki_retire(const char *dir, sk_tls_problem *problem)
{
    sk_issuers issuers;
    sk_buffer text = {0};
    X509 *newest = load_issuers(&issuers, dir, problem) ? sk_x509_at(issuers.trusted, 0) : NULL;
    bool ok = newest &&
              (issuers.keys[0] ||
               sk_tls_fail(problem, "%s has the key of an old authority: retire where you rotated", dir)) &&
              node_has_followed(newest, dir, problem) && put_certificate(newest, &text, problem) &&
              write_authorities(dir, &text, problem);
    sk_buffer_deinit(&text);
    sk_issuers_deinit(&issuers);
    return ok;
}

// ---- Issuing ----

bool sk_pki_make_key(sk_pki_bundle *bundle, sk_tls_problem *problem)
{
    EVP_PKEY *key = make_key(bundle, problem);
    if (!key) return false;
    sk_ssl.EVP_PKEY_free(key);
    return true;
}

// Appends a zero byte. False: see errno.
static bool read_generations(const char *dir, sk_buffer *out)
{
    char path[PATH_MAX], piece[4096];
    FILE *file = fopen(path_of(dir, SK_TLS_GENERATIONS, path), "re");
    if (!file) return false;
    for (size_t size; out->size < GENERATIONS_SIZE_MAX && (size = fread(piece, 1, sizeof piece, file));)
        sk_buffer_append(out, piece, size);
    sk_buffer_append_byte(out, 0);
    fclose(file);
    return true;
}

bool sk_pki_set_generations(const char *dir, const sk_buffer *text, sk_tls_problem *problem)
{
    sk_buffer had = {0};
    bool has = read_generations(dir, &had) && had.size == text->size + 1 && !memcmp(had.data, text->data, text->size);
    sk_buffer_deinit(&had);
    return has || write_file(dir, SK_TLS_GENERATIONS, text, 0644, problem);
}

// 0: see `problem`.
static uint64_t find_generation(const char *dir, const char *user, sk_tls_problem *problem)
{
    if (!sk_pki_has(dir, SK_TLS_GENERATIONS)) {
        struct timespec now;
        clock_gettime(CLOCK_REALTIME, &now);
        return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
    }
    char hash[20];
    snprintf(hash, sizeof hash, "%016" PRIx64 " ", sk_hash64(0, user, strlen(user)));
    sk_buffer text = {0};
    const char *line = NULL;
    if (read_generations(dir, &text) && !(line = strstr((const char *)text.data, hash)))
        line = strstr((const char *)text.data, "* ");
    uint64_t generation = line ? strtoull(strchr(line, ' '), NULL, 10) : 0;
    sk_buffer_deinit(&text);
    if (!generation) sk_tls_fail(problem, "%s/" SK_TLS_GENERATIONS " cannot be read: reload its node", dir);
    return generation;
}

// What decides when a user's certificate ends.
static bool name_credential(const char *dir, const sk_pki_subject *subject, sk_buffer *names, sk_tls_problem *problem)
{
    uint64_t number = subject->machine ? subject->machine : find_generation(dir, subject->user, problem);
    sk_buffer_printf(names, "URI:%s%" PRIu64, subject->machine ? SK_TLS_MACHINE_URI : SK_TLS_ISSUED_URI, number);
    sk_buffer_append_byte(names, 0);
    return number != 0;
}

static authority signer_for(const sk_issuers *issuers, const sk_pki_subject *subject)
{
    int rank = subject->node && !subject->wants_newest
                   ? sk_issuers_for_nodes(issuers, subject->now ? subject->now : time(NULL))
                   : sk_issuers_for_clients(issuers);
    return (authority){sk_x509_at(issuers->trusted, rank), issuers->keys[rank]};
}

bool sk_pki_sign(const char *dir, const sk_pki_subject *subject, sk_pki_bundle *bundle, sk_tls_problem *problem)
{
    sk_issuers issuers;
    sk_buffer names = {0};
    authority by = load_issuers(&issuers, dir, problem) ? signer_for(&issuers, subject) : (authority){0};
    // A node must not come to depend on a host that the newest authority will refuse it.
    bool ok = by.key && (subject->node ? sk_names_of_node(subject->node, subject->hosts, &names, problem) &&
                                             sk_names_permitted(by.issuer, subject->hosts, problem) &&
                                             sk_names_permitted(sk_x509_at(issuers.trusted, 0), subject->hosts, problem)
                                       : subject->is_device || check_user(subject->user, problem));
    if (ok && !subject->node && !subject->is_device) ok = name_credential(dir, subject, &names, problem);
    EVP_PKEY *key = ok ? parse_public_key(&bundle->public_key, problem) : NULL;
    char node[SK_TLS_NAME_MAX];
    snprintf(node, sizeof node, SK_PKI_NODE_NAME, subject->node);
    profile what = {.name = subject->node ? node : subject->user,
                    .days = subject->node && subject->days > SK_PKI_NODE_DAYS ? SK_PKI_NODE_DAYS : subject->days,
                    .days_back = subject->days_back,
                    .now = subject->now,
                    .constraints = "critical,CA:FALSE",
                    .usage = "critical,digitalSignature",
                    .purposes = subject->node ? "serverAuth,clientAuth" : "clientAuth",
                    .names = (const char *)names.data};
    ok = key && certify(&by, &what, key, &bundle->certificate, problem) &&
         put_list(issuers.trusted, &bundle->authorities, problem);
    if (key) sk_ssl.EVP_PKEY_free(key);
    sk_buffer_deinit(&names);
    sk_issuers_deinit(&issuers);
    return ok;
}

bool sk_pki_save(const char *out, bool node, const sk_pki_bundle *bundle, sk_tls_problem *problem)
{
    return write_file(out, SK_TLS_AUTHORITIES, &bundle->authorities, 0644, problem) &&
           write_file(out, node ? SK_TLS_NODE_KEY : "client.key", &bundle->key, 0600, problem) &&
           write_file(out, node ? SK_TLS_NODE_CERT : "client.crt", &bundle->certificate, 0644, problem);
}

void sk_pki_bundle_deinit(sk_pki_bundle *bundle)
{
    if (bundle->key.data) explicit_bzero(bundle->key.data, bundle->key.size);
    sk_buffer_deinit(&bundle->key);
    sk_buffer_deinit(&bundle->public_key);
    sk_buffer_deinit(&bundle->certificate);
    sk_buffer_deinit(&bundle->authorities);
}

bool sk_pki_issue(const char *dir, const sk_pki_subject *subject, const char *out, sk_tls_problem *problem)
{
    sk_pki_bundle bundle = {0};
    bool ok = sk_pki_make_key(&bundle, problem) && sk_pki_sign(dir, subject, &bundle, problem) &&
              sk_pki_save(out, subject->node != 0, &bundle, problem);
    sk_pki_bundle_deinit(&bundle);
    return ok;
}

bool sk_pki_init(const char *dir, const sk_pki_subject *node, sk_tls_problem *problem)
{
    // A mistyped host leaves nothing behind.
    if (!sk_pki_check_hosts(node->hosts, problem) || !sk_pki_add_authority(dir, node->limits, problem)) return false;
    if (sk_pki_issue(dir, node, dir, problem)) return true;
    char path[PATH_MAX];
    unlink(path_of(dir, SK_TLS_AUTHORITY_KEY, path));
    unlink(path_of(dir, SK_TLS_AUTHORITIES, path));
    rmdir(dir);
    return false;
}

bool sk_pki_describe(const char *dir, const char *name, sk_certificate *out, size_t *count, sk_tls_problem *problem)
{
    char path[PATH_MAX];
    sk_x509_list *list = sk_x509_read(path_of(dir, name, path), problem);
    if (!list) return false;
    int found = 0;
    for (; (size_t)found < *count && sk_x509_at(list, found); found++)
        out[found] = sk_x509_describe(sk_x509_at(list, found));
    *count = (size_t)found;
    sk_x509_list_free(list);
    return true;
}

bool sk_pki_names_host(const char *dir, const char *host)
{
    char path[PATH_MAX];
    sk_tls_problem problem;
    sk_x509_list *list = sk_x509_read(path_of(dir, SK_TLS_NODE_CERT, path), &problem);
    if (!list) return false;
    X509 *own = sk_x509_at(list, 0);
    bool named = sk_ssl.X509_check_ip_asc(own, host, 0) == 1 ||
                 sk_ssl.X509_check_host(own, host, 0, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT, NULL) == 1;
    sk_x509_list_free(list);
    return named;
}

void sk_pki_list_hosts(const char *dir, sk_buffer *out)
{
    sk_x509_list *list = read_list(dir, SK_TLS_NODE_CERT, &(sk_tls_problem){0});
    if (list) sk_names_list(sk_x509_at(list, 0), out);
    sk_x509_list_free(list);
}

// ---- Renewing, and moving the authority ----

static BIO *open_text(sk_slice text)
{
    return text.size && text.size <= PEM_SIZE_MAX ? sk_ssl.BIO_new_mem_buf(text.data, (int)text.size) : NULL;
}

static bool write_text(const char *dir, const char *name, sk_slice text, mode_t mode, sk_tls_problem *problem)
{
    sk_pki_bundle copy = {0};
    sk_buffer_append_slice(&copy.key, text);
    bool ok = write_file(dir, name, &copy.key, mode, problem);
    sk_pki_bundle_deinit(&copy);
    return ok;
}

bool sk_pki_own_public_key(const char *dir, sk_pki_bundle *bundle, sk_tls_problem *problem)
{
    char path[PATH_MAX];
    EVP_PKEY *key = sk_x509_read_key(path_of(dir, SK_TLS_NODE_KEY, path), problem);
    if (!key) return false;
    BIO *bio = sk_ssl.BIO_new(sk_ssl.BIO_s_mem());
    bool ok = take_text(bio, bio && sk_ssl.PEM_write_bio_PUBKEY(bio, key), &bundle->public_key, problem);
    sk_ssl.EVP_PKEY_free(key);
    return ok;
}

// Another authority signs if the key of the present one is missing, or at a peer that has moved on.
static bool may_follow(const sk_x509_list *trusted, X509 *present, X509 *next, bool wants_newest,
                       sk_tls_problem *problem)
{
    X509 *issuer;
    for (int i = 0; (issuer = sk_x509_at(trusted, i)) && !sk_x509_has_signed(issuer, next);) i++;
    if (!issuer) return sk_tls_fail(problem, "the new one is from an authority that " SK_TLS_AUTHORITIES " lacks");
    if (wants_newest)
        return issuer == sk_x509_at(trusted, 0) || sk_tls_fail(problem, "the new one is from an old authority");
    int64_t now = time(NULL);
    return sk_x509_has_signed(issuer, present) ||
           now > sk_x509_describe(issuer).not_before + (int64_t)(1 + SPREAD_DAYS) * SK_TLS_DAY_S ||
           now > sk_x509_describe(present).not_after - (int64_t)URGENT_DAYS * SK_TLS_DAY_S ||
           sk_tls_fail(problem, "the authority is less than a week old, so not everybody may trust it yet; "
                                "skein pki node does not wait");
}

bool sk_pki_take_certificate(const char *dir, uint32_t node, sk_slice certificate, int64_t now, bool wants_newest,
                             sk_tls_problem *problem)
{
    char path[PATH_MAX];
    EVP_PKEY *key = sk_x509_read_key(path_of(dir, SK_TLS_NODE_KEY, path), problem);
    if (!key) return false;
    sk_x509_list *trusted = read_list(dir, SK_TLS_AUTHORITIES, problem);
    sk_x509_list *present = trusted ? read_list(dir, SK_TLS_NODE_CERT, problem) : NULL;
    BIO *bio = open_text(certificate);
    X509 *next = bio ? sk_ssl.PEM_read_bio_X509(bio, NULL, NULL, "") : NULL;
    sk_certificate facts = next ? sk_x509_describe(next) : (sk_certificate){0};
    bool fits = facts.node == node && facts.not_before <= now && now < facts.not_after &&
                sk_ssl.X509_check_private_key(next, key);
    bool ok = present && (fits || sk_tls_fail(problem, "the new one is not for this node, its key and this time")) &&
              may_follow(trusted, sk_x509_at(present, 0), next, wants_newest, problem) &&
              write_text(dir, SK_TLS_NODE_CERT, certificate, 0644, problem);
    sk_ssl.X509_free(next);
    sk_ssl.BIO_free(bio);
    sk_x509_list_free(present);
    sk_x509_list_free(trusted);
    sk_ssl.EVP_PKEY_free(key);
    return ok;
}

bool sk_pki_extend(const char *dir, uint32_t node, sk_tls_problem *problem)
{
    sk_certificate own = {0};
    char name[SK_TLS_NAME_MAX];
    snprintf(name, sizeof name, SK_PKI_NODE_NAME, node);
    if (!sk_pki_describe(dir, SK_TLS_NODE_CERT, &own, &(size_t){1}, problem)) return false;
    int64_t now = time(NULL);
    *problem->text = 0;
    if (strcmp(own.name, name) != 0 || now < own.not_after || sk_pki_is_absurd(&own, now)) return false;
    sk_buffer hosts = {0};
    sk_pki_list_hosts(dir, &hosts);
    sk_buffer_append_byte(&hosts, 0);
    sk_pki_subject subject = {.node = node,
                              .hosts = (const char *)hosts.data,
                              .days = URGENT_DAYS,
                              .days_back = (int)((now - own.not_before) / SK_TLS_DAY_S)};
    sk_pki_bundle bundle = {0};
    bool ok = sk_pki_own_public_key(dir, &bundle, problem) && sk_pki_sign(dir, &subject, &bundle, problem) &&
              sk_pki_take_certificate(dir, node, sk_buffer_slice(&bundle.certificate), now, false, problem);
    sk_pki_bundle_deinit(&bundle);
    sk_buffer_deinit(&hosts);
    return ok;
}

bool sk_pki_is_aging(const sk_certificate *certificate, int64_t now)
{
    const int64_t reserve = (int64_t)400 * SK_TLS_DAY_S;
    int64_t life = certificate->not_after - certificate->not_before, left = certificate->not_after - now;
    return left < life / 3 || (life > 2 * reserve && left < reserve);
}

bool sk_pki_read_authorities(const char *dir, sk_buffer *out, sk_tls_problem *problem)
{
    char path[PATH_MAX];
    sk_x509_list *list = sk_x509_read(path_of(dir, SK_TLS_AUTHORITIES, path), problem);
    bool ok = list && put_list(list, out, problem);
    sk_x509_list_free(list);
    return ok;
}

bool sk_pki_export_authority(const char *dir, sk_pki_bundle *bundle, sk_tls_problem *problem)
{
    sk_issuers issuers;
    bool ok = load_issuers(&issuers, dir, problem) && put_list(issuers.trusted, &bundle->authorities, problem) &&
              put_keys(&issuers, &bundle->key, problem);
    sk_issuers_deinit(&issuers);
    return ok;
}

bool sk_pki_import_authority(const char *dir, sk_slice authorities, sk_slice key, sk_tls_problem *problem)
{
    return sk_x509_ready(problem) && write_text(dir, SK_TLS_AUTHORITIES, authorities, 0644, problem) &&
           write_text(dir, SK_TLS_AUTHORITY_KEY, key, 0600, problem);
}

bool sk_pki_take_key(const char *dir, sk_slice text, sk_tls_problem *problem)
{
    int present = sk_pki_key_rank(dir, problem);
    sk_issuers issuers;
    bool ok = sk_issuers_init(&issuers, dir, problem);
    if (ok) {
        (void)sk_issuers_read_keys(&issuers, dir, problem); // the peer may lack the old one
        int rank = sk_issuers_add_keys(&issuers, text);
        *problem->text = 0;
        ok = rank < 0 ? sk_tls_fail(problem, "a peer's key is of an authority that " SK_TLS_AUTHORITIES " lacks")
                      : rank < present && write_keys(dir, &issuers, problem);
    }
    sk_issuers_deinit(&issuers);
    return ok;
}

bool sk_pki_take_authorities(const char *dir, sk_slice text, sk_tls_problem *problem)
{
    char path[PATH_MAX];
    int rank = sk_pki_key_rank(dir, problem);
    sk_x509_list *own = read_list(dir, SK_TLS_NODE_CERT, problem);
    if (!own) return false;
    BIO *bio = open_text(text);
    sk_buffer list = {0};
    bool ok = true, has_issuer = false;
    for (X509 *one; ok && bio && (one = sk_ssl.PEM_read_bio_X509(bio, NULL, NULL, "")); sk_ssl.X509_free(one)) {
        has_issuer |= sk_x509_has_signed(one, sk_x509_at(own, 0));
        ok = put_certificate(one, &list, problem);
    }
    sk_ssl.ERR_clear_error();
    ok = ok && (has_issuer || sk_tls_fail(problem, "none of these authorities has signed this node's certificate")) &&
         write_authorities(dir, &list, problem);
    // Else that file would keep a peer's new key out.
    if (ok && rank > 0 && sk_pki_key_rank(dir, problem) < 0) unlink(path_of(dir, SK_TLS_AUTHORITY_KEY, path));
    sk_buffer_deinit(&list);
    sk_ssl.BIO_free(bio);
    sk_x509_list_free(own);
    return ok;
}

bool sk_pki_is_from_newest(const char *dir, const char *path)
{
    sk_tls_problem problem;
    sk_x509_list *trusted = read_list(dir, SK_TLS_AUTHORITIES, &problem), *own = sk_x509_read(path, &problem);
    bool is = trusted && own && sk_x509_has_signed(sk_x509_at(trusted, 0), sk_x509_at(own, 0));
    sk_x509_list_free(trusted);
    sk_x509_list_free(own);
    return is;
}

bool sk_pki_strands_clients(const char *dir)
{
    sk_issuers issuers;
    sk_tls_problem problem;
    bool is_replacing = sk_issuers_init(&issuers, dir, &problem) && issuers.count > 1;
    if (is_replacing) (void)sk_issuers_read_keys(&issuers, dir, &problem); // a witness has none
    bool strands = is_replacing && sk_issuers_strand_clients(&issuers, time(NULL));
    sk_issuers_deinit(&issuers);
    return strands;
}
