import { assert, assertEquals } from "../testing/assert.ts";
import { joinPath, systemFiles } from "../fs/files.ts";
import { SeededRandom } from "../testing/seeded_random.ts";
import { ConnectionDescriptors, type ConnectionEnds } from "./connection_descriptors.ts";
import { canSendFiles, sendFile } from "./send_file.ts";
import { waitUntil } from "../testing/wait.ts";

const BYTES = 3_000_000;

function connectionDescriptor(connection: ConnectionEnds): number | null {
  const descriptors = new ConnectionDescriptors();
  return descriptors.find(descriptors.add(connection));
}

/** Both ends of a connection of this process, and a file. */
async function open(hostname: string) {
  const listener = Deno.listen({ hostname, port: 0 });
  const accepted = listener.accept();
  const client = await Deno.connect({ hostname, port: listener.addr.port });
  const server = await accepted;
  listener.close();
  const folder = await Deno.makeTempDir({ prefix: "takhin_" });
  const content = new SeededRandom(1).bytes(BYTES);
  const file = systemFiles.openWrite(joinPath(folder, "file"));
  file.writeAt(content, 0);
  return {
    client,
    server,
    content,
    file: file.descriptor!,
    async close() {
      file.close();
      await Deno.remove(folder, { recursive: true });
    },
  };
}

async function receive(connection: Deno.TcpConn, length: number): Promise<Uint8Array> {
  const bytes = new Uint8Array(length);
  for (let at = 0; at < length;) {
    const read = await connection.read(bytes.subarray(at));
    assert(read !== null, `the connection ended after ${at} bytes`);
    at += read;
  }
  return bytes;
}

for (const hostname of ["127.0.0.1", "::1"]) {
  Deno.test({
    name: `sendFile: what a file holds arrives, from any position, by ${hostname}`,
    ignore: !canSendFiles(), // Only Linux has it; elsewhere everything is copied.
    async fn() {
      const { client, server, content, file, close } = await open(hostname);
      const descriptor = connectionDescriptor(server)!;
      assert(descriptor !== connectionDescriptor(client), "the other end is another one");
      const received = receive(client, BYTES - 7);
      for (let at = 7; at < BYTES;) {
        const sent = sendFile(descriptor, file, at, BYTES - at);
        at += sent;
        // It is full: the connection's own write waits until there is room.
        if (sent === 0) at += await server.write(content.subarray(at, at + 1000));
      }
      assertEquals(await received, content.subarray(7));
      assertEquals(sendFile(descriptor, file, BYTES, 10), 0, "there is nothing behind the end");
      client.close();
      server.close();
      await close();
    },
  });
}

Deno.test({
  name: "sendFile: nothing is taken where the other end has gone",
  ignore: !canSendFiles(), // As above.
  async fn() {
    const { client, server, file, close } = await open("127.0.0.1");
    const descriptor = connectionDescriptor(server)!;
    client.close();
    assertEquals(await server.read(new Uint8Array(1)), null);
    // The first bytes make the other end say that it has gone.
    await waitUntil(() => sendFile(descriptor, file, 0, BYTES) <= 0);
    await close();
    server.close();
    assertEquals(connectionDescriptor(server), null);
  },
});
