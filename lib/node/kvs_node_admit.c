/* Answers a process that has proved, by TLS, that it knows the join secret (node_admit.c). */
#include "base/alloc.h"
#include "base/view.h"
#include "node/ident_info.h"
#include "node/kvs_node.h"

struct admission {
    struct node_admission request;
    struct kvs_node *k;
    struct peer_question *question;
    char url_bytes[];
};

static void admit_finish(struct node_admission *request)
{
    struct admission *a = container_of(request, struct admission, request);
    BUF(out);

    buf_append_le32(&out, (uint32_t)request->status);
    if (request->status == 0) {
        size_t n_members;
        const struct kvs_member *members = apply_members(node_apply(a->k->node), &n_members);

        ident_info_encode(&out, members, n_members, replica_conf(node_replica(a->k->node)));
    }
    peer_question_answer(a->question, out.failed ? (struct kvs_view){0} : buf_view(&out));
    kvs_free(a);
}

static bool admit_is_awaited(struct node_admission *request)
{
    return peer_question_is_awaited(container_of(request, struct admission, request)->question);
}

void kvs_node_admit(void *ctx, struct peer_question *question, uint64_t id, struct kvs_view url)
{
    struct kvs_node *k = ctx;
    struct admission *a = k->node != NULL ? kvs_malloc(sizeof *a + url.len) : NULL;

    if (a == NULL) {
        peer_question_answer(question, (struct kvs_view){0});
        return;
    }
    *a = (struct admission){
        .request = {.cb = admit_finish, .is_awaited = admit_is_awaited, .id = id},
        .k = k,
        .question = question};
    a->request.url = view_make(memcpy(a->url_bytes, url.data, url.len), url.len);
    a->request.status = node_admit(k->node, &a->request);
    if (a->request.status != 0) {
        admit_finish(&a->request);
    }
}
