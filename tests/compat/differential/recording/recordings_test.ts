import { pathToFileURL } from "node:url";
import { assertEquals, assertNotEquals, assertRejects } from "../../../../lib/testing/assert.ts";
import { BASE_TIME } from "../batches.ts";
import { codeDigest, type Fingerprint } from "./fingerprint.ts";
import { RecordingError, Recordings } from "./recordings.ts";
import { transcriptOf } from "./transcript.ts";

const FINGERPRINT: Fingerprint = { "Kafka version": "1", "broker configs": "2", "test code": "3" };
const COMMAND = "COMPAT_RECORD=1 COMPAT_SETS=a,b deno task compat differential";

async function withDirectory(use: (directory: string) => Promise<void>): Promise<void> {
  const directory = await Deno.makeTempDir();
  try {
    await use(directory);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

Deno.test("Recordings: a missing or stale recording fails with the command to record it", () =>
  withDirectory(async (directory) => {
    const recordings = new Recordings(["a", "b"], FINGERPRINT, directory);
    await recordings.write("a", ["{}", "[]"]);
    assertEquals(await recordings.read("a"), ["{}", "[]"]);
    await assertRejects(() => recordings.read("b"), RecordingError, `missing; run ${COMMAND}`);
    for (const input of Object.keys(FINGERPRINT)) {
      const stale = new Recordings(["a", "b"], { ...FINGERPRINT, [input]: "new" }, directory);
      await assertRejects(
        () => stale.read("a"),
        RecordingError,
        `${input} changed; run ${COMMAND}`,
      );
    }
  }));

Deno.test("codeDigest() depends on an imported module's code, but not on its comments", () =>
  withDirectory(async (directory) => {
    const root = pathToFileURL(`${directory}/`).href;
    await Deno.writeTextFile(`${directory}/a.ts`, 'import {\n  b,\n} from "./b.ts";\n');
    const digestWith = async (source: string) => {
      await Deno.writeTextFile(`${directory}/b.ts`, source);
      return codeDigest([`${root}a.ts`], root);
    };
    const digest = await digestWith('send("a b");\n');
    assertEquals(await digestWith('/**\n * One.\n */\n// Two.\nsend("a b");\n'), digest);
    assertNotEquals(await digestWith('send("ab");\n'), digest);
  }));

Deno.test("transcriptOf() removes the path and the current time, but keeps time differences", () => {
  const response = [BASE_TIME + 5, 1_700_000_000_000];
  const [line] = transcriptOf([{ label: `at ${BASE_TIME}`, request: "/a/b/0", response }], "/a/b");
  assertEquals(JSON.parse(line), {
    label: "at 1000000000000",
    request: "/(directory)/0",
    response: [1_000_000_000_005, 1_700_000_000_000],
  });
});
