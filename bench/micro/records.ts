/** Benchmarks record batch processing: checksum, scan and validation. */
import { crc32c, crc32cSliced } from "../../lib/crypto/crc32c.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { BatchBuilder } from "../../protocol/records/builder.ts";
import { Compression, type CompressionId } from "../../protocol/records/compression/compression.ts";
import { RecordCursor } from "../../protocol/records/record_cursor.ts";
import { DEFAULT_LOG_CONFIG } from "../../storage/log/log_config.ts";
import { assignOffsets, validateRecords } from "../../storage/log/record_validator.ts";
import type { MicroCase, MicroGroup } from "./runner.ts";

const TIMESTAMP = 1_700_000_000_000;

/** Builds a producer batch whose records have random letters as values and no keys. */
export function createBatch(
  recordBytes: number,
  recordCount: number,
  compression: CompressionId = Compression.NONE,
  timestamp = TIMESTAMP,
): Uint8Array {
  const random = new SeededRandom(recordBytes);
  const builder = new BatchBuilder({ compression });
  for (let i = 0; i < recordCount; i++) {
    const value = random.bytes(recordBytes).map((byte) => 65 + byte % 26);
    builder.append({ value, timestamp: timestamp + i });
  }
  return builder.build();
}

const sizeName = (bytes: number) =>
  bytes >= 1 << 20 ? `${bytes >> 20} MiB` : bytes >= 1024 ? `${bytes >> 10} KiB` : `${bytes} B`;

function checksumGroups(): MicroGroup[] {
  return [64, 16 << 10].map((size) => {
    const bytes = new SeededRandom(size).bytes(size);
    return {
      name: `CRC-32C of ${sizeName(size)}`,
      cases: [
        { name: "selected by size", bytes: size, run: () => crc32c(bytes) },
        { name: "slice-by-16", bytes: size, run: () => crc32cSliced(bytes) },
      ],
    };
  });
}

function validationGroup(recordBytes: number, recordCount: number): MicroGroup {
  const bytes = createBatch(recordBytes, recordCount);
  const batch = new BatchView(bytes);
  const cursor = new RecordCursor();
  const context = {
    config: DEFAULT_LOG_CONFIG,
    origin: "client",
    baseOffset: 0,
    leaderEpoch: 0,
    nowMs: TIMESTAMP,
  } as const;
  const cases: MicroCase[] = [
    { name: "checksum", bytes: bytes.length, run: () => batch.isValid },
    {
      name: "record scan",
      bytes: bytes.length,
      run() {
        cursor.reset(bytes, batch.recordsStart, batch.end, batch.recordCount);
        while (cursor.next());
        return cursor.offsetDelta;
      },
    },
    {
      name: "validation without checksum",
      bytes: bytes.length,
      run: () => assignOffsets(batch, validateRecords(batch, context), context),
    },
  ];
  return { name: `batch of ${recordCount} records of ${recordBytes} B`, cases };
}

export function recordGroups(): MicroGroup[] {
  return [
    ...checksumGroups(),
    validationGroup(1024, 16),
    validationGroup(100, 160),
  ];
}
