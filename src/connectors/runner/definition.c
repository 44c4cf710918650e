#include "connectors/runner/definition.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/glob.h"
#include "base/text.h"
#include "redis/command.h"

#define FILE_FIELD SK_CONNECTOR_SECRET "file:"
#define LOCAL      "local:"

void sk_connector_init(sk_connector *connector)
{
    *connector = (sk_connector){.name = "", .cluster_id = "", .local_files = SK_CONNECTOR_LOCAL_FILES};
    sk_ring_init(&connector->fields, sizeof(sk_connector_field));
    sk_ring_init(&connector->files, sizeof(sk_connector_copy));
    sk_ring_init(&connector->secrets, sizeof(sk_slice));
}

void sk_connector_deinit(sk_connector *connector)
{
    if (connector->state && connector->kind->close) connector->kind->close(connector);
    sk_free(connector->state);
    for (size_t i = 0; i < connector->files.count; i++)
        close(((const sk_connector_copy *)sk_ring_at(&connector->files, i))->descriptor);
    sk_ring_deinit(&connector->fields);
    sk_ring_deinit(&connector->files);
    sk_ring_deinit(&connector->secrets);
    sk_buffer_deinit(&connector->rights);
    sk_buffer_deinit(&connector->given_now);
    sk_buffer_deinit(&connector->read_now);
    sk_arena_deinit(&connector->texts);
}

const char *sk_connector_keep(sk_connector *connector, sk_slice text)
{
    char *copy = sk_arena_take(&connector->texts, text.size + 1);
    if (text.size) memcpy(copy, text.data, text.size);
    copy[text.size] = 0;
    return copy;
}

// ---- Fields ----

static sk_connector_field *find_field(const sk_connector *connector, sk_slice name)
{
    for (size_t i = 0; i < connector->fields.count; i++) {
        sk_connector_field *field = sk_ring_at(&connector->fields, i);
        if (sk_slice_equal(sk_slice_text(field->name), name)) return field;
    }
    return NULL;
}

void sk_connector_set(sk_connector *connector, sk_slice name, sk_slice value)
{
    sk_connector_field *field = find_field(connector, name);
    if (!field) field = sk_ring_push(&connector->fields);
    *field = (sk_connector_field){sk_connector_keep(connector, name),
                                  sk_slice_make(sk_connector_keep(connector, value), value.size)};
    if (!strcmp(field->name, "name")) connector->name = (const char *)field->value.data;
}

const char *sk_connector_setting(const sk_connector *connector, const char *name)
{
    const sk_connector_field *field = find_field(connector, sk_slice_text(name));
    return field ? (const char *)field->value.data : NULL;
}

bool sk_connector_decode(sk_connector *connector, sk_slice bytes)
{
    sk_slice words[2 * SK_CONNECTOR_FIELDS_MAX];
    int count = sk_command_decode(bytes, words, sizeof words / sizeof *words);
    for (int i = 0; i + 1 < count; i += 2) sk_connector_set(connector, words[i], words[i + 1]);
    return *connector->name && sk_connector_setting(connector, "kind");
}

const sk_resp_value *sk_connector_find(const sk_resp_value *definitions, const char *name)
{
    for (size_t i = 0; i < definitions->count; i++) {
        const sk_resp_value *one = &definitions->items[i];
        if (sk_slice_equal(sk_resp_field(one, "name")->text, sk_slice_text(name))) return one;
    }
    return NULL;
}

// A newer program may have stored a flag that matters, so it is not passed over.
bool sk_connector_is_known(sk_connector *connector)
{
    const sk_connector_kind *kind = connector->kind;
    if (!kind) return sk_connector_refuse(connector, "this machine's skein does not know its kind: upgrade it");
    for (size_t i = 0; i < connector->fields.count; i++) {
        const char *name = ((const sk_connector_field *)sk_ring_at(&connector->fields, i))->name;
        bool known = name[0] != '-';
        for (size_t k = 0; k < kind->flag_count; k++) known |= !strcmp(kind->flags[k].name, name);
        if (!known) return sk_connector_refuse(connector, "this machine's skein does not know %s: upgrade it", name);
    }
    return true;
}

bool sk_connector_check(sk_connector *connector)
{
    const sk_connector_kind *kind = connector->kind;
    if (!sk_connector_is_known(connector)) return false;
    if (kind->operand && !sk_connector_setting(connector, kind->operand))
        return sk_connector_refuse(connector, "%s is missing", kind->operand);
    connector->state = sk_alloc_zeroed(kind->state_size + 1);
    return kind->check(connector);
}

// ---- What a kind asks for ----

