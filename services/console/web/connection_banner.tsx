import { useReachable } from "./data/reachable.ts";
import { useResource } from "./data/resource.ts";
import { texts } from "./text.ts";
import { Icon } from "./ui/icon.tsx";

const useText = texts({
  connectionLost: "Connection lost. Showing cached data; reconnecting…",
}, {
  connectionLost: "连接已断开。当前显示缓存数据，正在重连…",
});

/** The polling interval while the server is unreachable. */
const RETRY_MS = 1_000;

/** Shows one banner for the whole page while the server is unreachable and the data is stale. */
export function ConnectionBanner() {
  const text = useText();
  const isReachable = useReachable();
  // Poll here, because a page that gets live updates sends no requests that would detect recovery.
  useResource(isReachable ? null : "me", { pollMs: RETRY_MS });
  if (isReachable) return null;
  return (
    <div className="banner" role="status">
      <Icon name="warning" />
      {text.connectionLost}
    </div>
  );
}
