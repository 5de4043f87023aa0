/**
 * The least that a broker on this runtime must do for a producer: it receives requests, writes them
 * to a file, and responds with constant bytes. It decodes only their sizes.
 *
 * Usage: minimal_server.ts PORT FILE RESPONSE_IN_HEX
 */
const LENGTH_BYTES = 4;

/** Also the maximum size of a request. */
const BUFFER_BYTES = 2 * 1024 * 1024;
const IN_FLIGHT_MAX = 64;

const [port, path, hex] = Deno.args;
const file = Deno.openSync(path, { create: true, append: true });
const responses = Uint8Array.fromHex(hex.repeat(IN_FLIGHT_MAX));
const responseBytes = hex.length / 2;

async function serve(socket: Deno.TcpConn): Promise<void> {
  socket.setNoDelay(true);
  const buffer = new Uint8Array(BUFFER_BYTES);
  const view = new DataView(buffer.buffer);
  for (let end = 0;;) {
    if (end === buffer.length) throw new Error(`a request exceeds ${BUFFER_BYTES} bytes`);
    const read = await socket.read(buffer.subarray(end));
    if (read === null) return socket.close();
    end += read;
    let complete = 0;
    let owed = 0;
    while (complete + LENGTH_BYTES <= end) {
      const next = complete + LENGTH_BYTES + view.getInt32(complete);
      if (next > end) break;
      complete = next;
      owed += responseBytes;
    }
    if (complete === 0) continue;
    if (owed > responses.length) throw new Error(`over ${IN_FLIGHT_MAX} requests are in flight`);
    for (let at = 0; at < complete;) at += file.writeSync(buffer.subarray(at, complete));
    for (let at = 0; at < owed;) at += await socket.write(responses.subarray(at, owed));
    buffer.copyWithin(0, complete, end);
    end -= complete;
  }
}

const listener = Deno.listen({ hostname: "127.0.0.1", port: Number(port) });
console.log("listening");
// An unhandled rejection ends the process, which fails the benchmark.
for await (const socket of listener) void serve(socket);
