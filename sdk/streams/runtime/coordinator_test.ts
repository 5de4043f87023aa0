import { ClusterClient, ConnectionError, type Node } from "../../../client/cluster.ts";
import { assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import { FindCoordinator } from "../../../protocol/messages/10_find_coordinator.ts";
import type { TaskLayout } from "../cluster/layout.ts";
import { fetchCommitted } from "./start_point.ts";

/** The coordinator that a broker names, or how it fails. */
type View = number | "down" | "stopped" | "denied";

const TASK = { sources: [{ topic: "in" }], partition: 0 } as unknown as TaskLayout;

/** Each broker reports its own ID as the committed offset. Broker 0 is the client's preferred one. */
async function offsetsSource(...views: View[]): Promise<number | undefined> {
  const nodeOf = (id: number): Node => ({ id, host: "broker", port: id });
  const respond = ({ id }: Node, api: unknown) => {
    const view = views[id];
    if (view === "down") return Promise.reject(new ConnectionError("refused"));
    if (view === "stopped") return new Promise(() => {});
    const errorCode = view === "denied" ? ErrorCode.GROUP_AUTHORIZATION_FAILED : 0;
    const partitions = [{ partitionIndex: 0, errorCode, committedOffset: id }];
    return Promise.resolve(
      api === FindCoordinator
        ? { coordinators: [{ errorCode, nodeId: view }] }
        : { groups: [{ errorCode, topics: [{ name: "in", partitions }] }] },
    );
  };
  using cluster = Object.assign(new ClusterClient({ bootstrapServers: "", retryTimeoutMs: 0 }), {
    nodes: () => Promise.resolve(views.map((_, id) => nodeOf(id))),
    request: (api: unknown) => respond(nodeOf(0), api),
    sendToNode: respond,
  });
  return (await fetchCommitted(cluster, "app", TASK)).offsets.get("in");
}

Deno.test("fetchCommitted: a deposed coordinator that names itself is not used", async () => {
  assertEquals(await offsetsSource(0, 1, 1), 1);
  await assertRejects(() => offsetsSource(0, 1, "down"), KafkaError, "no other broker confirms");
});

Deno.test("fetchCommitted: one other broker confirms the coordinator, and a sole broker needs none", async () => {
  assertEquals(await offsetsSource(0, "stopped", 0), 0);
  assertEquals(await offsetsSource("down", 1, 1, 1), 1);
  assertEquals(await offsetsSource(0), 0);
});

Deno.test("fetchCommitted: a permanent error is not reported as a missing confirmation", async () => {
  const error = await assertRejects(() => offsetsSource("down", "denied"), KafkaError);
  assertEquals(error.errorName, "GROUP_AUTHORIZATION_FAILED");
});
