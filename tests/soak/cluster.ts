/** The security guide's three nodes (TLS, SCRAM and ACLs), whose state expires within about a minute. */
import type { ClusterClient } from "../../client/cluster.ts";
import type { ConnectionOptions } from "../../sdk/connection.d.ts";
import { clientFactory } from "../../sdk/runtime/clients.ts";
import { electionsBetween, readLeaderEpochs } from "../support/client/leader_epochs.ts";
import { basic } from "../support/credentials.ts";
import { forMachine, guideBlocks, type GuideReader } from "../support/guides/security_guide.ts";
import { type LogLine, NodeProcess } from "../support/processes/node_process.ts";
import { freePort } from "../support/processes/ports.ts";
import { TAKHIN_READY } from "../support/processes/takhin.ts";
import { type Failovers, isEarlyFailover } from "./failovers.ts";
import { workersOf } from "./workers.ts";

const SECTION = "Secure three nodes";
export const PASSWORD = "change-me";

const RETRY_TIMEOUT_MS = 30_000;

const LIFETIME_MS = 30_000;
const CHECK_INTERVAL_MS = 5_000;

const SHORT_LIVED = `
log.retention.ms=${LIFETIME_MS}
log.roll.ms=${LIFETIME_MS}
log.retention.check.interval.ms=${CHECK_INTERVAL_MS}
log.segment.delete.delay.ms=${CHECK_INTERVAL_MS}
log.cleaner.backoff.ms=${CHECK_INTERVAL_MS}
log.cleaner.delete.retention.ms=${LIFETIME_MS}
log.cleaner.max.compaction.lag.ms=${LIFETIME_MS}
takhin.log.scrub.interval.ms=${LIFETIME_MS}
metadata.log.segment.ms=${LIFETIME_MS}
metadata.log.max.snapshot.interval.ms=${LIFETIME_MS}
metadata.max.retention.ms=${LIFETIME_MS}
internal.metadata.delete.delay.millis=${CHECK_INTERVAL_MS}
producer.id.expiration.ms=${LIFETIME_MS}
producer.id.expiration.check.interval.ms=${CHECK_INTERVAL_MS}
transactional.id.expiration.ms=${LIFETIME_MS}
transaction.remove.expired.transaction.cleanup.interval.ms=${CHECK_INTERVAL_MS}
transaction.state.log.num.partitions=3
offsets.retention.minutes=1
offsets.retention.check.interval.ms=${CHECK_INTERVAL_MS}
offsets.topic.num.partitions=3
share.coordinator.cold.partition.snapshot.interval.ms=${LIFETIME_MS}
share.coordinator.state.topic.prune.interval.ms=${CHECK_INTERVAL_MS}
share.coordinator.state.topic.num.partitions=3
max.incremental.fetch.session.cache.slots=50
group.initial.rebalance.delay.ms=0
auto.create.topics.enable=false
takhin.audit.topic=_audit
`;

export type HttpCall = <T>(method: string, path: string, body?: unknown) => Promise<T>;

export class SoakCluster implements Disposable {
  private readonly httpPorts = [freePort(), freePort(), freePort()];
  private readonly clients = new Map<string, ClusterClient>();
  private ca = "";
  private startupLines = new Set<LogLine>();

  constructor(private readonly reader: GuideReader) {}

  get nodes(): readonly NodeProcess[] {
    return this.reader.nodes;
  }

  path(...names: string[]): string {
    return this.reader.directory.join(...names);
  }

  /** Creates only the super user, `admin`. */
  async start(logDirectory: string, environment: Record<string, string>): Promise<void> {
    const { reader } = this;
    await reader.follow(await guideBlocks(SECTION, "1. Create certificates"));
    this.ca = await Deno.readTextFile(this.path("ca.crt"));
    await Deno.mkdir(this.path("files"));
    const [file] = await guideBlocks(SECTION, "2. Start the nodes");
    for (const id of [1, 2, 3]) {
      await reader.follow([forMachine(file + SHORT_LIVED, id)], id);
      reader.nodes.push(NodeProcess.launch({
        dataDirectory: this.path(`node-${id}`),
        cwd: this.path(),
        settings: {
          "listeners": null,
          "takhin.http.address": `https://localhost:${this.httpPorts[id - 1]}`,
          "takhin.connect.file.dirs": this.path("files"),
          "takhin.log.file": `${logDirectory}/node-${id}.log`,
        },
        environment: { ...environment, TAKHIN_INITIAL_USERS: `admin:${PASSWORD}` },
        arguments: ["--config", `server-${id}.properties`],
      }));
    }
    await Promise.all(this.nodes.map((node) => node.logged(TAKHIN_READY)));
    this.startupLines = new Set(this.nodes.flatMap(({ log }) => log));
  }

  /** The cycle selects the bootstrap server and a new client ID. */
  connection(cycle: number, username = "app"): ConnectionOptions {
    return {
      bootstrapServers: `localhost:${this.nodes[cycle % 3].port}`,
      clientId: `client-${cycle}`,
      tls: { ca: this.ca },
      sasl: { mechanism: "SCRAM-SHA-512", username, password: PASSWORD },
    };
  }

  /** Its connections last for the whole run, so they expose state that accumulates per connection. */
  longLivedClient(user: string): ClusterClient {
    const create = () =>
      clientFactory(this.connection(0, user), "soak")({ retryTimeoutMs: RETRY_TIMEOUT_MS });
    return this.clients.getOrInsertComputed(user, create);
  }

  /** Calls the node that the cycle selects, on a new connection. A call throws unless it succeeds. */
  http(cycle: number, contentType = "application/json"): HttpCall & Disposable {
    const client = Deno.createHttpClient({ caCerts: [this.ca] });
    const headers = { ...basic("admin", PASSWORD), "content-type": contentType };
    const call: HttpCall = async (method, path, body) => {
      const url = `https://localhost:${this.httpPorts[cycle % 3]}${path}`;
      const response = await fetch(url, { client, method, headers, body: JSON.stringify(body) });
      const text = await response.text();
      if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${text}`);
      const isJson = text !== "" && response.headers.get("content-type")?.includes("json");
      return isJson ? JSON.parse(text) : text;
    };
    return Object.assign(call, { [Symbol.dispose]: () => client.close() });
  }

  /** Returns the early failovers since the start, and the elections since the nodes were ready. */
  async failovers(): Promise<Failovers> {
    const elections = electionsBetween(
      new Map(),
      await readLeaderEpochs(this.longLivedClient("admin")),
    );
    const lines = this.nodes.flatMap(({ log }) => log);
    const count = (name: string) => elections.set(name, (elections.get(name) ?? 0) + 1);
    for (const { message } of lines.filter((line) => !this.startupLines.has(line))) {
      if (message === "elected leader of the metadata quorum") count("the active controller");
    }
    for (const { connector, hasMoved } of this.nodes.flatMap(({ log }) => workersOf(log))) {
      if (hasMoved) count(`the ${connector} connector`);
    }
    return { earlyFailovers: lines.filter(isEarlyFailover), elections };
  }

  /** Closes the long-lived clients. The reader stops the nodes. */
  [Symbol.dispose](): void {
    for (const client of this.clients.values()) client[Symbol.dispose]();
  }
}
