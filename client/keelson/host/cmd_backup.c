#include "cmd_backup.h"

#include "cluster/backup/age.h"
#include "cluster/installed/content/backup.h"
#include "cluster/installed/content/backup_settings.h"
#include "cluster/installed/procedures/settings.h"
#include "cluster/installed/machine/standing.h"
#include "cluster/script/files.h"

/* For this command only; `cluster` is not saved. */
static bool apply_flags(yyjson_mut_val *cluster, const struct backup_flags *f)
{
    const char *const texts[][2] = {
        {"endpoint", f->endpoint},
        {"region", f->region},
        {"caFile", f->ca == NULL || *f->ca == '\0' ? f->ca : files_resolve(f->ca)}};
    yyjson_mut_val *changes = jsonf("{}");
    yyjson_mut_val *keys = jsonf("[]");

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        if (texts[i][1] != NULL) {
            json_set_str(changes, texts[i][0], texts[i][1]);
        }
    }
    for (size_t i = 0; i < f->encrypt_to.n; i++) {
        if (f->encrypt_to.n > 1 || !text_is(f->encrypt_to.items[i], "none")) {
            json_push(keys, f->encrypt_to.items[i]);
        }
    }
    json_set(changes, "encryptTo", f->encrypt_to.n > 0 ? keys : NULL);
    json_set(changes, "volumes", f->volumes ? jsonf("true") : NULL);
    if (!backup_settings_check("backup", changes)) {
        return false;
    }
    json_merge(json_object(cluster, "backup"), changes);
    return true;
}

/* Those of the cluster on a member, else those of the configuration file. */
static yyjson_mut_val *
find_settings(const char *path, const struct backup_flags *flags, yyjson_mut_val *given)
{
    yyjson_mut_val *own = json_parse(files_read(HOST_CLUSTER));
    yyjson_mut_val *all = jsonf("{}");

    if (given == NULL && own == NULL && (path == NULL || place_is_s3(path))) {
        given = settings_gather(&(struct settings_flags){0}, NULL);
        if (given == NULL) {
            return NULL;
        }
    }
    json_merge(all, given);
    json_merge(all, own);
    json_merge(json_object(all, "backup"), json_find(given, "backup"));
    return apply_flags(all, flags) ? all : NULL;
}

bool backup_source_open(struct backup_source *s,
                        const char *path,
                        const struct backup_flags *flags,
                        yyjson_mut_val *given)
{
    yyjson_mut_val *settings = find_settings(path, flags, given);

    s->archive =
        (struct archive){path, .keys = flags->key == NULL ? NULL : age_read_keys(flags->key)};
    return settings != NULL && (flags->key == NULL || s->archive.keys != NULL) &&
           backup_open_place(settings, path, &s->s3) &&
           (!place_is_folder(path) ||
            fail("%s is a folder; keelson backup --list names the backups in it", path));
}

yyjson_mut_val *backup_source_read(const struct backup_source *s)
{
    return archive_read(place_read(s->s3, s->archive.name), &s->archive);
}

static const char *or_default(const char *place, yyjson_mut_val *settings)
{
    const char *to = json_str(settings, "backup.to");

    if (place != NULL) {
        return place;
    }
    return place_folder(*to != '\0' ? to : HOST_BACKUPS);
}

bool cmd_backup(const char *place, const struct backup_flags *flags)
{
    const char *path;
    struct host h;

    if (!host_load(&h) || !apply_flags(h.cluster, flags) ||
        !((h.is_server && text_is(standing_reason(&h), STANDING_REPLACED)) ||
          host_require(&h, !yyjson_mut_is_true(json_find(h.cluster, "backup.volumes"))))) {
        return false;
    }
    path = backup_send(&h, or_default(place, h.cluster));
    return path != NULL && printf("Wrote and verified %s.\n", path) > 0;
}

bool cmd_backup_list(const char *place, const struct backup_flags *flags)
{
    yyjson_mut_val *settings = find_settings(place, flags, NULL);
    const char *folder = place_folder(or_default(place, settings));
    struct s3 *s3;
    yyjson_mut_val *names = settings != NULL && backup_open_place(settings, folder, &s3)
                                ? place_list(s3, folder, "")
                                : NULL;

    JSON_EACH(item, names) {
        const char *name = json_str(item, "");

        if (place_names_backup(name)) {
            (void)printf("%s%s\n", folder, name);
        }
    }
    return names != NULL;
}

bool cmd_backup_verify(const char *path, const struct backup_flags *flags)
{
    struct backup_source source;
    yyjson_mut_val *state =
        backup_source_open(&source, path, flags, NULL) ? backup_source_read(&source) : NULL;

    if (state != NULL) {
        (void)printf("%s is intact; it was taken at %s.\n", path, json_str(state, "created"));
    }
    if (yyjson_mut_is_true(json_find(state, "volumes"))) {
        (void)printf("It has %s the volumes of %s.\n",
                     json_find(state, "keys") != NULL ? "the cluster and" : "only",
                     json_str(state, "node"));
    }
    return state != NULL;
}

bool cmd_backup_new_key(const char *path)
{
    const char *public = age_create_key(path);

    return public != NULL &&
           printf("Wrote the secret key %s. Keep it outside the cluster; a restore needs it.\n"
                  "The public key, for backup.encryptTo or --encrypt-to:\n%s\n",
                  path, public) > 0;
}

bool cmd_backup_scheduled(void)
{
    struct host h;

    return host_load(&h) && host_require(&h, false) && backup_send_if_due(&h) &&
           files_remove(BACKUP_PROBLEMS);
}
