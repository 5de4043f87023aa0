/** Brokers that serve TLS besides, each on a port of its own. */
import { joinPath } from "../../lib/fs/files.ts";
import { testdataPath } from "../../lib/testing/testdata.ts";
import { freePort, type Settings } from "../brokers/broker.ts";
import type { PartContext } from "./part.ts";

export interface OverTls {
  /** The same with such brokers, which are started for it. */
  readonly encrypted: PartContext;
  /** Where a broker serves TLS, once it was started. */
  readonly portOf: (broker: { readonly name: string }) => number;
}

export function overTls(context: PartContext): OverTls {
  /** By the broker's folder. */
  const ports = new Map<string, number>();
  const settings: Settings = (folder) => {
    const port = ports.get(folder) ?? freePort();
    ports.set(folder, port);
    return {
      "listeners": `SSL://127.0.0.1:${port}`,
      "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
      "ssl.keystore.type": "PEM",
      "ssl.keystore.location": testdataPath("tls/server.pem"),
    };
  };
  const brokers = context.brokers.map((kind) => kind.with(settings));
  return {
    encrypted: { ...context, brokers, running: undefined },
    portOf: ({ name }) => ports.get(joinPath(context.folder, name))!,
  };
}
