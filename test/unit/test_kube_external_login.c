/* AuthenticationConfigurations: what is wrong with them, and whom they make of claims. */
#include "kube_json_text.h"

#include "kube/access/external/login.h"

#define OWN "https://own.example"
#define KIND                                                                                       \
    "{'apiVersion':'apiserver.config.k8s.io/v1','kind':'AuthenticationConfiguration','jwt':["
#define ISSUER       "'issuer':{'url':'https://a.example','audiences':['k']}"
#define ENTRY(more)  KIND "{" ISSUER "," more "}]}"
#define CLAIMS(more) ENTRY("'claimMappings':{" more "}")
#define SUB          "'username':{'claim':'sub','prefix':''}"

enum { NOW_S = 1000000 };

TEST(test_mistakes)
{
    static const struct {
        const char *config;
        const char *why;
    } rows[] = {
        {"", "kind must be AuthenticationConfiguration, not \"\""},
        {"{'kind':'AuthenticationConfiguration','apiVersion':'v1'}",
         "apiVersion must be apiserver.config.k8s.io/v1, not \"v1\""},
        {KIND "{'isuer':{}}]}", "strict decoding error: unknown field \"jwt[0].isuer\""},
        {KIND "{'issuer':{'url':'http://a.example?b','audiences':['k','k','']},"
              "'claimMappings':{" SUB "}}]}",
         "[jwt[0].issuer.url: Invalid value: \"http://a.example?b\": URL scheme must be https, "
         "jwt[0].issuer.url: Invalid value: \"http://a.example?b\": URL must not contain a query, "
         "jwt[0].issuer.audiences[1]: Duplicate value: \"k\", "
         "jwt[0].issuer.audiences[2]: Required value, "
         "jwt[0].issuer.audienceMatchPolicy: Invalid value: \"\": audienceMatchPolicy must be "
         "MatchAny for multiple audiences]"},
        {KIND "{'issuer':{'url':'" OWN "'},'claimMappings':{" SUB "}}]}",
         "[jwt[0].issuer.url: Invalid value: \"" OWN "\": URL must not overlap with disallowed "
         "issuers: [" OWN "], jwt[0].issuer.audiences: Required value: at least one "
         "jwt[0].issuer.audiences is required]"},
        {CLAIMS("'username':{}"),
         "jwt[0].claimMappings.username: Required value: claim or expression is required"},
        {CLAIMS("'username':{'claim':'sub'}"),
         "jwt[0].claimMappings.username.prefix: Required value: prefix is required when claim is "
         "set. It can be set to an empty string to disable prefixing"},
        {CLAIMS("'username':{'expression':'claims.email'}"),
         "jwt[0].claimMappings.username.expression: Invalid value: \"claims.email\": "
         "claims.email_verified must be used in claimMappings.username.expression or "
         "claimMappings.extra[*].valueExpression or claimValidationRules[*].expression when "
         "claims.email is used in claimMappings.username.expression"},
        {ENTRY("'claimMappings':{" SUB ",'extra':[{'key':'a.k8s.io/b','valueExpression':'1'},"
               "{'key':'b','valueExpression':'1'}]},'userValidationRules':[{'expression':'1'}]"),
         "[jwt[0].claimMappings.extra[0].key: Invalid value: \"a.k8s.io/b\": k8s.io, kubernetes.io "
         "and their subdomains are reserved for Kubernetes use, jwt[0].claimMappings.extra[1].key: "
         "Invalid value: \"b\": must be a domain-prefixed path (such as \"acme.io/foo\"), "
         "jwt[0].userValidationRules[0].expression: Invalid value: \"1\": must evaluate to bool]"},
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct buf text = text_of(rows[i].config);
        struct login_config *config;
        BUF(why);

        assert_int_equal(login_config_read(buf_view(&text), OWN, &config, &why), KVS_E_INVALID);
        buf_append_u8(&why, 0);
        assert_string_equal((const char *)why.data, rows[i].why);
        buf_fini(&text);
    }
}

/* The user as JSON, or why there is none. */
static void try_claims(const char *config_text, const char *claims, const char *want)
{
    struct buf text = text_of(config_text);
    struct buf payload = text_of(claims);
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    struct login_config *config;
    struct kube_user user;
    ARENA(arena);
    BUF(why);

    if (login_config_read(buf_view(&text), OWN, &config, &why) != 0) {
        fail_msg("%s: %.*s", config_text, (int)why.len, (const char *)why.data);
    }
    assert_ptr_equal(login_find(config, buf_view(&payload)), config->issuers);
    if (login_user(config->issuers, buf_view(&payload), NOW_S, &arena, &user, &why) == 0) {
        assert_json(kube_user_json(doc, &user), want);
    } else {
        buf_append_u8(&why, 0);
        assert_string_equal((const char *)why.data, want);
    }
    login_config_free(config);
    yyjson_mut_doc_free(doc);
    buf_fini(&payload);
    buf_fini(&text);
}

