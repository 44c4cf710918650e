// skein pki: the site's certificate authority. It works on files and talks to no node.
#include <stdio.h>
#include <time.h>

#include "kit/cli.h"
#include "resp/number.h"
#include "tls/pki.h"

enum { SHOWN_MAX = 16, NODE_MAX = 255 };

static const sk_flag flags[] = {
    {"--dir", NULL, "DIR", "the authority's directory: tls in a voter's data directory (default skein-data/tls)"},
    {"--out", NULL, "DIR", "where the new certificate, its key and ca.crt go (default node-N or the user's name)"},
    {"--node", NULL, "N", "init: the first node's number, which a restore may have chosen (default 1)"},
    {"--days", NULL, "DAYS",
     "how long the certificate is valid (a node's: at most and by default 823; a client's: 1825)"},
    {"--machine", NULL, "TAG", "client: it ends when the machine leaves whose NODE MACHINE gives this tag"},
    {"--names", NULL, "LIST",
     "init, rotate: limit the authority to these domains and networks, such as site.example,10.0.0.0/24"},
};

typedef struct pki_job {
    const char *dir, *out;
    sk_pki_subject subject;
    sk_tls_problem problem;
} pki_job;

static bool run_init(pki_job *job)
{
    if (sk_pki_has(job->dir, SK_TLS_AUTHORITIES)) {
        snprintf(job->problem.text, sizeof job->problem.text,
                 "%s has an authority already; `skein pki rotate` adds another", job->dir);
        return false;
    }
    if (!sk_pki_init(job->dir, &job->subject, &job->problem)) return false;
    printf("%s has a new authority and the certificate of node %u\nclients need a copy of %s/" SK_TLS_AUTHORITIES "\n",
           job->dir, job->subject.node, job->dir);
    printf("voters that join get a copy of " SK_TLS_AUTHORITY_KEY "; skein backup --authority keeps one too\n");
    return true;
}

static bool run_node(pki_job *job)
{
    char name[16];
    snprintf(name, sizeof name, "node-%u", job->subject.node);
    const char *out = job->out ? job->out : name;
    sk_buffer hosts = {0};
    sk_buffer_append_text(&hosts, job->subject.hosts);
    for (int i = 0; i < 2 && !hosts.size; i++) { // without any, those of its present certificate
        const char *dir = i ? job->dir : out;
        sk_certificate old;
        if (sk_pki_describe(dir, SK_TLS_NODE_CERT, &old, &(size_t){1}, &job->problem) && old.node == job->subject.node)
            sk_pki_list_hosts(dir, &hosts);
    }
    if (hosts.size && hosts.data[hosts.size - 1] != ',') sk_buffer_append_byte(&hosts, ',');
    sk_buffer_append(&hosts, "localhost", sizeof "localhost");
    job->subject.hosts = (const char *)hosts.data;
    job->subject.wants_newest = true; // this is how a node is moved by hand
    bool ok = sk_pki_issue(job->dir, &job->subject, out, &job->problem);
    if (ok)
        printf("%s has the files for node %u: put them in its tls directory, then start it or send it SIGHUP\n"
               "its hosts: %s\n",
               out, job->subject.node, job->subject.hosts);
    sk_buffer_deinit(&hosts);
    return ok;
}

static bool run_client(pki_job *job)
{
    const char *out = job->out ? job->out : job->subject.user;
    if (!sk_pki_issue(job->dir, &job->subject, out, &job->problem)) return false;
    printf("to log in as %s: --tls --cacert %s/ca.crt --cert %s/client.crt --key %s/client.key\n", job->subject.user,
           out, out, out);
    return true;
}

static bool run_rotate(pki_job *job)
{
    sk_certificate old;
    size_t count = 1;
    if (!sk_pki_describe(job->dir, SK_TLS_AUTHORITIES, &old, &count, &job->problem) ||
        !sk_pki_add_authority(job->dir, job->subject.limits, &job->problem))
        return false;
    printf("a new authority issues from now on, and the old one is still trusted. Next:\n"
           "  1. copy %s/ca.crt to all nodes and clients, and send the nodes SIGHUP\n"
           "  2. give each node and client a new certificate\n"
           "  3. skein pki retire, and step 1 again\n"
           "Copies of the old ca.key, also those in backups, are of no use after that.\n",
           job->dir);
    return true;
}

static bool run_retire(pki_job *job)
{
    if (!sk_pki_retire(job->dir, &job->problem)) return false;
    printf("%s/ca.crt holds only the newest authority: copy it to all nodes and clients, and send the nodes SIGHUP\n",
           job->dir);
    return true;
}