void sk_connector_remember(sk_connector *connector, const char *name, const char *value)
{
    if (connector->is_new) sk_connector_set(connector, sk_slice_text(name), sk_slice_text(value));
}

bool sk_connector_is_like_replaced(const sk_connector *connector, sk_server *admin,
                                   bool (*is_like)(const sk_connector *connector, const sk_connector *replaced))
{
    if (admin->code) return false;
    if (sk_server_ask(admin, (const char *const[]){"BACKUP", "SYNC", "system", NULL}) ||
        sk_server_ask(admin, (const char *const[]){"BACKUP", "CONNECTOR", connector->name, NULL})) {
        (void)sk_server_open(admin);
        return false;
    }
    sk_connector replaced;
    sk_connector_init(&replaced);
    replaced.kind = connector->kind;
    replaced.local_files = connector->local_files;
    bool is = sk_connector_decode(&replaced, admin->reply->text) && sk_connector_check(&replaced) &&
              is_like(connector, &replaced);
    sk_connector_deinit(&replaced);
    return is;
}

void sk_connector_inherit(sk_connector *connector, const char *name)
{
    const sk_connector_field *field = connector->former ? find_field(connector->former, sk_slice_text(name)) : NULL;
    if (field) sk_connector_set(connector, sk_slice_text(name), field->value);
}

static const char *keep_printed(sk_connector *connector, const char *format, va_list arguments)
    __attribute__((format(printf, 2, 0)));
static const char *keep_printed(sk_connector *connector, const char *format, va_list arguments)
{
    va_list again;
    va_copy(again, arguments);
    int size = vsnprintf(NULL, 0, format, again);
    va_end(again);
    if (size < 0) return "";
    char *text = sk_arena_take(&connector->texts, (size_t)size + 1);
    (void)vsnprintf(text, (size_t)size + 1, format, arguments);
    return text;
}

void sk_connector_allow(sk_connector *connector, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    sk_buffer_append_text(&connector->rights, keep_printed(connector, format, arguments));
    va_end(arguments);
    sk_buffer_append_byte(&connector->rights, 0);
}

void sk_connector_claim(sk_connector *connector, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    sk_connector_remember(connector, "claim", keep_printed(connector, format, arguments));
    va_end(arguments);
}

void sk_connector_pin(sk_connector *connector, uint32_t node)
{
    char text[16];
    (void)snprintf(text, sizeof text, "%u", (unsigned)node);
    sk_connector_remember(connector, "node", text);
}

// ---- Files ----

void sk_connector_hide(sk_connector *connector, sk_slice secret)
{
    if (!connector || !secret.size) return;
    *(sk_slice *)sk_ring_push(&connector->secrets) = sk_slice_make(sk_connector_keep(connector, secret), secret.size);
}

// Lines are NAME=VALUE or NAME VALUE.
static void hide_secret_lines(sk_connector *connector, sk_slice contents)
{
    static const char *const patterns[] = {"*pass*", "*token*", "*secret*"};
    sk_buffer text = {0};
    sk_buffer_append_slice(&text, contents);
    sk_slice rest = sk_text_decode(&text) ? (sk_slice){0} : sk_buffer_slice(&text);
    for (sk_slice line; sk_text_next_line(&rest, &line, &(size_t){0});) {
        size_t size = 0;
        while (size < line.size && !strchr("= \t", line.data[size])) size++;
        sk_slice value = sk_text_trim(sk_text_after(line, size));
        if (value.size && value.data[0] == '=') value = sk_text_trim(sk_text_after(value, 1));
        bool secret = false;
        for (size_t i = 0; i < sizeof patterns / sizeof *patterns; i++)
            secret |= sk_glob_match(sk_slice_text(patterns[i]), sk_slice_make(line.data, size), true);
        if (secret && line.data[0] != '#') sk_connector_hide(connector, sk_text_unquote(value));
    }
    sk_buffer_deinit(&text);
}

// Keys may be binary, so nothing is decoded. False: see errno.
static bool read_bytes(const char *path, sk_buffer *out)
{
    enum { PIECE = 16 * 1024 };
    int file = strcmp(path, "-") != 0 ? open(path, O_RDONLY | O_CLOEXEC) : dup(STDIN_FILENO);
    if (file < 0) return false;
    ssize_t size = 1;
    while (out->size <= SK_CONNECTOR_SIZE_MAX && (size = read(file, sk_buffer_reserve(out, PIECE), PIECE)) > 0)
        out->size += (size_t)size;
    int error = size > 0 ? EFBIG : errno;
    close(file);
    errno = error;
    return size == 0;
}

