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
import {
  CLUSTER_WIDE,
  MIRROR_SETTINGS,
  MirrorController,
} from "../../../cluster/testing/mirror_controller.ts";
import { idOf } from "../../../cluster/testing/test_controller.ts";
import { withoutMirrorKeys } from "../../../config/mirror/keys.ts";
import type { MirrorAction, MirrorSettings, MirrorTopic } from "../../../config/mirror/model.ts";
import { encodeMirrorSettings } from "../../../config/mirror/stored_values.ts";
import { runToCompletion } from "../../../lib/async/steps.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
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

export class ScriptedMetadata extends MirrorController {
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

  configure(changes: Partial<MirrorSettings>): void {
    const edits = encodeMirrorSettings({ ...MIRROR_SETTINGS, ...changes });
    assertEquals(this.alter(CLUSTER_WIDE, edits), "NONE");
  }

  mirrorTopic(name: string): MirrorTopic | null {
    return mirrorTopicOf(this.image, name);
  }

  configsOf(name: string): Record<string, string> {
    return Object.fromEntries(
      withoutMirrorKeys(configsOf(this.image, ConfigResourceType.TOPIC, name)),
    );
  }

  override change(topic: string, action: MirrorAction): "NONE" {
    assertEquals(super.change(topic, action), "NONE");
    return "NONE";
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
