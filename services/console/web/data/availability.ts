/** Which brokers and partitions are unavailable. The outage banner keeps this up to date. */
import { useEffect, useRef } from "react";
import type { Availability } from "../../api/cluster.ts";
import { useResource } from "./resource.ts";

/** Calls `reload` when the availability changes, so that a page never contradicts the banner for long. */
export function useReloadOnOutage(reload: () => void): void {
  const current = JSON.stringify(useResource<Availability>("availability").data);
  const previous = useRef(current);
  useEffect(() => {
    if (previous.current !== undefined && previous.current !== current) reload();
    previous.current = current;
  }, [current]);
}
