/* Turns the listings of iptables and nft into the rules of packet_filter.h. */
#include "cluster/installed/network/packet_filter.h"

/* `values` has commas between them; "" stands for one that is not understood. */
static void add_test(yyjson_mut_val *tests, const char *key, const char *values, bool is_negated)
{
    yyjson_mut_val *test = jsonf("{\"values\":[],\"negated\":%s}", is_negated ? "true" : "false");
    struct kvs_view item;

    json_set_str(test, "key", key);
    for (const char *at = textf("%s,", values); view_next_item(&at, &item);) {
        json_push(json_find(test, "values"), text_of(item));
    }
    (void)yyjson_mut_arr_append(tests, test);
}

static void add_rule(yyjson_mut_val *chains,
                     const char *chain,
                     yyjson_mut_val *tests,
                     const char *verdict,
                     const char *target)
{
    yyjson_mut_val *rule = jsonf("{}");

    json_set(rule, "tests", tests);
    json_set_str(rule, "verdict", verdict);
    json_set_str(rule, "target", target);
    if (kube_json_get(chains, chain) == NULL) {
        json_set(chains, chain, jsonf("[]"));
    }
    (void)yyjson_mut_arr_append(kube_json_get(chains, chain), rule);
}

/* --- iptables --------------------------------------------------------------------------------- */

/* A quoted word keeps its quotes. "" at the end. */
static const char *next_word(const char **line)
{
    const char *start = *line + strspn(*line, " ");
    const char *end = start;

    for (bool is_quoted = false; *end != '\0' && (is_quoted || *end != ' '); end++) {
        is_quoted = is_quoted != (*end == '"');
        end += *end == '\\' && end[1] != '\0';
    }
    *line = end;
    return text_of(view_between(start, end));
}

static const char *in_nft_terms(const char *word)
{
    static const char *const terms[][2] = {
        {"-s", "saddr"},       {"-d", "daddr"},      {"-i", "iif"},
        {"-o", "oif"},         {"-p", "l4proto"},    {"--dport", "dport"},
        {"--dports", "dport"}, {"--state", "state"}, {"--ctstate", "state"},
        {"ACCEPT", "accept"},  {"DROP", "drop"},     {"REJECT", "reject"},
        {"RETURN", "return"},  {"NFQUEUE", "queue"}, {"--dst-type", "dst-type"}};

    for (size_t i = 0; i < ARRAY_LEN(terms); i++) {
        if (text_is(terms[i][0], word)) {
            return terms[i][1];
        }
    }
    return NULL;
}

/* A target such as LOG acts like a chain without rules. */
static void read_iptables_rule(yyjson_mut_val *chains, const char *chain, const char *line)
{
    yyjson_mut_val *tests = jsonf("[]");
    bool is_negated = false;

    for (const char *word; *(word = next_word(&line)) != '\0'; is_negated = text_is(word, "!")) {
        const char *key = *word == '-' ? in_nft_terms(word) : NULL;

        if (text_is(word, "-j") || text_is(word, "-g")) {
            const char *target = next_word(&line);
            const char *verdict = in_nft_terms(target);
            const char *call = text_is(word, "-j") ? "jump" : "goto";

            add_rule(chains, chain, tests, verdict != NULL ? verdict : call,
                     verdict != NULL ? "" : target);
            return;
        }
        if (key != NULL) {
            add_test(tests, key, next_word(&line), is_negated);
        } else if (text_is(word, "-m") || text_is(word, "--comment")) {
            (void)next_word(&line);
        } else if (!text_is(word, "!")) {
            add_test(tests, "", "", false);
        }
    }
}

yyjson_mut_val *packet_filter_from_iptables(const char *listing)
{
    yyjson_mut_val *chains = jsonf("{}");
    const char *line;

    while (text_next_line(&listing, &line)) {
        /* The rules of kube-proxy only concern services, and there may be thousands. */
        if (!view_starts_with(view_str(line), "-A KUBE-") && text_is(next_word(&line), "-A")) {
            const char *chain = next_word(&line);

            read_iptables_rule(chains, chain, line);
        }
    }
    return chains;
}

