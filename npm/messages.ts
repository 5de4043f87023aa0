/**
 * The JSON Lines protocol between `npm/mod.js` and the child process that runs a broker or a
 * cluster. The first line on the child's stdin is a `StartRequest`. For a cluster, each later line
 * is a `NodeRequest`. The child shuts down when its stdin closes, which also happens if the parent
 * is killed.
 */

export interface StartRequest {
  /** The number of cluster nodes. Omit it to start a single broker. */
  readonly nodes?: number;
  /** Kafka broker configs by name. */
  readonly config: Readonly<Record<string, string>>;
  readonly temporary?: boolean;
  /** The minimum level of the log messages to forward. */
  readonly logLevel: "debug" | "info" | "warn" | "error" | "silent";
}

/** The properties of a `Broker` that is ready for clients. */
export interface StartedBroker {
  readonly bootstrapServers: string;
  readonly boundAddresses: readonly string[];
  readonly clusterId: string;
  readonly listeners: readonly {
    readonly name: string;
    readonly host: string;
    readonly port: number;
  }[];
  readonly nodeId: number;
}

/** A request to start, kill or stop a cluster node. */
export interface NodeRequest {
  /** The correlation ID, which the response repeats. */
  readonly id: number;
  readonly action: "start" | "kill" | "stop";
  readonly nodeId: number;
}

/** The properties of a started `Cluster`. */
export interface StartedCluster {
  readonly bootstrapServers: string;
  readonly clusterId: string;
  readonly nodeIds: readonly number[];
}

/** A serialized error: its class name and message. */
export interface Failure {
  readonly name: string;
  readonly message: string;
}

/** A message that the child writes to stdout. */
export type Message =
  | {
    readonly kind: "log";
    readonly level: "debug" | "info" | "warn" | "error";
    readonly message: string;
    readonly fields: Readonly<Record<string, unknown>>;
  }
  | { readonly kind: "started"; readonly broker: StartedBroker }
  | { readonly kind: "cluster started"; readonly cluster: StartedCluster }
  /** The response to a `NodeRequest`: the running nodes, and the error if the request failed. */
  | {
    readonly kind: "done";
    readonly id: number;
    readonly running: readonly number[];
    readonly error: Failure | null;
  }
  /** Startup failed, or a fatal error occurred later. */
  | { readonly kind: "failed"; readonly error: Failure }
  | { readonly kind: "closed" };
