// skein audit verify: checks the hash chain of a node's audit log (crypto/audit_chain.h).
#include <errno.h>
#include <glob.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "crypto/audit_chain.h"
#include "base/text.h"
#include "cli/cli.h"

typedef struct audit_check {
    sk_audit_chain chain;
    uint64_t first; // record; 0: no file has been read yet
    uint8_t expected[SK_SHA256_SIZE];
    bool has_expected;
} audit_check;

static bool check_line(audit_check *check, sk_slice line, bool is_head)
{
    if (!check->first && sk_audit_read_claim(line, &check->chain)) check->first = check->chain.number + 1;
    if (is_head ? !sk_audit_is_head(&check->chain, line) : !sk_audit_follow(&check->chain, line)) return false;
    check->has_expected |= !memcmp(check->expected, check->chain.hash, SK_SHA256_SIZE);
    return true;
}

static int cannot_read(const char *name)
{
    int code = errno == EACCES ? SK_EXIT_NO_PERMISSION : SK_EXIT_FAILED;
    fprintf(stderr, "skein audit: %s: %s\n", name, strerror(errno));
    return code;
}

static int check_file(audit_check *check, const char *name, bool newest)
{
    FILE *file = fopen(name, "re");
    if (!file) return cannot_read(name);
    char *line = NULL;
    size_t capacity = 0;
    int code = SK_EXIT_OK;
    ssize_t size;
    for (size_t number = 1; !code && (size = getline(&line, &capacity, file)) > 0; number++) {
        if (newest && line[size - 1] != '\n') {
            printf("%s, line %zu is unfinished: it is being written, or a crash cut it short\n", name, number);
            break;
        }
        if (check_line(check, sk_slice_make(line, (size_t)size), number == 1)) continue;
        printf("record %" PRIu64 " is altered or missing: %s, line %zu\n", check->chain.number + 1, name, number);
        code = SK_EXIT_FAILED;
    }
    if (!code && ferror(file)) code = cannot_read(name);
    free(line);
    fclose(file);
    return code;
}

static int run(const sk_arguments *arguments)
{
    if (arguments->count != 2 || strcmp(arguments->list[0], "verify") != 0)
        return sk_cli_usage(arguments->verb, "say: verify DIRECTORY");
    const char *expect = sk_cli_value(arguments, "--expect"), *directory = arguments->list[1];
    audit_check check = {.has_expected = !expect};
    if (expect && !sk_text_read_pasted_hex(sk_slice_text(expect), check.expected, SK_SHA256_SIZE))
        return sk_cli_usage(arguments->verb, "--expect takes 64 hexadecimal digits");
    if (chdir(directory) || (chdir(SK_AUDIT_FOLDER) && errno != ENOENT)) return cannot_read(directory);
    glob_t files = {0};
    int code = SK_EXIT_OK;
    (void)glob(SK_AUDIT_FILES, 0, NULL, &files);
    for (size_t i = 0; !code && i < files.gl_pathc; i++)
        code = check_file(&check, files.gl_pathv[i], i + 1 == files.gl_pathc);
    globfree(&files);
    if (code) return code;
    if (!check.first) {
        fprintf(stderr, "skein audit: %s has no audit log\n", directory);
        return SK_EXIT_FAILED;
    }
    if (!check.has_expected) {
        puts(
            "no record has the expected hash: the log was cut short or rewritten, or that record has been rotated out");
        return SK_EXIT_FAILED;
    }
    printf("records %" PRIu64 " to %" PRIu64 " are intact; the last hash is ", check.first, check.chain.number);
    for (size_t i = 0; i < SK_SHA256_SIZE; i++) printf("%02x", check.chain.hash[i]);
    putchar('\n');
    return SK_EXIT_OK;
}

static const sk_flag flags[] = {
    {"--expect", NULL, "HASH", "fail unless a record has this hash, from an earlier check"}};

const sk_verb sk_verb_audit = {
    .name = "audit",
    .usage = "verify DIRECTORY [--expect HASH]",
    .summary = "checks that a node's audit log has not been altered",
    .help =
        "Checks the hash chain of the audit log in a data directory, or in a copy of its folder 'audit', and names "
        "the\n"
        "first record that is altered or missing. Keep the last hash on another machine and pass it as --expect next\n"
        "time: only that shows a log whose end was cut off, or which was rewritten with new hashes.\n",
    .flags = flags,
    .flag_count = sizeof flags / sizeof *flags,
    .run = run,
};
