// rule: include
#include "host/host.h"
