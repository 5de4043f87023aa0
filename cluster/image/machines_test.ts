import { systemRandom } from "../../lib/random.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { uuidText, uuidToBytes } from "../../protocol/codec/uuid.ts";
import { brokersOnOtherMachines, newIncarnationId, runsOnOneMachine } from "./machines.ts";
import { type BrokerImage, EMPTY_IMAGE, type MetadataImage } from "./metadata_image.ts";

const BOOT_IDS: Record<string, string> = {
  a: "fbff0c1e-77a0-4c52-9d3e-5b1f6a8c2d40\n",
  b: "fbff0c1e-77a1-4c52-9d3e-5b1f6a8c2d40\n",
};

/** `machines` has a letter for each broker from 0 on: uppercase if it is fenced, `?` if unknown. */
function imageWith(machines: string): MetadataImage {
  const brokers = new Map(Array.from(machines, (letter, id) => {
    const incarnationId = newIncarnationId(systemRandom, BOOT_IDS[letter.toLowerCase()]);
    return [id, { id, incarnationId, fenced: /[A-Z]/.test(letter) } as BrokerImage];
  }));
  return { ...EMPTY_IMAGE, brokers };
}

Deno.test("newIncarnationId() returns unique UUIDs, of version 8 only with a valid boot ID", () => {
  const bytes = new Uint8Array(16);
  for (const bootId of [BOOT_IDS.a, null, "", "not a boot ID"]) {
    const ids = new Set(Array.from({ length: 50 }, () => newIncarnationId(systemRandom, bootId)));
    assertEquals(ids.size, 50);
    for (const id of ids) {
      uuidToBytes(id, bytes, 0);
      assertEquals(uuidText(bytes), id);
      assertEquals(bytes[6] >> 4, bootId === BOOT_IDS.a ? 8 : 4);
    }
  }
});

Deno.test("brokersOnOtherMachines() counts a broker only if both machines are known", () => {
  const others = (machines: string) => [...brokersOnOtherMachines(imageWith(machines).brokers, 0)];
  assertEquals(["", "aaa", "ab?b", "?ab"].map(others), [[], [], [1, 3], []]);
});

Deno.test("runsOnOneMachine() ignores fenced brokers, and is false for an unknown machine", () => {
  const results = (all: string[]) => all.map((each) => runsOnOneMachine(imageWith(each), 0));
  assertEquals(results(["a", "?", "aaa", "aaB"]), [true, true, true, true]);
  assertEquals(results(["ab", "a?", "??"]), [false, false, false]);
});
