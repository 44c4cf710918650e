// Samples in the formats of time series stores. A series is named by its label __name__, or else by its key.
#ifndef SK_CLI_UPLINK_FORMATS_H
#define SK_CLI_UPLINK_FORMATS_H

#include "cli/uplink/batch.h"

// Both append, pass over records that have a refusal, and give one to those that the format cannot express.

// InfluxDB's line protocol, in milliseconds. The field is called `value`.
void sk_format_influx(sk_uplink_record *records, size_t count, sk_buffer *out);
// A WriteRequest of Prometheus's remote write 1.0, not yet compressed. What Prometheus does not allow in names becomes _.
void sk_format_prometheus(sk_uplink_record *records, size_t count, sk_buffer *out);

#endif
