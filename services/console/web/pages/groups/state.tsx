import type { Trend } from "../../../api/groups.ts";
import { duration } from "../../format.ts";
import { useGroupsText } from "../../text/groups.ts";
import { useStateName } from "../../text/states.ts";

/**
 * A group consumes only while it is stable. In other states it is rebalancing or has no members.
 */
const ACTIVE_STATES = ["Stable"];
const IDLE_STATES = ["Empty", "Dead"];

export function GroupState({ state }: { readonly state: string }) {
  const stateName = useStateName();
  const color = ACTIVE_STATES.includes(state)
    ? "good"
    : IDLE_STATES.includes(state)
    ? "muted"
    : "warn";
  return <span className={`state ${color}`}>{stateName(state)}</span>;
}

/** Marks share groups and streams groups. Other types are ordinary consumer groups. */
export function GroupTypeTag({ type }: { readonly type: string }) {
  const text = useGroupsText();
  if (type !== "Share" && type !== "Streams") return null;
  return <span className="tag" data-kind="accent">{text[type]}</span>;
}

export function StalledTag() {
  return <span className="tag" data-kind="bad">{useGroupsText().stalled}</span>;
}

interface TimeLagProps {
  readonly seconds: number | null;
  readonly trend: Trend | null;
  readonly isStalled: boolean | null;
  readonly format?: (seconds: number) => string;
}

/** The age of the oldest unconsumed record, and the lag's trend. */
export function TimeLag({ seconds, trend, isStalled, format = duration }: TimeLagProps) {
  const text = useGroupsText();
  return (
    <span className="time-lag">
      {isStalled
        ? <StalledTag />
        : trend !== null && trend !== "steady" && (
          <span className={trend === "growing" ? "warn" : "good"}>{text[trend]}</span>
        )}
      {seconds === null ? <span className="muted">–</span> : format(seconds)}
    </span>
  );
}
