// rule: include
#include "server/node.h"
