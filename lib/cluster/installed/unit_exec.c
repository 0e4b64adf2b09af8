#include "cluster/installed/unit_exec.h"

#include <errno.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "cluster/installed/boot.h"
#include "cluster/installed/units.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"

/* What the supervisor does by itself, and the confinement that needs systemd. */
static const char skipped[] =
    " Description Documentation PartOf Wants After RequiresMountsFor StartLimitIntervalSec Restart "
    "RestartSec TimeoutStopSec Delegate KillMode TasksMax LockPersonality MemoryDenyWriteExecute "
    "PrivateDevices ProtectClock ProtectControlGroups ProtectHostname ProtectKernelLogs "
    "ProtectKernelModules ProtectKernelTunables RestrictAddressFamilies RestrictNamespaces "
    "RestrictRealtime RestrictSUIDSGID SystemCallArchitectures ";

/* Splits at `separators`, and removes quotes and escapes. Those in `doubled` escape themselves. */
static yyjson_mut_val *split(const char *at, const char *separators, const char *doubled)
{
    yyjson_mut_val *words = jsonf("[]");

    while (*(at += strspn(at, separators)) != '\0') {
        char quote = '\0';
        BUF(word);

        for (; *at != '\0' && (quote != '\0' || strchr(separators, *at) == NULL); at++) {
            if (*at == quote) {
                quote = '\0';
            } else if (quote == '\0' && (*at == '"' || *at == '\'')) {
                quote = *at;
            } else {
                at += (*at == '\\' && at[1] != '\0' && quote != '\'') ||
                      (strchr(doubled, *at) != NULL && at[1] == *at);
                buf_append_u8(&word, (uint8_t)*at);
            }
        }
        json_push(words, text_take(&word).data);
    }
    return words;
}

/* Takes the next NAME=VALUE off `*text`. */
static bool next_setting(const char **text, const char **ret_name, const char **ret_value)
{
    const char *line;
    const char *more;

    while (text_next_line(text, &line)) {
        while (view_ends_with(view_str(line), "\\") && text_next_line(text, &more)) {
            line = textf("%.*s%s", (int)strlen(line) - 1, line, more);
        }
        more = strchr(line, '=');
        if (more != NULL && line[strspn(line, " \t")] != '#') {
            *ret_name = text_of(view_trim_space(view_between(line, more)));
            *ret_value = text_of(view_trim_space(view_str(more + 1)));
            return true;
        }
    }
    return false;
}

/* --- the settings; after a failure, errno has the cause --------------------------------------- */

static bool set_variables(const char *value)
{
    bool ok = true;

    JSON_EACH(word, split(value, " ", "%")) {
        ok = ok && putenv((char *)(uintptr_t)json_str(word, "")) == 0;
    }
    return ok;
}

static bool read_variables(const char *path)
{
    const char *text = files_read(path + (*path == '-')).data;
    const char *name;
    const char *value;

    if (text == NULL) {
        return *path == '-' && errno == ENOENT;
    }
    while (next_setting(&text, &name, &value)) {
        name += view_starts_with(view_str(name), "export ") ? strlen("export ") : 0;
        /* Elsewhere a quote is an ordinary character, as in a proxy's password. */
        if (*value == '"' || *value == '\'') {
            value = json_str(yyjson_mut_arr_get_first(split(value, "", "")), "");
        }
        if (setenv(name, value, 1) != 0) {
            return false;
        }
    }
    return true;
}

/* In a container, this and the next may be forbidden. systemd goes on too. */
static bool set_score(const char *value)
{
    FILE *file = fopen("/proc/self/oom_score_adj", "we");

    if (file != NULL) {
        (void)fputs(value, file);
        (void)fclose(file);
    }
    return true;
}

static bool limit_files(const char *value)
{
    rlim_t wanted = strtoul(value, NULL, 10);
    struct rlimit old;

    return setrlimit(RLIMIT_NOFILE, &(struct rlimit){wanted, wanted}) == 0 ||
           (getrlimit(RLIMIT_NOFILE, &old) == 0 &&
            setrlimit(RLIMIT_NOFILE, &(struct rlimit){old.rlim_max, old.rlim_max}) == 0);
}

