#include "redis/family/geohash.h"

#include <math.h>

#include "base/assert.h"

#define LATITUDE_MAX 85.05112878 // where the Mercator map is square
#define RADIUS_M     6372797.560856
#define RADIANS      (M_PI / 180)
#define PI_REST      1.2246467991473532e-16 // pi - M_PI

// Longitude 180 and the greatest latitude have the cell number CELLS, as in Redis: one bit more than all others.
enum { CELL_BITS = 26, CELLS = 1 << CELL_BITS };

// ---- Trigonometry, by Taylor series ----

// 0 <= x <= pi
static double sine(double x)
{
    if (x > M_PI_2) x = M_PI - x + PI_REST;
    double term = x, rest = 0;
    for (double n = 2; fabs(term) > x * 0x1p-56; n += 2) {
        term *= -x * x / (n * (n + 1));
        rest += term;
    }
    return x + rest;
}

static double cosine_of_latitude(double degrees)
{
    return sine(M_PI_2 - fabs(degrees * RADIANS) + PI_REST / 2);
}

// 0 <= x; more than 1 counts as 1.
static double arc_sine(double x)
{
    if (x >= 1) return M_PI_2;
    if (x > 0.5) return M_PI_2 - (2 * arc_sine(sqrt((1 - x) / 2)) - PI_REST / 2);
    double term = x, rest = 0;
    for (double n = 1; term > x * 0x1p-56; n += 2) {
        term *= x * x * n * n / ((n + 1) * (n + 2));
        rest += term;
    }
    return x + rest;
}

// The haversine formula.
double sk_geo_distance_m(sk_geo_point a, sk_geo_point b)
{
    double north = fabs(b.latitude * RADIANS - a.latitude * RADIANS);
    double east = fabs(b.longitude * RADIANS - a.longitude * RADIANS);
    if (east == 0) return RADIUS_M * north;
    north = sine(north / 2);
    east = sine(east / 2);
    double narrowing = cosine_of_latitude(a.latitude) * cosine_of_latitude(b.latitude);
    return 2 * RADIUS_M * arc_sine(sqrt(north * north + narrowing * east * east));
}

// ---- Hashes ----

// Of an axis from -max to max.
static int64_t cell_of(double degrees, double max)
{
    return (int64_t)((degrees + max) / (2 * max) * CELLS);
}

static double middle_of(uint32_t cell, double max)
{
    double low = (double)cell / CELLS * (2 * max) - max, high = (cell + 1.0) / CELLS * (2 * max) - max;
    return fmin((low + high) / 2, max);
}

static uint64_t interleave(int64_t x, int64_t y)
{
    uint64_t hash = 0;
    for (int bit = CELL_BITS; bit >= 0; bit--) hash = hash << 2 | (uint64_t)((x >> bit & 1) << 1 | (y >> bit & 1));
    return hash;
}

static uint32_t even_bits(uint64_t hash)
{
    uint32_t cell = 0;
    for (int bit = 0; hash; bit++, hash >>= 2) cell |= (uint32_t)(hash & 1) << bit;
    return cell;
}

bool sk_geo_valid(sk_geo_point point)
{
    return fabs(point.longitude) <= 180 && fabs(point.latitude) <= LATITUDE_MAX;
}

double sk_geo_score(sk_geo_point point)
{
    SK_ASSERT(sk_geo_valid(point));
    return (double)interleave(cell_of(point.longitude, 180), cell_of(point.latitude, LATITUDE_MAX));
}

sk_geo_point sk_geo_point_of(double score)
{
    uint64_t hash = score >= 0 && score < 0x1p64 ? (uint64_t)score : 0;
    return (sk_geo_point){middle_of(even_bits(hash >> 1), 180), middle_of(even_bits(hash), LATITUDE_MAX)};
}

void sk_geo_text(sk_geo_point point, char out[SK_GEO_TEXT_SIZE])
{
    uint64_t hash = interleave(cell_of(point.longitude, 180), cell_of(point.latitude, 90));
    for (int i = 1; i < SK_GEO_TEXT_SIZE; i++)
        out[i - 1] = "0123456789bcdefghjkmnpqrstuvwxyz"[hash >> (2 * CELL_BITS - 5 * i) & 31];
    out[SK_GEO_TEXT_SIZE - 1] = '0'; // the bits have run out
}

// ---- Areas ----

bool sk_geo_contains(const sk_geo_area *area, sk_geo_point point, double *distance_m)
{
    sk_geo_point corner = {area->centre.longitude, point.latitude};
    if (area->box && sk_geo_distance_m(corner, area->centre) > area->north_m) return false;
    if (area->box && sk_geo_distance_m(corner, point) > area->east_m) return false;
    *distance_m = sk_geo_distance_m(area->centre, point);
    return area->box || *distance_m <= area->east_m;
}

// A rectangle of cell numbers, edges included. West and east may lie beyond the date line.
typedef struct cell_box {
    int64_t west, east, south, north;
} cell_box;

// Walks down the quadtree of hashes, to squares that are less than half as long as the box.
static void cover_square(const cell_box *box, int64_t x, int64_t y, int64_t side, sk_geo_cover *out)
{
    bool meets = false;
    for (int64_t at = x - CELLS; at <= x + CELLS; at += CELLS) meets |= at <= box->east && at + side > box->west;
    if (!meets || y > box->north || y + side <= box->south || x > CELLS || y > CELLS) return;
    if (side > 1 && 2 * side > box->east - box->west && 2 * side > box->north - box->south) {
        side /= 2;
        for (int i = 0; i < 4; i++) cover_square(box, x + i / 2 * side, y + i % 2 * side, side, out);
        return;
    }
    uint64_t from = interleave(x, y);
    if (!out->count || out->ranges[out->count - 1].end != (double)from) {
        SK_ASSERT(out->count < SK_GEO_COVER_MAX); // five squares each way, and one more column at the date line
        out->ranges[out->count++].from = (double)from;
    }
    out->ranges[out->count - 1].end = (double)(from + (uint64_t)(side * side));
}

void sk_geo_cover_area(const sk_geo_area *area, sk_geo_cover *out)
{
    enum { MARGIN = 2 }; // cells, for rounding
    sk_geo_point centre = area->centre;
    double north = fmin(area->north_m / RADIUS_M, M_PI) / RADIANS;
    // A distance spans the most longitude at the edge that is nearest to a pole.
    double narrowest = cosine_of_latitude(fmin(fabs(centre.latitude) + north, LATITUDE_MAX));
    double east = 2 * arc_sine(sine(fmin(area->east_m / RADIUS_M, M_PI) / 2) / narrowest) / RADIANS;
    cell_box box = {.west = cell_of(centre.longitude - east, 180) - MARGIN,
                    .east = cell_of(centre.longitude + east, 180) + MARGIN,
                    .south = cell_of(centre.latitude - north, LATITUDE_MAX) - MARGIN,
                    .north = cell_of(centre.latitude + north, LATITUDE_MAX) + MARGIN};
    out->count = 0;
    cover_square(&box, 0, 0, 2 * CELLS, out);
}
