/** Cases with Kafka's results, which `recorded_test.ts` replays without Java. */
import { brotliCompressSync, brotliDecompressSync } from "node:zlib";
import type { Case, Results } from "./case.ts";

const FILE = new URL("testdata/recorded.json.br", import.meta.url);

export interface RecordedCase extends Case {
  readonly name: string;
  readonly results: Results;
}

export async function readRecording(): Promise<RecordedCase[]> {
  return JSON.parse(brotliDecompressSync(await Deno.readFile(FILE)).toString());
}

export async function writeRecording(cases: readonly RecordedCase[]): Promise<void> {
  await Deno.writeFile(FILE, brotliCompressSync(JSON.stringify(cases)));
}
