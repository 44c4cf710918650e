#include "agent/service/definition.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FILE_SIZE_MAX = 16 * 1024 };

static const char *field(const sk_resp_value *item, const char *name, sk_arena *arena)
{
    sk_slice text = sk_resp_field(item, name)->text;
    char *copy = sk_arena_take(arena, text.size + 1);
    if (text.size) memcpy(copy, text.data, text.size);
    copy[text.size] = 0;
    return copy;
}

void sk_service_key(const sk_service *service, const char *suffix, char out[SK_SERVICE_KEY_MAX])
{
    snprintf(out, SK_SERVICE_KEY_MAX, "service:%s%s", service->name, suffix);
}

bool sk_service_has_own_lock(const sk_service *service)
{
    char key[SK_SERVICE_KEY_MAX];
    sk_service_key(service, "", key);
    return strcmp(service->lock, key) != 0;
}

static bool read_demand(const sk_resp_value *item, sk_arena *arena, sk_service *out)
{
    sk_demand *demand = &out->demand;
    demand->revision = strtoull(out->revision, NULL, 10);
    out->placed = sk_resp_field(item, "replicas")->text.size > 0;
    if (!out->placed) return true;
    unsigned long replicas, dwell_ms;
    if (sk_cli_number(field(item, "replicas", arena), 1, SK_SITE_MACHINES_MAX, &replicas) ||
        sk_cli_number(field(item, "dwell", arena), 1, INT32_MAX, &dwell_ms))
        return false;
    demand->replicas = *out->failed || *out->done ? 0 : (uint32_t)replicas;
    demand->dwell = dwell_ms * SK_MS;
    demand->spread = sk_offer_label_id(sk_resp_field(item, "spread")->text);
    demand->moves = !strcmp(field(item, "move", arena), "yes");
    return sk_resources_read(sk_resp_field(item, "needs")->text, &demand->needs) &&
           sk_location_read(sk_resp_field(item, "near")->text, &demand->near);
}

bool sk_service_read(const sk_resp_value *item, sk_arena *arena, sk_service *out)
{
    sk_buffer bytes = {0};
    sk_reply encoded = {.out = &bytes, .resp = 2};
    sk_reply_array(&encoded, item->count);
    for (size_t i = 0; i < item->count; i++) sk_reply_bulk(&encoded, item->items[i].text);
    *out = (sk_service){.name = field(item, "name", arena),
                        .revision = field(item, "revision", arena),
                        .command = field(item, "command", arena),
                        .on = field(item, "on", arena),
                        .strategy = field(item, "strategy", arena),
                        .lock = field(item, "lock", arena),
                        .restore = field(item, "restore", arena),
                        .failed = field(item, "failed", arena),
                        .done = field(item, "done", arena),
                        .data = field(item, "data", arena),
                        .part = field(item, "part", arena),
                        .parts = field(item, "parts", arena),
                        .alone = !strcmp(field(item, "alone", arena), "yes"),
                        .encoded = sk_arena_copy(arena, sk_buffer_slice(&bytes))};
    sk_buffer_deinit(&bytes);
    return *out->name && *out->name != '.' && !strchr(out->name, '/') &&
           !sk_cli_number(field(item, "attempts", arena), 0, INT32_MAX, &out->attempts) &&
           !sk_cli_number(field(item, "backoff", arena), 1, INT32_MAX, &out->backoff_ms) &&
           !sk_cli_number(field(item, "lease", arena), 1, INT32_MAX, &out->lease_ms) && read_demand(item, arena, out);
}

bool sk_service_load(int directory, const char *name, sk_arena *arena, sk_service *out)
{
    uint8_t bytes[FILE_SIZE_MAX];
    int file = openat(directory, name, O_RDONLY | O_CLOEXEC);
    if (file < 0) return false;
    ssize_t size = read(file, bytes, sizeof bytes);
    close(file);
    if (size <= 0) return false;
    sk_resp_value item;
    bool good = sk_resp_value_parse(sk_slice_make(bytes, (size_t)size), &item, &(size_t){0}) == 1 &&
                sk_service_read(&item, arena, out) && !strcmp(out->name, name);
    sk_resp_value_deinit(&item);
    return good;
}

bool sk_state_save(int directory, const char *name, sk_slice bytes)
{
    int file = openat(directory, name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (file < 0) return false;
    bool good = write(file, bytes.data, bytes.size) == (ssize_t)bytes.size && !fsync(file) && !fsync(directory);
    close(file);
    return good;
}

// A torn file does not parse, and then the service waits for the cluster.
bool sk_service_save(int directory, const sk_service *service)
{
    return sk_state_save(directory, service->name, service->encoded);
}

void sk_service_forget(int directory, const char *name)
{
    if (directory >= 0 && !unlinkat(directory, name, 0)) (void)fsync(directory);
}

char **sk_service_command(const char *programs, const char *line, sk_arena *arena)
{
    sk_buffer words = {0};
    sk_buffer_printf(&words, "%s/", programs);
    size_t name_at = words.size, count = sk_resp_split_line(sk_slice_text(line), &words);
    char *word = memcpy(sk_arena_take(arena, words.size), words.data, words.size);
    sk_buffer_deinit(&words);
    struct stat facts;
    if (!count || strchr(word + name_at, '/') || stat(word, &facts) || !S_ISREG(facts.st_mode) || access(word, X_OK))
        return NULL;
    char **argv = sk_arena_take(arena, (count + 1) * sizeof *argv);
    for (size_t i = 0; i < count; i++, word += strlen(word) + 1) argv[i] = word;
    argv[count] = NULL;
    return argv;
}

static sk_slice take_label(const char **list)
{
    sk_slice label = sk_slice_make(*list, strcspn(*list, ", "));
    *list += label.size + strspn(*list + label.size, ", ");
    return label;
}

static bool has_label(const char *labels, sk_slice wanted)
{
    while (*labels) {
        if (sk_slice_equal(take_label(&labels), wanted)) return true;
    }
    return !wanted.size;
}

char sk_service_label_verdict(const sk_service *service, const char *labels)
{
    char lacking = SK_VERDICT_NO_LABEL;
    for (const char *wanted = service->on; *wanted; lacking = (char)(lacking + (lacking < 'Z'))) {
        if (!has_label(labels, take_label(&wanted))) return lacking;
    }
    return SK_VERDICT_ABLE;
}

char sk_service_verdict(const sk_service *service, const char *programs, const char *labels, sk_arena *arena)
{
    char verdict = sk_service_label_verdict(service, labels);
    if (verdict != SK_VERDICT_ABLE) return verdict;
    bool has_programs = sk_service_command(programs, service->command, arena) &&
                        (!*service->restore || sk_service_command(programs, service->restore, arena));
    return has_programs ? SK_VERDICT_ABLE : SK_VERDICT_NO_PROGRAM;
}

sk_slice sk_service_label(const sk_service *service, char verdict)
{
    const char *wanted = service->on;
    if (verdict < SK_VERDICT_NO_LABEL || verdict >= 'Z') return sk_slice_text("");
    for (int i = SK_VERDICT_NO_LABEL; i < verdict; i++) (void)take_label(&wanted);
    return take_label(&wanted);
}
