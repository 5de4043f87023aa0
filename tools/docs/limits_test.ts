import { applyRecords } from "../../cluster/image/apply.ts";
import { EMPTY_IMAGE } from "../../cluster/image/metadata_image.ts";
import { METADATA_LIMIT_KEY, MetadataLimits } from "../../cluster/metadata/metadata_limits.ts";
import { runToCompletion } from "../../lib/async/steps.ts";
import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { GROUP_RECORDS } from "../../protocol/group_records/mod.ts";
import {
  METADATA_RECORDS,
  metadataRecord,
  type MetadataRecordType,
} from "../../protocol/metadata_records/mod.ts";
import { SHARE_RECORDS } from "../../protocol/share_records/mod.ts";
import { TRANSACTION_RECORDS } from "../../protocol/transaction_records/mod.ts";
import type { Change } from "../../services/registry/core/records.ts";

const PAGE = await Deno.readTextFile(new URL("../../docs/reference/limits.md", import.meta.url));

const ROWS = PAGE.split("\n").filter((line) => line.startsWith("|"))
  .map((line) => line.split("|").slice(1, -1).map((cell) => cell.trim()));

/** Returns the last cell of the row that lists a record type, by name or as `Prefix*`. */
function limitOf(type: string): string {
  const matches = ([, name, star]: string[]) => star === "" ? type === name : type.startsWith(name);
  return ROWS.find((cells) =>
    cells.length === 3 && cells[1].matchAll(/`(\w+)(\*?)`/g).some(matches)
  )?.[2] ?? "";
}

const METADATA_TYPES = METADATA_RECORDS.map(({ message }) => message.name as MetadataRecordType);

const REGISTRY_TYPES: Record<Change["kind"], true> = {
  SCHEMA: true,
  CONFIG: true,
  MODE: true,
  CONTEXT: true,
  HIGHEST_ID: true,
  DELETE_SUBJECT: true,
  CLEAR_SUBJECT: true,
};

Deno.test("limits page: every replicated record type has a limit", () => {
  const types = [
    ...METADATA_TYPES,
    ...[...GROUP_RECORDS, ...TRANSACTION_RECORDS, ...SHARE_RECORDS].map(({ name }) => name),
    ...Object.keys(REGISTRY_TYPES),
  ];
  assertEquals(types.filter((type) => limitOf(type) === ""), []);
});

Deno.test("limits page: the controller limits exactly the record types that have a budget", () => {
  for (const type of METADATA_TYPES) {
    const record = metadataRecord(
      type,
      0,
      type === "ConfigRecord" ? { resourceType: 2, value: "1" } : {},
    );
    const admit = () => runToCompletion(new MetadataLimits().admit([record], EMPTY_IMAGE, 1));
    if (limitOf(type).includes("budget")) assertThrows(admit, KafkaError, METADATA_LIMIT_KEY);
    else admit();
  }
});

Deno.test("limits page: above the budget, an entry can be replaced with one of the same size", () => {
  const types = [
    "DelegationTokenRecord",
    "UserScramCredentialRecord",
    "ClientQuotaRecord",
    "RegisterBrokerRecord",
    "RegisterControllerRecord",
  ] as const;
  for (const type of types) {
    assert(limitOf(type).includes("budget"), type);
    const records = [metadataRecord(type, 0, {})];
    const { image } = applyRecords(EMPTY_IMAGE, records, 0, 0);
    runToCompletion(new MetadataLimits().admit(records, image, 1));
  }
});
