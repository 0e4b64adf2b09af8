/* Simulated machines, on which the real code of the program keelson runs.
 *
 * This process holds the model: systemd, the components, the store and the API server. Each command
 * is a child process with its machine's folder as the root. It sends everything but its files to
 * the model, and waits for the answer, so only one process runs at a time. */
#ifndef TEST_INSTALLER_WORLD_H
#define TEST_INSTALLER_WORLD_H

#include "cluster/plan/components.h"
#include "cluster/plan/paths.h"
#include "cluster/script/scratch.h"

enum machine_id { S1, S2, S3, W1, MACHINES };

/* A policy with the first word fails --check-files. With the second, only a real start fails. */
#define POLICY       "/etc/site/audit.yaml"
#define POLICY_TYPO  "Metdata"
#define POLICY_CRASH "Crash"

struct process {
    bool is_started;
    bool is_broken; /* it exits again and again */
    int pid;
    int restarts;
    bool is_silent; /* a kubelet that is healthy, but does not report its node's status */
    long long started_s;
};

struct machine {
    bool is_up;
    struct process processes[COMPONENT_COUNT];
    int store;           /* the index of the data that its running store has */
    unsigned api_stores; /* the machines whose stores its running API server uses, as bits */
    bool is_busy;        /* a command holds its lock */
    bool must_upgrade;   /* `keelson run-upgrade` has been started */
    bool must_sync;
    long long synced_version; /* of the cluster's settings */
};

struct world {
    struct machine machines[MACHINES];
    yyjson_mut_val *stores; /* a list of {members, objects, version} */
    yyjson_mut_val *loaded; /* {MACHINE: {cert, trust}}: what its API server read at its start */
    int last_pid;
    long long clock_s; /* how far the wall clock is ahead */
};

extern struct world world;

/* What goes wrong in one command. Steps count from 1, in the order in which they begin. */
struct fault {
    int step;   /* 0: nothing */
    int effect; /* it strikes at this file, program or request of the step; 0: at its start */
    bool kills; /* after that effect; otherwise it and the rest of the step's effects fail */
};

/* --- machines.c ------------------------------------------------------------------------------- */

/* Enters new user, mount and network namespaces. False if the machine does not allow that. */
bool world_open(void);
void world_close(void);
/* Starts over with new machines. Resets the scratch memory, as world_restore does. */
void world_clear(void);
void world_save(const char *name);
void world_restore(const char *name);
bool world_has_saved(const char *name);

const char *machine_name(enum machine_id m);
const char *machine_address(enum machine_id m);
/* MACHINES if no machine that is up has it. */
enum machine_id machine_at(const char *address);
/* Where one of its files is for this process. */
const char *machine_path(enum machine_id m, const char *path);
const char *machine_read(enum machine_id m, const char *path); /* "" if it is absent */
void machine_write(enum machine_id m, const char *path, const char *text);
void machine_copy(const char *from, const char *to); /* a tree, by the paths of this process */
/* Adds /opt/VERSION and /opt/VERSION.tar. The component of the name `broken` cannot run. */
void machine_add_release(enum machine_id m, const char *version, const char *broken);
void machine_switch_off(enum machine_id m);
void machine_boot(enum machine_id m);
/* Puts a new machine in its place. */
void machine_replace(enum machine_id m);

