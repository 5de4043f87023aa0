/** Copies the registry's highest IDs to the cluster metadata, where they outlive `_schemas` (ADR 22). */
import { topicResource, writeConfigs } from "../../../client/admin/configs.ts";
import type { SequencedTopicOptions } from "../../../client/sequenced_topic.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { SCHEMAS_TOPIC } from "../../../config/internal_topics.ts";
import {
  MIRROR_SCHEMA_ID_MIN,
  raiseUsedIds,
  USED_SCHEMA_IDS,
  type UsedSchemaIds,
} from "../../../config/used_schema_ids.ts";
import { awaitWithTimeout } from "../../../lib/async/clock.ts";
import { RateLimitedWarning } from "../../../lib/logging/rate_limited_warning.ts";

/** The registry stays available without a controller. The next change records what this one could not. */
const WAIT_MS_MAX = 5_000;

export class IdRecorder {
  /** A dedicated client, so that a request that waits for the controller delays no other. */
  private readonly cluster: ClusterClient;
  private readonly failure: RateLimitedWarning;
  private isWriting = false;

  constructor(
    private readonly options: Pick<SequencedTopicOptions, "connect" | "clock" | "logger">,
  ) {
    const { connect, logger, clock } = options;
    this.cluster = connect();
    this.failure = new RateLimitedWarning("failed to record the highest schema ID", logger, clock);
  }

  /** Logs a failure instead of throwing it, because the schemas are already stored. */
  async record(
    recorded: UsedSchemaIds,
    byContext: UsedSchemaIds["byContext"],
    assignedId: number,
  ): Promise<void> {
    const all = recorded.all >= MIRROR_SCHEMA_ID_MIN ? assignedId - 1 : 0;
    const value = JSON.stringify(raiseUsedIds(recorded, { byContext, all }));
    if (this.isWriting || value === JSON.stringify(recorded)) return;
    await awaitWithTimeout(this.options.clock, WAIT_MS_MAX, this.write(value));
  }

  private async write(value: string): Promise<void> {
    this.isWriting = true;
    try {
      // This makes the client prefer a broker that responds.
      await this.cluster.metadata([]);
      await writeConfigs(this.cluster, topicResource(SCHEMAS_TOPIC), [[USED_SCHEMA_IDS, value]]);
    } catch (error) {
      this.failure.log({ error: String(error) });
    } finally {
      this.isWriting = false;
    }
  }

  close(): void {
    this.cluster.close();
  }
}
