/* Whole nodes under simulation: each has its real state machine, store, log and driver; time,
 * network, disks and their failures come from one seed, and everything runs in one thread.
 *
 *   heap of events (virtual time): frames, ticks, disk jobs, client calls, faults
 *
 *   node_sim.c          time, disks, a node's life
 *   node_sim_net.c      network
 *   node_sim_check.c    what must hold after each event
 *   node_truth.c        what the cluster did, as a naive model, and what clients saw of it
 *   node_client.c       clients: writes, reads, transactions, leases
 *   node_watcher.c      clients: watches that resume
 *   node_nemesis.c      faults and changes of members
 *   node_losses.c       disks that forget
 *   node_damage.c       stores that are damaged, and their repair
 *   node_entry.c        processes without data that found a cluster or join it
 *   node_places.c       members that move, and copies
 *   node_sim_run.c      one life: chaos, healing, verdict
 *
 * The store's file is a real LMDB environment in a scratch folder; its jobs run whole or, at a
 * crash, not at all, which is what LMDB promises of a commit. The log is on a virtual disk
 * (sim_disk.h), which loses what was not synced. */
#ifndef NODE_SIM_H
#define NODE_SIM_H

#include <stdbool.h>
#include <stdint.h>

#include "backend/device.h"
#include "base/arena.h"
#include "base/attr.h"
#include "base/list.h"
#include "base/rand.h"
#include "node/founding.h"
#include "node/ident.h"
#include "node/node.h"
#include "node/node_locate.h"
#include "sim_disk.h"

enum {
    SIM_NODES_MAX = 7,
    SIM_TICK_MS = 50,
    SIM_ELECTION_MS = 500,
    SIM_PATH_MAX = 512,
    SIM_URL_MAX = 32,
    SIM_REMOVED_MAX = 256,
    SIM_DIGESTS_MAX = 32,
    SIM_EVENTS_MAX = 1000000, /* of one life: some 30,000 are usual */
};

struct sim;
struct sim_node;

/* --- events --- */

struct sim_event;
typedef void (*sim_fn)(struct sim *s, struct sim_event *e);

/* Heap-allocated by sim_at, freed after it ran. */
struct sim_event {
    uint64_t at_us;
    uint64_t order; /* of scheduling: ties are settled by it */
    sim_fn fn;
    struct sim_node *node; /* NULL: the cluster's */
    unsigned life;         /* of the node when it was scheduled: an older one's event is dropped */
    void *arg;
    uint64_t number;
};

/* --- a node --- */

struct sim_frame {
    uint64_t from;
    enum transport_stream stream;
    struct rcbuf *frame; /* NULL: `from` became unreachable */
};

/* A question for a digest, or an answer. */
struct sim_digest {
    uint64_t from;
    size_t len;
    uint8_t bytes[64];
};

enum sim_damage {
    SIM_DAMAGE_NONE,
    SIM_DAMAGE_HIDDEN, /* the node has not started since */
    SIM_DAMAGE_FOUND,  /* it stays down until it is repaired */
};

/* Of a process without data. */
struct sim_entry {
    bool active;
    struct founding founding;
    unsigned ports[SIM_NODES_MAX]; /* of this attempt */
    unsigned attempts;
    uint64_t question; /* that is under way; 0: none */
    int status;        /* of its answer */
    uint64_t newcomer;
};

struct sim_question {
    bool is_open;
    unsigned port;
    enum locate_target target;
    struct locate_answer answer;
    char our_url[SIM_URL_MAX];
};

struct sim_place {
    struct locate locate;
    struct kvs_view url;
    char url_text[SIM_URL_MAX];
    struct sim_question questions[8 * SIM_NODES_MAX];
};

