// Says in words why a service runs where it does, or nowhere. The survey has been read, and has no plan in it.
#ifndef SK_CLI_SERVICE_EXPLAIN_H
#define SK_CLI_SERVICE_EXPLAIN_H

#include "cli/service/survey.h"

void sk_explain_waiting(const sk_survey *survey, int service);  // part of a line: why a copy is missing
void sk_explain_machines(const sk_survey *survey, int service); // a table

#endif
