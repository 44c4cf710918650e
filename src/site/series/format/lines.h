// InfluxDB's line protocol. Each field is a sample of the series `measurement_field{tag=value,...}`.
//
//     measurement[,tag=value...] field=value[,field=value...] [time]
//
// A malformed line is left out whole. A field that is no number is left out alone, and so is one
// whose key another measurement has just made, as `cpu usage_idle` after `cpu_usage idle`.
#ifndef SK_SITE_SERIES_FORMAT_LINES_H
#define SK_SITE_SERIES_FORMAT_LINES_H

#include "site/series/format/intake.h"

enum { SK_COLLAPSED_KEY_SIZE = 128 };

typedef struct sk_line_reader {
    sk_slice rest;
    uint64_t times, per; // a time's unit is times / per milliseconds. Zeroes: its size tells
    uint64_t now_ms;     // for lines without a time
    bool keeps_untimed;  // such lines do not replace each other
    char separator[5];   // between measurement and field; empty: _
    bool passes_strings; // such fields are only counted, and not complained of
    uint64_t strings;
    uint64_t rounded; // integers beyond 2^53 that no double holds, and that became the nearest
    uint64_t in_1970; // lines with such a time, which shows a wrong precision or a clock that is not set
    // Samples whose time differs from that of their series' sample before, but only within the millisecond.
    uint64_t collapsed;
    char collapsed_key[SK_COLLAPSED_KEY_SIZE]; // of the first, escaped for a log

    // For imports.
    bool is_import;      // every line needs a time, and \" in a field's name is a quote, as InfluxDB exports it
    bool discards;       // lines are only passed over
    bool refuses_1970;   // such lines are malformed
    uint64_t history_ms; // samples before it are history (batch.h)
} sk_line_reader;

bool sk_lines_set_separator(sk_line_reader *lines, sk_slice text); // False: it is too long, or unfit for a name
bool sk_lines_set_precision(sk_line_reader *lines, sk_slice name); // empty: nanoseconds. False: it is unknown
// Reads one slice, or until the batcher is full. False: the text is used up.
bool sk_lines_read(sk_line_reader *lines, sk_intake *intake);
void sk_lines_read_one(sk_line_reader *lines, sk_intake *intake); // `rest` must not be empty

#endif