struct sim_node {
    struct sim *sim;
    unsigned at; /* in sim->nodes */
    unsigned life;
    bool member; /* part of the cluster's history: has a disk */
    bool founder;
    bool joining; /* starts for the first time */
    bool up;
    bool woken;
    bool stopped; /* said so itself: removed or failed */
    int stop_code;
    bool closed;
    bool resigns; /* and ends once it has */
    uint64_t id;
    struct kvs_view peer_url;
    unsigned port; /* instead, with a secret; 0: it has none at the moment */
    struct sim_entry entry;
    struct sim_place place;
    char dir[SIM_PATH_MAX + 16];
    struct sim_disk *disk;
    struct sim_disk *copy; /* an older state, with that of the store in `dir`.copy; or NULL */
    bool lossy;            /* has lost its disk, or part of it */
    bool lost;             /* has said so, and is to be removed */
    enum sim_damage damage;
    struct node *node;
    struct log_device *log;
    struct backend_inline backend;
    struct transport transport;
    struct transport_events events;
    bool has_events;
    uint64_t peers[2 * CORE_PEERS_MAX]; /* whom it connects to and accepts */
    unsigned peer_ports[2 * CORE_PEERS_MAX][2];
    size_t n_peers;
    bool knows_itself; /* its own address, for introductions */
    bool admits_guests;
    uint64_t guests[TRANSPORT_GUESTS_MAX];
    unsigned guest_ports[TRANSPORT_GUESTS_MAX];
    size_t n_guests;
    uint64_t removed[SIM_REMOVED_MAX]; /* who gets an answer that says so */
    size_t n_removed;
    struct sim_digest digests[SIM_DIGESTS_MAX]; /* for its next tick, even in its next life */
    size_t n_digests;
    struct list works; /* of struct node_work */
    bool log_scheduled;
    bool backend_scheduled;
    bool works_scheduled;
    uint64_t paused_until_us; /* stopped as by SIGSTOP: nothing runs, the clock does */
    unsigned disk_slowness;   /* times; 1: healthy */
    uint64_t frame_due_us[SIM_NODES_MAX][TRANSPORT_STREAM_COUNT]; /* of the last one, by receiver */
    /* What must not go back; see node_sim_check.c. */
    uint64_t seen_commit;
    uint64_t seen_applied;
    uint64_t seen_stored;  /* over all lives */
    uint64_t ever_applied; /* likewise */
    uint64_t led_term;     /* likewise: in which it was leader, so durable */
};

/* --- the cluster --- */

struct sim_faults {
    unsigned drop_percent;
    unsigned duplicate_percent;
    unsigned delay_us_max;
    unsigned slow_percent; /* of frames: ten times the delay */
    unsigned disk_us_max;
    bool reorder; /* frames of a stream overtake each other, which no connection does */
};

/* How a node goes down. */
enum sim_end {
    SIM_END_POWER, /* what is not synced is lost */
    SIM_END_KILL,  /* the process only: the machine keeps what was written */
    SIM_END_CLEAN, /* as by SIGTERM */
};

/* Who has to know of lives: called before a node closes and after it has started. */
struct sim_hooks {
    void (*closing)(void *ctx, struct sim_node *n);
    void (*started)(void *ctx, struct sim_node *n);
    void *ctx;
};

struct sim {
    uint64_t seed;
    struct rng rng;
    uint64_t now_us;
    struct clock clock;
    struct sim_event **heap;
    size_t heap_len;
    size_t heap_capacity;
    uint64_t order;
    struct arena arena;
    struct sim_node nodes[SIM_NODES_MAX];
    unsigned n_founders;
    struct ident_cluster cluster;
    struct sim_hooks hooks;
    bool strict_reconfig;
    uint32_t voters; /* as in node_config */
    uint64_t remove_absent_ms;
    bool has_secret; /* it is founded and joined without an operator, and addresses count */
    bool moves;      /* members may restart at another address */
    uint64_t n_questions;
    uint32_t sweep_min_keys; /* as in mvcc_options; 0: the default */
    uint64_t snapshot_count;
    size_t store_batch_bytes; /* of one transaction of the store */
    struct replica_limits limits;
    bool cut[SIM_NODES_MAX][SIM_NODES_MAX]; /* from, to */
    bool cut_silent;                        /* losses by cuts are not noticed by the sender */
    struct sim_faults faults;
    uint64_t hash; /* of everything that happened: equal seeds, equal hashes */
    bool trace;
    struct log *log;
    char root[SIM_PATH_MAX];
    uint64_t frames_sent;
    uint64_t events;
    uint64_t crashes;
    uint64_t damages;
    uint64_t repairs;
    /* By index and by term: the term of the entry, the leader. 0: not seen. */
    uint64_t *entry_terms;
    size_t n_entry_terms;
    uint64_t *term_leaders;
    size_t n_term_leaders;
};

