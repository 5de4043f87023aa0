/** `remote status|verify`: read-only views of the object store of tiered storage. */
import { RestoreError } from "../../../cluster/remote_restore/restore_error.ts";
import { readSource } from "../../../cluster/remote_restore/source.ts";
import { readStatus, type StoreStatus } from "../../../cluster/remote_restore/status.ts";
import { type Verification, verifyStore } from "../../../cluster/remote_restore/verify.ts";
import { sumOf } from "../../../lib/collections/sum.ts";
import type { StoreLocation } from "../../../lib/object_store/object_store.ts";
import { pluralize } from "../../../lib/text/pluralize.ts";
import { printable } from "../../../lib/text/printable.ts";
import { KEYLESS } from "../../../storage/encryption/batch_cipher.ts";
import type { MetadataStore } from "../../../storage/remote/remote_io.ts";
import { type Command, ExitCode, InputError } from "../../command.ts";
import { printError, printLine, withProgress } from "../../format/output.ts";
import { sizeText } from "../../format/size.ts";
import { table } from "../../format/table.ts";
import {
  STORE_NOTE,
  STORE_OPTIONS,
  storeConfig,
  timeText,
  timeWithAge,
  withStore,
} from "./store.ts";

const JSON_OPTION = { summary: "Print the result as one JSON object" } as const;

function printStatus(url: string, status: StoreStatus): void {
  const { clusterId, generation, checkpoint, partitions, keyIds, unknownDirectories } = status;
  const objects = pluralize(sumOf(partitions, (each) => each.objects), "object");
  const stored = sizeText(sumOf(partitions, (each) => each.storedBytes));
  printLine(`Object store:     ${url}`);
  printLine(`Cluster:          ${clusterId}, generation ${generation}`);
  printLine(
    `Checkpoint:       ${checkpoint === null ? "none" : timeWithAge(checkpoint.createdMs)}`,
  );
  printLine(`Records:          ${objects}, ${stored}`);
  printLine(`Encryption keys:  ${keyIds.join(", ") || "none"}`);
  if (checkpoint !== null && checkpoint.omittedSecrets > 0) {
    printLine(
      "The checkpoint omits users and passwords, because the broker has no encryption key.",
    );
  }
  const rows = partitions.map((each) => [
    each.topic,
    each.partition,
    each.startOffset,
    each.endOffset,
    each.objects,
    sizeText(each.logBytes),
    sizeText(each.storedBytes),
    each.lastUploadMs === null ? null : timeText(each.lastUploadMs),
    each.keyIds.join(",") || null,
  ]);
  const header = "TOPIC,PARTITION,START,END,OBJECTS,LOG SIZE,STORED,LAST UPLOAD,KEYS".split(",");
  if (rows.length > 0) printLine(`\n${table(header, rows).join("\n")}`);
  if (unknownDirectories.length === 0) return;
  printLine("\nThese directories are not in the checkpoint, so a restore skips them:");
  for (const directory of unknownDirectories) printLine(`  ${printable(directory)}`);
}

/** The result names the store that was read, which may be a copy of the one that the old broker used. */
async function printConfig(
  io: MetadataStore,
  location: StoreLocation,
  isJson: boolean,
): Promise<number> {
  const { checkpoint: { origin, image } } = await readSource({ io, cipher: KEYLESS }).catch(
    (error) => {
      throw error instanceof RestoreError ? new InputError(error.message) : error;
    },
  );
  if (origin === undefined) {
    throw new InputError(
      "an earlier version wrote the checkpoint, so it has no settings; write a new config file",
    );
  }
  const settings = Object.entries({
    ...origin.settings,
    "takhin.remote.url": location.url,
    "takhin.remote.endpoint": location.endpoint,
    "takhin.remote.region": location.region,
    ...location.usesMetadataService && { "takhin.remote.credentials": "metadata-service" },
    // It is derived from node.id, which the operator changes for each node.
    "broker.id": null,
    "takhin.remote.takeover.generation": null,
  }).filter((entry): entry is [string, string] => entry[1] !== null).sort();
  if (isJson) {
    printLine(JSON.stringify(Object.fromEntries(settings)));
    return ExitCode.OK;
  }
  printLine("# The static settings of one broker. Add its passwords, JAAS configs and keys.");
  for (const { id, endpoints } of image.brokers.values()) {
    const listeners = endpoints.map(({ name, host, port }) => `${name}://${host}:${port}`);
    printLine(printable(`# Broker ${id} advertised ${listeners.join(",")}`));
  }
  for (const [name, value] of settings) {
    printLine(`${name}=${value.replaceAll("\\", "\\\\").replaceAll("\n", "\\n")}`);
  }
  return ExitCode.OK;
}

export const remoteStatus: Command = {
  name: "remote status",
  summary: "Show the cluster checkpoint and the partitions in the object store",
  usage: "remote status [OPTION]...",
  options: {
    "print-config": {
      summary: "Print the old broker's settings as a config file, without secrets",
    },
    ...STORE_OPTIONS,
    json: JSON_OPTION,
  },
  notes: `${STORE_NOTE} END is the offset after the last uploaded record.`,
  run: (args) =>
    withStore(storeConfig(args), async (io, location) => {
      const { url } = location;
      if (args.has("print-config")) return await printConfig(io, location, args.has("json"));
      const status = await readStatus(io);
      if (args.has("json")) printLine(JSON.stringify({ url, ...status }));
      else printStatus(url, status);
      return ExitCode.OK;
    }),
};

function printVerification({ partitions, objects, problems, unlisted }: Verification): void {
  for (const key of unlisted) printLine(`Not in a manifest: ${printable(key)}`);
  for (const problem of problems) printError(printable(problem));
  const checked = `${pluralize(objects, "object")} in ${pluralize(partitions, "partition")}`;
  const found = problems.length === 0 ? "no problems" : pluralize(problems.length, "problem");
  printLine(`Verified ${checked}: ${found}.`);
}

export const remoteVerify: Command = {
  name: "remote verify",
  summary: "Verify that the object store is complete and not corrupt",
  usage: "remote verify [--read-data] [OPTION]...",
  options: {
    "read-data": {
      summary: "Download all objects and check their checksums and offsets (default: only sizes)",
    },
    ...STORE_OPTIONS,
    json: JSON_OPTION,
  },
  notes: `${STORE_NOTE} The exit code is 1 if it finds a problem. An object that is not in a ` +
    "manifest is\nnot a problem: it is still being uploaded, or its partition's leader deletes it later.",
  run: (args) =>
    withStore(storeConfig(args), async (io) => {
      const readsData = args.has("read-data");
      const result = await withProgress((onStep) => verifyStore({ io, readsData, onStep }));
      if (args.has("json")) printLine(JSON.stringify(result));
      else printVerification(result);
      return result.problems.length === 0 ? ExitCode.OK : ExitCode.FAILED;
    }),
};