/* Prints the commands since the last world_restore or world_clear, and ends the test. */
_Noreturn void world_fail(const char *format, ...) KVS_PRINTF(1, 2);
void world_note(const char *text);
#define EXPECT(condition)                                                                          \
    ((condition) ? (void)0 : world_fail("%s:%d: %s", __FILE__, __LINE__, #condition))

/* --- commands.c ------------------------------------------------------------------------------- */

struct result {
    bool ok;
    bool was_struck; /* by the fault */
    const char *output;
    yyjson_mut_val *steps; /* a list of {name, effects, depth} */
    int changes;           /* to files, services and objects */
};

/* `line` is the arguments of keelson, with spaces between them. */
struct result command_run(enum machine_id m, const char *line, struct fault fault);
/* For a command that must succeed, or must fail. They return its output. */
const char *command_must(enum machine_id m, const char *line);
const char *command_refuses(enum machine_id m, const char *line, const char *cause);
/* A child of the running command. */
struct result command_nest(enum machine_id m, yyjson_mut_val *args, bool holds_lock);
/* Lets the agents do what is due, until nothing is. */
void command_settle(void);

/* --- model_services.c ------------------------------------------------------------------------- */

bool service_works(enum machine_id m, enum component_id id);
void service_start(enum machine_id m, enum component_id id);
/* Answers {args, holdsLock} with {ok, output}. */
yyjson_mut_val *service_run_program(enum machine_id m, yyjson_mut_val *request);

/* --- model_store.c ---------------------------------------------------------------------------- */

/* Returns the index of its data; -1 if it cannot start. */
int store_start(enum machine_id m);
/* The data of this machine's store, if that votes and has a quorum; else NULL. */
yyjson_mut_val *store_serving(enum machine_id m);
bool store_save_snapshot(enum machine_id m, const char *path);
bool store_restore_snapshot(enum machine_id m, const char *path);
/* Answers with {code, body}. */
yyjson_mut_val *store_answer(enum machine_id m, const char *path, yyjson_mut_val *body);

/* --- model_api.c ------------------------------------------------------------------------------ */

/* The data behind this machine's API server, if that works; else NULL. */
yyjson_mut_val *api_model_serving(enum machine_id m);
/* The data that this machine's agent leads to; NULL if there is no way. */
yyjson_mut_val *api_model_reached(enum machine_id m);
/* Answers {config, server, method, path, type, body} with {code, body}. */
yyjson_mut_val *api_model_answer(enum machine_id m, yyjson_mut_val *request);
yyjson_mut_val *api_model_reply(unsigned code, yyjson_mut_val *body);
yyjson_mut_val *api_model_refuse(unsigned code, const char *message);

/* --- model_objects.c -------------------------------------------------------------------------- */

/* Keys are "PLURAL/NAMESPACE/NAME". NULL if there is none. */
yyjson_mut_val *object_find(yyjson_mut_val *data, const char *key);
yyjson_mut_val *object_put(yyjson_mut_val *data, const char *key, yyjson_mut_val *object);
yyjson_mut_val *object_list(yyjson_mut_val *data, const char *prefix);
yyjson_mut_val *
object_answer(yyjson_mut_val *data, const char *method, const char *path, yyjson_mut_val *body);

/* --- replaced.c, in the child ------------------------------------------------------------------
 */

void child_begin(enum machine_id m, int socket, struct fault fault);
int keelson_main(int argc, char **argv);
void wire_send(int socket, yyjson_mut_val *message);
yyjson_mut_val *wire_receive(int socket); /* NULL at the end */

/* --- the tests -------------------------------------------------------------------------------- */

#define BIT(m)  (1U << (m))
#define SERVERS (BIT(S1) | BIT(S2) | BIT(S3))

/* scenes.c */
/* Restores a world that is built once: "empty", "one", "two", "three" or "four" machines. */
void scene_enter(const char *name);
const char *scene_join_command(enum machine_id through, bool for_server);
void scene_write_policy(enum machine_id m, const char *level);
/* Turns S1 into a server of kubeadm that has the same keys and objects. */
void scene_make_old_cluster(void);
/* Whether any API server answers. */
bool scene_has_api(void);
/* That exactly these machines are healthy members, and that no procedure has left a trace. */
void scene_expect_whole(unsigned members);
/* Whether an object in the store, and an image on S1, are still there from the scene "one". */
bool scene_has_users_data(enum machine_id m);
bool scene_has_users_image(void);

void test_print_procedures(void);
/* `tries_all`: each effect of a step fails in turn, and not only the one in the middle. */
void test_steps(const char *only, bool tries_all);
void test_cases(const char *only);
void bad_settings_change_nothing(void); /* a case, in settings.c */
void test_random(unsigned long long seed);

/* Cases in refusals.c. */
void wrong_commands_change_nothing(void);
void a_machine_stays_with_its_cluster(void);
void an_upgrade_of_the_cluster_checks_each_machine_first(void);
void an_incomplete_release_is_refused(void);
void a_full_pod_range_admits_no_machine(void);

/* Cases in backups.c. */
void scheduled_backups_are_encrypted_and_thinned_out(void);
void incomplete_credentials_of_a_bucket_are_named(void);
void volumes_return_only_to_their_node(void);
void a_restore_takes_the_settings_that_it_is_given(void);
void a_truncated_backup_restores_nothing(void);

#endif
