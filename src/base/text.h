// Text as people save and paste it. Whatever reads a file that an editor may have touched, or a pasted token, reads it
// through here: decode the whole (client/text_file.h does that for a path), take lines, then trim or split them.
//
// A blank is ASCII white space, or one of the characters that web pages and word processors put in its place: the
// no-break spaces, the spaces of fixed or no width, and a byte order mark. Slices that come out point into what went in.
#ifndef SK_BASE_TEXT_H
#define SK_BASE_TEXT_H

#include "base/words.h"

// Rewrites a whole file so that it has no byte order mark and its lines end in LF. UTF-16 becomes UTF-8. Other bytes
// stay, valid UTF-8 or not: a password is its bytes. A CR alone ends a line only in a file that has no LF.
// Returns NULL, or why this is no text, as a static phrase that follows the file's name; `text` is then unchanged.
const char *sk_text_decode(sk_buffer *text);

// Takes the next line off `text`, trimmed; it may be empty. Adds one to `*number`. False: the text is used up.
bool sk_text_next_line(sk_slice *text, sk_slice *line, size_t *number);
size_t sk_text_blank_size(sk_slice text); // of the blank with which it begins, or 0
// Without the blanks at both ends.
sk_slice sk_text_trim(sk_slice text);
// Takes the next word between spaces and tabs off `text`, which then begins at the word after it. False: there is none.
bool sk_text_next_field(sk_slice *text, sk_slice *field);
// What stands between a pair of quotes (' or ", straight or typographic) that enclose all of `text`; else `text`.
sk_slice sk_text_unquote(sk_slice text);
// Takes the next word off `text` as redis.conf and redis-cli split them, and puts it into `word`, which is emptied first:
// "..." with the escapes \n \r \t \a \b \xHH, '...' with the escape \'.
// Returns 1, 0 if there is no word, or SK_EINVAL if a quote is not closed or no blank follows it.
int sk_text_next_argument(sk_slice *text, sk_buffer *word);

// A token or key as it was pasted: appends it without quotes around it, and without blanks or line ends anywhere.
void sk_text_append_pasted(sk_buffer *out, sk_slice text);
bool sk_text_read_pasted_hex(sk_slice text, uint8_t *out, size_t size); // exactly 2 * size digits, in either case

// The size of the valid UTF-8 character with which `text` begins, and its code point; 0 if there is none.
size_t sk_text_read_character(sk_slice text, uint32_t *point);
bool sk_text_is_utf8(sk_slice text);
void sk_text_append_character(sk_buffer *out, uint32_t point);

#endif
