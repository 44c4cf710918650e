// Writes reports as a self-contained HTML page with SVG timelines.
//
// Each process is a row and each operation a bar, in event order and not to scale. The culprit is red, concurrent
// operations are blue, and earlier ones are grey and numbered in the order found. Bars without an end have an unknown
// outcome. Arrows show the edges of a cycle.
#ifndef SK_CHECK_PICTURE_H
#define SK_CHECK_PICTURE_H

#include "check/report.h"

void sk_picture_begin(sk_buffer *page);
// `checked`: what was asked, "cas-register, linearizable".
void sk_picture_add(sk_buffer *page, const char *file, const char *checked, const sk_report *report);
void sk_picture_end(sk_buffer *page);

#endif
