// skein series set: stores a pattern (TS.DESCRIBE), and alters the series that match it now.
#ifndef SK_CLI_SERIES_SET_H
#define SK_CLI_SERIES_SET_H

#include "kit/request.h"
#include "kit/series_session.h"

int sk_series_set(sk_series_session *session); // returns an exit code, and has printed the reason
// Appends the pattern and the flags that give a row of TS.DESCRIBE LIST.
void sk_series_pattern_spell(sk_word_list *out, const char *prefix, const sk_resp_value *row);
// Appends the flags for all that turns a series' samples into its values and totals. It takes TS.INFO's DESCRIPTION.
void sk_series_corrections_spell(sk_word_list *out, const sk_resp_value *description);

#endif
