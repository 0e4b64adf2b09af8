#include "cluster/migrate/options.h"

#include <ctype.h>
#include <fnmatch.h>

yyjson_mut_val *options_split(const char *line)
{
    yyjson_mut_val *words = jsonf("[]");

    while (*(line += strspn(line, " \t")) != '\0') {
        char quote = '\0';
        BUF(word);

        for (; *line != '\0' && (quote != '\0' || !isblank((unsigned char)*line)); line++) {
            if (*line == quote) {
                quote = '\0';
            } else if (quote == '\0' && (*line == '\'' || *line == '"')) {
                quote = *line;
            } else {
                line += line[0] == '\\' && line[1] != '\0';
                buf_append_u8(&word, (uint8_t)*line);
            }
        }
        json_push(words, text_take(&word).data);
    }
    return words;
}

yyjson_mut_val *options_of_unit(const char *text, const char *key)
{
    yyjson_mut_val *values = jsonf("[]");
    BUF(whole);

    text = textf("%s\n\n", text);
    for (const char *each; text_next_line(&text, &each);) {
        struct kvs_view line = view_trim_space(view_str(each));
        bool goes_on = view_ends_with(line, "\\");

        if (view_starts_with(line, "#") || view_starts_with(line, ";")) {
            continue;
        }
        line.len -= goes_on;
        buf_printf(&whole, "%.*s ", PRINT_VIEW(line));
        if (goes_on) {
            continue;
        }
        if (view_cut_prefix(buf_view(&whole), key, &line) &&
            view_cut_prefix(view_trim_space(line), "=", &line)) {
            json_push(values, text_of(view_trim_space(line)));
            values = line.len == 0 ? jsonf("[]") : values;
        }
        buf_clear(&whole);
    }
    return values;
}

void options_add(yyjson_mut_val *options, const char *word)
{
    const char *name = word + strspn(word, "-");
    const char *end = name + strcspn(name, "=");

    json_push(json_list(options, text_of(view_between(name, end))),
              *end != '\0' ? end + 1 : "true");
}

void options_add_words(yyjson_mut_val *options, yyjson_mut_val *words)
{
    const char *flag = NULL; /* which may still get a value */

    JSON_EACH(each, words) {
        const char *word = json_str(each, "");

        /* The value of k3s' --kubelet-arg and the like may itself begin with dashes. */
        if (flag != NULL && (*word != '-' || view_ends_with(view_str(flag), "-arg"))) {
            word = textf("%s=%s", flag, word);
        } else if (flag != NULL) {
            options_add(options, flag);
        }
        flag = *word == '-' && strchr(word, '=') == NULL ? word : NULL;
        if (*word == '-' && flag == NULL) {
            options_add(options, word);
        }
    }
    if (flag != NULL) {
        options_add(options, flag);
    }
}

static void push_scalar(yyjson_mut_val *list, yyjson_mut_val *value)
{
    if (kube_json_is_set(value) && !yyjson_mut_is_arr(value)) {
        json_push(list, yyjson_mut_is_str(value) ? json_str(value, "") : json_text(value));
    }
}

void options_add_mapping(yyjson_mut_val *options, yyjson_mut_val *mapping)
{
    JSON_EACH_KEY(key, mapping) {
        const char *name = text_of(view_trim(kube_json_str(key), "+"));

        if (yyjson_mut_equals_str(key, name)) {
            json_set(options, name, NULL);
        }
        push_scalar(json_list(options, name), yyjson_mut_obj_iter_get_val(key));
        JSON_EACH(item, yyjson_mut_obj_iter_get_val(key)) {
            push_scalar(json_list(options, name), item);
        }
    }
}

const char *options_last(yyjson_mut_val *options, const char *name, const char *otherwise)
{
    const char *value = json_str(yyjson_mut_arr_get_last(kube_json_get(options, name)), "");

    return *value != '\0' ? value : otherwise;
}

const char *options_joined(yyjson_mut_val *options, const char *name, const char *otherwise)
{
    BUF(all);

    JSON_EACH(value, kube_json_get(options, name)) {
        buf_printf(&all, "%s%s", all.len > 0 ? "," : "", json_str(value, ""));
    }
    return all.len > 0 ? text_take(&all).data : otherwise;
}

bool options_match(const char *patterns, const char *name)
{
    for (struct kvs_view pattern; view_next_item(&patterns, &pattern);) {
        if (fnmatch(text_of(pattern), name, 0) == 0) {
            return true;
        }
    }
    return false;
}

const char *options_lower(const char *text)
{
    char *lower = scratch_alloc(strlen(text) + 1);

    for (size_t i = 0; text[i] != '\0'; i++) {
        lower[i] = (char)tolower((unsigned char)text[i]);
    }
    return lower;
}
