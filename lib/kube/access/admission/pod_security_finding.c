#include "kube/access/admission/pod_security_finding.h"

#include <stdlib.h>
#include <string.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/object/pod/containers.h"

void finding_put(struct finding *f, struct texts *to, struct kvs_view text)
{
    if ((to->n & (to->n - 1)) == 0) { /* full at each power of two */
        struct kvs_view *grown = arena_calloc(f->arena, to->n == 0 ? 1 : 2 * to->n, sizeof *grown);

        if (grown == NULL) {
            f->detail.failed = true;
            return;
        }
        if (to->n > 0) {
            memcpy(grown, to->at, to->n * sizeof *grown);
        }
        to->at = grown;
    }
    to->at[to->n++] = text;
}

void finding_add_buf(struct finding *f, struct texts *to, struct buf *text)
{
    struct kvs_view copy;

    if (text->failed || arena_copy(f->arena, buf_view(text), &copy) != 0) {
        f->detail.failed = true;
    } else {
        finding_put(f, to, copy);
    }
    buf_fini(text);
}

static void finding_reset(struct finding *f)
{
    f->in_pod = false;
    f->names = (struct texts){0};
    f->values = (struct texts){0};
}

bool finding_in_containers(struct finding *f, finding_test_fn *test)
{
    finding_reset(f);
    POD_EACH_CONTAINER(container, f->spec) {
        if (test(f, container)) {
            finding_put(f, &f->names, FIELD_TEXT(container, name));
        }
    }
    return f->names.n > 0;
}

#define COMMON_SETTINGS(context)                                                                   \
    (&(struct common_settings){FIELD(context, appArmorProfile), FIELD(context, seccompProfile),    \
                               FIELD(context, seLinuxOptions), FIELD(context, windowsOptions),     \
                               FIELD(context, runAsNonRoot), FIELD(context, runAsUser)})

bool finding_in_pod(struct finding *f, finding_settings_fn *test)
{
    struct corev1_pod_security_context of_pod = FIELD(f->spec, securityContext);

    finding_reset(f);
    POD_EACH_CONTAINER(container, f->spec) {
        struct corev1_security_context own = FIELD(container, securityContext);

        if (test(f, COMMON_SETTINGS(own))) {
            finding_put(f, &f->names, FIELD_TEXT(container, name));
        }
    }
    f->in_pod = test(f, COMMON_SETTINGS(of_pod));
    return f->in_pod || f->names.n > 0;
}

static int text_order(const void *a, const void *b)
{
    return view_compare(*(const struct kvs_view *)a, *(const struct kvs_view *)b);
}

void texts_sort(struct texts *t)
{
    size_t n = 1;

    if (t->n == 0) {
        return;
    }
    qsort(t->at, t->n, sizeof *t->at, text_order);
    for (size_t i = 1; i < t->n; i++) {
        if (!view_equal(t->at[i], t->at[n - 1])) {
            t->at[n++] = t->at[i];
        }
    }
    t->n = n;
}

bool texts_have(const struct texts *t, struct kvs_view text)
{
    return t->n > 0 && bsearch(&text, t->at, t->n, sizeof *t->at, text_order) != NULL;
}

void finding_say(struct finding *f, const char *text)
{
    buf_append_str(&f->detail, text);
}

void finding_say_list(struct finding *f, const struct texts *t, const char *quote)
{
    for (size_t i = 0; i < t->n; i++) {
        finding_say(f, i == 0 ? "" : ", ");
        finding_say(f, quote);
        buf_append_view(&f->detail, t->at[i]);
        finding_say(f, quote);
    }
}

void finding_say_names(struct finding *f, const char *noun)
{
    finding_say(f, noun);
    finding_say(f, f->names.n == 1 ? " " : "s ");
    finding_say_list(f, &f->names, "\"");
}

void finding_say_who(struct finding *f)
{
    if (f->in_pod) {
        finding_say(f, f->names.n > 0 ? "pod and " : "pod");
    }
    if (f->names.n > 0) {
        finding_say_names(f, "container");
    }
}

void finding_say_values(struct finding *f)
{
    texts_sort(&f->values);
    finding_say_list(f, &f->values, "\"");
}
