/**
 * Forwards connections until standard input closes. A Unix socket is reachable from every network
 * namespace, so two relays connect a loopback port to one in a namespace that has no other link.
 *
 * Usage: relay.ts FROM TO, where each is a port of 127.0.0.1 or the path of a Unix socket.
 */

const BUFFER_BYTES = 256 * 1024;

/** A server that is starting refuses connections, and either peer may reset one. */
const DISCONNECTIONS = [
  Deno.errors.ConnectionRefused,
  Deno.errors.ConnectionReset,
  Deno.errors.BrokenPipe,
  Deno.errors.NotConnected,
];

const isPort = (address: string) => /^\d+$/.test(address);

function listen(address: string): AsyncIterable<Deno.Conn> {
  return isPort(address)
    ? Deno.listen({ hostname: "127.0.0.1", port: Number(address) })
    : Deno.listen({ transport: "unix", path: address });
}

function connect(address: string): Promise<Deno.Conn> {
  return isPort(address)
    ? Deno.connect({ hostname: "127.0.0.1", port: Number(address) })
    : Deno.connect({ transport: "unix", path: address });
}

async function copy(source: Deno.Conn, target: Deno.Conn): Promise<void> {
  if (target.localAddr.transport === "tcp") (target as Deno.TcpConn).setNoDelay(true);
  const buffer = new Uint8Array(BUFFER_BYTES);
  for (let length; (length = await source.read(buffer)) !== null;) {
    for (let at = 0; at < length;) at += await target.write(buffer.subarray(at, length));
  }
  await target.closeWrite();
}

async function forward(accepted: Deno.Conn, address: string): Promise<void> {
  using client = accepted;
  try {
    using server = await connect(address);
    await Promise.all([copy(client, server), copy(server, client)]);
  } catch (error) {
    if (!DISCONNECTIONS.some((type) => error instanceof type)) throw error;
  }
}

if (import.meta.main) {
  const [from, to] = Deno.args;
  const listener = listen(from);
  Deno.stdin.readable.pipeTo(new WritableStream()).then(() => Deno.exit());
  console.log("ready");
  for await (const client of listener) forward(client, to);
}
