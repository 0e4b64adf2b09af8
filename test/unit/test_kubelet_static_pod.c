/* A directory of manifests: which files count, and the mirror pods that they become. */
#include "test_base.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/view.h"
#include "kube/node/kubelet/pod/static_pod.h"
#include "temp_file.h"

#define POD(metadata) "apiVersion: v1\nkind: Pod\nmetadata: " metadata "\nspec: {containers: []}\n"
#define TOLERATING(list)                                                                           \
    "{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {tolerations: " list "}}"

enum { FILES_MAX = 8 };

struct fixture {
    char directory[64];
    char paths[FILES_MAX][96];
    size_t n_paths;
    struct kubelet_manifest found[FILES_MAX];
    size_t n_found;
    size_t n_unreadable;
};

static int setup(void **state)
{
    static struct fixture f;

    f = (struct fixture){.directory = "/tmp/keelson-manifests-XXXXXX"};
    *state = &f;
    return mkdtemp(f.directory) != NULL ? 0 : -1;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    for (size_t i = 0; i < f->n_found; i++) {
        yyjson_mut_doc_free(f->found[i].doc);
    }
    for (size_t i = 0; i < f->n_paths; i++) {
        (void)unlink(f->paths[i]);
    }
    return rmdir(f->directory);
}

static const char *put(struct fixture *f, const char *name, const char *text)
{
    char path[sizeof f->paths[0]];

    (void)snprintf(path, sizeof path, "%s/%s", f->directory, name);
    put_file(path, "we", view_str(text));
    return memcpy(f->paths[f->n_paths++], path, sizeof path);
}

static void note(void *ctx, const char *path)
{
    (void)path;
    ((struct fixture *)ctx)->n_unreadable++;
}

static int keep(void *ctx, const char *path, struct kubelet_manifest *m)
{
    struct fixture *f = ctx;

    (void)path;
    f->found[f->n_found++] = *m;
    m->doc = NULL;
    return 0;
}

static bool scan(struct fixture *f, const char *directory)
{
    return kubelet_manifests_scan(&(struct kubelet_manifest_scan){.directory = directory,
                                                                  .node = "n1",
                                                                  .now_ms = 1500,
                                                                  .found = keep,
                                                                  .unreadable = note,
                                                                  .ctx = f});
}

TEST_WITH(test_files_are_selected_and_sorted, setup, teardown)
{
    struct fixture *f = *state;

    put(f, "b.yaml", POD("{name: b}"));
    put(f, "a.yaml", POD("{name: a, namespace: kube-system}"));
    put(f, ".hidden.yaml", POD("{name: hidden}"));
    put(f, "a-nameless.yaml", POD("{}"));
    put(f, "a-service.yaml", "{apiVersion: v1, kind: Service, metadata: {name: s}}");
    put(f, "a-broken.yaml", "{");
    put(f, "c-with-bom.yaml", "\xef\xbb\xbf" POD("{name: b}"));
    assert_true(scan(f, f->directory));
    assert_int_equal(f->n_found, 3);
    assert_string_equal(f->found[0].key, "kube-system/a-n1");
    assert_string_equal(f->found[1].key, "default/b-n1");
    assert_string_equal(f->found[1].uid, f->found[1].hash);
    assert_string_not_equal(f->found[0].hash, f->found[1].hash);
    assert_string_equal(f->found[2].hash, f->found[1].hash);
}

TEST_WITH(test_missing_and_unreadable_directories_differ, setup, teardown)
{
    struct fixture *f = *state;
    char path[128];

    (void)snprintf(path, sizeof path, "%s/missing", f->directory);
    assert_true(scan(f, path));
    (void)snprintf(path, sizeof path, "%s/below", put(f, "file", ""));
    assert_false(scan(f, path));
    assert_int_equal(f->n_found, 0);
}

