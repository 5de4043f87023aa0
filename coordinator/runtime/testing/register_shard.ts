/** A minimal state machine for runtime tests: a map from names to numbers. */
import type { ImageChanges } from "../../../cluster/image/apply.ts";
import { EMPTY_IMAGE, type MetadataImage } from "../../../cluster/image/metadata_image.ts";
import type { Clock } from "../../../lib/async/clock.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { Scheduler, STEP_MS_MAX } from "../../../lib/async/scheduler.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import type { LogOutput } from "../../../lib/logging/log_output.ts";
import { UnknownCoordinatorRecordError } from "../../../protocol/coordinator_record.ts";
import type { KafkaError } from "../../../protocol/errors.ts";
import {
  Compression,
  type CompressionId,
} from "../../../protocol/records/compression/compression.ts";
import type { RecordFormat, RuntimeEnvironment } from "../runtime_environment.ts";
import type { CoordinatorResult, CoordinatorShard, ShardContext } from "../shard.ts";
import type { StateUsage } from "../state_budget.ts";

/** A null `value` is a tombstone. */
export interface Entry {
  readonly name: string;
  readonly value: number | null;
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

const format: RecordFormat<Entry> = {
  encode: ({ name, value }) => ({
    key: encoder.encode(name),
    value: value === null ? null : encoder.encode(String(value)),
  }),
  decodeAt({ bytes }, { keyStart, keyLength, valueStart, valueLength }) {
    const text = (at: number, length: number) => decoder.decode(bytes.subarray(at, at + length));
    const name = text(keyStart, keyLength);
    if (name === "unknown type") throw new UnknownCoordinatorRecordError(name);
    return { name, value: valueLength < 0 ? null : Number(text(valueStart, valueLength)) };
  },
};

export class RegisterShard implements CoordinatorShard<Entry> {
  readonly values = new Map<string, number>();
  readonly replayed: (readonly [name: string, offset: number, producerId: number])[] = [];
  readonly transactions: (readonly [producerId: number, committed: boolean])[] = [];
  readonly images: MetadataImage[] = [];
  usage?: StateUsage<Entry>;
  loaded = false;
  isolatedWith: KafkaError | null = null;
  unloadedWith: KafkaError | null = null;

  constructor(readonly context: ShardContext<Entry>) {}

  replay({ name, value }: Entry, offset: number, producerId: number): void {
    this.replayed.push([name, offset, producerId]);
    if (name === "broken") throw new TypeError("a bug in the state machine");
    if (value === null) this.values.delete(name);
    else this.values.set(name, value);
  }

  replayEndTransaction(producerId: number, committed: boolean): void {
    this.transactions.push([producerId, committed]);
  }

  onLoaded(): void {
    this.loaded = true;
  }

  onUnloaded(error: KafkaError): void {
    this.unloadedWith = error;
  }

  onIsolated(error: KafkaError): void {
    this.isolatedWith = error;
  }

  onImage(image: MetadataImage, _changes: ImageChanges): void {
    this.images.push(image);
  }
}

/** Returns a command that sets a name and responds with its previous value. */
export const set = (name: string, value: number | null) =>
(
  shard: RegisterShard,
): CoordinatorResult<Entry, number | undefined> => ({
  records: [{ name, value }],
  response: shard.values.get(name),
});

/** A runtime environment that the test controls. */
export class TestEnvironment implements RuntimeEnvironment<Entry, RegisterShard> {
  readonly format = format;
  readonly clock = new ManualClock();
  readonly random = new SeededRandom(1);
  readonly lines: string[] = [];
  readonly logger: LogOutput;
  readonly shards: RegisterShard[] = [];
  current: MetadataImage = EMPTY_IMAGE;
  private deferred: (() => void)[] = [];

  constructor() {
    const logMessage = (message: string) => void this.lines.push(message);
    this.logger = { debug: logMessage, info: logMessage, warn: logMessage, error: logMessage };
  }

  readonly image = () => this.current;
  readonly createShard = (context: ShardContext<Entry>) => {
    const shard = new RegisterShard(context);
    this.shards.push(shard);
    return shard;
  };
  readonly defer = (run: () => void) => void this.deferred.push(run);
  /** Advances by a full step on every read, so that the scheduler always yields. */
  private readonly pacedClock: Clock = {
    now: () => this.clock.now(),
    monotonic: () => this.pacedMs += STEP_MS_MAX,
    schedule: (delayMs, run) => this.clock.schedule(delayMs, run),
  };
  private pacedMs = 0;
  readonly scheduler = new Scheduler(this.pacedClock, this.defer);
  lingerMs = -1;
  readonly appendLingerMs = () => this.lingerMs;
  codec: CompressionId = Compression.NONE;
  readonly compression = () => this.codec;
  readonly commitTimeoutMs = () => 5000;
  readonly loadBufferBytes = () => 100;

  /** Ends the event loop iteration by running the deferred callbacks. */
  runDeferred(): void {
    for (const run of this.deferred.splice(0)) run();
  }

  /** Runs deferred callbacks and microtasks until none remain. */
  async settle(): Promise<void> {
    do {
      this.runDeferred();
      for (let i = 0; i < 10; i++) await Promise.resolve();
    } while (this.deferred.length > 0);
  }
}
