/** Charts a group's lag over the last hour, and appends samples while the page is open. */
import { useEffect, useMemo, useRef, useState } from "react";
import type { GroupDetails, GroupHistory } from "../../../api/groups.ts";
import { path } from "../../data/request.ts";
import { useResource } from "../../data/resource.ts";
import { count } from "../../format.ts";
import { useGroupsText } from "../../text/groups.ts";
import { Chart } from "../../ui/chart.tsx";

type Samples = GroupHistory["samples"];

const SAMPLE_INTERVAL_MS = 5_000;
/** Older samples are dropped. */
const SPAN_MS = 60 * 60 * 1000;
const LOCAL_SAMPLES_MAX = SPAN_MS / SAMPLE_INTERVAL_MS;

/** Returns the server's history followed by local samples, timestamped by the server's clock. */
function useSamples(
  { groupId, lag, unavailablePartitions }: GroupDetails,
  isStale: boolean,
): Samples {
  const isKnown = !isStale && unavailablePartitions.length === 0;
  const { data } = useResource<GroupHistory>(isKnown ? path("groups", groupId, "history") : null);
  const [localSamples, setLocalSamples] = useState<Samples>([]);
  const currentLag = useRef(lag);
  currentLag.current = lag;
  useEffect(() => {
    setLocalSamples([]);
    const last = data?.samples.at(-1);
    if (last === undefined) return;
    const startedAt = performance.now();
    const timer = setInterval(() => {
      if (currentLag.current === null) return;
      const timestamp = last.timestamp + Math.round(performance.now() - startedAt);
      const sample = { timestamp, lag: currentLag.current };
      setLocalSamples((localSamples) => [...localSamples, sample].slice(-LOCAL_SAMPLES_MAX));
    }, SAMPLE_INTERVAL_MS);
    return () => clearInterval(timer);
  }, [data]);
  return useMemo(() => {
    const all = [...data?.samples ?? [], ...localSamples];
    const end = all.at(-1)?.timestamp ?? 0;
    return all.filter(({ timestamp }) => timestamp > end - SPAN_MS);
  }, [data, localSamples]);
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
    <div className="chart-row">
      <Chart label={text.lag} data={plot} format={count} isInteger isCompact />
    </div>
  );
}
