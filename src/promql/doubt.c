#include "promql/doubt.h"

#include "base/calendar.h"
#include "base/text.h"

// Devices choose keys, and the owner pastes the command into a shell.
static void append_command(sk_buffer *out, const char *verb, sk_slice key)
{
    const char *special = !strcmp(verb, "set") ? "*?[]\\" : ""; // that verb takes a pattern
    bool is_printable = key.size && key.data[0] != '-' && sk_text_is_utf8(key);
    for (size_t i = 0; i < key.size; i++) is_printable &= key.data[i] >= ' ' && key.data[i] != 0x7f;
    if (!is_printable) key = sk_slice_text("KEY");
    sk_buffer_printf(out, ": skein series %s '", verb);
    for (size_t i = 0; i < key.size; i++) {
        if (strchr(special, key.data[i])) sk_buffer_append_byte(out, '\\');
        if (key.data[i] == '\'') sk_buffer_append_text(out, "'\\'");
        sk_buffer_append_byte(out, key.data[i]);
    }
    sk_buffer_append_text(out, "' ");
}

static void append_time(sk_buffer *out, const char *flag, int64_t time)
{
    const int64_t year_9999_ms = 253370764800000;
    char minute[SK_MINUTE_TEXT_SIZE];
    if (time % 1000 || time > year_9999_ms) sk_buffer_printf(out, "%s %lld", flag, (long long)time);
    else
        sk_buffer_printf(out, "%s %.10sT%.5s:%02dZ", flag, sk_date_minute_text((uint64_t)time, minute), minute + 11,
                         (int)(time / 1000 % 60));
}

static void append_exchange(sk_buffer *out, sk_slice key, int64_t time)
{
    append_command(out, "exchange", key);
    append_time(out, "--at", time);
}

void sk_doubt_explain(const sk_doubt *doubt, sk_slice key, sk_buffer *out)
{
    static const char *const texts[] = {
        [SK_DOUBT_JUMP] = ", far faster than usual, and that counts",
        [SK_DOUBT_DISCARDED] = ", faster than its limit, and that does not count",
        [SK_DOUBT_MISREAD] = ", far faster than usual, and that counts. If it was misread",
        [SK_DOUBT_RESTART] = ", which counts as a restart (or see --falls net and series exchange). If it restarts",
        [SK_DOUBT_BACKWARDS] = ", which counts as a restart (--falls restart confirms that). If it runs backwards",
        [SK_DOUBT_WRAP] = ". If its register wraps",
        [SK_DOUBT_ZEROS] = " for long, and those zeros are skipped. If it restarts, as a daily counter does",
        [SK_DOUBT_UNSETTLED] = ", and that step's use lacks the readings at an exchange or a new scale. To give them",
        [SK_DOUBT_MISFIT] = ", which does not fit the time or the readings of its exchange. To take that back",
        [SK_DOUBT_READING] = ", and one of these readings looks wrong. If it is",
        [SK_DOUBT_FALL] =
            ", which counts negatively (or see --falls net and series delete). If another meter took over",
        [SK_DOUBT_UNSEEN] =
            ", and is read too rarely to show each restart. Have it report its zero, or a running total",
        [SK_DOUBT_SLIP] = ", which counts negatively (or see --falls net). If it resumed from an older total",
    };
    sk_buffer_printf(out, "the meter went from %.12g to %.12g%s", doubt->before, doubt->after, texts[doubt->reason]);
    switch (doubt->reason) {
    case SK_DOUBT_JUMP:
    case SK_DOUBT_DISCARDED:
        sk_buffer_printf(out, " (--most %.12g/h accepts it). If another meter took over", doubt->figure);
        append_exchange(out, key, doubt->time);
        return;
    case SK_DOUBT_UNSEEN: return;
    case SK_DOUBT_SLIP:
    case SK_DOUBT_FALL: append_exchange(out, key, doubt->time); return;
    case SK_DOUBT_UNSETTLED:
        append_exchange(out, key, doubt->time);
        sk_buffer_append_text(out, " --old READING --new READING");
        return;
    case SK_DOUBT_MISFIT:
        append_exchange(out, key, doubt->time);
        sk_buffer_append_text(out, " --drop");
        return;
    case SK_DOUBT_READING:
        append_command(out, "delete", key);
        append_time(out, "--from", doubt->time);
        append_time(out, " --to", doubt->time);
        return;
    default: append_command(out, "set", key);
    }
    if (doubt->reason == SK_DOUBT_MISREAD) sk_buffer_printf(out, "--most %.12g/h", doubt->figure);
    else if (doubt->reason == SK_DOUBT_WRAP) sk_buffer_printf(out, "--falls wrap:%.12g", doubt->figure);
    else sk_buffer_append_text(out, doubt->reason == SK_DOUBT_BACKWARDS ? "--falls net" : "--falls restart");
}
