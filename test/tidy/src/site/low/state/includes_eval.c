// rule: include
#include "eval/run.h"
