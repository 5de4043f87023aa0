/**
 * A coordinator on three nodes: leaders change, are cut off and die with what they have not got committed,
 * while clients write and ask at whichever node they take for the coordinator. What they are told lasts,
 * and the live state is always what a replay of the log comes to.
 */
import { EMPTY_IMAGE } from "../../cluster/image/metadata_image.ts";
import { applyRecords } from "../../cluster/image/apply.ts";
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { fc } from "../../lib/testing/fast_check.ts";
import { type ErrorName, KafkaError } from "../../protocol/errors.ts";
import { imageOf, topicImage } from "../testing/images.ts";
import type { CoordinatorLog } from "./coordinator_log.ts";
import { CoordinatorRuntime } from "./coordinator_runtime.ts";
import { LogReplay } from "./loader.ts";
import { PartitionRuntime } from "./partition_runtime.ts";
import { type Entry, RegisterShard, set, TestEnvironment } from "./testing/register_shard.ts";
import { SimulatedReplicas } from "./testing/simulated_replicas.ts";
import { WaitingAnswers } from "./waiting_answers.ts";

const NODES = 3;
const TOPIC = "__registers";
const KEY = "key";
const IMAGE = imageOf([topicImage(TOPIC, "id", [[0, 1, 2]])]);
const { changes: NO_CHANGES } = applyRecords(EMPTY_IMAGE, [], 0, 0);

/** What clients may be told instead of an answer. */
const REFUSALS: readonly ErrorName[] = [
  "NOT_COORDINATOR",
  "COORDINATOR_LOAD_IN_PROGRESS",
  "REQUEST_TIMED_OUT",
];

/** What a run has to have seen to be worth something. */
const HAPPENS = [...REFUSALS, "written", "asked", "batch dropped"];

type Event =
  | { kind: "write" | "ask" | "fetch" | "learn" | "elect" | "crash"; node: number }
  | { kind: "pass time"; ms: number };

/** Stands for whichever node leads. */
const LEADER = -1;

const about = (kind: Exclude<Event["kind"], "pass time">, weight: number) => {
  const nodes = fc.nat(NODES - 1);
  const node = kind === "write" || kind === "ask" ? fc.oneof(nodes, fc.constant(LEADER)) : nodes;
  return { weight, arbitrary: fc.record({ kind: fc.constant(kind), node }) };
};
const history: fc.Arbitrary<Event[]> = fc.array(
  fc.oneof(
    about("write", 20),
    about("ask", 10),
    about("fetch", 30),
    about("learn", 8),
    about("elect", 2),
    about("crash", 1),
    {
      weight: 2,
      arbitrary: fc.record({
        kind: fc.constant("pass time" as const),
        ms: fc.constantFrom(10, 6000),
      }),
    },
  ),
  { minLength: 30, maxLength: 150, size: "max" },
);

class Node {
  environment!: TestEnvironment;
  runtime!: CoordinatorRuntime<Entry, RegisterShard>;

  constructor(private readonly id: number, private readonly replicas: SimulatedReplicas) {
    this.start();
  }

  start(): void {
    const environment = this.environment = new TestEnvironment();
    environment.current = IMAGE;
    this.runtime = new CoordinatorRuntime({
      ...environment,
      topic: TOPIC,
      ledLog: () => this.replicas.ledLog(this.id),
    });
    this.learn();
  }

  learn(): void {
    this.replicas.learn(this.id);
    this.runtime.onImage(IMAGE, NO_CHANGES);
  }

  crash(): void {
    this.runtime.abandon();
    this.start();
  }

  /** Once all is appended, the state at work is what the log says. */
  async check(): Promise<void> {
    await this.environment.settle();
    const shard = this.environment.shards.at(-1);
    if (shard === undefined || !shard.loaded || shard.unloadedWith !== null) return;
    assertEquals(shard.values, this.replay());
  }

  replay(): Map<string, number> {
    const { environment, replicas, id } = this;
    const shard = new RegisterShard(environment.shards[0]?.context);
    new LogReplay({
      shard,
      decode: (reader, at) => environment.format.decodeAt(reader, at),
      onUnknown: (error) => {
        throw error;
      },
    }).piece(replicas.bytesOf(id), 0);
    return shard.values;
  }
}

class Model {
  private readonly replicas = new SimulatedReplicas(NODES);
  private readonly nodes = Array.from({ length: NODES }, (_, id) => new Node(id, this.replicas));
  /** Names that a client knows to be there: because it wrote them, or was told of them. */
  private readonly lasting = new Set<string>();
  private written = 0;
  private open = 0;

  constructor(private readonly counts: Map<string, number>) {}

  async run(events: readonly Event[]): Promise<void> {
    for (const event of events) {
      this.apply(event);
      for (const node of this.nodes) await node.check();
    }
    await this.heal();
  }

