/* What expressions cost: compiled, and run. cel_bench [SECONDS] */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/view.h"
#include "cel/collection.h"
#include "cel/library.h"
#include "cel/program.h"

static double now(void)
{
    struct timespec t;

    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t); /* It is always there. */
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

/* {"replicas": 3, "name": "web", "items": ["item", ...]} */
static struct cel_value make_object(struct cel_run *run)
{
    struct cel_value map = cel_map(run, 3);
    struct cel_value keys[3] = {cel_string(VIEW_LITERAL("replicas")),
                                cel_string(VIEW_LITERAL("name")),
                                cel_string(VIEW_LITERAL("items"))};
    struct cel_value values[3] = {cel_int(3), cel_string(VIEW_LITERAL("web")), cel_list()};
    struct cel_value item = cel_string(VIEW_LITERAL("item"));

    for (int i = 0; i < 100; i++) {
        if (!cel_list_add(run, &values[2], &item)) {
            exit(1);
        }
    }
    for (int i = 0; i < 3; i++) {
        if (!cel_map_add(run, &map, &keys[i], &values[i])) {
            exit(1);
        }
    }
    return map;
}

static struct cel_program *compile(const struct cel_env *env, const char *text)
{
    struct cel_program *program;
    BUF(why);

    if (cel_compile(env, view_str(text), 0, &program, &why) != 0) {
        fprintf(stderr, "%.*s\n", (int)why.len, (char *)why.data);
        exit(1);
    }
    return program;
}

static void
measure(const struct cel_env *env, const struct cel_value *self, const char *text, double seconds)
{
    struct cel_program *program = compile(env, text);
    struct arena arena;
    struct cel_run run = {.arena = &arena, .variables = self, .cost_max = 1000000};
    double begin = now();
    double compiled;
    long n_compiled = 0;
    long n_run = 0;

    for (; now() - begin < seconds; n_compiled++) {
        cel_program_free(compile(env, text));
    }
    compiled = (now() - begin) / (double)n_compiled;
    arena_init(&arena, 0);
    for (begin = now(); now() - begin < seconds;) {
        for (int i = 0; i < 100; i++, n_run++) {
            struct cel_value value = cel_eval(program, &run);

            if (cel_is_error(&value)) {
                exit(1);
            }
            arena_reset(&arena);
        }
    }
    printf("%10.2f %10.3f   %s\n", compiled * 1e6, (now() - begin) / (double)n_run * 1e6, text);
    arena_fini(&arena);
    cel_program_free(program);
}

int main(int argc, char **argv)
{
    static const char *const texts[] = {
        "self.replicas <= 5",
        "self.name == 'web' || self.name.startsWith('a')",
        "self.items.all(i, i.size() < 10)",
        "self.items.filter(i, i != 'x').size() == 100",
        "self.name.matches('^[a-z]+$')",
    };
    double seconds = argc > 1 ? strtod(argv[1], NULL) : 0.5;
    struct cel_env *env = cel_env_new(NULL, 0);
    struct arena arena;
    struct cel_run run = {.arena = &arena};
    struct cel_value self;

    arena_init(&arena, 0);
    self = make_object(&run);
    if (env == NULL || cel_env_add_standard(env) != 0 ||
        cel_env_add_variable(env, "self", &cel_type_of[CEL_TYPE_DYN]) != 0) {
        return 1;
    }
    printf("compile us     run us\n");
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        measure(env, &self, texts[i], seconds);
    }
    cel_env_free(env);
    arena_fini(&arena);
    return 0;
}
