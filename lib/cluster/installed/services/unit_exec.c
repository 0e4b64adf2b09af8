#include "cluster/installed/services/unit_exec.h"

#include <errno.h>
#include <grp.h>
#include <linux/capability.h>
#include <linux/securebits.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/statvfs.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "cluster/installed/machine/boot.h"
#include "cluster/installed/services/accounts.h"
#include "cluster/installed/state/system.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"

/* What the supervisor does by itself, and the confinement that needs systemd. */
static const char skipped[] =
    " Description Documentation PartOf Wants After RequiresMountsFor StartLimitIntervalSec Restart "
    "RestartSec TimeoutStopSec Delegate KillMode TasksMax LockPersonality MemoryDenyWriteExecute "
    "PrivateDevices ProtectClock ProtectControlGroups ProtectHostname ProtectKernelLogs "
    "ProtectKernelModules ProtectKernelTunables RestrictAddressFamilies RestrictNamespaces "
    "RestrictRealtime RestrictSUIDSGID SystemCallArchitectures SystemCallFilter "
    "SystemCallErrorNumber ProtectProc RemoveIPC ";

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

static uint32_t capabilities_in(const char *names)
{
    static const char *const known[] = {[CAP_DAC_OVERRIDE] = "CAP_DAC_OVERRIDE",
                                        [CAP_DAC_READ_SEARCH] = "CAP_DAC_READ_SEARCH",
                                        [CAP_SETGID] = "CAP_SETGID",
                                        [CAP_SETUID] = "CAP_SETUID",
                                        [CAP_NET_BIND_SERVICE] = "CAP_NET_BIND_SERVICE",
                                        [CAP_NET_ADMIN] = "CAP_NET_ADMIN",
                                        [CAP_NET_RAW] = "CAP_NET_RAW"};
    uint32_t set = 0;

    for (size_t i = 0; i < ARRAY_LEN(known); i++) {
        set |= known[i] != NULL && strstr(names, known[i]) != NULL ? 1U << i : 0;
    }
    return set;
}

/* Takes effect with the exec. */
static bool drop_capabilities(const char *names)
{
    uint64_t kept = capabilities_in(names);

    for (long i = 0; (kept >> i & 1) != 0 || prctl(PR_CAPBSET_DROP, i, 0, 0, 0) == 0; i++) {
    }
    return errno == EINVAL; /* after the last one */
}

static bool change_user(struct account to, uint32_t kept)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {{kept, kept, kept}};
    bool ok = chdir("/") == 0 && prctl(PR_SET_KEEPCAPS, 1L, 0L, 0L, 0L) == 0 &&
              setgroups(0, NULL) == 0 && setresgid(to.gid, to.gid, to.gid) == 0 &&
              setresuid(to.uid, to.uid, to.uid) == 0 && syscall(SYS_capset, &header, sets) == 0;

    for (long i = 0; ok && kept >> i != 0; i++) {
        ok = (kept >> i & 1) == 0 ||
             prctl(PR_CAP_AMBIENT, (long)PR_CAP_AMBIENT_RAISE, i, 0L, 0L) == 0;
    }
    return ok || fail("cannot become the user %u: %s", to.uid, strerror(errno));
}

static bool set_secure_bits(const char *value)
{
    (void)value;
    return prctl(PR_SET_SECUREBITS, (long)SECBIT_NO_SETUID_FIXUP, 0L, 0L, 0L) == 0;
}

static bool set_umask(const char *value)
{
    (void)umask((mode_t)strtoul(value, NULL, 8));
    return true;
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
    return make_read_only(
        ARGS("/bin", "/boot", "/lib", "/sbin", "/usr", text_is(value, "yes") ? NULL : "/etc"));
}

static const char *optional_path(const char *value)
{
    const char *path = json_str(yyjson_mut_arr_get_first(split(value, " ", "%")), "");

    return path + (*path == '-');
}

/* This and the next follow the two above in a unit. */
static bool allow_writing(const char *value)
{
    return mount_again(optional_path(value), 0);
}

static bool hide(const char *value)
{
    const char *path = optional_path(value);

    return (files_is_dir(path) ? mount("hidden", path, "tmpfs", MS_RDONLY, "mode=0")
                               : mount("/dev/null", path, NULL, MS_BIND, NULL)) == 0 ||
           errno == ENOENT;
}

static bool set_type(const char *value)
{
    return text_is(value, "notify") || unsetenv("NOTIFY_SOCKET") == 0;
}

/* It precedes all limits in a unit, as "+" demands. */
static bool run_before(const char *command)
{
    bool may_fail = *command == '-';
    const char *const *args = run_args(split(command + strspn(command, "-+"), " ", "%$"));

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
        {"InaccessiblePaths", hide},
        {"LimitNOFILE", limit_files},
        {"NoNewPrivileges", forbid_privileges},
        {"OOMScoreAdjust", set_score},
        {"ProtectHome", protect_home},
        {"ProtectSystem", protect_system},
        {"ReadWritePaths", allow_writing},
        {"SecureBits", set_secure_bits},
        {"Type", set_type},
        {"UMask", set_umask},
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
    const char *text = text_of(files_read(system_unit_path(id)));
    const char *command = NULL;
    bool has_user = false;
    uint32_t ambient = 0;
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
        } else if (text_is(name, "User")) {
            has_user = true;
        } else if (text_is(name, "AmbientCapabilities")) {
            ambient = capabilities_in(value);
        } else {
            ok = apply(name, value);
        }
    }
    if (ok && command != NULL && (!has_user || change_user(account_of(id), ambient))) {
        (void)apply("ExecStart", command);
    }
}
