/** Writes a file that appears under its name only when it is complete. */
import { InputError } from "../command.ts";
import { onInterrupt } from "../node/signals.ts";

const encoder = new TextEncoder();

/**
 * Writes to `PATH.PID.partial` and renames it on success. A device or a pipe is written directly, because a
 * rename would replace it. Throws `InputError` for file system errors, and if a signal interrupts it.
 */
export async function writeFileAtomically(
  path: string,
  fill: (write: (text: string) => void) => Promise<void>,
): Promise<void> {
  const attempt = <T>(run: () => T): T => {
    try {
      return run();
    } catch (error) {
      throw new InputError(`cannot write ${path}: ${(error as Error).message}`, { cause: error });
    }
  };
  const fillFile = (file: Deno.FsFile) =>
    fill((text) =>
      attempt(() => {
        const bytes = encoder.encode(text);
        for (let done = 0; done < bytes.length;) done += file.writeSync(bytes.subarray(done));
      })
    );
  const existing = attempt(() => statOrNull(path));
  if (existing !== null && !existing.isFile) {
    using file = attempt(() => Deno.openSync(path, { write: true }));
    return await fillFile(file);
  }
  // An existing file keeps its permissions, and a symbolic link keeps pointing at it.
  const target = existing === null ? path : attempt(() => Deno.realPathSync(path));
  const partial = `${target}.${Deno.pid}.partial`;
  const mode = (existing?.mode ?? 0o666) & 0o777;
  const interrupted = Promise.withResolvers<never>();
  using _signals = onInterrupt(() =>
    interrupted.reject(new InputError(`interrupted; ${path} was not written`))
  );
  const file = attempt(() => Deno.openSync(partial, { write: true, createNew: true, mode }));
  try {
    try {
      await Promise.race([fillFile(file), interrupted.promise]);
      attempt(() => file.syncSync());
    } finally {
      file.close();
    }
    attempt(() => Deno.renameSync(partial, target));
  } catch (error) {
    attempt(() => Deno.removeSync(partial));
    throw error;
  }
}

function statOrNull(path: string): Deno.FileInfo | null {
  try {
    return Deno.statSync(path);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return null;
    throw error;
  }
}
