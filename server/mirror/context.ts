/** What the mirror's loops need from their node (ADR 59). */
import type { Services } from "../../broker/dispatch/services.ts";
import type { ClusterClient } from "../../client/cluster.ts";
import type { SourceOptions } from "../../client/mirror/source_client.ts";
import type { ImageChanges } from "../../cluster/image/apply.ts";
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import type { Clock } from "../../lib/async/clock.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { MirrorReport } from "../../protocol/mirror_report.ts";
import type { Environment } from "../environment.ts";

export interface MirrorNode {
  readonly services: Services;
  readonly environment: Environment;
  readonly serviceHost: { internalClient(clientId: string): ClusterClient };
}

export interface MirrorContext {
  readonly services: Services;
  readonly environment: Environment;
  readonly clock: Clock;
  readonly logger: LogOutput;
  /**
   * Opens a client of the source, which the caller closes. The loops are replaced if the source's address or
   * credentials change.
   */
  readonly openSource: (
    options?: Pick<SourceOptions, "connect" | "requestTimeoutMs" | "retryTimeoutMs">,
  ) => ClusterClient;
  /** Opens a client of this cluster, which the caller closes. Only brokers have one. */
  readonly openLocal: (clientId: string) => ClusterClient;
}

/** A loop exists only while the cluster has mirror settings. It is never started again after `stop`. */
export interface MirrorLoop {
  /** Starts from `services.image`. */
  start(): void;
  /** Called after the replicas and coordinators have applied the image. */
  onImage(image: MetadataImage, changes: ImageChanges): void;
  stop(): void;
  /** Returns this loop's fields of the node report. */
  report?(): Partial<MirrorReport>;
}
