/** The `ServiceHost` of the service process: it reads mirrored state, and calls the node for the rest. */
import { type Address, ClusterClient, type ClusterOptions } from "../../../client/cluster.ts";
import type { BrokerConfig } from "../../../config/broker_config.ts";
import type { Clock } from "../../../lib/async/clock.ts";
import { type Scheduler, schedulerOf } from "../../../lib/async/scheduler.ts";
import type { BudgetUsage } from "../../../lib/budget_usage.ts";
import { type Channel, ignoreClosed } from "../../../lib/ipc/channel.ts";
import { forwardingLog } from "../../../lib/logging/forwarding_log.ts";
import type { LogFields, LogOutput } from "../../../lib/logging/log_output.ts";
import { ChannelConnection } from "../../../peers/channel_connection.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type {
  Caller,
  CallerAudit,
  ClusterReports,
  ConnectHost,
  IsolatedLeaders,
  RetainedCaller,
  ServiceHost,
  TopicImage,
} from "../../../services/host.ts";
import { describeFilter, permits } from "../../host/describe_filter.ts";
import { LOCAL_BOOTSTRAP } from "../../host/local_address.ts";
import type { CallerReport, ConnectionIdentity, NodeCalls, NodeSettings } from "../protocol.ts";
import { CredentialHandles } from "./credentials.ts";
import { MirroredState } from "./mirrored_state.ts";

/** Holds its caller's credential handle, because it may open connections after the request has ended. */
class HoldingClient extends ClusterClient {
  constructor(options: ClusterOptions, private readonly release: () => void) {
    super(options);
  }

  override close(): void {
    super.close();
    this.release();
  }
}

function remoteReports(channel: Channel<NodeCalls>, handles: CredentialHandles): ClusterReports {
  const get = <T>(caller: Caller, ...report: CallerReport) =>
    channel.call("callerReport", handles.refOf(caller), report) as Promise<T>;
  return {
    localReport: (kind) => channel.call("localReport", kind) as Promise<never>,
    tiering: () => channel.call("tieringReport"),
    clients: (caller, withNodes) => get(caller, "clients", withNodes),
    trafficHistory: (caller) => get(caller, "trafficHistory"),
    topicHistory: (caller, { id, name }) => get(caller, "topicHistory", { id, name }),
    storage: (caller) => get(caller, "storage"),
    builds: (caller) => get(caller, "builds"),
    problems: (caller) => get(caller, "problems"),
  };
}

function remoteConnect(channel: Channel<NodeCalls>, handles: CredentialHandles): ConnectHost {
  return {
    createTopics: () => channel.call("createConnectTopics"),
    runJob: (caller, job) => channel.call("runConnectJob", handles.refOf(caller), job),
    fenceTasks: (connector, taskCount) => channel.call("fenceConnectTasks", connector, taskCount),
    holdOffset: () => channel.call("connectHoldOffset"),
    credentialOf: (caller) => channel.call("connectCredentialOf", handles.refOf(caller)),
    taskReports: () => channel.call("connectTaskReports"),
  };
}

export class RemoteHost implements ServiceHost {
  readonly nodeId: number;
  readonly clusterId: string;
  readonly config: BrokerConfig;
  readonly scheduler: Scheduler;
  readonly logger: LogOutput;
  readonly reports: ClusterReports;
  readonly connect: ConnectHost;
  recordsWritten = 0;
  readonly state: MirroredState;
  readonly credentials: CredentialHandles;
  readonly connections = new Map<number, ChannelConnection>();
  private readonly shared: { close(): void }[] = [];
  private readonly budgetUsages: (() => BudgetUsage | null)[] = [];
  private lastId = 0;

  constructor(
    private readonly channel: Channel<NodeCalls>,
    settings: NodeSettings,
    readonly clock: Clock,
  ) {
    this.nodeId = settings.nodeId;
    this.clusterId = settings.clusterId;
    this.state = new MirroredState(settings);
    this.config = this.state.config;
    this.scheduler = schedulerOf(clock);
    this.logger = forwardingLog((...line) => channel.notify("log", ...line));
    this.credentials = new CredentialHandles(channel);
    this.reports = remoteReports(channel, this.credentials);
    this.connect = remoteConnect(channel, this.credentials);
  }

