/** Every name that an earlier release offered to programs and scripts still exists. */
import { COMMANDS } from "../../../cli/mod.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { readTestText } from "../../../lib/testing/testdata.ts";
import { readArguments } from "../../../lib/text/args.ts";
import * as exported from "../../../mod.ts";
import * as nodeRoot from "../../../npm/mod.js";
import * as client from "../../../sdk/client/mod.ts";
import * as connect from "../../../sdk/connect/mod.ts";
import * as queue from "../../../sdk/queue/mod.ts";
import * as streams from "../../../sdk/streams/mod.ts";
import { listPublicNames } from "./public_names.ts";
import { declarationsOf, RELEASED_TYPES } from "./types/released_types.ts";

const NAME_COUNTS = {
  "1db13c1": 4124,
  "260a153": 6398,
  "a9bd99b": 6980,
  "bfe3d68": 7134,
  "70da33e": 7354,
};

/** The lists were extracted from help text, which quoted a flag of kafka-configs.sh. Takhin never had it. */
const NEVER_OFFERED = ["command client list --add-config"];

/** The upgrade notes have a step for each of these. */
const REMOVED = ["command remote restore --keep-expired"];

const MODULES: Readonly<Record<string, readonly object[]>> = {
  "takhin": [exported, nodeRoot],
  "takhin/client": [client],
  "takhin/connect": [connect],
  "takhin/queue": [queue],
  "takhin/streams": [streams],
};

async function readLines(path: string): Promise<string[]> {
  return (await readTestText(`released/${path}`)).trim().split("\n");
}

Deno.test("release 6cd81bb: mod.ts still has its exports", async () => {
  const missing = (await readLines("6cd81bb/exports.txt")).filter((name) => !(name in exported));
  assertEquals(missing, []);
});

Deno.test("release 6cd81bb: every command still accepts its flags", async () => {
  for (const line of await readLines("6cd81bb/flags.txt")) {
    const [, name, flag] = /^(.*) (-\S+)$/.exec(line)!;
    const command = COMMANDS.find((each) => each.name === name);
    assert(command !== undefined, `command not found: ${name}`);
    if (flag !== "--help") readArguments([flag, "1"], command.options);
  }
});

/** Listing the names starts a node, so the tests share one list. */
let currentNames: Promise<string[]> | undefined;

for (const [release, nameCount] of Object.entries(NAME_COUNTS)) {
  Deno.test(`release ${release}: no export, flag, config, route, JSON field or metric is missing`, async () => {
    const released = await readLines(`${release}/surface.txt.gz`);
    assertEquals(released.length, nameCount);
    const known = new Set([
      ...await (currentNames ??= listPublicNames()),
      ...NEVER_OFFERED,
      ...REMOVED,
    ]);
    assertEquals(released.filter((name) => !known.has(name)), []);
  });
}

for (const { release, specifier, files } of RELEASED_TYPES) {
  Deno.test(`release ${release}: ${specifier} still has its exports at run time`, () => {
    const { values } = declarationsOf(files);
    assert(values.size > 0);
    for (const module of MODULES[specifier]) {
      assertEquals([...values].filter((name) => !(name in module)), []);
    }
  });
}

Deno.test("release 1db13c1: Broker still has its members", async () => {
  await using broker = await exported.startBroker({ temporary: true });
  const members = [
    "abandon",
    "bootstrapServers",
    "boundAddresses",
    "close",
    "clusterId",
    "ended",
    "failure",
    "httpUrl",
    "listeners",
    "nodeId",
    "renewKeys",
    "start",
    "surface",
  ];
  assertEquals(members.filter((name) => !(name in broker)), []);
});
