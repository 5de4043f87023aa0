/** Replaces the certificate of a running node. */
import { connect } from "node:tls";
import { testdataPath } from "../../lib/testing/testdata.ts";
import { eventually } from "../../lib/testing/wait.ts";
import { HOST } from "../support/processes/ports.ts";

/** Returns the fingerprint of the certificate that the node presents. */
export function presentedFingerprint(port: number): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host: HOST, port, rejectUnauthorized: false }, () => {
      resolve(socket.getPeerCertificate().fingerprint256);
      socket.destroy();
    });
    socket.on("error", reject);
  });
}

/**
 * Replaces the file and waits until clients see the new certificate. A node checks the file once a
 * minute; `triggerReload` makes it do so immediately.
 */
export async function renewCertificate(
  file: string,
  port: number,
  triggerReload: () => Promise<void> | void,
): Promise<void> {
  const before = await presentedFingerprint(port);
  await Deno.copyFile(testdataPath("tls/server2.pem"), file);
  await triggerReload();
  await eventually(
    "the node presents the new certificate",
    async () => await presentedFingerprint(port) === before ? undefined : true,
  );
}
