// skein series exchange KEY --at TIME: records in a series' description that another meter has taken over.
#ifndef SK_CLI_SERIES_EXCHANGE_H
#define SK_CLI_SERIES_EXCHANGE_H

#include "kit/series_session.h"

int sk_series_exchange(sk_series_session *session); // the session's `from` is TIME

#endif
