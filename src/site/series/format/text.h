// Values of samples as text that reads back as the same number. NaN and the infinities are values too.
#ifndef SK_SITE_SERIES_FORMAT_TEXT_H
#define SK_SITE_SERIES_FORMAT_TEXT_H

#include "base/bytes.h"

// `skein` recognises these errors, so they never change.
#define SK_ERR_NO_SERIES     "ERR TSDB: the key does not exist"
#define SK_ERR_SERIES_EXISTS "ERR TSDB: key already exists"
#define SK_ERR_BAD_BATCH     "ERR TSDB: malformed batch"

// From level 4 on, an MQTT payload that begins so gives no samples: its sender has stored them, as the Modbus connector does.
#define SK_READINGS_STORED "{\"$stored\":true"
// From level 5 on, the filter of the link that stores the readings that devices have declared.
#define SK_READINGS_OF_DEVICES "$skein/device/+/readings"

enum { SK_SAMPLE_TEXT_MAX = 32 };

size_t sk_sample_format(char text[SK_SAMPLE_TEXT_MAX], double value); // as few digits as do, terminated; the size
bool sk_sample_parse(sk_slice text, double *out);

#endif
