#include "cli/site/services.h"

#include "base/traits.h"
#include "base/words.h"

// Any option of placement makes a service a placed one, even with its default. So --replicas 1 is not among these.
bool sk_service_flag_is_default(const char *flag, sk_slice value)
{
    static const char *const defaults[][2] = {
        {"--strategy", "failover"}, {"--attempts", "3"}, {"--backoff", "1000"}, {"--lease", "2400"}, {"--alone", "no"}};
    for (size_t i = 0; i < sizeof defaults / sizeof *defaults; i++) {
        if (!strcmp(flag, defaults[i][0])) return sk_slice_equal_nocase(value, defaults[i][1]);
    }
    return false;
}

static void add_flag(sk_word_list *out, const char *flag, sk_slice value)
{
    if (!value.size || sk_service_flag_is_default(flag, value)) return;
    sk_words_add(out, flag);
    sk_words_add_slice(out, value);
}

static void add_option(sk_word_list *out, const sk_resp_value *service, const char *flag, const char *implied)
{
    sk_slice value = sk_resp_field(service, flag + strlen("--"))->text;
    if (!sk_slice_equal(value, sk_slice_text(implied))) add_flag(out, flag, value);
}

// The node has appended a label to those of a placed service.
static sk_slice given_labels(const sk_resp_value *service)
{
    sk_slice on = sk_resp_field(service, "on")->text, added = sk_slice_text("," SK_PLACING_LABEL);
    if (!sk_resp_field(service, "replicas")->text.size) return on;
    if (sk_slice_equal(on, sk_slice_text(SK_PLACING_LABEL))) return (sk_slice){0};
    if (on.size > added.size && sk_slice_equal(sk_text_after(on, on.size - added.size), added)) on.size -= added.size;
    return on;
}

static void add_placement(sk_word_list *out, const sk_resp_value *service)
{
    static const char *const options[][2] = {{"--needs", ""}, {"--near", ""},   {"--data", ""},       {"--spread", ""},
                                             {"--parts", ""}, {"--move", "no"}, {"--dwell", "600000"}};
    size_t before = out->count;
    for (size_t i = 0; i < sizeof options / sizeof *options; i++)
        add_option(out, service, options[i][0], options[i][1]);
    bool is_placed = out->count > before || sk_slice_equal_nocase(sk_resp_field(service, "strategy")->text, "once");
    add_option(out, service, "--replicas", is_placed ? "1" : "");
}

void sk_service_spell(sk_word_list *out, const sk_resp_value *service)
{
    static const char *const plain[] = {"--attempts", "--backoff", "--lease", "--restore", "--alone"};
    sk_slice name = sk_resp_field(service, "name")->text, rest = name, whole = name,
             lock = sk_resp_field(service, "lock")->text;
    (void)sk_text_next(&rest, '.', &whole);
    add_flag(out, "--on", given_labels(service));
    add_option(out, service, "--strategy", whole.size < name.size ? "once" : "");
    for (size_t i = 0; i < sizeof plain / sizeof *plain; i++) add_option(out, service, plain[i], "");
    if (!sk_text_take(&lock, "service:") || !sk_slice_equal(lock, name)) add_option(out, service, "--lock", "");
    add_placement(out, service);
    sk_words_add(out, "--");
    sk_words_add_slice(out, whole);
    sk_buffer words = {0};
    size_t count = sk_resp_split_line(sk_resp_field(service, "command")->text, &words);
    for (const char *word = (const char *)words.data; count--; word += strlen(word) + 1) sk_words_add(out, word);
    sk_buffer_deinit(&words);
}
