// CPU and memory of a pod or node. The metrics API has no history, so the page collects it.
import { useCallback } from "preact/hooks";
import { metricsOf, objectPath } from "../api/discovery";
import { useLoad } from "../api/hooks";
import { codeOf, get } from "../api/http";
import type { Metrics } from "../api/types";
import { bytes, cores } from "../model/format";
import { used } from "../model/pod";
import { Card } from "../ui/parts";
import { Plot } from "../ui/Plot";
import { Empty, Loading } from "../ui/states";
import type { Subject } from "./ObjectPage";

const MAX_SAMPLES = 360;
const PLOTS = [
    {
        title: "CPU",
        key: "cpu",
        format: cores,
        steps: [0.001, 0.01, 0.1, 1, 10, 100].flatMap((step) => [step, 2 * step, 5 * step]),
    },
    { title: "Memory", key: "memory", format: bytes, steps: Array.from({ length: 36 }, (_, power) => 1024 * 2 ** power) },
];

// Kept while the user looks at other tabs of the same object.
let collected = { uid: "", samples: [] as Metrics[] };

export function Usage({ resource, object: { metadata } }: Subject) {
    const path = objectPath(metricsOf(resource), metadata);
    const { uid } = metadata;
    const load = useCallback(
        async (signal: AbortSignal) => {
            const sample = await get<Metrics>(path, { signal });
            const earlier = collected.uid === uid ? collected.samples.filter(({ timestamp }) => timestamp < sample.timestamp) : [];
            collected = { uid, samples: [...earlier, sample].slice(-MAX_SAMPLES) };
            return collected.samples;
        },
        [path, uid],
    );
    const { data, error } = useLoad(load, 5000);
    if (codeOf(error) === 403) return null;
    if (!data)
        return (
            <Card title="Usage">
                {codeOf(error) === 404 ? (
                    <Empty>The metrics API has no data for this {resource.kind}.</Empty>
                ) : (
                    <Loading error={error} />
                )}
            </Card>
        );
    const times = data.map(({ timestamp }) => Date.parse(timestamp) / 1000);
    return (
        <div class="columns">
            {PLOTS.map(({ title, key, format, steps }) => {
                const values = data.map((sample) => used(sample, key));
                return (
                    <Card key={key} title={title} aside={error ? "no current data" : format(values.at(-1) ?? 0)}>
                        <Plot times={times} values={values} format={format} steps={steps} />
                    </Card>
                );
            })}
        </div>
    );
}
