/** The test certificate that all nodes share, as servers and as clients. */
import type { Connect } from "../../lib/net/sockets.ts";
import { testdataPath } from "../../lib/testing/testdata.ts";
import { secureAsClient } from "../../lib/tls/tls_client.ts";

export const CA_FILE = testdataPath("tls/ca.crt");
export const KEYSTORE_FILE = testdataPath("tls/server.pem");
export const NODE_PRINCIPAL = "User:CN=localhost,O=Test";

const [key, certificates] = Deno.readTextFileSync(KEYSTORE_FILE).split(/(?=-----BEGIN CERT)/);
export const IDENTITY = { key, certificates };
export const AUTHORITY = Deno.readTextFileSync(CA_FILE);

export const connectAsNode: Connect = async (address) => {
  const socket = await Deno.connect(address);
  socket.setNoDelay(true);
  const settings = { authorities: AUTHORITY, identity: IDENTITY, checksHost: true };
  return await secureAsClient(socket, address.hostname, settings);
};
