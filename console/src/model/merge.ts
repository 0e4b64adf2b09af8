// Combines an edit with another user's change.
import { isMap, same } from "./manifest";

/** The items of a list in which each has its own name, such as containers or variables. */
function byName(list: unknown = []) {
    if (!Array.isArray(list)) return undefined;
    const items = new Map<string, unknown>();
    for (const item of list) if (isMap(item) && typeof item.name === "string") items.set(item.name, item);
    return items.size === list.length ? items : undefined;
}

/** The order of the side that changed it; the other side's new names follow their predecessors. Undefined if both changed it. */
function mergeOrder(...sides: Map<string, unknown>[]) {
    const names = sides.map((side) => [...side.keys()]);
    const [base, mine, theirs] = names.map((list) => list.filter((name) => sides.every((side) => side.has(name))));
    if (!same(base, mine) && !same(base, theirs) && !same(mine, theirs)) return undefined;
    const [order = [], other = []] = same(base, mine) ? [names[2], names[1]] : [names[1], names[2]];
    let at = -1;
    for (const name of other) {
        if (!order.includes(name)) order.splice(at + 1, 0, name);
        at = order.indexOf(name);
    }
    return order;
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
    const [old, own, other] = [base, mine, theirs].map((list) => byName(list));
    const order = old && own && other && mergeOrder(old, own, other);
    if (order)
        return order.flatMap((name) => merge(old.get(name), own.get(name), other.get(name), clashes, `${path}[${name}]`) ?? []);
    clashes.push(path.slice(1));
    return mine;
}
