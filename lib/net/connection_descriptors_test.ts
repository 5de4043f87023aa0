import { assert, assertEquals } from "../testing/assert.ts";
import { ConnectionDescriptors } from "./connection_descriptors.ts";
import { canSendFiles } from "./send_file.ts";

const CONNECTIONS = 100;

/** Opens `count` loopback connections. Disposing of the result closes both ends. */
async function connect(count: number) {
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = listener.addr;
  const open: { accepted: Deno.TcpConn; client: Deno.TcpConn }[] = [];
  for (let i = 0; i < count; i++) {
    const [client, accepted] = await Promise.all([Deno.connect({ port }), listener.accept()]);
    open.push({ accepted, client });
  }
  const close = ({ accepted, client }: typeof open[number]) => {
    accepted.close();
    client.close();
  };
  return { open, [Symbol.dispose]: () => open.forEach(close) };
}

/** Returns the number of failed lookups before the descriptor is found. */
function countMisses(find: () => number | null): number {
  for (let count = 0; count < 10 * CONNECTIONS; count++) if (find() !== null) return count;
  throw new Error("the descriptor was never found");
}

Deno.test({
  name: "ConnectionDescriptors: one scan finds a distinct descriptor for every connection",
  ignore: !canSendFiles(), // Only Linux uses sendfile.
  async fn() {
    using connections = await connect(CONNECTIONS);
    const descriptors = new ConnectionDescriptors();
    const tracked = connections.open.map(({ accepted }) => descriptors.add(accepted));
    assert(countMisses(() => descriptors.find(tracked[7])) < CONNECTIONS);
    const found = new Set(tracked.map(({ descriptor }) => descriptor));
    assertEquals(found.size, CONNECTIONS);
    assert(!found.has(null) && !found.has(undefined));
  },
});

Deno.test({
  name: "ConnectionDescriptors: the scan for a new connection is deferred until it pays off",
  ignore: !canSendFiles(), // Only Linux uses sendfile.
  async fn() {
    using connections = await connect(CONNECTIONS);
    const descriptors = new ConnectionDescriptors();
    const [last, ...others] = connections.open.map(({ accepted }) => accepted);
    const tracked = others.map((each) => descriptors.add(each));
    countMisses(() => descriptors.find(tracked[0]));
    const late = descriptors.add(last);
    const misses = countMisses(() => descriptors.find(late));
    assert(misses > 10, `found after ${misses} lookups`);
    assert(!tracked.some(({ descriptor }) => descriptor === late.descriptor));
  },
});

Deno.test({
  name: "ConnectionDescriptors: a removed connection has no descriptor",
  ignore: !canSendFiles(), // Only Linux uses sendfile.
  async fn() {
    using connections = await connect(1);
    const [{ accepted }] = connections.open;
    const descriptors = new ConnectionDescriptors();
    const tracked = descriptors.add(accepted);
    const descriptor = descriptors.find(tracked);
    descriptors.remove(tracked);
    assertEquals(descriptors.find(tracked), null);
    const again = descriptors.add(accepted);
    countMisses(() => descriptors.find(again));
    assertEquals(again.descriptor, descriptor);
  },
});
