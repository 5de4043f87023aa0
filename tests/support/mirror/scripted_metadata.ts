/** A controller that polls a scripted source of two brokers, without sockets or timers. */
import type { Services } from "../../../broker/dispatch/services.ts";
import { ClusterClient, ConnectionError } from "../../../client/cluster.ts";
import type {
  ControllerContext,
  ControllerOperation,
} from "../../../cluster/controller/operation.ts";
import { ConfigResourceType, configsOf } from "../../../cluster/image/metadata_image.ts";
import { mirrorTopicOf } from "../../../cluster/image/mirror_topics.ts";
import { mirrorProblemsOf } from "../../../cluster/mirror/problems.ts";
import { settingsChangeRecords } from "../../../cluster/mirror/settings_change.ts";
import { mirrorChangeRecords } from "../../../cluster/mirror/transitions.ts";
import { idOf, TestController } from "../../../cluster/testing/test_controller.ts";
import { withoutMirrorKeys } from "../../../config/mirror/keys.ts";
import type { MirrorAction, MirrorSettings, MirrorTopic } from "../../../config/mirror/model.ts";
import { encodeMirrorSettings } from "../../../config/mirror/stored_values.ts";
import { runToCompletion } from "../../../lib/async/steps.ts";
import { LogRecorder } from "../../../lib/testing/log_recorder.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import type { PeerConnection } from "../../../peers/peer_connections.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import type { SourceAcl } from "../../../security/mirrored_acls.ts";
import { MetadataPoll, NO_HISTORY } from "../../../server/mirror/metadata/metadata_poll.ts";

const BROKERS = [1, 2].map((id) => ({ nodeId: id, host: "source", port: id }));

interface ScriptedTopic {
  readonly id: number;
  readonly partitions?: number;
  readonly configs?: Readonly<Record<string, string>>;
}

interface Request {
  readonly topics?: readonly { name: string }[] | null;
  readonly allowAutoTopicCreation?: boolean;
  readonly resources?: readonly { resourceName: string }[];
}

export class ScriptedMetadata extends TestController {
  readonly topics = new Map<string, ScriptedTopic>();
  /** The error with which a broker reports all topics. */
  readonly topicErrors = new Map<number, number>();
  readonly downBrokers = new Set<number>();
  acls: SourceAcl[] = [];
  aclError: number = ErrorCode.NONE;
  requestCount = 0;
  beforeRequest: (api: string) => void = () => {};
  private readonly clock = new ManualClock();
  private history = NO_HISTORY;

  constructor() {
    super();
    this.configure({});
  }

  configure(changes: Partial<MirrorSettings>): void {
    const edits = encodeMirrorSettings({
      source: "source:1",
      sourceClusterId: idOf(9),
      include: null,
      exclude: null,
      copiesAcls: true,
      throttleBytesPerSecond: null,
      ...changes,
    });
    this.apply(settingsChangeRecords(new Map(edits), this.context));
  }

  mirrorTopic(name: string): MirrorTopic | null {
    return mirrorTopicOf(this.image, name);
  }

  configsOf(name: string): Record<string, string> {
    return Object.fromEntries(
      withoutMirrorKeys(configsOf(this.image, ConfigResourceType.TOPIC, name)),
    );
  }

  change(topic: string, action: MirrorAction): void {
    const { revision } = this.mirrorTopic(topic)!;
    this.apply(mirrorChangeRecords(this.image, { topic, revision, action }));
  }

  /** Returns the resources of the stored problems. */
  async poll(): Promise<string[]> {
    const { clock, image } = this;
    const open = ({ port }: { port: number }) => {
      if (this.downBrokers.has(port)) return Promise.reject(new ConnectionError("down"));
      const request = (api: { name: string }, _version: number, body: Request) =>
        Promise.resolve(this.respond(port, api.name, body));
      return Promise.resolve({ isClosed: false, close() {}, request } as unknown as PeerConnection);
    };
    using source = new ClusterClient({ bootstrapServers: "source:1", clock, open });
    const controller = {
      submit: (operation: ControllerOperation<unknown>) => this.submit(operation),
      inspect: (query: (context: ControllerContext) => unknown) => query(this.context),
    };
    const services = {
      image,
      controller,
      scheduler: { run: runToCompletion },
      authorizer: {},
    } as unknown as Services;
    clock.advance(5_000);
    this.history = await new MetadataPoll(
      { services, clock, logger: new LogRecorder() },
      source,
      this.history,
    ).run();
    return mirrorProblemsOf(this.image).map(({ resource }) => resource);
  }

  private respond(broker: number, api: string, request: Request): object {
    this.requestCount++;
    this.beforeRequest(api);
    switch (api) {
      case "ApiVersions":
        return {
          errorCode: 0,
          apiKeys: [3, 29, 32].map((apiKey) => ({ apiKey, minVersion: 0, maxVersion: 99 })),
        };
      case "DescribeAcls":
        return { errorCode: this.aclError, resources: this.aclError ? [] : [{ acls: this.acls }] };
      case "DescribeConfigs":
        return {
          results: request.resources!.map(({ resourceName }) => this.describe(resourceName)),
        };
      default:
        return this.metadata(broker, request);
    }
  }

  private describe(resourceName: string): object {
    const overrides = Object.entries(this.topics.get(resourceName)?.configs ?? {})
      .map(([name, value]) => ({ name, value, configSource: 1, synonyms: [] }));
    const inherited = { name: "retention.ms", value: "77", configSource: 5, synonyms: [] };
    return { resourceName, errorCode: 0, configs: [inherited, ...overrides] };
  }

  private metadata(broker: number, request: Request): object {
    if (request.allowAutoTopicCreation !== false) {
      throw new Error("the request could create a topic");
    }
    const topics = (request.topics?.map(({ name }) => name) ?? [...this.topics.keys()]).map(
      (name) => {
        const { id = 0, partitions: length = 1 } = this.topics.get(name) ?? {};
        const errorCode = this.topicErrors.get(broker) ??
          (id === 0 ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION : ErrorCode.NONE);
        const partitions = Array.from({ length }, (_, leaderEpoch) => ({ leaderEpoch }));
        return { name, errorCode, topicId: idOf(id), partitions };
      },
    );
    return {
      brokers: BROKERS,
      topics: topics.filter(({ errorCode }) => request.topics || errorCode === 0),
    };
  }
}