  get topics(): ReadonlyMap<string, TopicImage> {
    return this.state.topics;
  }

  get maskSources(): ServiceHost["maskSources"] {
    return this.state.maskSources;
  }

  get topicsWithConfigs(): string[] {
    return [...this.state.topicsWithConfigs];
  }

  hasUser(name: string): Promise<boolean> {
    return this.channel.call("hasUser", name);
  }

  isolatedLeaders(): Promise<IsolatedLeaders> {
    return this.channel.call("isolatedLeaders");
  }

  permits(...args: Parameters<ServiceHost["permits"]>): boolean {
    return permits(this.state.authorizer, ...args);
  }

  describeFilter(caller: Caller, type: "TOPIC" | "GROUP"): (name: string) => boolean {
    return describeFilter(this.state.authorizer, caller, type);
  }

  requireAccess(caller: Caller, topic: string | null = null): Promise<void> {
    return this.channel.call("requireAccess", this.credentials.refOf(caller), topic);
  }

  watchAccess(
    caller: Caller,
    topic: string | null,
    onEnd: (error: KafkaError) => void,
  ): () => void {
    const { channel, credentials } = this;
    const id = ++this.lastId;
    const release = credentials.hold(caller);
    let isWatching = true;
    const unwatch = () => {
      if (isWatching) channel.notify("unwatchAccess", id);
      isWatching = false;
      release();
    };
    channel.call("watchAccess", id, credentials.refOf(caller), topic).catch((error) => {
      if (!(error instanceof KafkaError)) return ignoreClosed(error);
      if (isWatching) onEnd(error);
      unwatch();
    });
    return unwatch;
  }

  retain(caller: Caller): RetainedCaller {
    return this.credentials.retain(caller);
  }

  clientOf(caller: Caller, { appliesMasks = false } = {}): ClusterClient {
    const identity = { caller: this.credentials.refOf(caller), appliesMasks };
    const options = this.clientOptions(identity, caller.clientId);
    return new HoldingClient(options, this.credentials.hold(caller));
  }

  internalClient(clientId: string): ClusterClient {
    return new ClusterClient(this.clientOptions({ clientId }, clientId));
  }

  private clientOptions(identity: ConnectionIdentity, clientId: string): ClusterOptions {
    const { channel, connections, clock } = this;
    // If the node fails to connect, the first request reports it.
    const open = ({ host, port }: Address) => {
      const id = ++this.lastId;
      channel.notify("connect", id, { host, port }, identity);
      const connection = new ChannelConnection({
        clientId,
        exchange: async (frame) => {
          const [recordsWritten, response] = await channel.call("request", id, frame);
          this.recordsWritten = recordsWritten;
          return response;
        },
        onClosed: () => {
          channel.notify("disconnect", id);
          connections.delete(id);
        },
      });
      connections.set(id, connection);
      return Promise.resolve(connection);
    };
    return { bootstrapServers: LOCAL_BOOTSTRAP, clock, open };
  }

  auditOf(caller: Caller): CallerAudit {
    const ref = this.credentials.refOf(caller);
    const audit = (kind: keyof CallerAudit) => (request: string, fields: LogFields = {}) =>
      this.channel.notify("audit", ref, kind, request, fields);
    return { changed: audit("changed"), denied: audit("denied"), roleDenied: audit("roleDenied") };
  }

  share(shared: { close(): void }): void {
    this.shared.push(shared);
  }

  reportBudget(usage: () => BudgetUsage | null): void {
    this.budgetUsages.push(usage);
  }

  get budgets(): BudgetUsage[] {
    return this.budgetUsages.flatMap((usage) => usage() ?? []);
  }

  closeShared(): void {
    for (const each of this.shared.splice(0)) each.close();
  }
}
