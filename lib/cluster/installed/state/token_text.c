#include "cluster/installed/state/token_text.h"

#include "base/base64.h"
#include "cluster/installed/state/keys.h"
#include "kube/access/pki/pin.h"

enum { FIELDS_MAX = 5 };

static bool is_word(const char *text, size_t len)
{
    return strlen(text) == len && strspn(text, TOKEN_CHARACTERS) == len;
}

bool token_is_id(const char *text)
{
    return is_word(text, TOKEN_ID_LEN);
}

static const char *url_encode(struct kvs_view bytes)
{
    BUF(text);

    base64url_encode(bytes, &text);
    return text_take(&text).data;
}

static struct kvs_view url_decode(const char *text)
{
    BUF(bytes);

    if (!base64url_decode(view_str(text), &bytes)) {
        buf_clear(&bytes);
    }
    return text_take(&bytes);
}

bool token_parse(const char *text, struct token *ret_token)
{
    const char *fields[FIELDS_MAX] = {"", "", "", "", ""};
    const char *at = text_of(view_trim_space(view_str(text)));
    struct kvs_view key;

    for (size_t i = 0; i < FIELDS_MAX && *at != '\0'; i++) {
        size_t len = strcspn(at, ".");

        fields[i] = text_of(view_make(at, len));
        at += at[len] == '.' ? len + 1 : len;
    }
    key = url_decode(fields[4]);
    *ret_token = (struct token){.pin = url_decode(fields[1]),
                                .id = fields[2],
                                .secret = fields[3],
                                .key = *fields[4] == '\0' ? NULL : text_base64(key)};
    return (*at == '\0' && text_is(fields[0], "K1") && ret_token->pin.len == KUBE_PKI_PIN_BYTES &&
            token_is_id(ret_token->id) && is_word(ret_token->secret, TOKEN_SECRET_LEN) &&
            (ret_token->key == NULL || key.len == KEYS_KEY_BYTES)) ||
           fail("the token is malformed or incomplete; copy it again, or run keelson token create "
                "on a server");
}

const char *token_print(const struct token *token)
{
    return textf("K1.%s.%s.%s%s", url_encode(token->pin), token->id, token->secret,
                 token->key == NULL ? "" : textf(".%s", url_encode(text_from_base64(token->key))));
}
