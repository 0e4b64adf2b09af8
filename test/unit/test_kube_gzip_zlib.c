/* Linked with the cases of test_kube_gzip.c, and with the encoder of builds that lack ISA-L. */
#include "test_base.h"
