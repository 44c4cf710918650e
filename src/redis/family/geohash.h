// Points on Redis's sphere, and their hashes: 26 bits of longitude and 26 of latitude, interleaved.
//
// Distances decide what GEOSEARCHSTORE stores, so they must be the same bits on every replica. libm's sine and arc sine
// are not: they differ between versions and processors. Ours use only operations that IEEE 754 rounds exactly.
#ifndef SK_REDIS_FAMILY_GEOHASH_H
#define SK_REDIS_FAMILY_GEOHASH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef struct sk_geo_point {
    double longitude, latitude; // degrees
} sk_geo_point;

bool sk_geo_valid(sk_geo_point point);
double sk_geo_score(sk_geo_point point);    // the hash of a valid point
sk_geo_point sk_geo_point_of(double score); // the middle of its cell; valid for any score
enum { SK_GEO_TEXT_SIZE = 11 };
void sk_geo_text(sk_geo_point point, char out[SK_GEO_TEXT_SIZE]); // the standard geohash, without a terminator
double sk_geo_distance_m(sk_geo_point a, sk_geo_point b);

// A circle, or a box along the meridians.
typedef struct sk_geo_area {
    sk_geo_point centre;
    bool box;
    double east_m, north_m; // from the centre to the edge; of a circle both are the radius
} sk_geo_area;

// If it does, *distance_m is that from the centre.
bool sk_geo_contains(const sk_geo_area *area, sk_geo_point point, double *distance_m);

// Ascending ranges of scores, without their ends, that hold all points of an area and some around it.
enum { SK_GEO_COVER_MAX = 64 };
typedef struct sk_geo_cover {
    size_t count;
    struct {
        double from, end;
    } ranges[SK_GEO_COVER_MAX];
} sk_geo_cover;
void sk_geo_cover_area(const sk_geo_area *area, sk_geo_cover *out);

#endif
