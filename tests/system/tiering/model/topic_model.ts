/** The records that a consumer must, may and must not get from a topic. */
import { assert, assertEquals } from "../../../../lib/testing/assert.ts";

export const DAY_MS = 86_400_000;

/** Between Kafka's default retention and the age of the old records. */
export const RETENTION_MS = 20 * DAY_MS;

export interface KeyValue {
  readonly key: string;
  readonly value: string | null;
}

interface ModelRecord extends KeyValue {
  readonly isOld: boolean;
  /** Optional records have expired, been superseded or been lost. Erased ones were then seen to be absent. */
  state: "required" | "optional" | "erased";
}

export class TopicModel {
  private readonly records = new Map<number, ModelRecord>();

  constructor(readonly name: string, private configs: Readonly<Record<string, string>>) {}

  get isCompacted(): boolean {
    return this.configs["cleanup.policy"].includes("compact");
  }

  append(offset: number, record: KeyValue, isOld: boolean): void {
    const state = this.records.get(offset)?.state ?? "erased";
    assertEquals(state, "erased", `${this.name}: offset ${offset} was assigned twice`);
    this.records.set(offset, { ...record, isOld, state: "required" });
    this.configure({});
  }

  configure(changes: Readonly<Record<string, string>>): void {
    const configs = this.configs = { ...this.configs, ...changes };
    const expires = configs["cleanup.policy"].includes("delete") &&
      configs["retention.ms"] === `${RETENTION_MS}`;
    for (const [offset, record] of this.records) {
      const isCleanable = this.isCompacted &&
        (record.value === null || this.laterOffsetsOf(offset).length > 0);
      if ((expires && record.isOld) || isCleanable) this.lose(offset, offset + 1);
    }
  }

  lose(from: number, to: number): void {
    for (let offset = from; offset < to; offset++) {
      const record = this.records.get(offset);
      if (record?.state === "required") record.state = "optional";
    }
  }

  private laterOffsetsOf(offset: number): number[] {
    const { key } = this.records.get(offset)!;
    return [...this.records].filter(([at, each]) => at > offset && each.key === key).map(([at]) =>
      at
    );
  }

  /**
   * A replica or a backup of a compacted log may be less compacted than another one. An erased record
   * may then reappear, but only if it is a tombstone or is followed by a record that supersedes it.
   */
  check(read: ReadonlyMap<number, KeyValue>, mayBeLessCompacted: boolean): void {
    for (const [offset, actual] of read) {
      const record = this.records.get(offset);
      const where = `${this.name}: offset ${offset}`;
      assertEquals(actual, record && { key: record.key, value: record.value }, where);
      if (record!.state !== "erased") continue;
      const isHarmless = actual.value === null ||
        this.laterOffsetsOf(offset).some((at) => read.has(at));
      assert(mayBeLessCompacted && isHarmless, `${where} was erased and has returned`);
      record!.state = "optional";
    }
    for (const [offset, record] of this.records) {
      if (read.has(offset)) continue;
      assert(record.state !== "required", `${this.name}: offset ${offset} is lost`);
      record.state = "erased";
    }
  }
}
