// rule: include
#include "daemon/settings.h"
