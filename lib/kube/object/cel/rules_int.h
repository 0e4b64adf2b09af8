/* Compiled rules, in a tree that mirrors the parts of the schema that have rules. */
#ifndef KUBE_CEL_RULES_INT_H
#define KUBE_CEL_RULES_INT_H

#include "cel/program.h"
#include "kube/object/cel/rules.h"

/* Numbers of the variables. */
enum { RULE_SELF, RULE_OLD_SELF, RULE_VARIABLES };

struct rule {
    struct kvs_view text;
    struct kvs_view message;
    struct kvs_view reason;
    struct kvs_view field_path;          /* ".spec.size"; "": none */
    struct kvs_view place;               /* `field_path` as errors show it; "": none or invalid */
    struct kvs_view message_text;        /* of `message_program` */
    struct cel_program *program;         /* NULL: `error` says why */
    struct cel_program *message_program; /* NULL: none */
    const char *error;
    bool is_transition; /* compares with the old value */
    bool has_option;    /* optionalOldSelf is set, true or false */
    bool takes_no_old;  /* optionalOldSelf: oldSelf is an optional value */
};

struct rule_member;

struct rule_node {
    const struct kube_node *node;
    struct cel_env *env;          /* NULL: no rules here */
    struct cel_env *optional_env; /* where oldSelf may be none */
    struct rule *rules;
    size_t n_rules;
    struct rule_node *items;
    struct rule_node *values;
    struct rule_member *members;
    size_t n_members;
};

struct rule_member {
    struct kvs_view name;
    struct rule_node *rules;
};

struct kube_cel_rules {
    struct cel_env *common;
    struct rule_node *root;
    struct rule_node **all; /* to be freed */
    size_t n_all;
    size_t all_max;
    unsigned minor;
    struct arena arena;
};

#endif
