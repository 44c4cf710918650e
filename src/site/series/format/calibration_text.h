// How the fields VALID, OFFSET and SCALE are spelled. calibration.h has examples, and what they mean.
#ifndef SK_SITE_SERIES_FORMAT_CALIBRATION_TEXT_H
#define SK_SITE_SERIES_FORMAT_CALIBRATION_TEXT_H

#include "base/bytes.h"

enum { SK_CALIBRATION_DATES_MAX = 16 };

typedef struct sk_dated_numbers {
    size_t count;
    struct {
        int64_t from;
        double number;
    } items[SK_CALIBRATION_DATES_MAX]; // the earliest first
} sk_dated_numbers;

bool sk_calibration_parse_range(sk_slice text, double *low, double *high);
bool sk_calibration_parse_dated(sk_slice text, sk_dated_numbers *out); // an empty text has none

// Whether a text is right for that field.
bool sk_calibration_is_range(sk_slice text);
bool sk_calibration_is_offset(sk_slice text);
bool sk_calibration_is_scale(sk_slice text);
// Appends the offset or scale `former` with `number` from that time on, until the next date that it has.
void sk_calibration_amend(sk_buffer *out, sk_slice former, sk_slice number, int64_t from);

#endif
