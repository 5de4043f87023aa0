import { Scheduler } from "../../../lib/async/scheduler.ts";
import { systemClock } from "../../../lib/async/clock.ts";
import { assert, assertEquals, assertRejects, assertThrows } from "../../../lib/testing/assert.ts";
import { TestBroker } from "../../../tests/support/test_broker.ts";
import { Registry } from "../registry.ts";
import { parseAvroSchema } from "../schemas/avro/avro_schema.ts";
import { parseJsonSchema } from "../schemas/json/mod.ts";
import type { SchemaType } from "../schemas/parsed_schema.ts";
import { parseProtobufSchema } from "../schemas/protobuf/mod.ts";
import { RegistryError } from "./errors.ts";
import { SchemaParser } from "./parsing.ts";
import type { Change, SchemaVersion } from "./records.ts";
import { Registration, type SchemaRequest } from "./registering.ts";
import { type CacheLimits, SchemaCache } from "./schema_cache.ts";
import { RegistryState } from "./state.ts";

const PARSERS = { AVRO: parseAvroSchema, JSON: parseJsonSchema, PROTOBUF: parseProtobufSchema };

/** Canonical texts of equal length, which are all compatible with each other. */
const TEXTS = {
  AVRO: (label: string) => JSON.stringify({ type: "fixed", name: "A", doc: label, size: 1 }),
  JSON: (label: string) => JSON.stringify({ title: label, type: "string" }),
  PROTOBUF: (label: string) => `syntax = "proto3";\n\nmessage A {\n  string ${label} = 1;\n}\n`,
};

function request(type: SchemaType, number: number) {
  const text = TEXTS[type](`v${1000 + number}`);
  return { type, text, references: [], metadata: null, ruleSet: null };
}

function history(subject: string, type: SchemaType, count: number, firstId = 1): Change[] {
  const versions = Array.from({ length: count }, (_, i): Change => {
    const version = i + 1;
    const id = firstId + i;
    const value = { ...request(type, id), subject, version, id, isDeleted: false };
    return { kind: "SCHEMA", subject, version, value };
  });
  return [
    { kind: "CONFIG", subject, value: { compatibilityLevel: "FULL_TRANSITIVE" } },
    ...versions,
  ];
}

/** A registry state that counts the parses of each operation. */
class Counted {
  readonly state = new RegistryState();
  private readonly cache: SchemaCache;

  constructor(changes: readonly Change[], limits?: CacheLimits) {
    this.cache = new SchemaCache(this.state, limits);
    for (const change of changes) this.state.apply(change, 0);
  }

  parses(operation: (registration: Registration, parser: SchemaParser) => unknown): number {
    let count = 0;
    const parser = new SchemaParser(this.state, (type) => (source) => {
      count++;
      return PARSERS[type](source);
    }, this.cache);
    operation(new Registration(this.state, parser), parser);
    return count;
  }

  register(subject: string, schema: SchemaRequest, normalize = false): number {
    return this.parses((registration) => {
      const { changes } = registration.register(subject, schema, { normalize });
      for (const change of changes) this.state.apply(change, 0);
    });
  }
}

/** Each segment holds ten small schemas. */
const SMALL_CACHE = { usedCharactersMax: 20_480, scannedCharactersMax: 20_480 };

Deno.test("registry: a registration parses the new schema and each earlier version once", () => {
  for (const type of ["AVRO", "JSON", "PROTOBUF"] as const) {
    const counted = new Counted(history("s", type, 30));
    assertEquals(counted.register("s", request(type, 31)), 31, type);
    assertEquals(counted.register("s", request(type, 32)), 2, type);
    const spaced = { ...request(type, 33), text: ` ${request(type, 33).text}` };
    assertEquals(counted.register("s", spaced, true), 3, type);
  }
});

Deno.test("registry: a lookup without a match parses Avro versions once, and other versions never", () => {
  for (const type of ["AVRO", "JSON", "PROTOBUF"] as const) {
    const counted = new Counted(history("s", type, 30), SMALL_CACHE);
    const lookUp = (number: number) =>
      counted.parses((each) =>
        assertEquals(each.lookUp("s", request(type, number), false, false), null)
      );
    assertEquals([lookUp(98), lookUp(99)], [type === "AVRO" ? 31 : 1, 1], type);
  }
});

Deno.test("registry: a scan that exceeds the cache evicts neither itself nor schemas in use", () => {
  const changes = [...history("s", "JSON", 30), ...history("t", "JSON", 5, 101)];
  const counted = new Counted(changes, SMALL_CACHE);
  const use = () => counted.parses((_, parser) => parser.stored(counted.state.latest("t")!));
  assertEquals(use(), 1);
  assertEquals(counted.register("s", request("JSON", 51)), 1 + 30);
  assertEquals(counted.register("s", request("JSON", 52)), 1 + 31 - 10);
  assertEquals(use(), 0);
  // Another subject can still displace the first.
  assertEquals(counted.register("t", request("JSON", 53)), 1 + 4);
  assertEquals(counted.register("t", request("JSON", 54)), 1 + 1);
});

