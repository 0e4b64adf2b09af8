#include "kube/node/kubelet/driver/node/util_chains.h"

#include <err.h>
#include <stddef.h>

#include "base/attr.h"
#include "base/program.h"
#include "base/view.h"

enum { WORDS_MAX = 20, VERB = 4 };

/* `verb` adds what `test` does not find. */
static const struct step {
    const char *program;
    const char *table;
    const char *test;
    const char *verb;
    const char *words[WORDS_MAX];
} steps[] = {
    {"iptables", "mangle", "-S", "-N", {"KUBE-IPTABLES-HINT"}},
    {"iptables", "filter", "-S", "-N", {"KUBE-FIREWALL"}},
    {"iptables", "filter", "-C", "-I", {"INPUT", "-j", "KUBE-FIREWALL"}},
    {"iptables", "filter", "-C", "-I", {"OUTPUT", "-j", "KUBE-FIREWALL"}},
    /* kube-proxy writes the same rule. */
    {"iptables",
     "filter",
     "-C",
     "-A",
     {"KUBE-FIREWALL", "-m", "comment", "--comment", "block incoming localnet connections", "-d",
      "127.0.0.0/8", "!", "-s", "127.0.0.0/8", "-m", "conntrack", "!", "--ctstate",
      "RELATED,ESTABLISHED,DNAT", "-j", "DROP"}},
    {"ip6tables", "mangle", "-S", "-N", {"KUBE-IPTABLES-HINT"}},
};

static int step_run(const struct step *step, const char *verb, struct kvs_error *error)
{
    const char *argv[VERB + 1 + WORDS_MAX + 1] = {step->program, "--wait=5", "-t", step->table,
                                                  verb};

    for (size_t i = 0; i < WORDS_MAX; i++) {
        argv[VERB + 1 + i] = step->words[i];
    }
    return program_run(argv, view_str(""), NULL, error);
}

void util_chains_make(void)
{
    for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
        struct kvs_error error = {0};

        if (step_run(&steps[i], steps[i].test, &error) != 0 &&
            step_run(&steps[i], steps[i].verb, &error) != 0) {
            warnx("warning: makeIPTablesUtilChains: cannot set up %s with %s: %s",
                  steps[i].words[0], steps[i].program, error.msg);
            return;
        }
    }
}