TEST_WITH(test_an_unreadable_file_is_not_a_removed_one, setup, teardown)
{
    struct fixture *f = *state;
    const char *path = put(f, "a.yaml", "");

    put(f, "b.yaml", POD("{name: b}"));
    assert_int_equal(unlink(path), 0);
    assert_int_equal(symlink("/proc/self/mem", path), 0); /* reading its start fails with EIO */
    assert_true(scan(f, f->directory));
    assert_int_equal(f->n_found, 1);
    assert_int_equal(f->n_unreadable, 1);
}

TEST_WITH(test_mirror_pod, setup, teardown)
{
    static const char expected[] =
        "{\"apiVersion\":\"v1\",\"kind\":\"Pod\",\"metadata\":{\"name\":\"a-n1\","
        "\"namespace\":\"default\",\"annotations\":{\"kubernetes.io/config.hash\":\"u1\","
        "\"kubernetes.io/config.mirror\":\"u1\",\"kubernetes.io/config.source\":\"file\","
        "\"kubernetes.io/config.seen\":\"1970-01-01T00:00:01.500000Z\"},"
        "\"ownerReferences\":[{\"apiVersion\":\"v1\",\"kind\":\"Node\",\"name\":\"n1\","
        "\"uid\":\"node-uid\",\"controller\":true}]},\"spec\":{\"containers\":[],"
        "\"nodeName\":\"n1\",\"tolerations\":[{\"operator\":\"Exists\",\"effect\":\"NoExecute\"}]}"
        "}";
    struct fixture *f = *state;
    yyjson_doc *wanted = yyjson_read(expected, strlen(expected), 0);
    yyjson_doc *written;
    BUF(path);
    BUF(body);

    put(f, "a.yaml", POD("{name: a, ownerReferences: [{name: other}]}"));
    assert_true(scan(f, f->directory));
    assert_int_equal(kubelet_manifest_set_uid(&f->found[0], "u1"), 0);
    kubelet_mirror_write(&f->found[0], "node-uid", &path, &body);
    assert_true(view_equal_str(buf_view(&path), "/api/v1/namespaces/default/pods"));
    written = yyjson_read((const char *)body.data, body.len, 0);
    if (!yyjson_equals(yyjson_doc_get_root(written), yyjson_doc_get_root(wanted))) {
        fail_msg("%.*s", PRINT_VIEW(buf_view(&body)));
    }
    assert_string_equal(kubelet_mirrored_uid(yyjson_doc_get_root(written)), "u1");
    yyjson_doc_free(written);
    yyjson_doc_free(wanted);
}

TEST_WITH(test_own_tolerations_are_kept, setup, teardown)
{
    static const char *const expected[] = {
        "[{\"key\":\"a\"},{\"operator\":\"Exists\",\"effect\":\"NoExecute\"}]",
        "[{\"operator\":\"Exists\",\"effect\":\"NoExecute\"},{\"key\":\"a\"}]",
        "[{\"operator\":\"Exists\",\"effect\":\"NoExecute\"}]"};
    struct fixture *f = *state;

    put(f, "a.yaml", TOLERATING("[{key: a}]"));
    put(f, "b.yaml",
        TOLERATING("[{operator: Exists, effect: NoExecute, tolerationSeconds: 5}, {key: a}]"));
    put(f, "c.yaml", TOLERATING("null"));
    assert_true(scan(f, f->directory));
    assert_int_equal(f->n_found, 3);
    for (size_t i = 0; i < f->n_found; i++) {
        yyjson_doc *wanted = yyjson_read(expected[i], strlen(expected[i]), 0);
        yyjson_doc *pod = yyjson_mut_doc_imut_copy(f->found[i].doc, NULL);

        assert_true(yyjson_equals(yyjson_doc_ptr_get(pod, "/spec/tolerations"),
                                  yyjson_doc_get_root(wanted)));
        yyjson_doc_free(pod);
        yyjson_doc_free(wanted);
    }
}
