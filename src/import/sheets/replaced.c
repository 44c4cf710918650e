#include "import/sheets/replaced.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/alloc.h"
#include "resp/error_codes.h"
#include "site/series/format/batch.h"
#include "site/series/format/text.h"

enum { PAGE_SAMPLES = 256 };

static int compare_times(const void *left, const void *right)
{
    const sk_sample *a = left, *b = right;
    return (a->time > b->time) - (a->time < b->time);
}

// NULL: there are no samples, or the server's code says why they cannot be read.
static const sk_resp_value *read_page(sk_server *server, sk_slice key, uint64_t from, uint64_t to)
{
    char numbers[3][24];
    snprintf(numbers[0], sizeof numbers[0], "%" PRIu64, from);
    snprintf(numbers[1], sizeof numbers[1], "%" PRIu64, to);
    snprintf(numbers[2], sizeof numbers[2], "%d", PAGE_SAMPLES);
    sk_slice argv[] = {sk_slice_text("TS.RANGE"), key,
                       sk_slice_text(numbers[0]), sk_slice_text(numbers[1]),
                       sk_slice_text("COUNT"),    sk_slice_text(numbers[2])};
    if (!sk_server_call(server, 6, argv)) return server->reply->count ? server->reply : NULL;
    if (server->reply && sk_error_is(server->reply->text, SK_ERROR_NO_SERIES)) server->code = 0;
    return NULL;
}

// Each page begins at the time of a new sample, so a dense series is not read whole for a sparse file.
static size_t find_differences(sk_server *server, sk_slice key, const sk_sample *new, const sk_sample *end,
                               sk_buffer *rows)
{
    size_t count = 0;
    for (const sk_resp_value *page; new < end && (page = read_page(server, key, new->time, end[-1].time));) {
        for (size_t i = 0; i < page->count; i++) {
            uint64_t time = (uint64_t)sk_resp_item(&page->items[i], 0)->integer;
            sk_slice text = sk_resp_item(&page->items[i], 1)->text;
            double old;
            bool is_number = sk_sample_parse(text, &old) && old == old, differs = false;
            for (; new < end &&new->time <= time; new ++) differs |= is_number && new->time == time &&new->value != old;
            if (differs) sk_buffer_printf(rows, "%" PRIu64 ",%.*s\n", time, (int)text.size, (const char *)text.data);
            count += differs;
        }
        if (page->count < PAGE_SAMPLES) break;
    }
    return count;
}

static int open_file(sk_replaced_readings *replaced)
{
    if (replaced->path.size)
        return open((const char *)replaced->path.data, O_WRONLY | O_APPEND | O_CLOEXEC | O_NOFOLLOW);
    const char *folder = getenv("TMPDIR");
    sk_buffer_printf(&replaced->path, "%s/skein-replaced-XXXXXX.csv", folder && *folder ? folder : "/var/tmp");
    sk_buffer_append_byte(&replaced->path, 0);
    return mkostemps((char *)replaced->path.data, sizeof ".csv" - 1, O_CLOEXEC);
}

// Returns 0 or an errno.
static int append_rows(sk_replaced_readings *replaced, sk_slice rows)
{
    int file = open_file(replaced);
    if (file < 0) return errno;
    errno = ENOSPC; // a short write sets no errno
    int error = write(file, rows.data, rows.size) == (ssize_t)rows.size && !fdatasync(file) ? 0 : errno;
    close(file);
    return error;
}

// A full or read-only disk must neither stop an import nor cost the readings.
static void keep_rows(sk_replaced_readings *replaced, sk_slice key, sk_slice rows)
{
    if (!replaced->error) replaced->error = append_rows(replaced, rows);
    if (replaced->error)
        fprintf(stderr, "# former readings of %.*s\n%.*s", (int)key.size, (const char *)key.data, (int)rows.size,
                (const char *)rows.data);
}

int sk_replaced_readings_save(sk_replaced_readings *replaced, sk_server *server, sk_slice key, sk_slice bytes,
                              bool is_dry)
{
    sk_batch batch;
    sk_batch_open(&batch, bytes);
    sk_sample *samples = sk_alloc((batch.count + 1) * sizeof *samples), *end = samples;
    while (sk_batch_next(&batch, end)) end++;
    qsort(samples, (size_t)(end - samples), sizeof *samples, compare_times);
    sk_buffer rows = {0};
    if (!replaced->count) sk_buffer_append_text(&rows, "time,value\n");
    size_t count = find_differences(server, key, samples, end, &rows);
    if (count && !is_dry) keep_rows(replaced, key, sk_buffer_slice(&rows));
    replaced->count += count;
    sk_buffer_deinit(&rows);
    sk_free(samples);
    return server->code;
}

void sk_replaced_readings_finish(sk_replaced_readings *replaced, sk_import_report *report, sk_slice key)
{
    const char *name = (const char *)key.data, *path = (const char *)replaced->path.data;
    if (replaced->error)
        sk_report_say(
            report,
            "%zu stored readings of %.*s had other values. Those that could not be saved in %s (%s) are printed above",
            replaced->count, (int)key.size, name, path, strerror(replaced->error));
    else if (replaced->count && !path)
        sk_report_say(report, "%zu stored readings of %.*s have other values, and would be replaced", replaced->count,
                      (int)key.size, name);
    else if (replaced->count)
        sk_report_say(report,
                      "%zu stored readings of %.*s had other values. To bring those back, import %s under that name",
                      replaced->count, (int)key.size, name, path);
    sk_buffer_deinit(&replaced->path);
    *replaced = (sk_replaced_readings){0};
}
