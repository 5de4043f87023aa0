/** Finds the listener through which a command inside the container reaches the container's node. */
import { ConfigError } from "../../config/parse.ts";
import { collectDraft } from "./collect_draft.ts";
import type { Draft, Listener } from "./draft.ts";
import { type Environment, ImageFiles } from "./image.ts";

const WILDCARDS = ["", "0.0.0.0", "[::]"];
const DEFAULT_PORT = "9092";

const isDefault = ({ host, port }: Listener): boolean =>
  port === DEFAULT_PORT && [...WILDCARDS, "localhost", "127.0.0.1"].includes(host);

/**
 * `protocol` is the client's security protocol. Returns undefined if the default address applies.
 */
export function localAddress(
  environment: Environment,
  protocol: string,
  warn: (message: string) => void,
  files = new ImageFiles(),
): string | undefined {
  try {
    // The node has already logged the warnings about its configuration.
    const sources = { file: undefined, settings: [], environment, warn: () => {} };
    const { draft } = collectDraft(sources, files);
    const listener = chooseListener(draft, protocol.trim().toUpperCase());
    if (listener === undefined || isDefault(listener)) return undefined;
    return `${WILDCARDS.includes(listener.host) ? "127.0.0.1" : listener.host}:${listener.port}`;
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    warn(`failed to read the container's listeners, using the default address: ${error.message}`);
    return undefined;
  }
}

function chooseListener(draft: Draft, protocol: string): Listener | undefined {
  // Only the node knows a random port, or a host from a config provider.
  const usable = draft.listeners().filter(({ name, host, port }) =>
    port !== "0" && !host.includes("${") && !draft.controllerListeners.includes(name) &&
    draft.protocols.get(name) === protocol
  );
  const standard = usable.find(isDefault);
  const advertised = draft.listeners("advertised.listeners")
    .find(({ name }) => name === standard?.name);
  // Credentials may be valid on only one listener, so they stay with the default address.
  if (standard !== undefined && (protocol !== "PLAINTEXT" || advertised?.port === DEFAULT_PORT)) {
    return standard;
  }
  // Other listeners may advertise a port of the host, which the container cannot reach.
  const interBroker = draft.get("inter.broker.listener.name").toUpperCase() || "PLAINTEXT";
  return usable.find(({ name }) => name === interBroker) ?? standard ?? usable[0];
}
