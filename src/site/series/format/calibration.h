// What a stored reading means: three fields of its series' description, which are applied when it is read.
//
//     VALID  -55,84                   other readings are the sensor's error codes
//     SCALE  0.001                    value = reading * scale + offset
//     OFFSET -0.4,0.2@1767225600000   -0.4 at first, and 0.2 for the readings from that time on
//
// The range is one of readings as they are stored, since an error code does not move with the calibration.
#ifndef SK_SITE_SERIES_FORMAT_CALIBRATION_H
#define SK_SITE_SERIES_FORMAT_CALIBRATION_H

#include "site/series/format/calibration_text.h"

typedef struct sk_calibration {
    bool has_range;
    double low, high; // The range includes both ends.
    sk_dated_numbers offsets, scales;
} sk_calibration;

// The scale and offset that apply at some time. They hold until just before `end`.
typedef struct sk_correction {
    double scale, offset;
    int64_t end;
} sk_correction;

// Reads a stored description. Returns false if the calibration changes no reading.
bool sk_calibration_read(sk_slice description, sk_calibration *out);
sk_correction sk_calibration_at(const sk_calibration *calibration, int64_t time);
double sk_calibrated(const sk_calibration *calibration, uint64_t time, double reading); // NaN: it is not valid

static inline bool sk_calibration_accepts(const sk_calibration *calibration, double reading)
{
    return reading >= calibration->low && reading <= calibration->high;
}

double sk_corrected(sk_correction correction, double reading);

#endif