#define TOKEN(more) "{'iss':'https://a.example','aud':['x','k'],'exp':1000001," more "}"

TEST(test_claims)
{
    static const struct {
        const char *config;
        const char *claims;
        const char *want;
    } rows[] = {
        {CLAIMS(SUB), TOKEN("'sub':'jane'"), "{'username':'jane'}"},
        {CLAIMS(SUB), TOKEN("'sub':''"), "oidc: the username is empty"},
        {CLAIMS(SUB), TOKEN("'sub':7"), "oidc: parse username claims \"sub\": it is not a string"},
        {CLAIMS(SUB), "{'iss':'https://a.example','aud':'y','exp':1000001,'sub':'jane'}",
         "oidc: verify token: oidc: expected audience \"k\" got \"y\""},
        {CLAIMS(SUB), "{'iss':'https://a.example','aud':'k','exp':1000000,'sub':'jane'}",
         "oidc: verify token: oidc: token is expired"},
        {CLAIMS(SUB), "{'iss':'https://a.example','aud':'k','exp':'2000000','sub':'jane'}",
         "oidc: verify token: oidc: token is expired"},
        {CLAIMS(SUB ",'groups':{'claim':'g','prefix':'p:'}"), TOKEN("'sub':'j','g':'one'"),
         "{'username':'j','groups':['p:one']}"},
        {CLAIMS(SUB ",'groups':{'claim':'g','prefix':''}"), TOKEN("'sub':'j','g':[]"),
         "{'username':'j'}"},
        {CLAIMS(SUB ",'groups':{'claim':'g','prefix':''}"), TOKEN("'sub':'j','g':['a',1]"),
         "oidc: parse groups claim \"g\": it is neither a string nor a list of strings"},
        {CLAIMS("'username':{'claim':'email','prefix':''}"), TOKEN("'email':'j@a'"),
         "{'username':'j@a'}"},
        {CLAIMS("'username':{'claim':'email','prefix':''}"),
         TOKEN("'email':'j@a','email_verified':false"), "oidc: email not verified"},
        {CLAIMS("'username':{'expression':'claims.sub'},'groups':{'expression':'[claims.g, "
                "claims.h]'}"),
         TOKEN("'sub':'j','g':'a','h':''"), "{'username':'j','groups':['a']}"},
        {CLAIMS(SUB ",'uid':{'claim':'id'}"), TOKEN("'sub':'j'"),
         "oidc: parse uid claim \"id\": claim not present"},
        {CLAIMS(SUB ",'groups':{'expression':'7'}"), TOKEN("'sub':'j'"),
         "oidc: error evaluating group claim expression: expression must return a string or a "
         "list of strings"},
        {ENTRY("'claimMappings':{" SUB "},'claimValidationRules':[{'claim':'hd','requiredValue':"
               "'b'}]"),
         TOKEN("'sub':'j'"), "oidc: required claim hd not present in ID token"},
        {ENTRY("'claimMappings':{" SUB "},'userValidationRules':[{'expression':"
               "'size(user.groups) == 0 && user.uid.size() == 0 && user.extra.size() == 1',"
               "'message':'no'}]"),
         TOKEN("'sub':'j'"),
         "oidc: error evaluating user info validation rule: validation expression "
         "'size(user.groups)"
         " == 0 && user.uid.size() == 0 && user.extra.size() == 1' failed: no"},
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        try_claims(rows[i].config, rows[i].claims, rows[i].want);
    }
}

/* Flags say the same of one issuer; names of users begin with it unless they are addresses. */
TEST(test_flags)
{
    static const struct {
        const char *claim;
        const char *prefix;
        const char *username;
    } rows[] = {
        {NULL, NULL, "https://a.example#jane"},
        {NULL, "-", "jane"},
        {NULL, "p:", "p:jane"},
        {"email", NULL, "j@a"},
        {"email", "x", "xj@a"},
    };
    struct buf payload = text_of(TOKEN("'sub':'jane','email':'j@a'"));

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct login_flags flags = {.issuer_url = "https://a.example",
                                          .client_id = "k",
                                          .username_claim = rows[i].claim,
                                          .username_prefix = rows[i].prefix};
        struct login_config *config;
        struct kube_user user;
        ARENA(arena);
        BUF(why);

        assert_int_equal(login_config_of_flags(&flags, OWN, &config, &why), 0);
        assert_int_equal(
            login_user(config->issuers, buf_view(&payload), NOW_S, &arena, &user, &why), 0);
        assert_true(view_equal_str(user.name, rows[i].username));
        assert_string_equal(config->issuers[0].discovery,
                            "https://a.example/.well-known/openid-configuration");
        assert_true(login_takes(config->issuers, jws_method_find(view_str("RS256"))));
        assert_false(login_takes(config->issuers, jws_method_find(view_str("ES256"))));
        login_config_free(config);
    }
    buf_fini(&payload);
}