static bool read_local(sk_connector *connector, const char *name, sk_buffer *out)
{
    char path[PATH_MAX];
    if (!*name || strchr(name, '/')) return sk_connector_refuse(connector, LOCAL " takes a file's name, without '/'");
    (void)snprintf(path, sizeof path, "%s/%s", connector->local_files, name);
    return read_bytes(path, out) || sk_connector_refuse(connector, "%s: %s", path, strerror(errno));
}

static bool has_word(const sk_buffer *text, const char *word, const char *separators)
{
    for (size_t at = 0, size = strlen(word); size && at + size <= text->size; at++) {
        if (!memcmp(text->data + at, word, size) && (!at || strchr(separators, text->data[at - 1])) &&
            (at + size == text->size || strchr(separators, text->data[at + size])))
            return true;
    }
    return false;
}

// A file may name another by a path from its own folder, so only the last part is looked for there.
bool sk_connector_keeps_file(const sk_connector *connector, const char *path)
{
    const char *slash = strrchr(path, '/');
    sk_buffer name = {0};
    sk_buffer_printf(&name, FILE_FIELD "%s", path);
    const sk_connector_field *stored = connector->former ? find_field(connector->former, sk_buffer_slice(&name)) : NULL;
    sk_buffer_deinit(&name);
    if (!stored || has_word(&connector->given_now, path, "\n")) return false;
    bool is_withheld = !stored->value.size;
    return is_withheld || !has_word(&connector->read_now, slash ? slash + 1 : path, "\r\n\t =,;/\"'");
}

static bool read_contents(sk_connector *connector, const char *path, sk_buffer *out)
{
    if (!strncmp(path, LOCAL, strlen(LOCAL))) return read_local(connector, path + strlen(LOCAL), out);
    sk_buffer name = {0};
    sk_buffer_printf(&name, FILE_FIELD "%s", path);
    const sk_connector_field *field = find_field(connector, sk_buffer_slice(&name));
    if (!field && sk_connector_keeps_file(connector, path)) {
        sk_connector_inherit(connector, sk_connector_keep(connector, sk_buffer_slice(&name)));
        field = find_field(connector, sk_buffer_slice(&name));
    }
    bool good = true;
    if (field) sk_buffer_append_slice(out, field->value);
    else if (!connector->is_new) good = sk_connector_refuse(connector, "%s is not in its definition", path);
    else if (!read_bytes(path, out)) good = sk_connector_refuse(connector, "%s: %s", path, strerror(errno));
    else sk_connector_set(connector, sk_buffer_slice(&name), sk_buffer_slice(out));
    if (!field && connector->former) {
        sk_buffer_append_slice(&connector->read_now, sk_buffer_slice(out));
        sk_buffer_append_byte(&connector->read_now, '\n');
    }
    sk_buffer_deinit(&name);
    return good;
}

bool sk_connector_withhold_file(sk_connector *connector, const char *path)
{
    sk_buffer name = {0};
    sk_buffer_printf(&name, FILE_FIELD "%s", path);
    sk_connector_field *field = find_field(connector, sk_buffer_slice(&name));
    sk_buffer_deinit(&name);
    if (field) field->value = sk_slice_text("");
    return field;
}

// Libraries want a path, and a secret should not come to lie on one more disk.
static const char *copy_to_memory(sk_connector *connector, const char *path, sk_slice contents)
{
    int descriptor = memfd_create("connector", MFD_CLOEXEC);
    if (descriptor < 0 || fchmod(descriptor, 0600) ||
        (contents.size && write(descriptor, contents.data, contents.size) != (ssize_t)contents.size)) {
        sk_connector_refuse(connector, "cannot keep %s in memory: %s", path, strerror(errno));
        if (descriptor >= 0) close(descriptor);
        return NULL;
    }
    char text[32];
    (void)snprintf(text, sizeof text, "/proc/self/fd/%d", descriptor);
    sk_connector_copy *file = sk_ring_push(&connector->files);
    *file = (sk_connector_copy){sk_connector_keep(connector, sk_slice_text(path)),
                                sk_connector_keep(connector, sk_slice_text(text)), descriptor};
    return file->copy;
}

const char *sk_connector_file(sk_connector *connector, const char *path)
{
    if (!connector) return path;
    for (size_t i = 0; i < connector->files.count; i++) {
        const sk_connector_copy *file = sk_ring_at(&connector->files, i);
        if (!strcmp(file->given, path)) return file->copy;
    }
    sk_buffer contents = {0};
    bool good = read_contents(connector, path, &contents);
    if (good) hide_secret_lines(connector, sk_buffer_slice(&contents));
    const char *copy = good ? copy_to_memory(connector, path, sk_buffer_slice(&contents)) : NULL;
    sk_buffer_deinit(&contents);
    return copy;
}