  private count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1);
  }

  private apply(event: Event): void {
    if (event.kind === "pass time") return this.pass(event.ms);
    const { decided } = this.replicas;
    const id = event.node === LEADER ? decided.leader : event.node;
    const node = this.nodes[id];
    switch (event.kind) {
      case "write":
        return this.write(node);
      case "ask":
        return this.ask(node, decided.leader === id && this.replicas.knowsLeader(id));
      case "fetch":
        return this.replicas.fetch(id, 2);
      case "learn":
        return node.learn();
      case "elect":
        return this.replicas.elect(id);
      case "crash":
        if (decided.leader === id) this.replicas.elect((id + 1) % NODES);
        return node.crash();
    }
  }

  private pass(ms: number): void {
    for (const { environment } of this.nodes) environment.clock.advance(ms);
  }

  private write({ runtime }: Node): void {
    const name = `n${this.written++}`;
    this.follow(
      runtime.write(KEY, set(name, 1)).then(() => {
        this.lasting.add(name);
        this.count("written");
      }),
    );
  }

  private ask({ runtime }: Node, isLeader: boolean): void {
    const before = isLeader ? [...this.lasting] : [];
    this.follow(
      runtime.read(KEY, (shard) => [...shard.values.keys()]).then((names) => {
        for (const name of before) assert(names.includes(name), `the leader does not know ${name}`);
        for (const name of names) this.lasting.add(name);
        this.count("asked");
      }),
    );
  }

  private failure: unknown = null;

  private follow(answer: Promise<void>): void {
    this.open++;
    answer.catch((error) => {
      const name = error instanceof KafkaError ? error.errorName : null;
      if (name !== null && REFUSALS.includes(name)) this.count(name);
      else this.failure ??= error;
    }).finally(() => this.open--);
  }

  /** With all connected again, everybody has an answer, and all nodes have what clients know of. */
  private async heal(): Promise<void> {
    for (const node of this.nodes) node.learn();
    for (let round = 0; round < this.written + 3; round++) {
      for (let node = 0; node < NODES; node++) this.replicas.fetch(node, 2);
      for (const node of this.nodes) await node.check();
    }
    this.pass(6000);
    for (const node of this.nodes) await node.check();
    if (this.failure !== null) throw this.failure;
    assertEquals(this.open, 0, "somebody is not answered");
    const states = this.nodes.map((node) => node.replay());
    for (const state of states) {
      for (const name of this.lasting) assert(state.has(name), `${name} is lost`);
      assertEquals(state, states[0]);
    }
    if (this.replicas.dropped > 0) this.count("batch dropped");
  }
}

const holds = (counts = new Map<string, number>()) =>
  fc.asyncProperty(history, (events) => new Model(counts).run(events));

const RUNS = { numRuns: 300, seed: 18137 };

Deno.test("whoever leads, and whatever is lost, coordinators keep to what they said", async () => {
  const counts = new Map<string, number>();
  await fc.assert(holds(counts), RUNS);
  console.log(Object.fromEntries([...counts].sort(([a], [b]) => a < b ? -1 : 1)));
  for (const what of HAPPENS) assert((counts.get(what) ?? 0) > 20, `${what} was hardly seen`);
});

/** Replaces a method while something runs. */
function planted<T extends object, K extends keyof T>(prototype: T, name: K, fault: T[K]) {
  return async (run: () => Promise<void>) => {
    const right = prototype[name];
    prototype[name] = fault;
    try {
      await run();
    } finally {
      prototype[name] = right;
    }
  };
}

interface InnerRuntime {
  log: CoordinatorLog;
  readonly writer: { nextOffset: number };
  load(): Promise<void>;
}

const { prototype: runtime } = PartitionRuntime as unknown as { readonly prototype: InnerRuntime };
const { load } = runtime;

const FAULTS = {
  "a new coordinator serves without what is not committed yet": planted(
    runtime,
    "load",
    async function (this: InnerRuntime) {
      const { log } = this;
      this.log = Object.create(log, { endOffset: { value: log.committedOffset } });
      await load.call(this);
      this.log = log;
      this.writer.nextOffset = log.endOffset;
    },
  ),
  "answers do not wait until they are committed": planted(
    WaitingAnswers.prototype,
    "add",
    (_offset, done) => done(null),
  ),
  "a state outlives the epochs of others": planted(
    PartitionRuntime.prototype,
    "goesOnIn",
    () => true,
  ),
  "what a former leader appended counts as committed": planted(
    WaitingAnswers.prototype,
    "end",
    function (this: WaitingAnswers) {
      this.settle(Infinity);
    },
  ),
};

for (const [fault, during] of Object.entries(FAULTS)) {
  Deno.test(`the model of a failover notices when ${fault}`, () =>
    during(async () => {
      const { failed } = await fc.check(holds(), { ...RUNS, endOnFailure: true });
      assert(failed, "nothing was noticed");
    }));
}
