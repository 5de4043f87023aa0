/** An archive of parts, each within a time and a size; what fails is noted, and the next one begins. */
import { TAR_END, tarEntry } from "../../lib/fs/tar.ts";

/** How long one part may take, in milliseconds. */
export const PART_MS_MAX = 10_000;

export interface Part {
  /** The name of its file. */
  readonly name: string;
  /** What is beyond this is left out, whole lines only, in bytes. */
  readonly bytesMax: number;
  /** Gives the text in pieces. What takes long ends when `signal` is aborted. */
  readonly collect: (signal: AbortSignal) => AsyncIterable<string> | Iterable<string>;
}

/** What became of a part. */
export interface PartReport {
  readonly name: string;
  readonly bytes: number;
  /** Why it ends where it does; null where it is whole. */
  readonly incomplete: string | null;
}

const encoder = new TextEncoder();

export class Bundle {
  readonly reports: PartReport[] = [];

  /** `change` has the last word on each text. */
  constructor(
    private readonly write: (bytes: Uint8Array) => Promise<void>,
    private readonly change: (text: string) => string,
    private readonly now: () => number,
  ) {}

  async add(part: Part): Promise<void> {
    const { text, incomplete } = await collected(part);
    const content = encoder.encode(this.change(text));
    this.reports.push({ name: part.name, bytes: content.length, incomplete });
    if (content.length > 0) await this.put(part.name, content);
  }

  private async put(name: string, content: Uint8Array): Promise<void> {
    await this.write(tarEntry({ name, content, modifiedMs: this.now() }));
  }

  /** Closes the archive with a list of what is in it; `facts` stand above that. */
  async end(facts: Readonly<Record<string, unknown>>): Promise<void> {
    const manifest = JSON.stringify({ ...facts, parts: this.reports }, null, 2);
    await this.put("manifest.json", encoder.encode(`${manifest}\n`));
    await this.write(TAR_END);
  }
}

async function collected(
  { collect, bytesMax }: Part,
): Promise<{ text: string; incomplete: string | null }> {
  const pieces: string[] = [];
  let length = 0;
  const abort = new AbortController();
  const late = Promise.withResolvers<string>();
  const timer = setTimeout(() => {
    late.resolve(`it took longer than ${PART_MS_MAX / 1000} seconds`);
    abort.abort();
  }, PART_MS_MAX);
  const gather = async () => {
    for await (const piece of collect(abort.signal)) {
      if (abort.signal.aborted) break;
      if (length + piece.length > bytesMax) return `it has more than ${bytesMax} bytes`;
      pieces.push(piece);
      length += piece.length;
    }
    return null;
  };
  const failed = (error: unknown) => error instanceof Error ? error.message : String(error);
  const incomplete = await Promise.race([gather().catch(failed), late.promise]);
  clearTimeout(timer);
  return { text: pieces.join(""), incomplete };
}
