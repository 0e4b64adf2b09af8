#include "cluster/backup/age_key.h"

#include <ctype.h>
#include <strings.h>

enum { KEY_BITS = 8 * AGE_KEY_BYTES, KEY_DIGITS = (KEY_BITS + 4) / 5, DIGITS = KEY_DIGITS + 6 };

static const char alphabet[] = "qpzry9x8gf2tvdw0s3jn54khce6mua7l";

static uint32_t sum_add(uint32_t sum, int digit)
{
    static const uint32_t generator[] = {0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd,
                                         0x2a1462b3};
    uint32_t next = (sum & 0x1ffffff) << 5 ^ (uint32_t)digit;

    for (size_t i = 0; i < ARRAY_LEN(generator); i++) {
        next ^= (sum >> (25 + i) & 1) * generator[i];
    }
    return next;
}

const char *age_key_print(const char *kind, const uint8_t key[AGE_KEY_BYTES])
{
    uint8_t digits[DIGITS] = {0};
    char text[DIGITS + 1] = "";
    uint32_t sum = 1;

    for (size_t bit = 0; bit < KEY_BITS; bit++) {
        digits[bit / 5] |= (uint8_t)((key[bit / 8] >> (7 - bit % 8) & 1) << (4 - bit % 5));
    }
    for (size_t i = 0; i <= strlen(kind); i++) {
        sum = sum_add(sum, tolower(kind[i]) >> 5);
    }
    for (size_t i = 0; i < strlen(kind); i++) {
        sum = sum_add(sum, kind[i] & 31);
    }
    for (size_t i = 0; i < DIGITS; i++) {
        sum = sum_add(sum, digits[i]);
    }
    for (size_t i = 0; i < DIGITS; i++) {
        char c = alphabet[i < KEY_DIGITS ? digits[i] : (sum ^ 1) >> 5 * (DIGITS - 1 - i) & 31];

        text[i] = (char)(isupper(*kind) ? toupper(c) : c);
    }
    return textf("%s1%s", kind, text);
}

const uint8_t *age_key_parse(const char *kind, const char *text)
{
    uint8_t *key = scratch_alloc(AGE_KEY_BYTES);
    size_t start = strlen(kind) + 1;

    if (strlen(text) != start + DIGITS) {
        return NULL;
    }
    for (size_t bit = 0; bit < KEY_BITS; bit++) {
        long digit = strchrnul(alphabet, tolower((unsigned char)text[start + bit / 5])) - alphabet;

        key[bit / 8] |= (uint8_t)((digit >> (4 - bit % 5) & 1) << (7 - bit % 8));
    }
    return strcasecmp(text, age_key_print(kind, key)) == 0 ? key : NULL;
}
