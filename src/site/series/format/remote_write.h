// The body of Prometheus's remote write 1.0, unpacked. A series' key is `name{label=value,...}`.
//
//     WriteRequest { 1: TimeSeries { 1: Label { 1: name, 2: value }, 2: Sample { 1: double, 2: ms }, 4: histogram } }
//
// Staleness markers, exemplars and metadata are skipped.
#ifndef SK_SITE_SERIES_FORMAT_REMOTE_WRITE_H
#define SK_SITE_SERIES_FORMAT_REMOTE_WRITE_H

#include "site/series/format/intake.h"
#include "site/series/format/labels.h"

typedef struct sk_remote_write {
    sk_reader request; // set this, and zero the rest
    sk_reader series;  // under way: it is read twice, for its labels and then for its samples
    sk_slice again;
    enum { SK_REMOTE_BETWEEN, SK_REMOTE_LABELS, SK_REMOTE_SAMPLES } stage;
    sk_slice name;
    size_t label_count;
    sk_label labels[SK_LABELS_MAX];
} sk_remote_write;

// Reads one slice, or until the batcher is full. False: the message is used up.
bool sk_remote_write_read(sk_remote_write *write, sk_intake *intake);

#endif
