import { assert, assertEquals } from "../lib/testing/assert.ts";
import {
  derivedConfigs,
  type DescribedTopic,
  ENCRYPTION,
  isEncrypted,
  MASK_SOURCES,
  SIZE_LIMIT,
  TIERING,
} from "./derived_topic.ts";

const DEFAULT_LIMIT = 1_000_000;
const CHOICES = [[ENCRYPTION, "true"], [TIERING, "true"], [SIZE_LIMIT, "5000000"], [
  MASK_SOURCES,
  "old",
]];

/** Every subset of the choices. */
const topics = (name: string): DescribedTopic[] =>
  Array.from({ length: 2 ** CHOICES.length }, (_, bits) => ({
    name,
    defaultSizeLimit: DEFAULT_LIMIT,
    overrides: Object.fromEntries(CHOICES.filter((_, i) => bits & 1 << i)),
  }));

const limitOf = ({ overrides }: DescribedTopic) => Number(overrides[SIZE_LIMIT] ?? DEFAULT_LIMIT);

Deno.test("derivedConfigs() protects a copy like each source and like before, and then changes nothing", () => {
  const pairs = topics("a").flatMap((a) => topics("b").map((b) => [a, b]));
  for (const kind of ["state", "dead-letters"] as const) {
    for (const sources of pairs) {
      for (const existing of [undefined, ...topics("copy")]) {
        const overrides = { ...existing?.overrides, ...derivedConfigs(kind, sources, existing) };
        const copy = { name: "copy", defaultSizeLimit: DEFAULT_LIMIT, overrides };
        const all = sources.concat(existing ?? []);
        assertEquals(isEncrypted(copy), all.some(isEncrypted));
        assertEquals(TIERING in overrides, all.some((each) => TIERING in each.overrides));
        assert(all.every((each) => limitOf(copy) >= limitOf(each)));
        assertEquals(derivedConfigs(kind, sources, copy), {});
        if (kind === "dead-letters") assert(sources.every((each) => limitOf(copy) > limitOf(each)));
        else {assertEquals(
            overrides[MASK_SOURCES],
            existing?.overrides[MASK_SOURCES] ? "a,b,old" : "a,b",
          );}
      }
    }
  }
});

Deno.test("derivedConfigs() sets nothing on a changelog if the source is a default topic of Apache Kafka", () => {
  const source = { name: "a", overrides: {}, defaultSizeLimit: DEFAULT_LIMIT, lacksMasking: true };
  assertEquals(derivedConfigs("state", [source]), {});
});