/* A cluster of `n_founders` nodes that are up, with nothing written yet. Aborts the test program
 * when the machine fails it. */
void sim_init(struct sim *s, uint64_t seed, unsigned n_founders, const char *scratch, bool trace);
/* The nodes of the founders come up; with a secret, as processes without data. */
void sim_start_founders(struct sim *s);
void sim_fini(struct sim *s);

/* An invariant is broken: says so with the seed, and ends the program. */
KVS_NORETURN void sim_fail(const struct sim *s, const char *format, ...) KVS_PRINTF(2, 3);
/* One line, if the run is traced. */
void sim_trace(const struct sim *s, const char *format, ...) KVS_PRINTF(2, 3);

void sim_at(
    struct sim *s, uint64_t after_us, sim_fn fn, struct sim_node *node, void *arg, uint64_t number);

/* Runs events until the virtual time, or until `done` (may be NULL) says so; true if it did. */
bool sim_run(struct sim *s, uint64_t for_us, bool (*done)(struct sim *s, void *ctx), void *ctx);

void sim_end(struct sim_node *n, enum sim_end how);
void sim_restart(struct sim_node *n); /* of one that is down; with a damaged store it stays so */
void sim_heal(struct sim *s);         /* no cuts, no loss; those that are down come back */
void sim_calm(struct sim *s);         /* the same without restarts */
void sim_pause(struct sim_node *n, uint64_t for_us);
void sim_lose_disk(struct sim_node *n);        /* down, and a founder that starts as if new */
void sim_wipe(struct sim_node *n);             /* down, and no member any more: the slot is free */
bool sim_is_running(const struct sim_node *n); /* up, not stopped, not paused */

/* The leader that a majority of the running nodes agree on, or NULL. */
struct sim_node *sim_leader(struct sim *s);

/* Before a node starts: it knows nobody yet, or, joining, whom it has asked. */
void sim_net_start(struct sim_node *n);
/* After it has ended: whoever sends it a snapshot finds that connection closed. */
void sim_net_end(struct sim_node *n);
/* The event of a frame's arrival; its `arg` is a struct sim_frame. */
void sim_deliver(struct sim *s, struct sim_event *e);
/* Before each tick. */
void sim_deliver_digests(struct sim_node *n);

/* Whether a question gets through now, and how long it takes. */
bool sim_passes(const struct sim_node *from, const struct sim_node *to);
uint64_t sim_latency_us(struct sim *s);
/* `n` reaches that member at an address that it has for it. */
bool sim_is_connected(const struct sim_node *n, uint64_t id);
bool sim_knows_removed(const struct sim_node *n, uint64_t id);

/* node_entry.c. A process without data starts in a free slot, or takes the place of another. */
void sim_enter(struct sim_node *n, uint64_t after_us);
/* It starts a cluster of one. */
void sim_found(struct sim_node *n);

/* node_places.c */
struct kvs_view sim_url_of(unsigned port, char text[SIM_URL_MAX]);
unsigned sim_port_of(struct kvs_view url); /* 0: it leads nowhere */
struct sim_node *sim_node_at(struct sim *s, unsigned port);
size_t sim_list_ports(const struct sim *s, unsigned ports[SIM_NODES_MAX]);
void sim_take_place(struct sim_node *n, bool moves); /* before a process starts */
void sim_locate_begin(struct sim_node *n);
void sim_locate_tick(struct sim_node *n);
/* A copy of the node would be refused. */
void sim_check_copy(struct sim_node *n);
/* Whether the node's table has its current address. */
bool sim_is_listed(const struct sim_node *n);

void sim_remove_tree(const char *path);

/* Mixes a fact into the hash of the run. */
void sim_note(struct sim *s, uint64_t fact);

/* After each event: one leader a term, nothing goes back, one entry at an index. */
void sim_check_step(struct sim *s);

/* Reads everything: equal state at equal applied index, the modules' own invariants. */
void sim_check(struct sim *s);

/* A new member's node, not yet started: give its URL to a member change, then sim_join. */
struct sim_node *sim_spare(struct sim *s);
void sim_join(struct sim_node *n, uint64_t id);

#endif
