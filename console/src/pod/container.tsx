// Which container the logs and the terminal are for.
import type { Pod, PodTemplate } from "../api/types";
import { containersOf, statusOf } from "../model/pod";
import { setParams, useParams } from "../route";

export function useContainer(pod: Pod | PodTemplate) {
    const names = containersOf(pod).map(({ name }) => name);
    const wishes = [
        useParams().container,
        pod.metadata.annotations?.["kubectl.kubernetes.io/default-container"],
        pod.spec.containers[0]?.name,
    ];
    const container = wishes.find((wish) => wish && names.includes(wish)) ?? "";
    const picker = (
        <select aria-label="Container" value={container} onChange={(event) => setParams({ container: event.currentTarget.value })}>
            {names.map((name) => (
                <option key={name}>{name}</option>
            ))}
        </select>
    );
    return { container, picker, status: "status" in pod ? statusOf(pod, container) : undefined };
}
