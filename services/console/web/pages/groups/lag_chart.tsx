/** How far a group was behind in the last hour, and how that goes on while somebody looks. */
import { useEffect, useMemo, useRef, useState } from "react";
import type { GroupDetails, GroupHistory } from "../../../api/groups.ts";
import { path } from "../../data/request.ts";
import { useResource } from "../../data/resource.ts";
import { rate } from "../../format.ts";
import { useGroupsText } from "../../text/groups.ts";
import { Chart } from "../../ui/chart.tsx";

type Samples = GroupHistory["samples"];

/** From one point that the page adds to the next, in milliseconds. */
const EVERY_MS = 5_000;
/** What is older leaves the chart, in milliseconds. */
const SPAN_MS = 60 * 60 * 1000;
const SEEN_MAX = SPAN_MS / EVERY_MS;

/** What the node knew, and then what the page has seen since, by the node's clock. */
function useSamples(
  { groupId, lag, unavailablePartitions }: GroupDetails,
  isStale: boolean,
): Samples {
  const isKnown = !isStale && unavailablePartitions.length === 0;
  const { data } = useResource<GroupHistory>(isKnown ? path("groups", groupId, "history") : null);
  const [seen, setSeen] = useState<Samples>([]);
  const present = useRef(lag);
  present.current = lag;
  useEffect(() => {
    setSeen([]);
    const last = data?.samples.at(-1);
    if (last === undefined) return;
    const beganAt = performance.now();
    const timer = setInterval(() => {
      if (present.current === null) return;
      const timestamp = last.timestamp + Math.round(performance.now() - beganAt);
      const sample = { timestamp, lag: present.current };
      setSeen((seen) => [...seen, sample].slice(-SEEN_MAX));
    }, EVERY_MS);
    return () => clearInterval(timer);
  }, [data]);
  return useMemo(() => {
    const all = [...data?.samples ?? [], ...seen];
    const end = all.at(-1)?.timestamp ?? 0;
    return all.filter(({ timestamp }) => timestamp > end - SPAN_MS);
  }, [data, seen]);
}

interface LagChartProps {
  readonly group: GroupDetails;
  /** Whether the latest request for the group failed. */
  readonly isStale: boolean;
}

/** Hidden while the total lag is unknown: a partial sum would look like progress. */
export function LagChart({ group, isStale }: LagChartProps) {
  const text = useGroupsText();
  const samples = useSamples(group, isStale);
  const plot = useMemo(() => ({
    timestamps: samples.map(({ timestamp }) => timestamp),
    series: [{ label: "", values: samples.map(({ lag }) => lag) }],
  }), [samples]);
  if (samples.length < 2) return null;
  return (
    <div className="band">
      <Chart label={text.lag} data={plot} format={rate} isLow />
    </div>
  );
}
