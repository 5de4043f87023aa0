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

/** Opens both ends of a loopback connection, and a file with random content. */
async function open(hostname: string) {
  const listener = Deno.listen({ hostname, port: 0 });
  const accepted = listener.accept();
  const client = await Deno.connect({ hostname, port: listener.addr.port });
  const server = await accepted;
  listener.close();
  const directory = await Deno.makeTempDir({ prefix: "takhin_" });
  const content = new SeededRandom(1).bytes(BYTES);
  const file = systemFiles.openWrite(joinPath(directory, "file"));
  file.writeAt(content, 0);
  return {
    client,
    server,
    content,
    file: file.descriptor!,
    async close() {
      file.close();
      await Deno.remove(directory, { recursive: true });
    },
  };
}

async function receive(connection: Deno.TcpConn, length: number): Promise<Uint8Array> {
  const bytes = new Uint8Array(length);
  for (let at = 0; at < length;) {
    const read = await connection.read(bytes.subarray(at));
    assert(read !== null, `the connection closed after ${at} bytes`);
    at += read;
  }
  return bytes;
}

for (const hostname of ["127.0.0.1", "::1"]) {
  Deno.test({
    name: `sendFile() sends a file from any position over ${hostname}`,
    ignore: !canSendFiles(), // Only Linux uses sendfile.
    async fn() {
      const { client, server, content, file, close } = await open(hostname);
      const descriptor = connectionDescriptor(server)!;
      assert(
        descriptor !== connectionDescriptor(client),
        "the two ends have different descriptors",
      );
      const received = receive(client, BYTES - 7);
      for (let at = 7; at < BYTES;) {
        const sent = sendFile(descriptor, file, at, BYTES - at);
        at += sent;
        // The socket buffer is full, so fall back to `write`, which waits.
        if (sent === 0) at += await server.write(content.subarray(at, at + 1000));
      }
      assertEquals(await received, content.subarray(7));
      assertEquals(
        sendFile(descriptor, file, BYTES, 10),
        0,
        "nothing is sent past the end of the file",
      );
      client.close();
      server.close();
      await close();
    },
  });
}

Deno.test({
  name: "sendFile() returns 0 after the peer has disconnected",
  ignore: !canSendFiles(), // Only Linux uses sendfile.
  async fn() {
    const { client, server, file, close } = await open("127.0.0.1");
    const descriptor = connectionDescriptor(server)!;
    client.close();
    assertEquals(await server.read(new Uint8Array(1)), null);
    // The first bytes are accepted, and make the peer reset the connection.
    await waitUntil(() => sendFile(descriptor, file, 0, BYTES) <= 0);
    await close();
    server.close();
    assertEquals(connectionDescriptor(server), null);
  },
});
