// Whether the client may read the series with this key and these stored labels; `store` counts the stores as they were added.
#ifndef SK_SITE_SERIES_STATE_ANSWER_RIGHTS_H
#define SK_SITE_SERIES_STATE_ANSWER_RIGHTS_H

#include "base/bytes.h"

typedef struct sk_series_answer_rights sk_series_answer_rights;
struct sk_series_answer_rights {
    bool (*may_read)(const sk_series_answer_rights *rights, size_t store, sk_slice key, sk_slice labels);
};

#endif
