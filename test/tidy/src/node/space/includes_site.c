// rule: include
#include "site/low/node/absent.h"
