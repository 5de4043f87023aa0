import { useReachable } from "./data/reachable.ts";
import { useResource } from "./data/resource.ts";
import { texts } from "./text.ts";
import { Icon } from "./ui/icon.tsx";

const useText = texts({
  away: "The node does not answer. What you see is from before; this page goes on by itself.",
}, {
  away: "节点没有响应。当前显示的是之前的数据，恢复后本页会自动更新。",
});

/** How often a node that does not answer is tried, in milliseconds. */
const TRY_MS = 1_000;

/** Says once, for all that is on the page, that it is from before. */
export function AwayBar() {
  const text = useText();
  const isReachable = useReachable();
  // Nothing else may ask: a view that is told of changes has no need to.
  useResource(isReachable ? null : "me", { everyMs: TRY_MS });
  if (isReachable) return null;
  return (
    <div className="away" role="status">
      <Icon name="warning" />
      {text.away}
    </div>
  );
}
