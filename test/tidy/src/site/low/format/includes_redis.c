// rule: include
#include "redis/command.h"
