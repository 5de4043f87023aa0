/**
 * Finishes a drain or a rebalance: once no reassignment is left, the controller elects preferred
 * leaders and deletes the reassignment throttle. The state is in the metadata log, so this does not
 * depend on the client that started the operation, or on a particular controller.
 */
import { REASSIGNMENT_OPERATION, REASSIGNMENT_RATE } from "../../config/reassignment_keys.ts";
import type { Steps } from "../../lib/async/steps.ts";
import { metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { ConfigResourceType, configsOf, type MetadataImage } from "../image/metadata_image.ts";
import type { ControllerContext, ControllerResult } from "./operation.ts";
import { isReassigning } from "./partitions.ts";
import { electPreferredLeaders, isUnfinished } from "./periodic_elections.ts";

export const CLEANUP_CHECK_MS = 2_000;

const KEYS = [REASSIGNMENT_RATE, REASSIGNMENT_OPERATION];

type ClusterConfigs = ReadonlyMap<string, string>;

export interface CleanupResult {
  readonly elected: number;
  readonly deleted: readonly string[];
}

/** Returns the cluster-wide configs if they have outlived the reassignments, and otherwise null. */
function leftoverConfigs(image: MetadataImage): ClusterConfigs | null {
  const configs = configsOf(image, ConfigResourceType.BROKER, "");
  if (!KEYS.some((key) => configs.has(key))) return null;
  const isBusy = image.topicsById.values().some(({ partitions }) => partitions.some(isReassigning));
  return isBusy ? null : configs;
}

export class ReassignmentCleanup {
  /** The result of the previous check. The image is immutable, so each write changes its identity. */
  private leftover: ClusterConfigs | null = null;

  /**
   * Call this periodically. A client sets the configs just before it starts its reassignments, so
   * they are due only if the previous check found the same ones.
   */
  isDue(image: MetadataImage): boolean {
    const previous = this.leftover;
    this.leftover = leftoverConfigs(image);
    return previous !== null && previous === this.leftover;
  }

  /** If there are too many elections for one operation, the configs stay due for the next check. */
  *run(context: ControllerContext): Steps<ControllerResult<CleanupResult>> {
    const configs = leftoverConfigs(context.image);
    if (configs === null || configs !== this.leftover) {
      return { records: [], response: { elected: 0, deleted: [] } };
    }
    const { records, response: elected } = configs.has(REASSIGNMENT_OPERATION)
      ? yield* electPreferredLeaders(context)
      : { records: [], response: 0 };
    const deleted = isUnfinished(elected) ? [] : KEYS.filter((key) => configs.has(key));
    const resource = { resourceType: ConfigResourceType.BROKER, resourceName: "" };
    const deletions = deleted.map((name) =>
      metadataRecord("ConfigRecord", 0, { ...resource, name, value: null })
    );
    return { records: [...records, ...deletions], response: { elected, deleted } };
  }
}
