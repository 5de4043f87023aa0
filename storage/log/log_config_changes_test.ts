/**
 * Alters each topic config that affects a log while the log is in use. The change must take effect
 * with the next append, segment, retention check or compaction pass.
 */
import { assert, assertEquals, assertNotEquals } from "../../lib/testing/assert.ts";
import { BrokerConfig } from "../../config/broker_config.ts";
import { TopicConfig } from "../../config/topic/topic_config.ts";
import { TOPIC_CONFIGS, type TopicConfigName } from "../../config/topic/topic_configs.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { Compression } from "../../protocol/records/compression/compression.ts";
import { cleanableRange, needsCleaning } from "../cleaner/cleanable.ts";
import { logConfigOf } from "./log_config.ts";
import { batchOfSize, TEST_TIME_MS, textBatch } from "../testing/batches.ts";
import { bytesOf, TestLog } from "../testing/test_log.ts";

type Values = { readonly [N in TopicConfigName]?: string };

/** A log whose topic configs can be altered. */
class AlteredLog extends TestLog {
  constructor(values: Values = {}) {
    super(configOf(values));
  }

  alter(values: Values): void {
    this.log.config = configOf(values);
  }

  /** Appends a single-record batch of `size` bytes. */
  appendBytes(size: number, timestamp = TEST_TIME_MS): void {
    this.appendBatch(batchOfSize(size, timestamp));
  }

  /** Appends one record. Returns the error name, or null if the record is accepted. */
  tryAppend(timestamp = TEST_TIME_MS): string | null {
    try {
      this.appendAt(timestamp, "a");
      return null;
    } catch (error) {
      if (error instanceof KafkaError) return error.errorName;
      throw error;
    }
  }

  /** The last batch, as stored. */
  get stored(): BatchView {
    return new BatchView(bytesOf(this.read(this.log.logEndOffset - 1)));
  }

  get fileBytes(): number {
    const name = `${String(this.log.activeSegmentOffset).padStart(20, "0")}.log`;
    return this.files.readFile(this.path(name)).length;
  }

  indexBytes(baseOffset: number): number {
    const name = `${String(baseOffset).padStart(20, "0")}.index`;
    return this.files.readFile(this.path(name)).length;
  }
}

function configOf(values: Values) {
  const broker = new BrokerConfig(new Map());
  return logConfigOf(new TopicConfig(new Map(Object.entries(values)), broker), broker);
}

/** Text that compresses better at higher compression levels. */
const PROSE = Array.from({ length: 4000 }, (_, i) => `${i * i % 977} ${i % 31 ** 2}`).join(" ");

/** Appends `PROSE` and returns the size of the stored batch. */
function storedSize(test: AlteredLog): number {
  test.appendBatch(textBatch([PROSE]));
  return test.stored.size;
}

/** Creates three closed segments and an active one, with one batch each, a minute apart. */
function segmented(values: Values): AlteredLog {
  const test = new AlteredLog({ "internal.segment.bytes": "100", ...values });
  for (let i = 0; i < 4; i++) test.appendBytes(100, TEST_TIME_MS + i * 60_000);
  test.log.raiseHighWatermark(Infinity);
  test.clock.advance(10 * 60_000);
  return test;
}

/** Applies only these configs and returns how many segments retention deletes. */
function deletedWith(test: AlteredLog, values: Values): number {
  test.alter({ "internal.segment.bytes": "100", ...values });
  return test.log.enforceRetention().reduce((sum, { count }) => sum + count, 0);
}

function needsCleaningNow(test: AlteredLog): boolean {
  const { log, clock } = test;
  return needsCleaning(
    cleanableRange(log, log.segments.closed[0].baseOffset, clock.now()),
    log.config,
  );
}

const DAY_MS = 24 * 60 * 60 * 1000;

