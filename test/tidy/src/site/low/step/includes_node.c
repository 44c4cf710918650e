// rule: include
#include "node/space/space.h"
