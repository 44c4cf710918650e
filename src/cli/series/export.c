// skein series export KEY...: pages through all keys side by side, so its memory does not grow with their length.
#include <math.h>
#include <stdio.h>

#include "base/alloc.h"
#include "cli/series/csv.h"
#include "cli/series/series.h"
#include "redis/series/text.h"

enum { PAGE_SAMPLES = 5000 };

typedef struct pager {
    sk_slice key;
    uint64_t from; // of the next page
    bool is_last;
    size_t at, count;
    sk_sample page[PAGE_SAMPLES];
} pager;

static int fill(sk_series_session *session, pager *one)
{
    if (one->at < one->count || one->is_last) return 0;
    char texts[3][SK_TIME_TEXT_MAX];
    const sk_resp_value *reply;
    sk_slice argv[] = {sk_slice_text("TS.RANGE"),
                       one->key,
                       sk_series_number(texts[0], one->from),
                       sk_series_number(texts[1], session->to),
                       sk_slice_text("COUNT"),
                       sk_series_number(texts[2], PAGE_SAMPLES)};
    int code = sk_series_call(session, 6, argv, &reply);
    if (code) return code;
    for (one->at = one->count = 0; one->count < reply->count && one->count < PAGE_SAMPLES; one->count++) {
        one->page[one->count] = sk_series_row(&reply->items[one->count], 1);
        one->from = one->page[one->count].time + 1;
    }
    one->is_last = one->count < PAGE_SAMPLES || one->from > session->to;
    return 0;
}

static void append_row(sk_buffer *out, pager *pagers, size_t count, uint64_t time)
{
    char text[SK_TIME_TEXT_MAX], value[SK_SAMPLE_TEXT_MAX];
    sk_buffer_append_slice(out, sk_series_time(text, time));
    for (pager *one = pagers; one < pagers + count; one++) {
        sk_buffer_append_byte(out, ',');
        if (one->at == one->count || one->page[one->at].time != time) continue;
        double number = one->page[one->at++].value;
        if (isinf(number) && number < 0) sk_buffer_append_byte(out, '\''); // -inf would be a formula
        sk_buffer_append(out, value, sk_sample_format(value, number));
    }
    sk_buffer_append_byte(out, '\n');
}

int sk_series_export_csv(sk_series_session *session)
{
    size_t count = (size_t)session->arguments->count - 1;
    pager *pagers = sk_alloc_zeroed(count * sizeof *pagers);
    sk_buffer out = {0};
    int code = 0;
    sk_buffer_append_text(&out, "time");
    for (size_t i = 0; i < count; i++) {
        pagers[i].key = sk_slice_text(session->arguments->list[i + 1]);
        pagers[i].from = session->from;
        sk_buffer_append_byte(&out, ',');
        sk_csv_append_text(&out, pagers[i].key);
    }
    sk_buffer_append_byte(&out, '\n');
    for (uint64_t time = 0; !code && time != UINT64_MAX && !ferror(stdout); sk_buffer_clear(&out)) {
        time = UINT64_MAX;
        for (pager *one = pagers; !code && one < pagers + count; one++) {
            code = fill(session, one);
            if (one->at < one->count && one->page[one->at].time < time) time = one->page[one->at].time;
        }
        if (time != UINT64_MAX) append_row(&out, pagers, count, time);
        if (!code) fwrite(out.data, 1, out.size, stdout);
    }
    sk_buffer_deinit(&out);
    sk_free(pagers);
    return code;
}
