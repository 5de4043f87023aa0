/** The node's side of the channel to one service process. It releases what the process held when that exits. */
import type { Services } from "../../../broker/dispatch/services.ts";
import { Channel } from "../../../lib/ipc/channel.ts";
import { handOver, type Pipe } from "../../../lib/ipc/pipe.ts";
import { VERSION } from "../../../lib/version.ts";
import { ConnectionError } from "../../../peers/connection.ts";
import type { SchemaListener } from "../../../services/host.ts";
import type { FrameConnection } from "../../host/frame_connection.ts";
import type { NodeServiceHost } from "../../service_host.ts";
import { SERVICE_ERRORS } from "../errors.ts";
import type { CallerRef, ChildCalls, NodeCalls } from "../protocol.ts";
import { CredentialTable } from "./credentials.ts";
import { NodeExchanges } from "./exchanges.ts";
import { StateMirror, withoutSecrets } from "./state_mirror.ts";
import "../../host/preload_callers.ts";

export interface SessionOptions {
  readonly services: Services;
  readonly host: NodeServiceHost;
  readonly onSchemaValidity: SchemaListener;
}

export class Session {
  readonly channel: Channel<ChildCalls>;
  readonly mirror: StateMirror;
  readonly exchanges: NodeExchanges;
  readonly credentials = new CredentialTable();
  /** Rejects if the process exits before it has loaded, or is of another version. */
  readonly started: Promise<void>;
  /** Resolves when the channel has closed. Rejects if a protocol error closed it. */
  readonly ended: Promise<void>;
  private readonly connections = new Map<number, FrameConnection>();
  /** Cancels each watch. */
  private readonly watches = new Map<number, () => void>();

  constructor(pipe: Pipe, private readonly options: SessionOptions) {
    const { services, services: { nodeId, clusterId, config, authorizer, clock, logger } } =
      options;
    const channel = this.channel = new Channel<ChildCalls>(pipe, SERVICE_ERRORS);
    this.started = channel.call("start", {
      version: VERSION,
      nodeId,
      clusterId,
      staticConfigs: withoutSecrets(config.staticConfigs),
      authorizer: authorizer?.settings ?? null,
    });
    this.mirror = new StateMirror(channel, services);
    this.exchanges = new NodeExchanges({ channel, credentials: this.credentials, clock, logger });
    this.ended = channel.serve(this.calls(), { isPaced: true }).finally(() => this.release());
  }

  private calls(): NodeCalls {
    const { credentials, exchanges, options: { host, onSchemaValidity } } = this;
    return {
      log: (level, message, fields) => host.logger[level](message, fields),
      audit: (caller, kind, request, fields) => host.auditOf(caller)[kind](request, fields),
      connect: (id, address, identity) => {
        const resolved = "caller" in identity
          ? { ...identity, caller: credentials.callerOf(identity.caller) }
          : identity;
        this.connections.set(id, host.frameConnection(address, resolved));
      },
      request: (id, frame) => this.request(id, frame),
      disconnect: (id) => {
        this.connections.get(id)?.close();
        this.connections.delete(id);
      },
      requireAccess: (caller, topic) => host.requireAccess(credentials.callerOf(caller), topic),
      watchAccess: (id, caller, topic) => this.watchAccess(id, caller, topic),
      unwatchAccess: (id) => this.watches.get(id)?.(),
      retainCredential: (id, source) => credentials.retain(id, source),
      releaseCredential: (id) => credentials.release(id),
      localReport: (kind) => host.reports.localReport(kind),
      tieringReport: () => host.reports.tiering(),
      callerReport: (caller, [name, ...args]) =>
        Reflect.apply(host.reports[name], host.reports, [credentials.callerOf(caller), ...args]),
      hasUser: (name) => host.hasUser(name),
      isolatedLeaders: () => host.isolatedLeaders(),
      createConnectTopics: () => host.connect.createTopics(),
      runConnectJob: (caller, job) => host.connect.runJob(credentials.callerOf(caller), job),
      connectHoldOffset: () => host.connect.holdOffset(),
      fenceConnectTasks: (connector, taskCount) => host.connect.fenceTasks(connector, taskCount),
      connectCredentialOf: (caller) => host.connect.credentialOf(credentials.callerOf(caller)),
      connectTaskReports: () => host.connect.taskReports(),
      readRequest: (id) => exchanges.readRequest(id),
      cancelRequest: (id) => exchanges.cancelRequest(id),
      socketSend: async (id, text) => await exchanges.socket(id)?.send(text),
      socketClose: (id, code, reason) => exchanges.socket(id)?.close(code, reason),
      schemaValidityChanged: onSchemaValidity,
    };
  }

  private async request(id: number, frame: Uint8Array): Promise<[number, Uint8Array]> {
    const connection = this.connections.get(id);
    if (connection === undefined) throw new ConnectionError("the connection is closed");
    try {
      const response = await connection.exchange(frame);
      // The mirrored state must not be older than what the response reports.
      await this.mirror.sent;
      return [this.options.host.recordsWritten, handOver(response)];
    } catch (error) {
      // The client negotiates versions again, because the other broker may have been replaced.
      if (connection.isBroken) this.channel.notify("disconnected", id);
      throw error;
    }
  }

  private watchAccess(id: number, caller: CallerRef, topic: string | null): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const unwatch = this.options.host.watchAccess(this.credentials.callerOf(caller), topic, reject);
    this.watches.set(id, () => {
      this.watches.delete(id);
      unwatch();
      resolve();
    });
    return promise;
  }

  private release(): void {
    this.exchanges.failAll();
    for (const connection of this.connections.values()) connection.close();
    this.connections.clear();
    for (const unwatch of this.watches.values()) unwatch();
  }
}
