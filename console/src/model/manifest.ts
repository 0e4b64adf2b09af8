// Objects as YAML. Integers are bigints, because JavaScript's numbers would silently change large ones.
import { parse, parseAllDocuments, type ScalarTag, stringify, type Tags } from "yaml";

type Fields = Record<string, unknown>;

export interface Manifest extends Fields {
    apiVersion: string;
    kind: string;
    metadata: Fields & { name?: string; namespace?: string };
}

// kubectl reads these as YAML 1.1 does.
const OLD_SCALARS: ScalarTag[] = [
    { tag: "tag:yaml.org,2002:int", default: true, test: /^0[0-7]+$/, resolve: (text) => BigInt(`0o${text}`) },
    { tag: "tag:yaml.org,2002:bool", default: true, test: /^(yes|Yes|YES|on|On|ON)$/, resolve: () => true },
    { tag: "tag:yaml.org,2002:bool", default: true, test: /^(no|No|NO|off|Off|OFF)$/, resolve: () => false },
];

const isMap = (value: unknown): value is Fields => typeof value === "object" && value !== null && !Array.isArray(value);

export const fromJson = (text: string) => parse(text, { schema: "json", intAsBigInt: true, uniqueKeys: false }) as Manifest;
export const toYaml = (value: unknown) => stringify(value, { compat: "yaml-1.1", lineWidth: 0, aliasDuplicateObjects: false });

export function fromYaml(text: string) {
    const options = { intAsBigInt: true, merge: true, stringKeys: true, customTags: (tags: Tags) => [...OLD_SCALARS, ...tags] };
    return parseAllDocuments(text, options).flatMap((document) => {
        if (document.errors[0]) throw document.errors[0];
        const value: unknown = document.toJS();
        if (value === null) return [];
        if (!isMap(value) || typeof value.apiVersion !== "string" || typeof value.kind !== "string" || !isMap(value.metadata))
            throw new Error("An object needs apiVersion, kind and metadata.");
        return [value as Manifest];
    });
}

/** With sorted keys, so that equal values have equal texts. */
export function toJson(value: unknown): string {
    if (Array.isArray(value)) return `[${value.map(toJson).join()}]`;
    if (!isMap(value)) return typeof value === "bigint" ? String(value) : JSON.stringify(value);
    const keys = Object.keys(value).filter((key) => value[key] !== undefined);
    const pairs = keys.sort().map((key) => `${JSON.stringify(key)}:${toJson(value[key])}`);
    return `{${pairs.join()}}`;
}

export const same = (a: unknown, b: unknown) => toJson(a) === toJson(b);

export const viewable = ({ apiVersion, kind, metadata, ...rest }: Manifest): Manifest => ({
    apiVersion,
    kind,
    metadata: { ...metadata, managedFields: undefined },
    ...rest,
});

/** Without the fields that change by themselves. A status is ordinary data unless it is a subresource. */
export function editable(object: Manifest, subresources: string[]) {
    const metadata = { ...object.metadata, resourceVersion: undefined, generation: undefined };
    return viewable({ ...object, metadata, status: subresources.includes("status") ? undefined : object.status });
}

/** A three-way merge. Where both sides changed a value, `mine` wins and its path is added to `clashes`. */
export function merge(base: unknown, mine: unknown, theirs: unknown, clashes: string[], path = ""): unknown {
    if (same(mine, base) || same(mine, theirs)) return theirs;
    if (same(theirs, base)) return mine;
    if (isMap(mine) && isMap(theirs)) {
        const field = (map: unknown, key: string) => (isMap(map) && Object.hasOwn(map, key) ? map[key] : undefined);
        const merged = (key: string) => merge(field(base, key), field(mine, key), field(theirs, key), clashes, `${path}.${key}`);
        return Object.fromEntries(Object.keys({ ...theirs, ...mine }).map((key) => [key, merged(key)]));
    }
    if (Array.isArray(base) && Array.isArray(mine) && Array.isArray(theirs)) {
        const names = (list: unknown[]) => list.map((item) => isMap(item) && item.name);
        if (names(base).every(Boolean) && same(names(base), names(mine)) && same(names(base), names(theirs)))
            return base.map((item, index) => merge(item, mine[index], theirs[index], clashes, `${path}[${index}]`));
    }
    clashes.push(path.slice(1));
    return mine;
}
