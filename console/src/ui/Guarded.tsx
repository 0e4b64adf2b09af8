// A button that is disabled, with the reason as its tooltip, for a user who lacks a right.
import { type Right, useLack } from "../api/rights";
import type { Children } from "./parts";

interface Props extends Children {
    needs: Right[];
    class?: string;
    disabled?: boolean;
    onClick: () => void;
}

export function Guarded({ needs, disabled, ...button }: Props) {
    const lack = useLack(needs);
    return <button {...button} disabled={!!lack || disabled} title={lack} />;
}
