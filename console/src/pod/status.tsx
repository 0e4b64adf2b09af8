// The parts of the summary that only a pod has.
import { listPath, SLICES } from "../api/discovery";
import type { List } from "../api/follow";
import { useList } from "../api/hooks";
import type { EndpointSlice, KubeEvent, Pod } from "../api/types";
import { clock, duration } from "../model/format";
import { containersOf, isFinished, statusOf, trouble } from "../model/pod";
import { timeline } from "../model/timeline";
import { Badge, Card, SmallTable } from "../ui/parts";
import { Notice } from "../ui/states";

interface Props {
    pod: Pod;
    events: KubeEvent[];
}

const took = (seconds: number) => (seconds < 0 ? "earlier" : seconds < 1 ? "<1s" : duration(seconds));

export function Trouble({ pod, events }: Props) {
    const reason = trouble(pod, events);
    const { phase } = pod.status;
    const title = phase === "Pending" ? "Why it is pending" : phase === "Failed" ? "Why it failed" : "Why it is not ready";
    return reason ? (
        <Notice tone={phase === "Pending" ? "warn" : "bad"} title={title}>
            {reason}
        </Notice>
    ) : null;
}

export function Timeline({ pod, events }: { pod: Pod; events: List<KubeEvent> }) {
    const slices = useList<EndpointSlice>({ path: listPath(SLICES, pod.metadata.namespace) });
    const steps = timeline(pod, events.items, slices.items);
    const missing = (events.error ?? slices.error) ? "unknown" : events.loading || slices.loading ? "…" : "no record";
    const latest = (end?: number) => Math.max(...steps.slice(0, end).map((step) => step.at ?? 0));
    const start = latest(1);
    const percent = (seconds: number) => `${(100 * Math.max(0, seconds)) / Math.max(1, latest() - start)}%`;
    const waiting = isFinished(pod) ? -1 : steps.findIndex((step) => !step.done);
    return (
        <Card title="Timeline" aside={steps.every((step) => step.at) && `${took(latest() - start)} in total`}>
            <ol class="timeline">
                {steps.map(({ name, done, at, detail }, index) => {
                    const from = latest(index || 1);
                    const untimed = done ? missing : index === waiting ? "waiting" : "";
                    return (
                        <li key={name} class={done ? "good" : index === waiting ? "warn" : "plain"}>
                            <i class="dot" />
                            <span class="clip" title={detail}>
                                {name} <small class="muted">{detail}</small>
                            </span>
                            <div class="track info">
                                {at && (
                                    <i style={{ left: `min(${percent(from - start)}, 100% - 4px)`, width: percent(at - from) }} />
                                )}
                            </div>
                            {at ? (
                                <time title={clock(at * 1000)}>{index ? took(at - from) : clock(at * 1000)}</time>
                            ) : (
                                <span class="muted">{untimed}</span>
                            )}
                        </li>
                    );
                })}
            </ol>
            <small class="muted">
                Kubernetes records these times in whole seconds. {slices.error && "The endpoints could not be read."}
            </small>
        </Card>
    );
}

export const Containers = ({ pod }: { pod: Pod }) => (
    <Card title="Containers">
        <SmallTable head={["Name", "State", "Restarts", "CPU request / limit", "Memory request / limit", "Image"]}>
            {containersOf(pod).map(({ name, image, resources }) => {
                const { state, restartCount } = statusOf(pod, name) ?? {};
                return (
                    <tr key={name}>
                        <td>{name}</td>
                        <td>
                            <Badge
                                text={state?.running ? "Running" : ((state?.waiting ?? state?.terminated)?.reason ?? "Not running")}
                            />
                        </td>
                        <td>{restartCount}</td>
                        {["cpu", "memory"].map((key) => (
                            <td key={key}>
                                {resources?.requests?.[key] ?? "–"} / {resources?.limits?.[key] ?? "–"}
                            </td>
                        ))}
                        <td class="message">{image}</td>
                    </tr>
                );
            })}
        </SmallTable>
    </Card>
);
