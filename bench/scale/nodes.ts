/** Three broker processes that can be stopped, killed and restarted, and the fencings that they log. */
import { joinPath } from "../../lib/fs/files.ts";
import { Broker, type BrokerKind } from "../brokers/broker.ts";
import { type PlannedNode, planNodes } from "../brokers/cluster.ts";

/** The controller's log message for a broker that it has fenced. */
const FENCED_MESSAGE = /fenced broker|bypassed an unresponsive broker/;

/** The reason in that log line if the broker's port is closed, which is never so for a healthy node. */
const PORT_CLOSED = "broker process is dead (connection refused)";

/** Generous, so that a slow recovery is measured instead of ending the run. */
const START_TIMEOUT_MS = 600_000;

/** The same services on every node, and no fixed ports. */
const CONFIGS = {
  "takhin.http.address": "127.0.0.1:0",
  "takhin.registry.address": "",
  "takhin.proxy.address": "",
  "takhin.connect.address": "",
};

export interface Fencing {
  readonly nodeId: number;
  readonly isPortClosed: boolean;
  readonly line: string;
}

export class Nodes implements AsyncDisposable {
  readonly running = new Map<number, Broker>();
  private readonly fencingsSeen = new Map<number, number>();

  private constructor(
    private readonly planned: readonly PlannedNode[],
    private readonly reserved: Disposable,
  ) {}

  /** Plans a new cluster in an empty directory. No node runs yet. */
  static async plan(kind: BrokerKind, directory: string): Promise<Nodes> {
    const { nodes, reserved } = await planNodes(kind, directory, () => CONFIGS);
    return new Nodes(nodes, reserved);
  }

  get ids(): number[] {
    return this.planned.map(({ id }) => id);
  }

  address(id: number): { id: number; host: string; port: number } {
    return { id, host: "127.0.0.1", port: this.node(id).port };
  }

  private node(id: number): PlannedNode {
    return this.planned.find((node) => node.id === id)!;
  }

  async startAll(): Promise<void> {
    const results = await Promise.allSettled(this.ids.map((id) => this.start(id)));
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }

  async start(id: number): Promise<void> {
    const { kind, directory, port } = this.node(id);
    this.running.set(
      id,
      await Broker.start(kind, directory, port, { timeoutMs: START_TIMEOUT_MS }),
    );
  }

  async stop(id: number, method: "stop" | "kill"): Promise<void> {
    const broker = this.running.get(id)!;
    this.running.delete(id);
    await broker[method]();
  }

  /** Deletes the data directory of a stopped node. */
  async replaceDisk(id: number): Promise<void> {
    await Deno.remove(joinPath(this.node(id).directory, "data"), { recursive: true });
  }

  /** The fencings that any node has logged since the previous call. */
  async newFencings(): Promise<Fencing[]> {
    const fencings: Fencing[] = [];
    for (const { id, directory } of this.planned) {
      const output = await Deno.readTextFile(joinPath(directory, "output.log"));
      // The last line may be incomplete.
      const lines = output.split("\n").slice(0, -1).filter((line) => FENCED_MESSAGE.test(line));
      for (const line of lines.slice(this.fencingsSeen.get(id) ?? 0)) {
        const { broker, why } = JSON.parse(line);
        fencings.push({ nodeId: broker, isPortClosed: why === PORT_CLOSED, line });
      }
      this.fencingsSeen.set(id, lines.length);
    }
    return fencings;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled([...this.running.keys()].map((id) => this.stop(id, "kill")));
    this.reserved[Symbol.dispose]();
  }
}
