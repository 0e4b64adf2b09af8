#include "cluster/installed/services/supervised.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "cluster/installed/machine/boot.h"
#include "cluster/installed/services/openrc.h"
#include "cluster/installed/services/unit_exec.h"
#include "cluster/installed/state/finding.h"
#include "cluster/installed/state/system.h"
#include "cluster/script/deadline.h"
#include "cluster/script/files.h"

enum { START_MS = 90000, STOP_MS = 30000, ATTEMPTS = 3 };

pid_t supervised_supervisor(void)
{
    struct flock lock = {.l_type = F_WRLCK};
    int fd = open(SUPERVISED_LOCK, O_RDONLY | O_CLOEXEC);

    if (fd >= 0) {
        (void)fcntl(fd, F_GETLK, &lock);
        (void)close(fd);
    }
    return lock.l_pid > 0 ? lock.l_pid : 0;
}

static bool signal_supervisor(int number)
{
    pid_t pid = supervised_supervisor();

    return pid != 0 && kill(pid, number) == 0;
}

struct part_record supervised_record(enum component_id id)
{
    return supervisor_record(SUPERVISED_STATE, components[id].name);
}

static const char *wanted_path(enum component_id id)
{
    return textf(SUPERVISED_WANTED "/%s", components[id].name);
}

bool supervised_is_wanted(enum component_id id)
{
    return files_exists(wanted_path(id)) && files_exists(system_unit_path(id));
}

bool supervised_want(enum component_id id)
{
    return files_write(wanted_path(id), VIEW_LITERAL("\n"), 0600);
}

/* It keeps nothing of the user's session: an open pipe would make ssh wait for it. */
static bool detach_supervisor(void)
{
    pid_t pid = fork();

    if (pid == 0) {
        int null = open("/dev/null", O_RDWR);

        (void)setsid();
        JSON_EACH(name, files_list("/proc/self/fd")) {
            (void)fcntl((int)json_decimal(name, ""), F_SETFD, FD_CLOEXEC);
        }
        for (int fd = STDIN_FILENO; null >= 0 && fd <= STDERR_FILENO; fd++) {
            (void)dup2(null, fd);
        }
        (void)unit_reset_environment(); /* each component reports a failure */
        (void)execl(SUPERVISED_PROGRAM, SUPERVISED_PROGRAM, "supervisor", "run", NULL);
        _exit(1);
    }
    return pid > 0 || fail("cannot create a process for the supervisor");
}

static bool start_supervisor(void)
{
    struct deadline deadline = deadline_in(START_MS);

    if (!boot_prepare() || !files_make_dir(SUPERVISED_WANTED, 0700) ||
        !(openrc_is_running() ? openrc_start() : detach_supervisor())) {
        return false;
    }
    while (supervised_supervisor() == 0) {
        if (!deadline_pause(&deadline)) {
            return fail("the supervisor does not start; see keelson logs supervisor");
        }
    }
    return true;
}

/* `first` is the signal to begin with, or 0. */
static void end_process(enum component_id id, pid_t pid, int first)
{
    const int signals[] = {first, SIGKILL};

    for (size_t i = 0; i < ARRAY_LEN(signals) && pid != 0 && supervised_record(id).pid == pid;
         i++) {
        struct deadline deadline = deadline_in(STOP_MS);

        (void)kill(pid, signals[i]);
        (void)kill(pid, SIGCONT);
        while (supervised_record(id).pid == pid && deadline_pause(&deadline)) {
        }
    }
}

static bool wait_started(enum component_id id, unsigned earlier_starts)
{
    bool notifies = strstr(text_of(files_read(system_unit_path(id))), "\nType=notify\n") != NULL;
    struct deadline deadline = deadline_in(START_MS);
    struct part_record now;

    do {
        now = supervised_record(id);
        if (notifies ? now.is_ready : now.pid != 0 || now.starts != earlier_starts) {
            return true;
        }
    } while (now.starts < earlier_starts + ATTEMPTS && deadline_pause(&deadline));
    return fail("the %s does not start. The end of %s:\n%s", components[id].description,
                system_log_command(id), system_log(id, 4));
}

bool supervised_start(enum component_id id, bool anew, bool waits)
{
    struct part_record before = supervised_record(id);

    if ((supervised_supervisor() == 0 && !start_supervisor()) || !supervised_want(id)) {
        return false;
    }
    (void)signal_supervisor(SIGUSR1);
    if (anew) {
        end_process(id, before.pid, SIGTERM);
    }
    return !waits || wait_started(id, before.starts);
}

void supervised_stop(enum component_id id)
{
    bool is_told;

    (void)unlink(wanted_path(id));
    is_told = signal_supervisor(SIGUSR1);
    end_process(id, supervised_record(id).pid, is_told ? 0 : SIGTERM);
}

bool supervised_remove(void)
{
    struct deadline deadline = deadline_in(STOP_MS);
    bool was_installed = files_exists(SUPERVISED_UNITS);

    /* Without the units, one that the init system starts again exits at once. */
    if (!files_remove(SUPERVISED_UNITS) || !openrc_remove()) {
        return false;
    }
    while (signal_supervisor(SIGTERM) && deadline_pause(&deadline)) {
    }
    if (was_installed && !openrc_is_running()) {
        (void)printf("If your init system runs keelson supervisor, remove that entry.\n");
    }
    return files_remove(SUPERVISED_LOCK);
}

void supervised_diagnose(const struct host *h, yyjson_mut_val *findings)
{
    (void)h;
    if (!system_has_systemd() && supervised_supervisor() == 0) {
        finding_add(findings,
                    (struct finding){
                        .id = "supervisor-stopped",
                        .cause = "The supervisor is not running, so nothing restarts a component.",
                        .commands = system_command("start", MANAGER_ALL)});
    }
}
