/** The tool commands of `tiered`. They start on a topic whose closed segments are all evicted. */
import type { NodeSite } from "../../support/processes/node_site.ts";
import { brokerCommandFile, type ToolCommand } from "./tool_pair.ts";

export const TOPIC = "orders";

/** An offset in the middle of a remote segment, and of a batch. */
const DELETED_BEFORE = 275;

export function writeCommandFiles(site: NodeSite): Promise<void> {
  const partitions = [{ topic: TOPIC, partition: 0, offset: DELETED_BEFORE }];
  const text = JSON.stringify({ version: 1, partitions });
  return Deno.writeTextFile(brokerCommandFile(site, "delete.json"), text);
}

/** `offset` is a regular expression, or null if the tool must print nothing. */
function offsets(time: string | number, offset: string | number | null): ToolCommand {
  return {
    line: `kafka-get-offsets --topic ${TOPIC} --time ${time}`,
    expected: offset === null ? /^$/ : new RegExp(`^${TOPIC}:0:${offset}\n$`),
    retryUntilMatch: true,
  };
}

const REJECTED = /InvalidConfigurationException/;
const ALTER = `kafka-configs --topic ${TOPIC} --alter`;

function alter(configs: string, expected = /Completed updating/): ToolCommand {
  return { line: `${ALTER} --add-config ${configs}`, expected };
}

function rejectedTopic(expected: RegExp, ...configs: string[]): ToolCommand {
  const options = ["remote.storage.enable=true", ...configs].map((each) => `--config ${each}`);
  return { line: `kafka-topics --create --topic invalid ${options.join(" ")}`, expected };
}

/** The base offset of the active segment. */
const LOCAL_START = 900;
const FIRST_TIMESTAMP = 1_700_000_000_000;

const OFFSETS: readonly ToolCommand[] = [
  offsets("earliest", 0),
  offsets("latest", 1000),
  offsets("earliest-local", LOCAL_START),
  offsets("latest-tiered", LOCAL_START - 1),
  offsets("earliest-pending-upload", LOCAL_START),
  offsets("max-timestamp", "9\\d\\d"),
  offsets(1, 0),
  offsets(FIRST_TIMESTAMP + 5_000, "4\\d\\d"),
  offsets(FIRST_TIMESTAMP + 10_000, "9\\d\\d"),
  offsets(FIRST_TIMESTAMP + 20_000, null),
];

const CONFIG_ERRORS: readonly ToolCommand[] = [
  rejectedTopic(
    /Value must not be more than retention.ms/,
    "retention.ms=10",
    "local.retention.ms=11",
  ),
  rejectedTopic(
    /Value must not be -1 as retention.bytes/,
    "retention.bytes=10",
    "local.retention.bytes=-1",
  ),
  rejectedTopic(
    /must be set to the identical value/,
    "remote.log.copy.disable=true",
    "local.retention.ms=5",
  ),
  alter("retention.bytes=0", REJECTED),
  alter("remote.log.copy.disable=true", REJECTED),
  alter("cleanup.policy=compact", REJECTED),
  alter("remote.storage.enable=false", REJECTED),
  { line: `${ALTER} --delete-config remote.storage.enable`, expected: REJECTED },
];

const DELETE_RECORDS: readonly ToolCommand[] = [
  {
    line: "kafka-delete-records --offset-json-file BROKER/delete.json",
    expected: new RegExp(`low_watermark: ${DELETED_BEFORE}`),
  },
  offsets("earliest", DELETED_BEFORE),
  offsets("earliest-local", LOCAL_START),
  offsets(1, DELETED_BEFORE),
];

const DISABLE_AND_ENABLE: readonly ToolCommand[] = [
  alter("remote.log.copy.disable=true,local.retention.bytes=-2"),
  offsets("earliest", DELETED_BEFORE),
  offsets("latest-tiered", LOCAL_START - 1),
  alter("remote.storage.enable=false,remote.log.delete.on.disable=true"),
  offsets("earliest", LOCAL_START),
  offsets("latest-tiered", null),
  offsets("earliest-pending-upload", null),
  alter("remote.storage.enable=true,remote.log.copy.disable=false,local.retention.bytes=1"),
  // This record has the current time, so segment.ms closes the segment with the old records.
  { line: `kafka-console-producer --topic ${TOPIC}`, input: "new\n", expected: /^/ },
  offsets("earliest-local", 1000),
  offsets("latest-tiered", 999),
  offsets("earliest-pending-upload", 1000),
  offsets("earliest", LOCAL_START),
  {
    line:
      `kafka-console-consumer --topic ${TOPIC} --partition 0 --offset earliest --max-messages 101`,
    expected: /new\nProcessed a total of 101 messages/,
  },
];

export const TIERED_COMMANDS: readonly ToolCommand[] = [
  ...OFFSETS,
  ...CONFIG_ERRORS,
  ...DELETE_RECORDS,
  ...DISABLE_AND_ENABLE,
];
