/** A file or standard input, read in chunks. */
import { ArgumentError } from "../../lib/text/args.ts";

const CHUNK_BYTES = 256 * 1024;

export class InputFile implements Disposable {
  /** `size` is null unless it is a regular file. */
  private constructor(private readonly file: Deno.FsFile | null, readonly size: number | null) {}

  /** Only a regular file can be read more than once. */
  get isRegular(): boolean {
    return this.size !== null;
  }

  get isTerminal(): boolean {
    return (this.file ?? Deno.stdin).isTerminal();
  }

  /** Standard input if there is no path. Throws `ArgumentError`. */
  static async open(path: string | undefined): Promise<InputFile> {
    if (path === undefined) return new InputFile(null, null);
    const file = await Deno.open(path).catch((error) => {
      throw new ArgumentError(`cannot read ${path}: ${error.message}`);
    });
    const { isFile, isDirectory, size } = await file.stat();
    if (!isDirectory) return new InputFile(file, isFile ? size : null);
    file.close();
    throw new ArgumentError(`cannot read ${path}: it is a directory`);
  }

  /** Starts at the beginning of a regular file. */
  async *chunks(): AsyncGenerator<Uint8Array> {
    const { file } = this;
    if (file === null) return yield* Deno.stdin.readable;
    if (this.isRegular) await file.seek(0, Deno.SeekMode.Start);
    for (const buffer = new Uint8Array(CHUNK_BYTES);;) {
      const length = await file.read(buffer);
      if (length === null) return;
      yield buffer.slice(0, length);
    }
  }

  [Symbol.dispose](): void {
    this.file?.close();
  }
}
