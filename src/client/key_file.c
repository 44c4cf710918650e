#include "client/key_file.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>
#include "client/text_file.h"

enum { FILE_SIZE_MAX = 64 * 1024 };

void sk_key_file_encode(const sk_signer *signer, sk_buffer *out)
{
    sk_text_append_hex(out, signer->pair.seed, SK_SEED_SIZE);
    sk_buffer_append_byte(out, '\n');
}

const char *sk_key_file_create(const char *path, sk_signer *out)
{
    if (!(out->scheme = sk_ed25519())) return SK_ED25519_MISSING;
    if (getrandom(out->pair.seed, SK_SEED_SIZE, 0) != SK_SEED_SIZE) return strerror(errno);
    out->scheme->derive(&out->pair);
    int file = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (file < 0) return strerror(errno);
    sk_buffer text = {0};
    sk_key_file_encode(out, &text);
    bool written = write(file, text.data, text.size) == (ssize_t)text.size && fsync(file) == 0;
    sk_buffer_deinit(&text);
    close(file);
    if (written) return NULL;
    unlink(path);
    return "it cannot be written";
}

const char *sk_key_file_load(const char *path, sk_signer *out)
{
    int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0) return strerror(errno);
    sk_buffer text = {0};
    struct stat status;
    const char *wrong = sk_text_file_read_from(file, FILE_SIZE_MAX, &text);
    bool good = !wrong && !fstat(file, &status) &&
                sk_text_read_pasted_hex(sk_buffer_slice(&text), out->pair.seed, SK_SEED_SIZE);
    sk_buffer_deinit(&text);
    close(file);
    if (!good) return wrong ? wrong : "it is not a key made by skein trust key";
    if (status.st_mode & S_IRWXO) return "other users have access to it: chmod o= it";
    if (!(out->scheme = sk_ed25519())) return SK_ED25519_MISSING;
    out->scheme->derive(&out->pair);
    return NULL;
}
