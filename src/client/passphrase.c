#include "client/passphrase.h"

#include <unistd.h>

#include "client/text_file.h"

enum { PASSPHRASE_FILE_MAX = 4096 };

const char *sk_passphrase_read(const char *path, sk_buffer *out)
{
    sk_buffer file = {0};
    const char *why = strcmp(path, "-") != 0 ? sk_text_file_read(path, PASSPHRASE_FILE_MAX, &file)
                                             : sk_text_file_read_from(STDIN_FILENO, PASSPHRASE_FILE_MAX, &file);
    sk_slice text = sk_buffer_slice(&file), line;
    if (!why && sk_text_next_line(&text, &line, &(size_t){0})) sk_buffer_append_slice(out, line);
    sk_buffer_deinit(&file);
    return why ? why : out->size ? NULL : "its first line is empty";
}
