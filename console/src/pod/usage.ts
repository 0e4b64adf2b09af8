// The columns CPU and Memory of a table of pods. There are none if the metrics API is absent or forbidden.
import { useCallback } from "preact/hooks";
import { listPath, metricsOf, PODS } from "../api/discovery";
import { keyOf, type List } from "../api/follow";
import { useLoad } from "../api/hooks";
import { get, withQuery } from "../api/http";
import type { KubeObject, Metrics, Row } from "../api/types";
import { bytes, cores } from "../model/format";
import { used } from "../model/pod";
import type { Unsized } from "../ui/ResourceTable";

export function useUsageColumns(pods: List<Row> | undefined, namespace?: string, labelSelector?: string) {
    const path = pods?.loading === false && withQuery(listPath(metricsOf(PODS), namespace), { labelSelector });
    const load = useCallback(
        async (signal: AbortSignal) => {
            if (!path) return undefined;
            const { items } = await get<{ items: (KubeObject & Metrics)[] }>(path, { signal });
            const column = (name: string, format: typeof bytes): Unsized => {
                const values = new Map(items.map((item) => [keyOf(item), used(item, name.toLowerCase())]));
                const amount = (row: Row) => values.get(keyOf(row)) ?? -1;
                return { name, amount, text: (row) => (amount(row) < 0 ? "–" : format(amount(row))) };
            };
            return [column("CPU", cores), column("Memory", bytes)];
        },
        [path],
    );
    const { data, error } = useLoad(load, (pods?.items.length ?? 0) > 500 ? 60_000 : 10_000);
    return error ? undefined : data;
}