static bool run_show(pki_job *job)
{
    static const char *const names[] = {SK_TLS_AUTHORITIES, SK_TLS_NODE_CERT, "client.crt"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        sk_certificate list[SHOWN_MAX];
        size_t count = SHOWN_MAX;
        if (i && !sk_pki_has(job->dir, names[i])) continue;
        if (!sk_pki_describe(job->dir, names[i], list, &count, &job->problem)) return false;
        for (size_t k = 0; k < count; k++)
            printf("%-10s  %-24s  %s  %lld days left\n", names[i], list[k].name, list[k].fingerprint,
                   (long long)(list[k].not_after - time(NULL)) / SK_TLS_DAY_S);
    }
    return true;
}

static const struct pki_action {
    const char *name;
    int words_min, words_max; // after the name
    bool (*run)(pki_job *job);
} actions[] = {
    {"init", 0, 1, run_init},     {"node", 1, 2, run_node},     {"client", 1, 1, run_client},
    {"rotate", 0, 0, run_rotate}, {"retire", 0, 0, run_retire}, {"show", 0, 0, run_show},
};

static int run(const sk_arguments *arguments)
{
    const struct pki_action *action = NULL;
    int words = arguments->count - 1;
    for (size_t i = 0; words >= 0 && i < sizeof actions / sizeof *actions; i++) {
        if (!strcmp(arguments->list[0], actions[i].name)) action = &actions[i];
    }
    if (!action) return sk_cli_usage(arguments->verb, "say what to do");
    if (words < action->words_min || words > action->words_max)
        return sk_cli_usage(arguments->verb, "wrong number of arguments for %s", action->name);
    const char *dir = sk_cli_value(arguments, "--dir"), *days_text = sk_cli_value(arguments, "--days");
    unsigned long days = SK_PKI_DAYS, node = action->run == run_init;
    if (days_text && sk_cli_number(days_text, 1, SK_PKI_AUTHORITY_DAYS, &days))
        return sk_cli_usage(arguments->verb, "--days takes 1 to %d", SK_PKI_AUTHORITY_DAYS);
    const char *number = sk_cli_value(arguments, "--node");
    if (number && action->run != run_init) return sk_cli_usage(arguments->verb, "--node is for init");
    if (action->run == run_node) number = arguments->list[1];
    if (number && sk_cli_number(number, 1, NODE_MAX, &node))
        return sk_cli_usage(arguments->verb, "a node is named by its number, 1 to %d", NODE_MAX);
    const char *names = sk_cli_value(arguments, "--names");
    if (names && action->run != run_init && action->run != run_rotate)
        return sk_cli_usage(arguments->verb, "--names is for init and rotate");
    if (days_text && node && days > SK_PKI_NODE_DAYS)
        fprintf(stderr, "skein pki: a node's certificate lasts %d days at most, and renews itself\n", SK_PKI_NODE_DAYS);
    const char *tag = sk_cli_value(arguments, "--machine");
    int64_t machine = 0;
    if (tag &&
        (action->run != run_client || !sk_number_parse(sk_slice_text(tag), &machine) || machine <= 0 || machine >> 52))
        return sk_cli_usage(arguments->verb,
                            "--machine is for client, and takes what `skein call NODE MACHINE` prints");
    const char *last = arguments->list[words];
    pki_job job = {.dir = dir ? dir : "skein-data/tls",
                   .out = sk_cli_value(arguments, "--out"),
                   .subject = {.node = (uint32_t)node,
                               .user = last,
                               .machine = (uint64_t)machine,
                               .hosts = words > action->words_min ? last : "",
                               .days = (int)days,
                               .limits = names}};
    if (action->run(&job)) return SK_EXIT_OK;
    fprintf(stderr, "skein pki: %s\n", job.problem.text);
    return SK_EXIT_FAILED;
}

const sk_verb sk_verb_pki = {
    .name = "pki",
    .usage = "init [HOSTS] | node N [HOSTS] | client USER | rotate | retire | show",
    .summary = "makes and renews the certificates for TLS",
    .help =
        "  init    makes the cluster's authority and a certificate for the first node\n"
        "  node    issues a certificate for node N; a node that joins with a token gets one by itself\n"
        "  client  issues a certificate that logs in as USER\n"
        "  rotate  makes a new authority; the old one stays trusted\n"
        "  retire  stops trusting the old authorities\n"
        "  show    lists a directory's certificates\n"
        "HOSTS are the names and addresses at which clients reach the node, separated by commas; without them, node\n"
        "keeps those of the certificate that it replaces. A running node renews its certificate by itself.\n",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .run = run,
};
