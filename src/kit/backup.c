#include "kit/backup.h"

#include <fcntl.h>
#include <sys/random.h>
#include <unistd.h>

#include "base/assert.h"
#include "client/backup_file.h"

static void write_bytes(sk_server *node, sk_backup_output *out, sk_slice bytes)
{
    sk_server_check_io(node, !bytes.size || fwrite(bytes.data, 1, bytes.size, out->file) == bytes.size);
    out->size += bytes.size;
}

static void write_sealed(sk_server *node, sk_backup_output *out)
{
    write_bytes(node, out, sk_buffer_slice(&out->sealed));
    sk_buffer_clear(&out->sealed);
}

static void begin_sealing(sk_backup_output *out)
{
    sk_pki_bundle head = {0};
    sk_sealed_put_field(&head.key, sk_buffer_slice(&out->authority.authorities));
    sk_sealed_put_field(&head.key, sk_buffer_slice(&out->authority.key));
    uint8_t salt[SK_SEALED_SALT_SIZE];
    ssize_t size = getrandom(salt, sizeof salt, 0);
    SK_ASSERT(size == sizeof salt);
    sk_sealer_begin(&out->sealer, sk_buffer_slice(&out->passphrase), salt, &out->sealed);
    sk_sealer_add(&out->sealer, sk_buffer_slice(&head.key), &out->sealed);
    sk_pki_bundle_deinit(&head);
}

static void write_piece(sk_server *node, void *context, sk_slice piece)
{
    sk_backup_output *out = context;
    if (out->passphrase.size) {
        sk_sealer_add(&out->sealer, piece, &out->sealed);
        write_sealed(node, out);
    } else {
        write_bytes(node, out, piece);
    }
}

// From the device, not from the page cache.
static void read_back(sk_server *node, const sk_backup_output *out)
{
    sk_backup_file file;
    (void)posix_fadvise(fileno(out->file), 0, 0, POSIX_FADV_DONTNEED);
    if (sk_backup_file_init(&file, fileno(out->file)) ||
        (file.encrypted && sk_backup_file_unlock(&file, sk_buffer_slice(&out->passphrase))) ||
        !sk_backup_is_whole(&file.source))
        sk_server_fail(node, SK_EXIT_FAILED, sk_slice_text("the file does not match its checksums"));
    sk_backup_file_deinit(&file);
}

void sk_backup_fill(sk_backup_fetcher *fetcher, sk_backup_output *out)
{
    sk_server *node = fetcher->node;
    if (out->passphrase.size) begin_sealing(out);
    // On a slow machine the key takes longer than a node waits for a connection's first byte.
    if (out->passphrase.size && !node->code) (void)sk_server_open(node);
    sk_backup_fetch(fetcher, write_piece, out);
    if (out->passphrase.size) sk_sealer_finish(&out->sealer, &out->sealed);
    write_sealed(node, out);
    sk_server_check_io(node, !fflush(out->file) && !fsync(fileno(out->file)));
    if (!node->code) read_back(node, out);
}

size_t sk_backup_write(sk_server *node, sk_backup_choice choice, sk_slice passphrase, FILE *file)
{
    sk_backup_output out = {.file = file};
    sk_buffer_append_slice(&out.passphrase, passphrase);
    sk_backup_fill(&(sk_backup_fetcher){.node = node, .choice = choice}, &out);
    sk_buffer_deinit(&out.passphrase);
    sk_buffer_deinit(&out.sealed);
    return out.size;
}
