// The architecture: the API servers in the middle, and everything that is connected to them.
import { useEffect, useState } from "preact/hooks";
import type { Loaded } from "../api/hooks";
import type { Component, Components, KubeNode, Member, StoreStatus } from "../api/types";
import { bytes, compareText, count, rounded } from "../model/format";
import { Badge, type Children } from "../ui/parts";
import { Loading } from "../ui/states";
import { NodeTitle } from "./Nodes";

export interface Architecture {
    store: Loaded<StoreStatus>;
    control: Loaded<Components>;
    agents?: Map<string, Loaded<Components>>;
}

export const TITLES = {
    store: "Store member",
    apiserver: "API server",
    scheduler: "Scheduler",
    "controller-manager": "Controllers",
    dns: "DNS",
    kubelet: "Kubelet",
    proxy: "Proxy",
    runtime: "Runtime",
};
const TONES = { ok: "good", failing: "bad", unknown: "plain" };
const SAMPLES = 20;

/** Per second, between successive readings of a counter. A restart begins a new series. */
function useRates(counter: number | null, time: number) {
    const [state, setState] = useState({ counter, time, rates: [] as number[] });
    useEffect(() => {
        setState((old) => {
            if (time === old.time) return old;
            const rate = counter === null || old.counter === null ? -1 : (1000 * (counter - old.counter)) / (time - old.time);
            return { counter, time, rates: rate < 0 ? [] : [...old.rates, rate].slice(-SAMPLES) };
        });
    }, [counter, time]);
    return state.rates;
}

export const membersOf = ({ members }: StoreStatus) => [...members].sort((a, b) => compareText(a.name, b.name));

export const Role = ({ member }: { member: Member }) =>
    member.leader ? (
        <span class="badge info">Leader</span>
    ) : (
        <Badge text={member.term === null ? "" : member.learner ? "Learner" : "Follower"} />
    );

function Program({
    component,
    time,
    title,
    detail,
    children,
}: Children & { component: Component; time: number; title?: string; detail?: string }) {
    const { kind, name, health, reason, memoryBytes, requests } = component;
    const rates = useRates(requests, time);
    const rate = rates.at(-1);
    const top = Math.max(1, ...rates);
    return (
        <div class={`program ${TONES[health]}`} role="group" aria-label={`${TITLES[kind]} ${name}`}>
            <div class="name">
                <i class="dot" role="img" aria-label={health} title={health} />
                <b class="clip">{title ?? TITLES[kind]}</b>
                {children}
                <small class="muted clip end" title={detail}>
                    {detail}
                </small>
            </div>
            {(!reason || memoryBytes !== null) && (
                <div class="figures">
                    <span title="Memory">{memoryBytes === null ? "–" : bytes(memoryBytes)}</span>
                    <span title="Requests per second">{rate === undefined ? "–" : `${rounded(rate)} req/s`}</span>
                    <svg viewBox={`0 -1 ${Math.max(1, rates.length - 1)} 12`} preserveAspectRatio="none" aria-hidden>
                        <polyline points={rates.map((value, at) => `${at},${10 - (10 * value) / top}`).join(" ")} />
                    </svg>
                </div>
            )}
            {reason && (
                <small class="reason" title={reason}>
                    {reason}
                </small>
            )}
        </div>
    );
}

const Unknown = ({ error }: { error?: Error }) => (error ? <small class="muted">{error.message}</small> : <Loading />);

function Programs({ from: { data, error } = {}, kinds }: { from?: Loaded<Components>; kinds?: Component["kind"][] }) {
    if (error || !data) return <Unknown error={error} />;
    const shown = data.components.filter(({ kind }) => !kinds || kinds.includes(kind));
    if (!shown.length) return <small class="muted">None found.</small>;
    return (
        <>
            {shown.map((each) => (
                <Program key={each.kind + each.name} component={each} time={data.time} detail={kinds && each.name} />
            ))}
        </>
    );
}

function Members({ store: { data, error } }: Pick<Architecture, "store">) {
    if (error || !data) return <Unknown error={error} />;
    const raft = ({ term, lag }: Member) => (term === null ? "" : `term ${term} · lag ${lag === null ? "–" : count(lag)}`);
    return (
        <>
            {membersOf(data).map((member) => (
                <Program key={member.id} component={member} time={data.time} title={member.name} detail={raft(member)}>
                    <Role member={member} />
                </Program>
            ))}
            {data.members.some((member) => member.embedded) && (
                <small class="muted">Runs inside the API server, and shares its memory.</small>
            )}
        </>
    );
}

const Tier = ({ area, title, children }: Children & { area: string; title: string }) => (
    <section class={`tier ${area}`} aria-label={title}>
        <h2>{title}</h2>
        {children}
    </section>
);

export const Diagram = ({ store, control, agents, nodes, children }: Architecture & Children & { nodes: KubeNode[] }) => (
    <div class="diagram">
        <Tier area="clients" title="Scheduler, controllers, DNS">
            <Programs from={control} kinds={["scheduler", "controller-manager", "dns"]} />
        </Tier>
        <i class="wire" />
        <div class="hub">
            <Tier area="api" title="API servers">
                <Programs from={control} kinds={["apiserver"]} />
            </Tier>
            <i class="wire up" />
        </div>
        <i class="wire" />
        <Tier area="members" title="Store">
            <Members store={store} />
        </Tier>
        <Tier area="machines" title="Nodes">
            <div class="cards">
                {nodes.map((node) => (
                    <div class="card" key={node.metadata.uid}>
                        <NodeTitle node={node} />
                        <Programs from={agents?.get(node.metadata.name)} />
                    </div>
                ))}
            </div>
            {children}
        </Tier>
    </div>
);