/* --- nft: see libnftables-json(5) ------------------------------------------------------------- */

static const char *nft_value(yyjson_mut_val *value)
{
    yyjson_mut_val *range = json_find(value, "range");

    if (json_find(value, "prefix.len") != NULL) {
        return textf("%s/%s", json_str(value, "prefix.addr"),
                     json_text(json_find(value, "prefix.len")));
    }
    if (yyjson_mut_arr_size(range) == 2) {
        return textf("%s-%s", json_text(yyjson_mut_arr_get_first(range)),
                     json_text(yyjson_mut_arr_get_last(range)));
    }
    return yyjson_mut_is_int(value) ? json_text(value) : json_str(value, "");
}

static void
add_nft_test(yyjson_mut_val *tests, yyjson_mut_val *left, const char *op, yyjson_mut_val *right)
{
    yyjson_mut_val *list = yyjson_mut_is_arr(right) ? right : json_find(right, "set");
    const char *header = json_str(left, "payload.protocol");
    const char *key = textf("%s%s%s%s", json_str(left, "payload.field"), json_str(left, "meta.key"),
                            json_str(left, "ct.dir"), json_str(left, "ct.key"));
    BUF(values);

    if (*header != '\0' && strstr(" th ether vlan ", textf(" %s ", header)) == NULL) {
        add_test(tests, "protocol", header, false);
    }
    JSON_EACH(item, list) {
        buf_printf(&values, ",%s", nft_value(item));
    }
    add_test(tests, text_is(op, "==") || text_is(op, "in") || text_is(op, "!=") ? key : "",
             values.len > 0 ? text_of(view_skip(buf_view(&values), 1)) : nft_value(right),
             text_is(op, "!="));
}

/* False if the statement is no verdict. */
static bool add_nft_verdict(yyjson_mut_val *chains,
                            const char *chain,
                            yyjson_mut_val *tests,
                            yyjson_mut_val *statement)
{
    JSON_EACH_KEY(key, statement) {
        const char *name = json_str(key, "");

        if (strstr(" accept drop reject return queue jump goto ", textf(" %s ", name)) != NULL) {
            add_rule(chains, chain, tests, name,
                     json_str(yyjson_mut_obj_iter_get_val(key), "target"));
            return true;
        }
    }
    return false;
}

static void read_nft_rule(yyjson_mut_val *chains, const char *chain, yyjson_mut_val *statements)
{
    yyjson_mut_val *tests = jsonf("[]");

    JSON_EACH(s, statements) {
        yyjson_mut_val *map = json_find(s, "vmap.data.set");

        JSON_EACH(pair, map) {
            yyjson_mut_val *more = yyjson_mut_val_mut_copy(json_doc(), tests);

            add_nft_test(more, json_find(s, "vmap.key"), "==", yyjson_mut_arr_get_first(pair));
            (void)add_nft_verdict(chains, chain, more, yyjson_mut_arr_get_last(pair));
        }
        if (map != NULL || add_nft_verdict(chains, chain, tests, s)) {
            return;
        }
        if (json_find(s, "match") != NULL) {
            add_nft_test(tests, json_find(s, "match.left"), json_str(s, "match.op"),
                         json_find(s, "match.right"));
        } else if (json_find(s, "counter") == NULL && json_find(s, "log") == NULL) {
            add_test(tests, "", "", false);
        }
        if (json_find(s, "vmap") != NULL) { /* a named one, which may hold any verdict */
            add_rule(chains, chain, tests, "accept", "");
        }
    }
}

yyjson_mut_val *packet_filter_from_nft(yyjson_mut_val *listing)
{
    yyjson_mut_val *chains = jsonf("{}");

    JSON_EACH(item, json_find(listing, "nftables")) {
        read_nft_rule(chains, json_str(item, "rule.chain"), json_find(item, "rule.expr"));
    }
    return chains;
}
