#include "cluster/script/run.h"

#include "cluster/script/command.h"

enum { OUTPUT_BYTES = 8192 };

bool run_quietly(const char *const args[], const char **ret_output)
{
    char output[OUTPUT_BYTES];
    bool ok = command_run(args, NULL, output, sizeof output) == 0;

    if (ret_output != NULL) {
        *ret_output = textf("%s", output);
    }
    return ok;
}

bool run_checked(const char *const args[])
{
    const char *output;

    return run_quietly(args, &output) || fail("%s failed: %s", args[0], output);
}

const char *const *run_args(yyjson_mut_val *list)
{
    const char **args = scratch_alloc((yyjson_mut_arr_size(list) + 1) * sizeof *args);
    size_t n = 0;

    JSON_EACH(item, list) {
        args[n++] = yyjson_mut_get_str(item);
    }
    return args;
}
