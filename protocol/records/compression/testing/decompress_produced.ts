/** Runs the broker's decompression of produced batches, for tests that compare the output. */
import { type decompress, withProducedRecords } from "../compression.ts";

/** Returns a copy of the records that `withProducedRecords` lends. */
export const decompressProduced: typeof decompress = (id, bytes, bytesMax, implementation) =>
  withProducedRecords(id, bytes, bytesMax, (data) => data.slice(), implementation);
