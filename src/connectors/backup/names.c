#include "connectors/backup/names.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/alloc.h"
#include "base/text.h"
#include "kit/duration.h"
#include "resp/number.h"

#define TIME_FORMAT "%Y%m%dT%H%M%SZ"

void sk_backup_name_write(char out[SK_BACKUP_NAME_SIZE], const char *prefix, sk_backup_name name)
{
    char stamp[32] = "";
    time_t time = (time_t)name.time_s;
    struct tm parts;
    if (gmtime_r(&time, &parts)) (void)strftime(stamp, sizeof stamp, TIME_FORMAT, &parts);
    (void)snprintf(out, SK_BACKUP_NAME_SIZE, "%.81s%06" PRIu64 "-%.20s.backup", prefix, name.number, stamp);
}

// Only what would be written in just this way, since whatever is taken for a backup may be deleted.
static bool read_name(sk_slice line, const char *prefix, sk_backup_name *out)
{
    char text[SK_BACKUP_NAME_SIZE] = "", again[SK_BACKUP_NAME_SIZE], *end;
    if (line.size >= sizeof text || !line.size || !sk_text_begins(line, sk_slice_text(prefix))) return false;
    memcpy(text, line.data, line.size);
    out->number = strtoull(text + strlen(prefix), &end, 10);
    if (out->number > UINT32_MAX || !sk_utc_read(end, "-" TIME_FORMAT, &out->time_s)) return false;
    sk_backup_name_write(again, prefix, *out);
    return sk_slice_equal(line, sk_slice_text(again));
}

size_t sk_backup_name_split(sk_slice line, sk_backup_name *out)
{
    char prefix[SK_BACKUP_NAME_SIZE] = "";
    if (line.size >= sizeof prefix || !sk_text_is_name(line, "-_.")) return 0;
    for (size_t size = 1; size < line.size; size++) {
        prefix[size - 1] = (char)line.data[size - 1];
        if (prefix[size - 1] == '-' && read_name(line, prefix, out)) return size;
    }
    return 0;
}

// Takes the last part, and the dash behind it, off `prefix`.
static sk_slice take_last_part(sk_slice *prefix)
{
    size_t end = prefix->size ? --prefix->size : 0;
    while (prefix->size && prefix->data[prefix->size - 1] != '-') prefix->size--;
    return sk_text_after(sk_slice_make(prefix->data, end), prefix->size);
}

bool sk_backup_origin_read(sk_slice prefix, sk_backup_origin *out)
{
    sk_slice part = take_last_part(&prefix);
    int64_t epoch = 0;
    if (part.size < SK_BACKUP_CLUSTER_DIGITS) {
        if (!sk_text_take(&part, "e") || !sk_number_parse(part, &epoch) || epoch < 1) return false;
        part = take_last_part(&prefix);
    }
    if (part.size != SK_BACKUP_CLUSTER_DIGITS || !prefix.size) return false;
    *out = (sk_backup_origin){sk_slice_make(prefix.data, prefix.size - 1), part, (uint32_t)epoch};
    return true;
}

static int compare(const void *left, const void *right)
{
    const sk_backup_name *a = left, *b = right;
    if (a->number != b->number) return a->number < b->number ? -1 : 1;
    return (a->time_s > b->time_s) - (a->time_s < b->time_s);
}

sk_backup_name *sk_backup_names_read(sk_slice lines, const char *prefix, size_t *count)
{
    enum { NAME_SIZE_MIN = 30 };
    sk_backup_name *names = sk_alloc((lines.size / NAME_SIZE_MIN + 1) * sizeof *names);
    *count = 0;
    for (sk_slice line; sk_text_next_line(&lines, &line, &(size_t){0});) {
        sk_backup_name name;
        if (read_name(line, prefix, &name)) names[(*count)++] = name;
    }
    qsort(names, *count, sizeof *names, compare);
    return names;
}
