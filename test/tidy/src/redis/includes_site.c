// rule: include
#include "site/low/state/absent.h"
