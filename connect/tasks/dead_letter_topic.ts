/** Keeps a sink's dead-letter topic as protected as the topics that its records come from (ADR 45). */
import { createTopicIfMissing } from "../../client/admin/create_topic.ts";
import {
  awaitEncryption,
  describeInherited,
  inheritConfigs,
  withSupportedConfigs,
} from "../../client/admin/derived_topics.ts";
import type { ClusterClient } from "../../client/cluster.ts";
import { derivedConfigs, ENCRYPTION, isEncrypted } from "../../protocol/derived_topic.ts";
import { FatalError } from "../data/errors.ts";

/** The maximum number of sources whose configs are cached. */
const SOURCES_MAX = 10_000;

export class DeadLetterTopic {
  /** The configs of each source at its last update, so that a denied update is not repeated for every record. */
  private readonly inherited = new Map<string, string>();
  private readonly checks = new Map<string, Promise<void>>();

  constructor(private readonly cluster: ClusterClient, readonly name: string) {}

  async createIfMissing(sourceNames: readonly string[], replicationFactor: number): Promise<void> {
    const { cluster, name } = this;
    const sources = [];
    for (const each of sourceNames) {
      sources.push(await describeInherited(cluster, each, { mayBeMissing: true }));
    }
    await withSupportedConfigs(
      derivedConfigs("dead-letters", sources),
      (configs) =>
        createTopicIfMissing(cluster, name, { partitions: 1, replicationFactor, configs }),
    );
  }

  /** Resolves once records of the source may be written. Concurrent calls share one check, and resolve in order. */
  prepareFor(source: string): Promise<void> {
    let check = this.checks.get(source);
    if (check === undefined) {
      check = this.update(source).finally(() => this.checks.delete(source));
      this.checks.set(source, check);
    }
    return check;
  }

  private async update(sourceName: string): Promise<void> {
    const { cluster, name, inherited } = this;
    const source = await describeInherited(cluster, sourceName);
    if (!source.isKnown) {
      throw new FatalError(
        `cannot check whether ${sourceName} is encrypted; grant DescribeConfigs on it`,
      );
    }
    const configs = JSON.stringify(source);
    const isCurrent = inherited.get(sourceName) === configs &&
      (!isEncrypted(source) || isEncrypted(await describeInherited(cluster, name)));
    if (isCurrent) return;
    if (ENCRYPTION in await inheritConfigs(cluster, "dead-letters", [source], name)) {
      throw new FatalError(
        `${sourceName} is encrypted, but the dead-letter topic ${name} is not; set ${ENCRYPTION}=true ` +
          "on it, or grant the connector's owner AlterConfigs on it",
      );
    }
    // Another task may have enabled it a moment ago.
    if (isEncrypted(source)) await awaitEncryption(cluster, name);
    if (inherited.size >= SOURCES_MAX) inherited.clear();
    inherited.set(sourceName, configs);
  }
}