const EFFECTS: { readonly [N in TopicConfigName]?: () => void } = {
  "cleanup.policy"() {
    const test = segmented({ "retention.bytes": "0" });
    assertEquals(deletedWith(test, { "retention.bytes": "0", "cleanup.policy": "compact" }), 0);
    assertEquals(test.tryAppend(), "INVALID_RECORD", "a compacted topic requires keys");
    assertEquals(deletedWith(test, { "retention.bytes": "0", "cleanup.policy": "" }), 0);
    assertEquals(test.tryAppend(), null);
    assert(deletedWith(test, { "retention.bytes": "0", "cleanup.policy": "delete" }) > 0);
  },
  "compression.type"() {
    const test = new AlteredLog();
    test.append("a");
    assertEquals(test.stored.compression, Compression.NONE);
    test.alter({ "compression.type": "snappy" });
    test.append("a");
    assertEquals(test.stored.compression, Compression.SNAPPY);
  },
  "compression.gzip.level"() {
    const test = new AlteredLog({ "compression.type": "gzip", "compression.gzip.level": "1" });
    const fast = storedSize(test);
    test.alter({ "compression.type": "gzip", "compression.gzip.level": "9" });
    assertNotEquals(storedSize(test), fast);
  },
  "compression.zstd.level"() {
    const test = new AlteredLog({ "compression.type": "zstd", "compression.zstd.level": "-50" });
    const fast = storedSize(test);
    test.alter({ "compression.type": "zstd", "compression.zstd.level": "19" });
    assertNotEquals(storedSize(test), fast);
  },
  "max.message.bytes"() {
    const test = new AlteredLog();
    test.alter({ "max.message.bytes": "10" });
    assertEquals(test.tryAppend(), "MESSAGE_TOO_LARGE");
  },
  "message.timestamp.type"() {
    const test = new AlteredLog();
    test.clock.advance(5);
    test.alter({ "message.timestamp.type": "LogAppendTime" });
    assertEquals(test.append("a").logAppendTimeMs, TEST_TIME_MS + 5);
  },
  "message.timestamp.before.max.ms"() {
    const test = new AlteredLog();
    assertEquals(test.tryAppend(TEST_TIME_MS - DAY_MS), null);
    test.alter({ "message.timestamp.before.max.ms": "1000" });
    assertEquals(test.tryAppend(TEST_TIME_MS - 1001), "INVALID_TIMESTAMP");
    assertEquals(test.tryAppend(TEST_TIME_MS - 1000), null);
  },
  "message.timestamp.after.max.ms"() {
    const test = new AlteredLog();
    assertEquals(test.tryAppend(TEST_TIME_MS + DAY_MS), "INVALID_TIMESTAMP");
    test.alter({ "message.timestamp.after.max.ms": String(DAY_MS) });
    assertEquals(test.tryAppend(TEST_TIME_MS + DAY_MS), null);
  },
  "segment.bytes"() {
    const large = { "max.message.bytes": "2000000" };
    const test = new AlteredLog(large);
    for (let i = 0; i < 2; i++) test.appendBytes(700_000);
    assertEquals(test.log.segments.count, 1);
    test.alter({ ...large, "segment.bytes": "1048576" });
    test.appendBytes(700_000);
    assertEquals(test.log.segments.count, 2);
  },
  "internal.segment.bytes"() {
    const test = new AlteredLog({ "segment.bytes": "1048576" });
    test.appendBytes(100);
    test.alter({ "segment.bytes": "1048576", "internal.segment.bytes": "150" });
    test.appendBytes(100);
    assertEquals(test.log.segments.count, 2);
  },
  "segment.ms"() {
    const test = new AlteredLog();
    test.appendBytes(100);
    test.alter({ "segment.ms": "1000" });
    test.appendBytes(100, TEST_TIME_MS + 1000);
    assertEquals(test.log.segments.count, 1);
    test.appendBytes(100, TEST_TIME_MS + 1001);
    assertEquals(test.log.segments.count, 2);
  },
  "segment.jitter.ms"() {
    const aged = { "segment.ms": String(DAY_MS), "message.timestamp.after.max.ms": "9999999999" };
    const test = new AlteredLog(aged);
    test.alter({ ...aged, "segment.jitter.ms": String(DAY_MS) });
    test.appendBytes(100);
    test.appendBytes(100, TEST_TIME_MS + DAY_MS);
    assertEquals(test.log.segments.count, 1, "the current segment was created without jitter");
    test.appendBytes(100, TEST_TIME_MS + DAY_MS + 1);
    test.appendBytes(100, TEST_TIME_MS + 2 * DAY_MS + 1);
    assertEquals(test.log.segments.count, 3, "the next segment has jitter");
  },
  "segment.index.bytes"() {
    const dense = { "index.interval.bytes": "0" };
    const test = new AlteredLog(dense);
    const small = { ...dense, "internal.segment.bytes": "1000" };
    test.alter({ ...small, "segment.index.bytes": "40" });
    for (let i = 0; i < 30; i++) test.appendBytes(100);
    const lengths = test.log.segments.closed.map(({ size }) => size);
    assertEquals(lengths, [1000, 600, 600, 600], "later segments are full at five index entries");
  },
  "index.interval.bytes"() {
    const small = { "internal.segment.bytes": "500" };
    const test = new AlteredLog(small);
    test.alter({ ...small, "index.interval.bytes": "100" });
    for (let i = 0; i < 11; i++) test.appendBytes(100);
    assertEquals([test.indexBytes(0), test.indexBytes(5)], [0, 2 * 8]);
  },
  "file.delete.delay.ms"() {
    const test = segmented({});
    const pendingDeletions = () =>
      test.names.filter((name) => name.endsWith(".log.deleted")).length;
    assertEquals(deletedWith(test, { "retention.bytes": "300" }), 1);
    test.alter({ "file.delete.delay.ms": "5" });
    test.log.raiseLogStart(2);
    assertEquals(pendingDeletions(), 2);
    test.clock.advance(5);
    assertEquals(pendingDeletions(), 1);
  },
  "preallocate"() {
    const small = { "internal.segment.bytes": "300" };
    const test = new AlteredLog(small);
    test.alter({ ...small, "preallocate": "true" });
    for (let i = 0; i < 4; i++) test.appendBytes(100);
    assertEquals([test.log.size, test.fileBytes], [400, 300]);
  },
  "flush.messages"() {
    const test = new AlteredLog();
    test.append("a");
    assertEquals(test.log.mustSync, false);
    test.alter({ "flush.messages": "1" });
    assertEquals(test.log.mustSync, true);
  },
  "flush.ms"() {
    const test = new AlteredLog();
    test.append("a");
    test.clock.advance(5000);
    assertEquals(test.log.isSyncDue, false);
    test.alter({ "flush.ms": "5000" });
    assertEquals(test.log.isSyncDue, true);
  },
  "retention.bytes"() {
    const test = segmented({});
    assertEquals(deletedWith(test, {}), 0);
    assertEquals(deletedWith(test, { "retention.bytes": "200" }), 2);
  },
  "retention.ms"() {
    const test = segmented({});
    assertEquals(deletedWith(test, { "retention.ms": "-1" }), 0);
    assertEquals(deletedWith(test, { "retention.ms": String(9 * 60_000) }), 1);
  },
  "min.cleanable.dirty.ratio"() {
    const test = segmented({ "min.cleanable.dirty.ratio": "1" });
    assertEquals(needsCleaningNow(test), false);
    test.alter({ "min.cleanable.dirty.ratio": "0.5" });
    assertEquals(needsCleaningNow(test), true);
  },
  "min.compaction.lag.ms"() {
    const test = segmented({});
    assertEquals(needsCleaningNow(test), true);
    test.alter({ "min.compaction.lag.ms": String(DAY_MS) });
    assertEquals(needsCleaningNow(test), false);
  },
  "max.compaction.lag.ms"() {
    const test = segmented({ "min.cleanable.dirty.ratio": "1" });
    test.alter({ "min.cleanable.dirty.ratio": "1", "max.compaction.lag.ms": "60000" });
    assertEquals(needsCleaningNow(test), true);
  },
};

