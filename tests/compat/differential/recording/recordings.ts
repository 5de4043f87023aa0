/**
 * Recordings of Apache Kafka's normalized responses, one file per suite. A file has zstd-compressed
 * JSON lines: the fingerprint, then one test case per line. `zstdcat FILE` prints it.
 */
import { zstdDecompressSync } from "node:zlib";
import { zstdCompress } from "../../../../lib/compression/zstd.ts";
import { joinPath } from "../../../../lib/fs/files.ts";
import { PROJECT } from "../../../support/processes/spawn.ts";
import type { Fingerprint } from "./fingerprint.ts";
import type { Transcript } from "./transcript.ts";

const DIRECTORY = joinPath(PROJECT, "tests/testdata/differential");

/** Higher levels block the event loop long enough to disturb the suites that are still running. */
const ZSTD_LEVEL = 9;

/** A recording is missing or stale, so another attempt would fail too. */
export class RecordingError extends Error {
  override name = "RecordingError";
}

/** Returns the command that records these suites. */
export function recordCommand(suites: readonly string[]): string {
  return `COMPAT_RECORD=1 COMPAT_SETS=${suites.join(",")} deno task compat differential`;
}

/** The recordings of the suites that share a fingerprint. */
export class Recordings {
  constructor(
    private readonly suites: readonly string[],
    private readonly fingerprint: Fingerprint,
    private readonly directory = DIRECTORY,
  ) {}

  async write(suite: string, transcript: Transcript): Promise<void> {
    const text = `${[JSON.stringify(this.fingerprint), ...transcript].join("\n")}\n`;
    await Deno.mkdir(this.directory, { recursive: true });
    await Deno.writeFile(
      this.path(suite),
      zstdCompress(new TextEncoder().encode(text), ZSTD_LEVEL),
    );
  }

  /** Throws `RecordingError` if the recording is missing or has another fingerprint. */
  async read(suite: string): Promise<Transcript> {
    const bytes = await Deno.readFile(this.path(suite)).catch((error) => {
      throw error instanceof Deno.errors.NotFound ? this.error("missing") : error;
    });
    const lines = new TextDecoder().decode(zstdDecompressSync(bytes)).trimEnd().split("\n");
    const recorded: Record<string, string> = JSON.parse(lines[0]);
    for (const [input, value] of Object.entries(this.fingerprint)) {
      if (recorded[input] !== value) throw this.error(`stale, because the ${input} changed`);
    }
    return lines.slice(1);
  }

  private error(state: string): RecordingError {
    return new RecordingError(`the recording is ${state}; run ${recordCommand(this.suites)}`);
  }

  private path(suite: string): string {
    return joinPath(this.directory, `${suite}.jsonl.zst`);
  }
}
