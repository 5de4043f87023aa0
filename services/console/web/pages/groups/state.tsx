import type { Trend } from "../../../api/groups.ts";
import { duration } from "../../format.ts";
import { useGroupsText } from "../../text/groups.ts";

/** States in which a group consumes; in others it waits, or nobody is there. */
const GOOD = ["Stable"];
const QUIET = ["Empty", "Dead"];

export function GroupState({ state }: { readonly state: string }) {
  const colour = GOOD.includes(state) ? "good" : QUIET.includes(state) ? "muted" : "warn";
  return <span className={`state ${colour}`}>{state}</span>;
}

interface BehindProps {
  readonly seconds: number | null;
  readonly trend: Trend | null;
}

/** How long the oldest record waits, and whether that gets worse. */
export function Behind({ seconds, trend }: BehindProps) {
  const text = useGroupsText();
  if (seconds === null) return <span className="muted">–</span>;
  return (
    <>
      {trend !== null && trend !== "steady" && (
        <span className={trend === "growing" ? "warn" : "good"}>{`${text[trend]} `}</span>
      )}
      {duration(seconds)}
    </>
  );
}
