import type { Availability } from "../api/cluster.ts";
import { useReachable } from "./data/reachable.ts";
import { useResource } from "./data/resource.ts";
import { linkTo, useRoute } from "./router.ts";
import { useUnavailableText } from "./text/unavailable.ts";
import { Icon } from "./ui/icon.tsx";

const POLL_INTERVAL_MS = 5_000;

/** The banner on every page while partitions are unavailable or there is no controller. */
export function OutageBanner() {
  const text = useUnavailableText();
  const [section] = useRoute().segments;
  const isReachable = useReachable();
  const { data } = useResource<Availability>("availability", { pollMs: POLL_INTERVAL_MS });
  if (data === undefined || !isReachable) return null;
  const { hasController, unavailableBrokers, unavailablePartitionCount } = data;
  if (hasController && unavailablePartitionCount === 0) return null;
  const sentences = [
    ...(unavailableBrokers.length > 0 ? [text.brokersDown(unavailableBrokers)] : []),
    ...(hasController ? [] : [text.noController]),
    ...(unavailablePartitionCount > 0 ? [text.partitionCount(unavailablePartitionCount)] : []),
  ];
  return (
    <div className="banner" role="status">
      <Icon name="warning" />
      <div>
        {sentences.join(" ")}{" "}
        {section !== "brokers" && <a href={linkTo(["brokers"])}>{text.viewBrokers}</a>}
      </div>
    </div>
  );
}
