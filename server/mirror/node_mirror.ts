/** Runs the mirror's loops on one node, and replaces them if the source's address or credentials change. */
import { openSource } from "../../client/mirror/source_client.ts";
import type { ImageChanges } from "../../cluster/image/apply.ts";
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import { mirrorCredentialsOf, mirrorSettingsOf } from "../../cluster/image/mirror_topics.ts";
import { isMirrorHeld } from "../../cluster/image/restore_point.ts";
import { membershipOf } from "../../config/membership.ts";
import type { Connect } from "../../lib/net/sockets.ts";
import type { MirrorReport } from "../../protocol/mirror_report.ts";
import type { MirrorContext, MirrorLoop, MirrorNode } from "./context.ts";
import { RecordCopier } from "./records/record_copier.ts";
import { MetadataCopier } from "./metadata/metadata_copier.ts";
import { GroupCopy } from "./groups/group_copy.ts";
import { MirrorMonitor } from "./monitoring/mirror_monitor.ts";
import { SourceWatch } from "./monitoring/source_watch.ts";

type CreateLoop = (context: MirrorContext) => MirrorLoop;

const BROKER_LOOPS: readonly CreateLoop[] = [
  (context) => new RecordCopier(context),
  (context) => new GroupCopy(context),
  (context) => new SourceWatch(context),
];

/** These run on every controller, and must check whether it is the active one. */
const CONTROLLER_LOOPS: readonly CreateLoop[] = [(context) => new MetadataCopier(context)];

function connectionOf(image: MetadataImage) {
  const { source, sourceClusterId } = mirrorSettingsOf(image)!;
  const credentials = mirrorCredentialsOf(image);
  return { source, sourceClusterId, credentials, isHeld: isMirrorHeld(image) };
}

/** Following the source would delete the restored records that it no longer has. */
const rejectWhileHeld: Connect = () =>
  Promise.reject(
    new Error('the cluster was restored from a backup; to resume, run "takhin mirror start" again'),
  );

export class NodeMirror {
  readonly monitor: MirrorMonitor;
  private loops: MirrorLoop[] = [];
  private connection: ReturnType<typeof connectionOf>;

  constructor(private readonly node: MirrorNode) {
    this.monitor = new MirrorMonitor(node.services, () => this.report());
    this.connection = connectionOf(node.services.image);
    this.startLoops();
  }

  private startLoops(): void {
    const { connection, node: { services, environment, serviceHost } } = this;
    const { clock, random, logger } = environment;
    const connect = connection.isHeld ? rejectWhileHeld : environment.connect;
    const context: MirrorContext = {
      services,
      environment,
      clock,
      logger,
      openSource: (options) => openSource({ clock, random, connect, ...options, ...connection }),
      openLocal: (clientId) => serviceHost.internalClient(clientId),
    };
    const { isBroker, isController } = membershipOf(services.config, services.nodeId);
    this.loops = [...isBroker ? BROKER_LOOPS : [], ...isController ? CONTROLLER_LOOPS : []]
      .map((create) => create(context));
    for (const loop of this.loops) loop.start();
  }

  onImage(image: MetadataImage, changes: ImageChanges): void {
    const before = this.connection;
    const { source, sourceClusterId, credentials, isHeld } = this.connection = connectionOf(image);
    const isSame = source === before.source && sourceClusterId === before.sourceClusterId &&
      credentials === before.credentials && isHeld === before.isHeld;
    if (isSame) return this.loops.forEach((loop) => loop.onImage(image, changes));
    this.stop();
    this.startLoops();
  }

  report(): Partial<MirrorReport> {
    return Object.assign({}, ...this.loops.map((loop) => loop.report?.()));
  }

  stop(): void {
    for (const loop of this.loops.splice(0)) loop.stop();
  }
}
