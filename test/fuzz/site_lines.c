// The bytes as a site's file. The words of each line, once quoted, must read as the same words.
// And the bytes as a series in either spelling: quoting them a second time must change nothing.
#include "base/assert.h"
#include "base/text.h"
#include "kit/shell_lines.h"
#include "kit/spelling.h"
#include "site/series/format/selector.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void respell(sk_slice text)
{
    sk_buffer once = {0}, twice = {0}, key = {0};
    sk_selector_quote(&once, text);
    sk_selector_quote(&twice, sk_buffer_slice(&once));
    SK_ASSERT(sk_slice_equal(sk_buffer_slice(&once), sk_buffer_slice(&twice)));
    bool is_selector = sk_spelling_key(&key, sk_buffer_slice(&once), text.size % 2);
    SK_ASSERT(is_selector == (key.size > 0));
    sk_syntax syntax = {0};
    sk_buffer_clear(&twice);
    sk_selector_quote_all(&twice, text);
    (void)sk_selector_parse(&syntax, sk_buffer_slice(&twice), NULL);
    sk_arena_deinit(&syntax.arena);
    sk_buffer_deinit(&once);
    sk_buffer_deinit(&twice);
    sk_buffer_deinit(&key);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    respell(sk_slice_make(data, size));
    sk_arena arena = {0};
    sk_shell_lines lines = {.rest = sk_slice_make(data, size)};
    for (sk_word_list words = {.arena = &arena}; sk_shell_lines_next(&lines, &words);
         words = (sk_word_list){.arena = &arena}) {
        sk_shell_lines quoted = {.rest = sk_slice_text(sk_words_quote(&words))};
        sk_word_list again = {.arena = &arena};
        SK_ASSERT(sk_text_is_utf8(quoted.rest) && !memchr(quoted.rest.data, '\n', quoted.rest.size));
        bool is_read = sk_shell_lines_next(&quoted, &again);
        SK_ASSERT(is_read && !quoted.rest.size && again.count == words.count);
        for (size_t i = 0; i < words.count; i++) SK_ASSERT(!strcmp(words.list[i], again.list[i]));
    }
    sk_arena_deinit(&arena);
    return 0;
}
