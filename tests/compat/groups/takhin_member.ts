/**
 * A group member that uses `takhin/client`. events.ts describes its input and output.
 *
 * Usage: `takhin_member.ts HOST:PORT GROUP TOPIC classic|consumer`
 */
import { Consumer } from "../../../sdk/client/consumer/consumer.ts";

const [bootstrapServers, group, topic, protocol] = Deno.args;

function emit(type: string, data: string | number = ""): void {
  console.log(`${Date.now() * 1000} ${type} ${data}`);
}

const list = (partitions: readonly { readonly partition: number }[]) =>
  partitions.map(({ partition }) => partition).join(",");

emit("started", Deno.pid);
const consumer = new Consumer({
  bootstrapServers,
  group,
  topics: [topic],
  protocol: protocol as "classic" | "consumer",
  onAssigned: (partitions) => emit("assigned", list(partitions)),
  onRevoked: (partitions, isLost) => emit(isLost ? "lost" : "revoked", list(partitions)),
});
const leaving = new AbortController();
void Deno.stdin.read(new Uint8Array(64)).then(() => leaving.abort());
await consumer.run(
  ({ partition, offset, value }) => emit("record", `${partition} ${offset} ${value}`),
  { signal: leaving.signal },
);
emit("left");
