// Reads a whole file of text that a person may have saved (base/text.h).
#ifndef SK_CLIENT_TEXT_FILE_H
#define SK_CLIENT_TEXT_FILE_H

#include "base/text.h"

// Reads to the end of the file and decodes it into `text`, which must be empty; a zero byte follows it, and is not counted.
// Returns NULL, or the cause, to be printed after "NAME: " at once; `text` is then empty. errno is open's or read's, else 0.
const char *sk_text_file_read(const char *path, size_t size_max, sk_buffer *text);
// The same from a descriptor, which stays open.
const char *sk_text_file_read_from(int file, size_t size_max, sk_buffer *text);

#endif
