/** A node gets another certificate while it runs. */
import { connect } from "node:tls";
import { testdataPath } from "../../lib/testing/testdata.ts";
import { eventually } from "./eventually.ts";
import { HOST } from "./nodes.ts";

/** The certificate that clients are shown. */
function shown(port: number): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host: HOST, port, rejectUnauthorized: false }, () => {
      resolve(socket.getPeerCertificate().fingerprint256);
      socket.destroy();
    });
    socket.on("error", reject);
  });
}

/**
 * Replaces the file and waits until clients see it. A node looks at it once a minute; `hurry` has it do so now.
 */
export async function renewCertificate(
  file: string,
  port: number,
  hurry: () => Promise<void> | void,
): Promise<void> {
  const before = await shown(port);
  await Deno.copyFile(testdataPath("tls/server2.pem"), file);
  await hurry();
  await eventually(
    "the new one is shown",
    async () => await shown(port) === before ? undefined : true,
  );
}