/** The remaining configs, and the files that test them. */
const ELSEWHERE: { readonly [N in TopicConfigName]?: string } = {
  "confluent.key.schema.validation": "services/registry/record_schemas_test.ts",
  "confluent.key.subject.name.strategy": "services/registry/record_schemas_test.ts",
  "confluent.value.schema.validation": "services/registry/record_schemas_test.ts",
  "confluent.value.subject.name.strategy": "services/registry/record_schemas_test.ts",
  "delete.retention.ms": "storage/cleaner/log_cleaner_test.ts",
  "errors.deadletterqueue.group.enable": "tests/system/share/dead_letter_writer_test.ts",
  "follower.replication.throttled.replicas": "broker/fetch/replication_test.ts",
  "leader.replication.throttled.replicas": "broker/fetch/replication_test.ts",
  "local.retention.bytes": "tests/system/tiering/",
  "local.retention.ms": "tests/system/tiering/",
  "max.decompressed.message.bytes": "storage/log/record_validator_test.ts",
  "min.insync.replicas": "cluster/replicas/partition_test.ts",
  "remote.copy.lag.bytes": "tests/system/tiering/",
  "remote.copy.lag.ms": "tests/system/tiering/",
  "remote.log.copy.disable": "tests/system/tiering/",
  "remote.log.delete.on.disable": "tests/system/tiering/",
  "remote.storage.enable": "tests/system/tiering/",
  "takhin.remote.lag.ms": "tests/system/tiering/",
  "takhin.encryption": "storage/encryption/encrypted_log_test.ts",
  "takhin.mask.sources": "tests/system/masking/copies_test.ts",
  "takhin.schemas.first.id": "services/registry/store/write_safety_test.ts",
  "unclean.leader.election.enable": "cluster/controller/partitions_test.ts",
};

for (const [name, check] of Object.entries(EFFECTS)) {
  Deno.test(`altering ${name} takes effect on an open log`, check);
}

Deno.test("every topic config that has an effect is covered by a test", () => {
  const effective = Object.entries(TOPIC_CONFIGS).filter(([, key]) => !("unused" in key));
  const covered = [...Object.keys(EFFECTS), ...Object.keys(ELSEWHERE)];
  assertEquals(effective.map(([name]) => name).sort(), covered.sort());
});
