// All kernels, as one module.
#include "pack.h"
#include "query.h"
#include "sort.h"
