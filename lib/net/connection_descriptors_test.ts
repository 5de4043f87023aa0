import { assert, assertEquals } from "../testing/assert.ts";
import { ConnectionDescriptors } from "./connection_descriptors.ts";
import { canSendFiles } from "./send_file.ts";

const CONNECTIONS = 100;

/** So many connections to this process, both ends, closed with the test. */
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

/** How many times somebody asks in vain before the descriptor is there. */
function questions(find: () => number | null): number {
  for (let count = 0; count < 10 * CONNECTIONS; count++) if (find() !== null) return count;
  throw new Error("it is never found");
}

Deno.test({
  name: "connection descriptors: one search finds those of all connections, each its own",
  ignore: !canSendFiles(), // Only Linux has the need.
  async fn() {
    using connections = await connect(CONNECTIONS);
    const descriptors = new ConnectionDescriptors();
    const known = connections.open.map(({ accepted }) => descriptors.add(accepted));
    assert(questions(() => descriptors.find(known[7])) < CONNECTIONS);
    const found = new Set(known.map(({ descriptor }) => descriptor));
    assertEquals(found.size, CONNECTIONS);
    assert(!found.has(null) && !found.has(undefined));
  },
});

Deno.test({
  name: "connection descriptors: who comes later waits until a search is worth it",
  ignore: !canSendFiles(), // As above.
  async fn() {
    using connections = await connect(CONNECTIONS);
    const descriptors = new ConnectionDescriptors();
    const [last, ...others] = connections.open.map(({ accepted }) => accepted);
    const known = others.map((each) => descriptors.add(each));
    questions(() => descriptors.find(known[0]));
    const late = descriptors.add(last);
    const asked = questions(() => descriptors.find(late));
    assert(asked > 10, `found after ${asked} questions`);
    assert(!known.some(({ descriptor }) => descriptor === late.descriptor));
  },
});

Deno.test({
  name: "connection descriptors: of a connection that was removed nothing is known",
  ignore: !canSendFiles(), // As above.
  async fn() {
    using connections = await connect(1);
    const [{ accepted }] = connections.open;
    const descriptors = new ConnectionDescriptors();
    const known = descriptors.add(accepted);
    const descriptor = descriptors.find(known);
    descriptors.remove(known);
    assertEquals(descriptors.find(known), null);
    const again = descriptors.add(accepted);
    questions(() => descriptors.find(again));
    assertEquals(again.descriptor, descriptor);
  },
});
