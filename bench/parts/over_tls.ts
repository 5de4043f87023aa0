/** Adds a TLS listener on a separate port to each broker. */
import { joinPath } from "../../lib/fs/files.ts";
import { testdataPath } from "../../lib/testing/testdata.ts";
import { freePort } from "../../tests/support/processes/ports.ts";
import type { Settings } from "../brokers/broker.ts";
import type { PartContext } from "./part.ts";

export interface OverTls {
  /** A copy of the context that starts new brokers with TLS listeners. */
  readonly encrypted: PartContext;
  /** Returns the TLS port of a broker that has been started. */
  readonly portOf: (broker: { readonly name: string }) => number;
}

export function overTls(context: PartContext): OverTls {
  /** TLS ports by broker directory. */
  const ports = new Map<string, number>();
  const settings: Settings = (directory) => {
    const port = ports.get(directory) ?? freePort();
    ports.set(directory, port);
    return {
      "listeners": `SSL://127.0.0.1:${port}`,
      "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
      "ssl.keystore.type": "PEM",
      "ssl.keystore.location": testdataPath("tls/server.pem"),
    };
  };
  const brokers = context.brokers.map((kind) => kind.with(settings));
  return {
    encrypted: { ...context, brokers },
    portOf: ({ name }) => ports.get(joinPath(context.directory, name))!,
  };
}
