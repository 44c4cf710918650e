#include "library/resp.h"

#include <stdlib.h>
#include <string.h>

bool sk_bytes_reserve(sk_bytes *bytes, size_t more)
{
    if (more <= bytes->capacity - bytes->size) return true;
    if (more > SK_LIBRARY_BYTES_MAX - bytes->size) return false;
    size_t capacity = bytes->capacity ? bytes->capacity : 1024;
    while (capacity < bytes->size + more) capacity *= 2;
    char *data = realloc(bytes->data, capacity);
    if (!data) return false;
    bytes->data = data;
    bytes->capacity = capacity;
    return true;
}

void sk_bytes_deinit(sk_bytes *bytes)
{
    free(bytes->data);
    *bytes = (sk_bytes){0};
}

const char *sk_decimal(uint64_t number, char room[SK_DECIMAL_MAX])
{
    char *at = room + SK_DECIMAL_MAX - 1;
    *at = 0;
    do *--at = (char)('0' + number % 10);
    while (number /= 10);
    return at;
}

bool sk_decimal_read(const char *text, size_t size, int64_t *out)
{
    bool negative = size && *text == '-';
    if (size == negative || size - negative > 19) return false;
    uint64_t number = 0;
    for (size_t i = negative; i < size; i++) {
        if (text[i] < '0' || text[i] > '9') return false;
        number = number * 10 + (uint64_t)(text[i] - '0');
    }
    if (number > (uint64_t)INT64_MAX + negative) return false;
    *out = (int64_t)(negative ? 0 - number : number);
    return true;
}

// ---- Requests ----

size_t sk_words_size(const sk_words *words, size_t index)
{
    return words->sizes ? words->sizes[index] : strlen(words->list[index]);
}

static char *put_head(char *at, char type, size_t number)
{
    char room[SK_DECIMAL_MAX];
    *at++ = type;
    for (const char *digit = sk_decimal(number, room); *digit; digit++) *at++ = *digit;
    *at++ = '\r';
    *at++ = '\n';
    return at;
}

static bool put_words(sk_bytes *out, const sk_words *words)
{
    for (size_t i = 0; i < words->count; i++) {
        size_t size = sk_words_size(words, i);
        if (size > SK_LIBRARY_BYTES_MAX || !sk_bytes_reserve(out, size + SK_DECIMAL_MAX)) return false;
        char *at = mempcpy(put_head(out->data + out->size, '$', size), words->list[i], size);
        *at++ = '\r';
        *at++ = '\n';
        out->size = (size_t)(at - out->data);
    }
    return true;
}

bool sk_words_encode(sk_bytes *out, const sk_words *first, const sk_words *second)
{
    out->size = 0;
    if (!sk_bytes_reserve(out, SK_DECIMAL_MAX)) return false;
    out->size = (size_t)(put_head(out->data, '*', first->count + second->count) - out->data);
    return put_words(out, first) && put_words(out, second);
}

// ---- Replies ----

// One value without its items. `line` is its first `size` bytes, with their CR LF. Returns the size with the text that
// follows that line, or 0 if it is malformed.
static size_t read_head(const char *line, size_t size, skein_reply *out)
{
    if (size < 3 || line[size - 2] != '\r') return 0;
    *out = (skein_reply){.type = SKEIN_NIL, .text = ""};
    int64_t number = 0;
    switch (*line) {
    case '_': return size;
    case '+':
    case ',':
    case '(':
    case '-':
        *out = (skein_reply){.type = *line == '-' ? SKEIN_ERROR : SKEIN_TEXT, .text = line + 1, .size = size - 3};
        return size;
    case '#':
        out->type = SKEIN_INTEGER;
        out->integer = line[1] == 't';
        return size;
    case ':': out->type = SKEIN_INTEGER; return sk_decimal_read(line + 1, size - 3, &out->integer) ? size : 0;
    default:
        if (!sk_decimal_read(line + 1, size - 3, &number) || number < -1 || number > SK_LIBRARY_BYTES_MAX) return 0;
    }
    size_t format = *line == '=' ? strlen("txt:") : 0;
    switch (*line) {
    case '$':
    case '=':
    case '!':
        if (number < 0) return size;
        if ((size_t)number < format) return 0;
        out->type = *line == '!' ? SKEIN_ERROR : SKEIN_TEXT;
        out->text = line + size; // with its format, which only build skips: it may not have arrived yet
        out->size = (size_t)number;
        return size + (size_t)number + 2;
    case '*':
    case '~':
    case '>':
    case '%':
        if (number < 0) return size;
        out->type = SKEIN_ARRAY;
        out->count = (size_t)number * (*line == '%' ? 2 : 1);
        return size;
    default: return 0;
    }
}

int sk_reading_advance(sk_reading *reading, const char *input, size_t size)
{
    while (reading->values <= reading->announced) {
        if (reading->searched == size) return 0;
        const char *line = input + reading->size;
        const char *end = memchr(input + reading->searched, '\n', size - reading->searched);
        reading->searched = end ? (size_t)(end - input) : size;
        if (!end) return 0;
        skein_reply value;
        size_t whole = read_head(line, (size_t)(end + 1 - line), &value);
        if (!whole || value.count > SK_LIBRARY_BYTES_MAX - reading->announced) return -1;
        if (whole > size - reading->size) return 0;
        if (line[whole - 2] != '\r' || line[whole - 1] != '\n') return -1;
        reading->searched = reading->size += whole;
        reading->values++;
        reading->announced += value.count;
    }
    return 1;
}

typedef struct reply_builder {
    char *at, *end; // in the reply's own copy of the input
    skein_reply *unused;
} reply_builder;

static bool build(reply_builder *builder, skein_reply *out, unsigned depth)
{
    char *line = builder->at;
    const char *end = memchr(line, '\n', (size_t)(builder->end - line));
    size_t whole = end ? read_head(line, (size_t)(end + 1 - line), out) : 0;
    if (!whole || depth > SK_LIBRARY_DEPTH_MAX) return false;
    builder->at += whole;
    builder->at[-2] = 0;
    if (*line == '=' && out->size) {
        out->text += strlen("txt:");
        out->size -= strlen("txt:");
    }
    if (!out->count) return true;
    skein_reply *items = builder->unused;
    out->items = items;
    builder->unused += out->count;
    for (size_t i = 0; i < out->count; i++) {
        if (!build(builder, &items[i], depth + 1)) return false;
    }
    return true;
}

skein_reply *sk_reading_take(const sk_reading *reading, const char *input)
{
    if (reading->values > (SIZE_MAX - reading->size) / sizeof(skein_reply)) return NULL;
    skein_reply *reply = malloc(reading->values * sizeof *reply + reading->size);
    if (!reply) return NULL;
    char *copy = memcpy(reply + reading->values, input, reading->size);
    if (build(&(reply_builder){.at = copy, .end = copy + reading->size, .unused = reply + 1}, reply, 0)) return reply;
    free(reply);
    return NULL;
}

void skein_reply_free(skein_reply *reply)
{
    free(reply);
}

const skein_reply *sk_library_field(const skein_reply *map, const char *name)
{
    static const skein_reply nil = {.text = ""};
    for (size_t i = 0; i + 1 < map->count; i += 2) {
        if (!strcmp(map->items[i].text, name)) return &map->items[i + 1];
    }
    return &nil;
}
