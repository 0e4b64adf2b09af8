#include "yaml/scalar.h"

#include "base/among.h"
#include "base/attr.h"
#include "base/view.h"

bool yaml_is_null(struct kvs_view text)
{
    static const char *const names[] = {"", "~", "null", "Null", "NULL"};

    return view_is_among(text, names, ARRAY_LEN(names));
}

bool yaml_is_true(struct kvs_view text)
{
    static const char *const names[] = {"y",    "Y",    "yes", "Yes", "YES", "true",
                                        "True", "TRUE", "on",  "On",  "ON"};

    return view_is_among(text, names, ARRAY_LEN(names));
}

bool yaml_is_false(struct kvs_view text)
{
    static const char *const names[] = {"n",     "N",     "no",  "No",  "NO", "false",
                                        "False", "FALSE", "off", "Off", "OFF"};

    return view_is_among(text, names, ARRAY_LEN(names));
}