Deno.test("registry: the cache is bounded by size, but retains one schema of any size", () => {
  const counted = new Counted([], SMALL_CACHE);
  const use = (id: number, characters: number) => {
    const text = TEXTS.JSON("a".repeat(characters));
    const schema = { ...request("JSON", 0), text, subject: "s", version: id, id, guid: `${id}` };
    return counted.parses((_, parser) => parser.stored(schema));
  };
  assertEquals([1, 2, 1, 3, 1, 2].map((id) => use(id, 8000)), [1, 1, 0, 1, 0, 1]);
  assertEquals([use(4, 50_000), use(4, 50_000)], [1, 0]);
});

Deno.test("registry: a schema is parsed again if an import replaces a version that it references", () => {
  const imported = (subject: string, id: number, fields: Partial<SchemaVersion>): Change => {
    const value = { ...request("AVRO", 1), ...fields, subject, version: 1, id, isDeleted: false };
    return { kind: "SCHEMA", subject, version: 1, value };
  };
  const references = [{ name: "A", subject: "a", version: 1 }];
  const referrer = imported("b", 2, { text: '["A"]', references });
  const counted = new Counted([imported("a", 1, {}), referrer]);
  const use = () => counted.parses((_, parser) => parser.stored(counted.state.latest("b")!));
  assertEquals([use(), use()], [1, 0]);
  counted.state.apply(imported("a", 1, {}), 0);
  assertEquals(use(), 0);
  for (const subject of ["b", "a"]) {
    counted.state.apply({ kind: "SCHEMA", subject, version: 1, value: null }, 0);
  }
  for (const change of [imported("a", 1, request("AVRO", 2)), referrer]) {
    counted.state.apply(change, 0);
  }
  assertEquals([use(), use()], [1, 0]);
  counted.state.apply(imported("a", 3, request("AVRO", 3)), 0);
  assertEquals(use(), 1);
});

Deno.test("registry: an oversized schema is rejected without parsing, unless it is only padded", () => {
  const counted = new Counted([]);
  const schema = request("JSON", 1);
  const large = { ...schema, text: TEXTS.JSON("a".repeat(4_200_000)) };
  const parses = counted.parses((each) =>
    assertThrows(() => each.register("s", large, { normalize: false }), RegistryError, "too large")
  );
  assertEquals(parses, 0);
  counted.register("s", { ...schema, text: schema.text + " ".repeat(4_200_000) });
  assertEquals(counted.state.latest("s")?.text, schema.text);
  // Another registry may have a higher limit.
  const value = { ...large, subject: "t", version: 1, id: 9, isDeleted: false };
  counted.state.apply({ kind: "SCHEMA", subject: "t", version: 1, value }, 0);
  counted.parses((each) =>
    assertEquals(each.register("t", large, { normalize: false }).response.id, 9)
  );
});

/** A scheduler for which every step exceeds the time limit, and that can be held between steps. */
class HeldScheduler {
  private held: PromiseWithResolvers<() => void> | null = null;
  private nowMs = 0;
  readonly scheduler = new Scheduler(
    { ...systemClock, monotonic: () => this.nowMs += 100 },
    (run) => {
      const { held } = this;
      this.held = null;
      if (held === null) queueMicrotask(run);
      else held.resolve(run);
    },
  );

  /** Resolves to a function that resumes the work, once it has yielded. */
  hold(): Promise<() => void> {
    return (this.held = Promise.withResolvers()).promise;
  }
}

Deno.test("registry: a long check yields, and accounts for versions that are written meanwhile", async () => {
  await using node = await TestBroker.start();
  const { clock, logger, scheduler } = node.broker.serviceHost;
  const connect = () => node.broker.serviceHost.internalClient("test");
  const options = { connect, clock, logger, replicationFactor: () => 1 };
  const held = new HeldScheduler();
  let isScanning = false;
  // Only scans are held, so that the registry continues to apply records.
  const slow = new Registry({
    ...options,
    scheduler: Object.assign(Object.create(scheduler) as Scheduler, {
      run: ((steps) => (isScanning ? held.scheduler : scheduler).run(steps)) as Scheduler["run"],
    }),
  });
  const other = new Registry({ ...options, scheduler });
  const register = (registry: Registry, schema: SchemaRequest) =>
    registry.change(({ state, parser }) => {
      isScanning = registry === slow;
      try {
        const options = { normalize: false, force: registry === other };
        return new Registration(state, parser).register("s", schema, options);
      } finally {
        isScanning = false;
      }
    });
  const race = async (first: SchemaRequest, second: SchemaRequest) => {
    const yielded = held.hold();
    const result = register(slow, first);
    const resume = await yielded;
    const { version } = await register(other, second);
    assert(await slow.readLatest(({ state }) => state.version("s", version) !== null));
    resume();
    const { id, version: assigned } = await result;
    return [id, assigned];
  };
  try {
    await other.change(() => ({ changes: history("s", "AVRO", 20), response: null }));
    assertEquals(await race(request("AVRO", 51), request("AVRO", 52)), [22, 22]);
    assertEquals(await race(request("AVRO", 53), request("AVRO", 53)), [23, 23]);
    const incompatible = { ...request("AVRO", 0), text: '"int"' };
    await assertRejects(
      () => race(request("AVRO", 54), incompatible),
      RegistryError,
      "oldSchemaVersion: 24",
    );
  } finally {
    slow.close();
    other.close();
  }
});
