#include "cluster/migrate/old_unit.h"

#include <unistd.h>

#include "cluster/migrate/ledger.h"
#include "cluster/migrate/options.h"
#include "cluster/migrate/origin.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"
#include "cluster/script/printable.h"
#include "cluster/script/run.h"

#define DROP_IN      HOST_UNITS "/keelson-kubelet.service.d/migrated.conf"
#define DEPENDENCIES "After, Wants, Requires, Requisite, BindsTo, RequiresMountsFor, WantsMountsFor"

static void take_setting(struct origin *origin, const char *text, const char *key)
{
    JSON_EACH(each, options_of_unit(text, key)) {
        const char *line = textf("%s=%s", key, json_str(each, ""));

        if (!options_match(DEPENDENCIES, key)) {
            /* A value may have a password, so only the key is shown. */
            ledger_meet(origin, "unit", line, textf("The setting %s of %s", key, origin->unit));
        } else if (!options_match("*=network-online.target, *=network.target", line)) {
            json_push(origin->dependencies, line);
            origin_note(origin, textf("It gives Keelson's kubelet %s.", text_printable(line)));
        }
    }
}

static void warn_of_dependents(struct origin *origin)
{
    const char *unit = origin->unit;
    const char *output;

    if (!run_quietly(
            ARGS("systemctl", "show", "--value", "--property=RequiredBy,BoundBy,ConsistsOf", unit),
            &output)) {
        return;
    }
    for (const char *line; text_next_line(&output, &line);) {
        JSON_EACH(name, options_split(line)) {
            origin_warn(origin, textf("The unit %s, which stops with %s. Make it depend on "
                                      "keelson-kubelet.service, and start it again.",
                                      text_printable(json_str(name, "")), unit));
        }
    }
}

/* That script would unmount the volumes of our pods, and delete their network. */
static void refuse_killers(struct origin *origin)
{
    JSON_EACH(entry, files_list(HOST_UNITS)) {
        const char *name = json_str(entry, "");

        if (!text_is(name, origin->unit) &&
            options_match("*\nExec*k3s-killall*",
                          text_of(files_read(files_join(HOST_UNITS, name)))) &&
            run_quietly(ARGS("systemctl", "is-enabled", "--", name), NULL)) {
            json_push(origin->refused,
                      textf("The unit %s runs k3s-killall.sh, which would also hit Keelson's pods. "
                            "Disable it first.",
                            text_printable(name)));
        }
    }
}

bool old_unit_read(struct origin *origin)
{
    yyjson_mut_val *keys = jsonf("[]");
    const char *text;
    const char *rest;

    if (!run_quietly(ARGS("systemctl", "cat", origin->unit), &text)) {
        return fail("cannot read the unit %s: %s", origin->unit, text);
    }
    rest = text;
    for (const char *line; text_next_line(&rest, &line);) {
        const char *key = text_of(view_trim_space(view_make(line, strcspn(line, "="))));

        if (strchr(line, '=') != NULL && options_match("[A-Z]*", key) &&
            !options_match("*[!A-Za-z0-9]*", key) && !json_has(keys, key)) {
            json_push(keys, key);
            take_setting(origin, text, key);
        }
    }
    warn_of_dependents(origin);
    refuse_killers(origin);
    return true;
}

bool old_unit_write_dependencies(struct origin *origin)
{
    yyjson_mut_val *lines = origin->dependencies;

    return lines == NULL ||
           files_write(
               DROP_IN,
               view_str(textf("# From %s. keelson migrate --undo removes this file.\n[Unit]\n%s\n",
                              origin->unit, text_joined(lines, "\n"))),
               0644);
}

bool old_unit_remove_dependencies(void)
{
    bool ok = files_remove(DROP_IN);

    (void)rmdir(files_parent(DROP_IN));
    return ok;
}
