/** Loads and runs the mirror while the cluster has one. Other nodes load only this file. */
import type { ImageChanges } from "../cluster/image/apply.ts";
import { mirrorSettingsOf } from "../cluster/image/mirror_topics.ts";
import type { MetadataLoader } from "../cluster/metadata/metadata_loader.ts";
import type { MirrorReport } from "../protocol/mirror_report.ts";
import type { MirrorNode } from "./mirror/context.ts";
import type { NodeMirror } from "./mirror/node_mirror.ts";

let LoadedMirror: typeof NodeMirror | null = null;

/** A simulation calls this first, because an import takes real time. */
export async function loadMirror(): Promise<void> {
  LoadedMirror ??= (await import("./mirror/node_mirror.ts")).NodeMirror;
}

export class MirrorHost {
  /** Null unless the cluster has a mirror. */
  current: NodeMirror | null = null;
  private isStopped = false;

  constructor(private readonly node: MirrorNode) {}

  /** Call it after the replicas and coordinators have registered their image listeners. */
  start(loader: MetadataLoader): void {
    loader.onImage((_image, changes) => this.update(changes));
    this.update(null);
  }

  private update(changes: ImageChanges | null): void {
    if (this.isStopped) return;
    const { services: { image }, environment: { logger } } = this.node;
    if (mirrorSettingsOf(image) === null) {
      this.current?.stop();
      this.current = null;
    } else if (LoadedMirror === null) {
      loadMirror().then(() => this.update(null)).catch((error) =>
        logger.error("failed to start the mirror", { error: String(error) })
      );
    } else if (this.current === null) this.current = new LoadedMirror(this.node);
    else if (changes !== null) this.current.onImage(image, changes);
  }

  report(): MirrorReport {
    return {
      metadataOffset: this.node.services.image.offset,
      topics: [],
      bytesPerSecond: 0,
      offsetsPerSecond: 0,
      groups: null,
      ...this.current?.report(),
    };
  }

  stop(): void {
    this.isStopped = true;
    this.current?.stop();
  }
}
