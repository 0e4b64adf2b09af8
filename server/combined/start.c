/* A program whose code is in the shared library. */
#include "entry.h"

int main(int argc, char **argv)
{
    return ENTRY(argc, argv);
}
