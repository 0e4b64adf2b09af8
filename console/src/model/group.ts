/** Like Map.groupBy, with the type of groups that are never empty. */
export function groupBy<T>(items: T[], keyOf: (item: T) => string) {
    const groups = new Map<string, [T, ...T[]]>();
    for (const item of items) if (!groups.get(keyOf(item))?.push(item)) groups.set(keyOf(item), [item]);
    return groups;
}
