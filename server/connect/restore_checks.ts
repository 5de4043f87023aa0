/**
 * Decides whether a connector may resume after a restore. Each partition was backed up at a different
 * moment, so a source's offsets can be ahead of its topics or behind them.
 */
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import type { RestoredTopic, RestorePoint } from "../../cluster/image/restore_point.ts";
import { CONNECT_CONFIGS_TOPIC, CONNECT_OFFSETS_TOPIC } from "../../config/internal_topics.ts";
import { FatalError } from "../../connect/data/errors.ts";
import {
  confirmCommands,
  resetCommands,
  restartCommand,
  type Restore,
} from "../../connect/data/restore.ts";
import type { StartOffsets } from "../../connect/store/config_store.ts";
import type { OffsetPartition, SourceOutput } from "../../connect/store/offset_records.ts";

const LISTED_PROBLEMS_MAX = 5;

const UNKNOWN_OUTPUT = "it is unknown whether its topics have all records up to its offsets";

const nameOf = ({ topic, partition }: SourceOutput): string => `${topic}-${partition}`;

function endOffsetsOf({ topics }: RestorePoint, image: MetadataImage): Restore["endOffsets"] {
  const remaining = topics.filter((topic) => image.topicsById.has(topic.id));
  return new Map(remaining.map((topic) => [topic.name, topic.endOffsets]));
}

function configsEndOf(endOffsets: Restore["endOffsets"]): number {
  return endOffsets.get(CONNECT_CONFIGS_TOPIC)?.[0] ?? 0;
}

/** See `ConnectHost.holdOffset`. */
export function holdOffsetOf(point: RestorePoint | null, image: MetadataImage): number {
  return point?.isCopy ? configsEndOf(endOffsetsOf(point, image)) : 0;
}

/** Returns the restore as a task sees it. Throws `FatalError` if the connector is held. */
export function checkRestoredConnector(
  point: RestorePoint,
  image: MetadataImage,
  connector: string,
  starts: StartOffsets,
): Restore {
  if (starts.latest < holdOffsetOf(point, image)) {
    throw new FatalError(
      "This cluster was restored from a backup, and its original may still use the connector's " +
        "external system. Once the original is gone, or the config names a test system, run " +
        `${restartCommand(connector)}.`,
    );
  }
  const endOffsets = endOffsetsOf(point, image);
  // The start that ends the hold confirms nothing, because the task has not run its own checks yet.
  const offset = point.isCopy ? starts.previous ?? starts.latest : starts.latest;
  const isConfirmed = offset >= configsEndOf(endOffsets);
  return { id: point.id, previousId: point.previousId, endOffsets, isConfirmed };
}

/** Throws `FatalError` unless the restored topics end where the source's restored offsets expect. */
export function checkRestoredSource(
  point: RestorePoint,
  offsetsTopicId: string,
  stored: OffsetPartition,
  connector: string,
): void {
  const topics = new Map(point.topics.map((topic) => [topic.name, topic]));
  const offsetsTopic = topics.get(CONNECT_OFFSETS_TOPIC);
  if (offsetsTopic?.id !== offsetsTopicId || stored.positions(connector).length === 0) return;
  // A later record is from a task that has passed this check, or from an operator.
  if (stored.lastPositionOf(connector) >= offsetsTopic.endOffsets[0]) return;
  const outputs = stored.outputs();
  const byPartition = Map.groupBy(outputs, nameOf);
  const own = outputs.filter((output) => output.connector === connector);
  const problems = own.length === 0 ? [UNKNOWN_OUTPUT] : [
    ...own.flatMap((each) => findGap(each, topics.get(each.topic)) ?? []),
    ...own.flatMap((each) =>
      findSurplus(byPartition.get(nameOf(each))!, topics.get(each.topic)) ?? []
    ),
  ];
  if (problems.length === 0) return;
  const listed = [...new Set(problems)];
  const omitted = listed.splice(LISTED_PROBLEMS_MAX).length;
  if (omitted > 0) listed.push(`and ${omitted} more`);
  throw new FatalError(
    `The connector cannot resume exactly after the restore: ${listed.join("; ")}. To read its ` +
      `source again from the start, run ${
        resetCommands(connector)
      }. To continue from its offsets ` +
      `anyway, run ${confirmCommands(connector)}.`,
  );
}

function findGap(output: SourceOutput, topic: RestoredTopic | undefined): string | null {
  const { partition, end } = output;
  const restoredEnd = topic?.endOffsets[partition] ?? 0;
  // A complete transaction has its marker at `end` or later, so the log must be longer than that.
  if (restoredEnd <= end) {
    return `${nameOf(output)} has lost records (it was restored up to offset ${restoredEnd}, but ` +
      `the connector had written up to offset ${end})`;
  }
  if (!topic!.incomplete?.includes(partition)) return null;
  return `${nameOf(output)} has lost records before offset ${restoredEnd}`;
}

/** Takes the outputs of all tasks that write to one partition. Each is followed by a marker. */
function findSurplus(
  outputs: readonly SourceOutput[],
  topic: RestoredTopic | undefined,
): string | null {
  const restoredEnd = topic?.endOffsets[outputs[0].partition] ?? 0;
  const end = Math.max(...outputs.map((output) => output.end));
  if (restoredEnd <= end + outputs.length) return null;
  return `${nameOf(outputs[0])} may get duplicates (it was restored up to offset ${restoredEnd}, ` +
    `but the connector's offsets cover it only up to offset ${end})`;
}
