/** A file or standard input, read in chunks. */
import { ArgumentError } from "../../lib/text/args.ts";

const CHUNK_BYTES = 256 * 1024;

export class InputFile implements Disposable {
  /** Only a regular file can be read more than once. */
  private constructor(private readonly file: Deno.FsFile | null, readonly isRegular: boolean) {}

  /** Standard input if there is no path. Throws `ArgumentError`. */
  static async open(path: string | undefined): Promise<InputFile> {
    if (path === undefined) return new InputFile(null, false);
    const file = await Deno.open(path).catch((error) => {
      throw new ArgumentError(`cannot read ${path}: ${error.message}`);
    });
    const { isFile, isDirectory } = await file.stat();
    if (!isDirectory) return new InputFile(file, isFile);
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
