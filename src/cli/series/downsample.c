// skein series downsample: gives, lists and drops the policies of TS.DOWNSAMPLE.
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>

#include "cli/series/downsample.h"
#include "cli/series/policy_name.h"
#include "kit/consent.h"
#include "kit/terminal.h"
#include "site/series/format/duration.h"

enum { WORDS_MAX = 128, LOOK_AGAIN_MS = 200 };

static void append_retention(sk_buffer *out, int64_t ms)
{
    if (ms > 0) sk_duration_append(out, (uint64_t)ms);
    else sk_buffer_append_text(out, "forever");
}

static bool are_kept_alike(const sk_resp_value *a, const sk_resp_value *b)
{
    return sk_resp_item(a, 1)->integer == sk_resp_item(b, 1)->integer &&
           sk_resp_item(a, 2)->integer == sk_resp_item(b, 2)->integer;
}

// In the words with which it is given.
static void append_policy(sk_buffer *out, const sk_resp_value *policy)
{
    const sk_resp_value *filter = sk_resp_field(policy, "filter"), *raw = sk_resp_field(policy, "raw");
    const sk_resp_value *keep = sk_resp_field(policy, "keep");
    sk_terminal_append(out, sk_resp_field(policy, "pattern")->text);
    for (size_t i = 0; i < filter->count; i++) {
        sk_buffer_append_text(out, i ? " " : " filter ");
        sk_terminal_append(out, filter->items[i].text);
    }
    if (sk_resp_field(policy, "match")->text.size) sk_buffer_append_text(out, " match ");
    sk_terminal_append(out, sk_resp_field(policy, "match")->text);
    if (raw->type == SK_RESP_INTEGER) {
        sk_buffer_append_text(out, " raw ");
        append_retention(out, raw->integer);
    }
    for (size_t i = 0; i < keep->count; i++) {
        const sk_resp_value *tier = &keep->items[i];
        sk_buffer_append_text(out, i && are_kept_alike(tier - 1, tier) ? "," : " keep ");
        sk_terminal_append(out, sk_resp_item(tier, 0)->text);
        if (i + 1 < keep->count && are_kept_alike(tier, tier + 1)) continue;
        for (size_t column = 1; column <= 2; column++) {
            sk_buffer_append_byte(out, ' ');
            append_retention(out, sk_resp_item(tier, column)->integer);
        }
    }
}

static int64_t sum_of(const sk_resp_value *policies, const char *field)
{
    int64_t sum = 0;
    for (size_t i = 0; i < policies->count; i++) sum += sk_resp_field(&policies->items[i], field)->integer;
    return sum;
}

static void print_policies(const sk_resp_value *policies)
{
    sk_buffer out = {0};
    for (size_t i = 0; i < policies->count; i++) {
        const sk_resp_value *policy = &policies->items[i];
        append_policy(&out, policy);
        sk_buffer_printf(&out, ": found %" PRId64 " series%s\n", sk_resp_field(policy, "found")->integer,
                         sk_resp_field(policy, "filling")->integer ? ", and is still filling" : "");
        if (sk_resp_field(policy, "stopped")->integer)
            sk_buffer_append_text(&out, "  stopped: its user may not give it any more. Give it again, or drop it\n");
        if (!sk_resp_field(policy, "skipped")->integer) continue;
        sk_buffer_printf(&out, "  skipped %" PRId64 ", such as ", sk_resp_field(policy, "skipped")->integer);
        sk_terminal_append(&out, sk_resp_field(policy, "last-skipped")->text);
        sk_buffer_append_text(&out, ": a key such as KEY@avg:1h is taken, or it would have more than 8 rules\n");
    }
    if (out.size) fwrite(out.data, 1, out.size, stdout);
    sk_buffer_deinit(&out);
}

static int list(sk_series_session *session, size_t argc, sk_slice *argv, bool waits)
{
    const sk_resp_value *reply;
    argv[1] = sk_slice_text("LIST");
    for (int looks = 0;; looks++) {
        int code = sk_series_call(session, argc, argv, &reply);
        if (code) return code;
        if (!waits || !sum_of(reply, "filling")) break;
        if (looks % 25 == 10)
            fprintf(stderr,
                    "skein series: filling, %" PRId64 " series so far; it goes on if you stop this. In a full "
                    "space it waits for room\n",
                    sum_of(reply, "found"));
        poll(NULL, 0, LOOK_AGAIN_MS);
    }
    print_policies(reply);
    return waits && sum_of(reply, "skipped") ? SK_EXIT_FAILED : SK_EXIT_OK;
}

static int run(sk_series_session *session, const sk_word_list *words)
{
    const sk_arguments *arguments = session->arguments;
    bool drops = sk_cli_value(arguments, "--drop");
    sk_slice argv[WORDS_MAX] = {sk_slice_text("TS.DOWNSAMPLE")};
    size_t argc = words->count + 2;
    if (argc > WORDS_MAX || (drops && argc < 3))
        return sk_cli_usage(arguments->verb, "downsample takes one pattern, in quotes, and the words of its policy");
    for (size_t i = 2; i < argc; i++) argv[i] = sk_slice_text(words->list[i - 2]);
    if (!drops && arguments->count <= 2) return list(session, (size_t)arguments->count + 1, argv, false);
    const sk_resp_value *reply;
    int code;
    argv[1] = sk_slice_text("TEST");
    if (drops ? !sk_consent_to_delete(&session->server, arguments, NULL, json_object(), &code)
              : !sk_consent_to_policy(&session->server, arguments, argc, argv, true, &code))
        return code;
    argv[1] = sk_slice_text(drops ? "DROP" : "SET");
    code = sk_series_call(session, argc, argv, &reply);
    if (code || !drops) return code ? code : list(session, 3, argv, true);
    if (!reply->integer) fputs("skein series: there is no such policy\n", stderr);
    return reply->integer ? SK_EXIT_OK : SK_EXIT_FAILED;
}

int sk_series_downsample(sk_series_session *session)
{
    const sk_arguments *arguments = session->arguments;
    sk_arena arena = {0};
    sk_word_list words = {.arena = &arena};
    if (arguments->count > 1) {
        sk_policy_name_spell(session, &words);
        sk_words_add_list(&words, arguments->list + 2, (size_t)arguments->count - 2);
    }
    int code = run(session, &words);
    sk_arena_deinit(&arena);
    return code;
}
