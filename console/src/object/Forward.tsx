// Starts a port forward. As with kubectl, a Service stands for one of its pods.
import { useState } from "preact/hooks";
import { listPath, PODS } from "../api/discovery";
import { get, send, withQuery } from "../api/http";
import type { Pod, Service } from "../api/types";
import { isPodReady } from "../model/pod";
import { portsOf, targetOf } from "../model/service";
import { podSelector } from "../model/workload";
import { PORTS } from "../pages/Ports";
import { link } from "../route";
import { Dialog } from "../ui/Dialog";
import type { ActionProps } from "./Actions";

const isTcp = ({ protocol }: { protocol?: string }) => protocol === "TCP";
const isRunning = ({ status }: Pod) => status.phase === "Running";

async function behind(service: Service, number: number) {
    const { namespace, name } = service.metadata;
    const exposed = service.spec.ports?.find((each) => isTcp(each) && each.port === number);
    if (!exposed) throw new Error(`The Service has no TCP port ${number}.`);
    const { items } = await get<{ items: Pod[] }>(
        withQuery(listPath(PODS, namespace), { labelSelector: podSelector("services", service) }),
    );
    const portOf = (pod: Pod) => (service.spec.clusterIP === "None" ? number : targetOf(exposed, pod));
    const candidates = items.filter((pod) => isRunning(pod) && portOf(pod));
    const pod = candidates.find(isPodReady) ?? candidates[0];
    if (!pod) throw new Error("The Service has no running pod with this port.");
    return { service: name, pod: pod.metadata.name, port: portOf(pod) };
}

export function Forward({ resource, object, dialog }: ActionProps) {
    const { namespace, name } = object.metadata;
    const service = resource.id === "services" && (object as Service);
    const declared = service
        ? (service.spec.ports ?? []).filter(isTcp).map(({ port }) => port)
        : portsOf(object as Pod)
              .filter(isTcp)
              .map(({ containerPort }) => containerPort);
    const [port, setPort] = useState(String(declared[0] ?? ""));
    const [local, setLocal] = useState("");
    const run = async () => {
        if (!service && !isRunning(object as Pod)) throw new Error("The pod is not running.");
        const target = service ? await behind(service, Number(port)) : { pod: name, port: Number(port) };
        await send("POST", PORTS, { namespace, ...target, localPort: Number(local) });
        location.hash = link("/ports");
    };
    const range = { type: "number", min: 1, max: 65535 };
    return (
        <Dialog {...dialog} title={`Forward a port of ${resource.kind} ${name}`} action={{ name: "Forward", run }}>
            <div class="bar ports">
                <label>
                    Port{" "}
                    <input
                        {...range}
                        required

                        value={port}
                        onInput={(event) => setPort(event.currentTarget.value)}
                    />
                </label>
                <label>
                    Local port{" "}
                    <input {...range} placeholder="any" value={local} onInput={(event) => setLocal(event.currentTarget.value)} />
                </label>
            </div>
            {declared.length > 1 && <p>It has the ports {declared.join(", ")}.</p>}
            <p class="muted">
                The port opens on 127.0.0.1 of the machine that runs keelson dashboard. Everyone on that machine can use it.
            </p>
        </Dialog>
    );
}
