#include "client/text_file.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/assert.h"

enum { PIECE_SIZE = 4096 };

const char *sk_text_file_read_from(int file, size_t size_max, sk_buffer *text)
{
    SK_ASSERT(!text->size);
    ssize_t got;
    do {
        uint8_t *room = sk_buffer_reserve(text, PIECE_SIZE);
        got = read(file, room, text->capacity - text->size);
        if (got > 0) text->size += (size_t)got;
    } while ((got > 0 || (got < 0 && errno == EINTR)) && text->size <= size_max);
    int error = got < 0 ? errno : 0;
    const char *problem = error                   ? strerror(error)
                          : text->size > size_max ? "is too large for a file of its kind"
                                                  : sk_text_decode(text);
    if (problem) sk_buffer_clear(text);
    *sk_buffer_reserve(text, 1) = 0;
    errno = error;
    return problem;
}

const char *sk_text_file_read(const char *path, size_t size_max, sk_buffer *text)
{
    int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0) return strerror(errno);
    const char *problem = sk_text_file_read_from(file, size_max, text);
    int error = errno;
    close(file);
    errno = error;
    return problem;
}
