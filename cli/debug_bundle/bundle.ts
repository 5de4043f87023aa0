/**
 * Writes an archive of parts, each with a time and size limit. A failed part is recorded and does
 * not stop the others.
 */
import { TAR_END, tarEntry } from "../../lib/fs/tar.ts";

/** The timeout for collecting one part. */
export const PART_MS_MAX = 10_000;

export interface Part {
  /** The file name in the archive. */
  readonly name: string;
  /** The size limit. The part is truncated at a line boundary. */
  readonly bytesMax: number;
  /** Yields the text in chunks. Slow operations must stop when `signal` is aborted. */
  readonly collect: (signal: AbortSignal) => AsyncIterable<string> | Iterable<string>;
}

/** The outcome of collecting a part. */
export interface PartReport {
  readonly name: string;
  readonly bytes: number;
  /** Why the part is truncated, or null if it is complete. */
  readonly incomplete: string | null;
}

const encoder = new TextEncoder();

export class Bundle {
  readonly reports: PartReport[] = [];

  /** `transform` is applied to the text of each part before it is written. */
  constructor(
    private readonly write: (bytes: Uint8Array) => Promise<void>,
    private readonly transform: (text: string) => string,
    private readonly now: () => number,
  ) {}

  async add(part: Part): Promise<void> {
    const { text, incomplete } = await collectPart(part);
    const content = encoder.encode(this.transform(text));
    this.reports.push({ name: part.name, bytes: content.length, incomplete });
    if (content.length > 0) await this.put(part.name, content);
  }

  private async put(name: string, content: Uint8Array): Promise<void> {
    await this.write(tarEntry({ name, content, modifiedMs: this.now() }));
  }

  /** Writes the manifest, with `metadata` before the list of parts, and ends the archive. */
  async end(metadata: Readonly<Record<string, unknown>>): Promise<void> {
    const manifest = JSON.stringify({ ...metadata, parts: this.reports }, null, 2);
    await this.put("manifest.json", encoder.encode(`${manifest}\n`));
    await this.write(TAR_END);
  }
}

async function collectPart(
  { collect, bytesMax }: Part,
): Promise<{ text: string; incomplete: string | null }> {
  const chunks: string[] = [];
  let length = 0;
  const abort = new AbortController();
  const timeout = Promise.withResolvers<string>();
  const timer = setTimeout(() => {
    timeout.resolve(`timed out after ${PART_MS_MAX / 1000} seconds`);
    abort.abort();
  }, PART_MS_MAX);
  const gather = async () => {
    for await (const chunk of collect(abort.signal)) {
      if (abort.signal.aborted) break;
      if (length + chunk.length > bytesMax) return `exceeded the limit of ${bytesMax} bytes`;
      chunks.push(chunk);
      length += chunk.length;
    }
    return null;
  };
  const failed = (error: unknown) => error instanceof Error ? error.message : String(error);
  const incomplete = await Promise.race([gather().catch(failed), timeout.promise]);
  clearTimeout(timer);
  return { text: chunks.join(""), incomplete };
}
