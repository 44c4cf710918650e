// Splits a site's file or a profile into lines and words, as a shell does, but expands and runs nothing:
//
//     'text'  "text"  $'text\n'  \c      quotes and escapes; typographic quotes count as straight ones
//     # to the end of the line           a comment, where a word could begin
//     \ at the end of a line             it goes on in the next
//
// What a shell would take for a variable, a pipe or a redirection is refused, so the file never means two things.
#ifndef SK_KIT_SHELL_LINES_H
#define SK_KIT_SHELL_LINES_H

#include "kit/request.h"

typedef struct sk_shell_lines {
    sk_slice rest;       // decoded (base/text.h)
    size_t passed;       // line ends
    size_t number;       // of the line in which the last command began
    sk_slice comment;    // behind that command, from its #
    const char *problem; // static
} sk_shell_lines;

// Appends the words of the next command. False: the text is used up, or there is a `problem`.
bool sk_shell_lines_next(sk_shell_lines *lines, sk_word_list *out);

#endif