/* Takes effect with the exec. */
static bool drop_capabilities(const char *kept)
{
    errno = ENOTSUP;
    for (long i = 0; *kept == '\0' && prctl(PR_CAPBSET_DROP, i, 0, 0, 0) == 0; i++) {
    }
    return errno == EINVAL; /* after the last one */
}

static bool forbid_privileges(const char *value)
{
    (void)value;
    return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0;
}

static bool mount_again(const char *folder, unsigned long flags)
{
    struct statvfs info;

    return statvfs(folder, &info) != 0 ||
           (mount(folder, folder, NULL, MS_BIND | MS_REC, NULL) == 0 &&
            mount(NULL, folder, NULL,
                  MS_REMOUNT | MS_BIND | flags | (info.f_flag & (ST_NOSUID | ST_NODEV | ST_NOEXEC)),
                  NULL) == 0);
}

static bool make_read_only(const char *const *folders)
{
    bool ok = unshare(CLONE_NEWNS) == 0 && mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) == 0;

    for (; ok && *folders != NULL; folders++) {
        ok = mount_again(*folders, MS_RDONLY);
    }
    return ok;
}

static bool protect_home(const char *value)
{
    (void)value;
    return make_read_only(ARGS("/home", "/root"));
}

static bool protect_system(const char *value)
{
    (void)value;
    return make_read_only(ARGS("/bin", "/boot", "/etc", "/lib", "/sbin", "/usr"));
}

/* It follows the two above in a unit. */
static bool allow_writing(const char *folder)
{
    return mount_again(folder, 0);
}

static bool set_type(const char *value)
{
    return text_is(value, "notify") || unsetenv("NOTIFY_SOCKET") == 0;
}

static bool run_before(const char *command)
{
    bool may_fail = *command == '-';
    const char *const *args = run_args(split(command + may_fail, " ", "%$"));

    errno = ECANCELED;
    return (may_fail ? run_quietly(args, NULL) : run_visibly(args)) || may_fail;
}

static bool become(const char *command)
{
    const char *const *args = run_args(split(command, " ", "%$"));

    return execv(args[0], (char *const *)args) == 0;
}

static bool apply(const char *name, const char *value)
{
    static const struct {
        const char *name;
        bool (*apply)(const char *value);
    } settings[] = {
        {"CapabilityBoundingSet", drop_capabilities},
        {"Environment", set_variables},
        {"EnvironmentFile", read_variables},
        {"ExecStart", become},
        {"ExecStartPre", run_before},
        {"LimitNOFILE", limit_files},
        {"NoNewPrivileges", forbid_privileges},
        {"OOMScoreAdjust", set_score},
        {"ProtectHome", protect_home},
        {"ProtectSystem", protect_system},
        {"ReadWritePaths", allow_writing},
        {"Type", set_type},
    };

    for (size_t i = 0; i < ARRAY_LEN(settings); i++) {
        if (text_is(name, settings[i].name)) {
            return settings[i].apply(value) ||
                   fail("cannot apply %s=%.80s: %s", name, value, strerror(errno));
        }
    }
    return strstr(skipped, textf(" %s ", name)) != NULL ||
           fail("the setting %s needs systemd", name);
}

bool unit_reset_environment(void)
{
    return clearenv() == 0 &&
           set_variables("PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin") &&
           apply("EnvironmentFile", "-/etc/default/keelson");
}

void unit_exec(enum component_id id)
{
    const char *socket = getenv("NOTIFY_SOCKET");
    const char *text = text_of(files_read(unit_path(id)));
    const char *command = NULL;
    const char *name;
    const char *value;
    bool ok;

    socket = textf("%s", socket != NULL ? socket : "");
    /* The kernel's limit of open files is far lower than systemd's. */
    ok = unit_reset_environment() && setenv("NOTIFY_SOCKET", socket, 1) == 0 &&
         boot_enter_cgroup(components[id].name) && limit_files("524288");
    while (ok && next_setting(&text, &name, &value)) {
        if (text_is(name, "ExecStart")) {
            command = value;
        } else {
            ok = apply(name, value);
        }
    }
    if (ok && command != NULL) {
        (void)apply("ExecStart", command);
    }
}
