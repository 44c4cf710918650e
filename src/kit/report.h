// The site's health in the JSON of NODE REPORT.
#ifndef SK_KIT_REPORT_H
#define SK_KIT_REPORT_H

#include <jansson.h>

// The leader's verdict, else that of the node which was asked, else any. Borrowed; NULL: none has one.
json_t *sk_health_in(const json_t *report);

#endif
