/**
 * Shows the minimum cost of any server on this runtime: it accepts connections, keeps one read
 * pending on each, and never responds. Takes the read size in bytes as its argument, and prints its
 * port.
 */
const readBytes = Number(Deno.args[0]);
const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
console.log(listener.addr.port);

async function readAll(connection: Deno.TcpConn): Promise<void> {
  const buffer = new Uint8Array(readBytes);
  while (await connection.read(buffer) !== null);
  connection.close();
}

for await (const connection of listener) readAll(connection);
