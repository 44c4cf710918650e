#include "connectors/runner/known.h"

#include <errno.h>
#include <limits.h>
#include <sys/random.h>
#include <unistd.h>

#include "kit/new_file.h"
#include "crypto/sealed.h"
#include "redis/command.h"
#include "resp/number.h"

enum { WORDS_MAX = SK_KNOWN_DEFINITIONS + SK_CONNECTORS_MAX, FILE_SIZE_MAX = 2 * SK_CONNECTORS_SIZE_MAX };

// Takes `bytes` over. False: they have another form, and `known` is as it was.
static bool take(sk_known *known, sk_buffer *bytes)
{
    sk_known next = {.bytes = *bytes};
    int count = sk_command_decode(sk_buffer_slice(bytes), next.words, WORDS_MAX);
    bool good = count >= SK_KNOWN_DEFINITIONS;
    sk_buffer_deinit(good ? &known->bytes : bytes);
    if (!good) return false;
    next.count = (size_t)count - SK_KNOWN_DEFINITIONS;
    *known = next;
    return true;
}

// A node that has lost data counts some versions again. Until its first change, the lost receivers go on and tell of it.
static bool is_current(const sk_known *known, const sk_resp_value *reply)
{
    int64_t version;
    return !sk_slice_equal(known->words[SK_KNOWN_CLUSTER], sk_resp_field(reply, "cluster")->text) ||
           !sk_number_parse(known->words[SK_KNOWN_VERSION], &version) ||
           sk_resp_field(reply, "version")->integer >= version || sk_resp_field(reply, "latest")->integer;
}

bool sk_known_learn(sk_known *known, const sk_resp_value *reply)
{
    sk_slice words[WORDS_MAX];
    uint8_t version[SK_NUMBER_SIZE_MAX], node[SK_NUMBER_SIZE_MAX];
    size_t count = known->count;
    memcpy(words, known->words, sizeof words);
    const sk_resp_value *definitions = sk_resp_field(reply, "definitions");
    if (definitions->type == SK_RESP_ARRAY && definitions->count <= SK_CONNECTORS_MAX && is_current(known, reply)) {
        count = definitions->count;
        for (size_t i = 0; i < count; i++) words[SK_KNOWN_DEFINITIONS + i] = definitions->items[i].text;
        words[SK_KNOWN_VERSION] =
            sk_slice_make(version, sk_number_format(version, sk_resp_field(reply, "version")->integer));
        words[SK_KNOWN_CLUSTER] = sk_resp_field(reply, "cluster")->text;
    }
    words[SK_KNOWN_NODE] = sk_slice_make(node, sk_number_format(node, sk_resp_field(reply, "node")->integer));
    words[SK_KNOWN_LABELS] = sk_resp_field(reply, "labels")->text;
    words[SK_KNOWN_MQTT] = sk_resp_field(reply, "mqtt")->text;
    bool same = count == known->count;
    size_t compared = SK_KNOWN_DEFINITIONS + (definitions->count ? count : 0);
    for (size_t i = 0; same && i < compared; i++) same = sk_slice_equal(words[i], known->words[i]);
    if (same) return false;
    sk_buffer bytes = {0};
    sk_command_encode(&bytes, SK_KNOWN_DEFINITIONS + count, words);
    return take(known, &bytes);
}

static const char *path_in(const char *folder, char out[PATH_MAX])
{
    (void)snprintf(out, PATH_MAX, "%s/definitions", folder);
    return out;
}

const char *sk_known_load(sk_known *known, const char *folder, sk_slice key)
{
    enum { PIECE = 16 * 1024 };
    char path[PATH_MAX];
    FILE *file = fopen(path_in(folder, path), "re");
    if (!file) return errno == ENOENT ? NULL : strerror(errno);
    sk_buffer sealed = {0}, plain = {0};
    while (!feof(file) && !ferror(file) && sealed.size < FILE_SIZE_MAX) {
        uint8_t *room = sk_buffer_reserve(&sealed, PIECE);
        sealed.size += fread(room, 1, PIECE, file);
    }
    (void)fclose(file);
    const char *why = sk_sealed_open(sk_buffer_slice(&sealed), key, &plain) ? "it is damaged, or another node's" : NULL;
    sk_buffer_deinit(&sealed);
    if (why) sk_buffer_deinit(&plain);
    return why ? why : take(known, &plain) ? NULL : "it has an unknown form";
}

const char *sk_known_save(const sk_known *known, const char *folder, sk_slice key)
{
    char path[PATH_MAX];
    path_in(folder, path);
    if (!known->count) return access(path, F_OK) || !unlink(path) ? NULL : strerror(errno);
    uint8_t salt[SK_SEALED_SALT_SIZE];
    FILE *file = getrandom(salt, sizeof salt, 0) == sizeof salt ? sk_new_file_open(path) : NULL;
    if (!file) return strerror(errno);
    sk_sealer sealer = {0};
    sk_buffer sealed = {0};
    sk_sealer_begin_with_key(&sealer, key, salt, &sealed);
    sk_sealer_add(&sealer, sk_buffer_slice(&known->bytes), &sealed);
    sk_sealer_finish(&sealer, &sealed);
    bool written = fwrite(sealed.data, 1, sealed.size, file) == sealed.size;
    sk_buffer_deinit(&sealed);
    return sk_new_file_close(file, path, written) && written ? NULL : strerror(errno);
}
