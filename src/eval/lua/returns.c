// LuaJIT forgets who called when a function ends with `return f(x)`: an error in f, or in a command, would tell no
// line. A script's own returns, those outside of its functions, are nearly always such, so they become `return nil,
// f(x)`, which is no last call, and the second value is what is returned. No line moves.
//
// For that it is enough to know words, texts and comments, and what an `end` ends.
#include <ctype.h>

#include "eval/lua/engine.h"

enum { DEPTH_MAX = 1000 }; // more than Lua allows

typedef struct scanning {
    const char *at, *end;
    size_t depth;     // of blocks that an `end` or `until` is to come for
    size_t functions; // functions among them
    bool is_function[DEPTH_MAX];
} scanning;

static bool is_word_part(char c)
{
    return isalnum((unsigned char)c) || c == '_' || (c & 0x80);
}

// Behind [[...]] or [==[...]==]; where it is if there is none.
static const char *skip_long(const char *at, const char *end)
{
    const char *level_end = at + 1;
    while (level_end < end && *level_end == '=') level_end++;
    if (at >= end || *at != '[' || level_end >= end || *level_end != '[') return at;
    size_t level = (size_t)(level_end - at) - 1;
    for (const char *close = level_end + 1; (close = memchr(close, ']', (size_t)(end - close))); close++) {
        size_t same = 0;
        while (same < level && close + 1 + same < end && close[1 + same] == '=') same++;
        if (same == level && close + 1 + level < end && close[1 + level] == ']') return close + level + 2;
    }
    return end;
}

static const char *skip_quoted(const char *at, const char *end)
{
    char quote = *at++;
    while (at < end && *at != quote) at += *at == '\\' && at + 1 < end ? 2 : 1;
    return at < end ? at + 1 : end;
}

// The next word or mark, which may be empty at the end; what is between is passed over.
static sk_slice next_token(scanning *in)
{
    while (in->at < in->end) {
        const char *begin = in->at;
        if (isspace((unsigned char)*begin)) {
            in->at++;
        } else if (in->end - begin >= 2 && begin[0] == '-' && begin[1] == '-') {
            in->at = skip_long(begin + 2, in->end);
            if (in->at != begin + 2) continue;
            const char *line_end = memchr(begin, '\n', (size_t)(in->end - begin));
            in->at = line_end ? line_end : in->end;
        } else {
            in->at = skip_long(begin, in->end);
            if (in->at == begin) in->at = *begin == '"' || *begin == '\'' ? skip_quoted(begin, in->end) : begin + 1;
            while (is_word_part(*begin) && in->at < in->end && is_word_part(*in->at)) in->at++;
            return sk_slice_make(begin, (size_t)(in->at - begin));
        }
    }
    return sk_slice_make(in->end, 0);
}

static bool is_any(sk_slice word, const char *const *words)
{
    for (; *words; words++) {
        if (sk_slice_equal(word, sk_slice_text(*words))) return true;
    }
    return false;
}

static void follow_block(scanning *in, sk_slice word)
{
    static const char *const begins[] = {"function", "if", "do", "repeat", NULL};
    static const char *const ends[] = {"end", "until", NULL};
    if (is_any(word, begins) && in->depth < DEPTH_MAX) {
        bool is_function = word.size == strlen("function");
        in->is_function[in->depth++] = is_function;
        in->functions += is_function;
    } else if (is_any(word, ends) && in->depth) {
        in->functions -= in->is_function[--in->depth];
    }
}

void sk_script_keep_lines(sk_slice text, sk_buffer *out)
{
    static const char *const nothing[] = {"", ";", "end", "else", "elseif", "until", NULL};
    static const char *const returns[] = {"return", NULL};
    if (!text.size) return;
    scanning in = {.at = (const char *)text.data, .end = (const char *)text.data + text.size};
    const char *copied = in.at;
    for (sk_slice word = next_token(&in); word.size; word = next_token(&in)) {
        follow_block(&in, word);
        if (in.functions || !is_any(word, returns)) continue;
        const char *behind = in.at;
        bool is_bare = is_any(next_token(&in), nothing);
        in.at = behind;
        if (is_bare) continue;
        sk_buffer_append(out, copied, (size_t)(behind - copied));
        sk_buffer_append_text(out, " nil,");
        copied = behind;
    }
    sk_buffer_append(out, copied, (size_t)(in.end - copied));
}
