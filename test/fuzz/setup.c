// The input is read as skein-setup's command line, with a word on each line, as its settings, and as a list of listeners.
//
// Beyond not crashing: a refusal says why, no node's data is put aside without --anew, and an edit changes only its own part.
#include "base/assert.h"
#include "base/words.h"
#include "cli/setup/plan.h"
#include "cli/setup/texts.h"
#include "kit/request.h"
#include "test/support/fuzz.h"

static void plan_for_each_directory(const sk_setup_request *asked, sk_arena *arena)
{
    static const char *const tasks[] = {"", "found", "join", "restore", "recover"};
    for (unsigned bits = 0; bits < 64 * sizeof tasks / sizeof *tasks; bits++) {
        sk_setup_facts facts = {.dir = "dir",
                                .is_node = bits & 1,
                                .has_certificate = bits & 2,
                                .is_restoring = bits & 4,
                                .is_recovering = bits & 8,
                                .made_by = bits & 16 ? sk_setup_made_by(asked, arena) : "",
                                .unconfigured = bits & 32 ? "join" : "",
                                .unfinished = tasks[bits / 64]};
        sk_setup_plan plan = sk_setup_plan_make(asked, &facts, arena);
        bool makes_node = plan.steps[SK_SETUP_MAKE_NODE];
        SK_ASSERT(plan.refusal.code ? plan.refusal.why && !plan.steps[SK_SETUP_CHECK] : plan.steps[SK_SETUP_CHECK]);
        SK_ASSERT(!makes_node || asked->address);
        SK_ASSERT(!plan.puts_aside || asked->anew);
        if (facts.is_node && facts.has_certificate && !facts.is_restoring) SK_ASSERT(makes_node == plan.puts_aside);
        if (facts.is_restoring || facts.is_recovering) SK_ASSERT(!makes_node || !plan.steps[SK_SETUP_FOUND_SITE]);
        SK_ASSERT(!plan.steps[SK_SETUP_RESUME_RECOVERY] || facts.is_recovering);
    }
}

static void read_as_command_line(const char *text, sk_arena *arena)
{
    sk_word_list words = {.arena = arena};
    for (sk_slice rest = sk_slice_text(text), word; rest.size && sk_text_next(&rest, '\n', &word);)
        sk_words_add_slice(&words, word);
    sk_setup_request asked;
    sk_setup_refusal refusal = sk_setup_request_read(&asked, words.count, words.list, arena);
    SK_ASSERT(!refusal.code == !refusal.why);
    if (!refusal.code) plan_for_each_directory(&asked, arena);
}

static void edit_as_settings(const char *text, sk_arena *arena)
{
    const char *with = sk_setup_line_set(arena, text, "labels", "disk=usb");
    const char *without = sk_setup_line_set(arena, text, "labels", NULL);
    SK_ASSERT(!strcmp(sk_setup_line_get(arena, with, "labels"), "disk=usb"));
    SK_ASSERT(!sk_setup_line_get(arena, without, "labels"));
    SK_ASSERT(!strcmp(sk_setup_line_set(arena, with, "labels", NULL), without));
}

static void edit_as_listeners(const char *text, sk_arena *arena)
{
    const char *with = sk_setup_with_plain_port(arena, text, "1999"),
               *without = sk_setup_without_plain_port(arena, with);
    if (with == text) return;
    SK_ASSERT(!strcmp(sk_setup_plain_port(arena, with), "1999"));
    SK_ASSERT(sk_text_begins(sk_slice_text(text), sk_slice_text(without)));
    text += strlen(without);
    SK_ASSERT(!text[strspn(text, ", ")]);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    sk_arena arena = {0};
    const char *text = sk_setup_keep(&arena, sk_slice_make(data, size));
    read_as_command_line(text, &arena);
    edit_as_settings(text, &arena);
    edit_as_listeners(text, &arena);
    sk_arena_deinit(&arena);
    return 0;
}
