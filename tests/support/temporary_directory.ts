import { sep } from "node:path";

/**
 * A directory that is deleted on disposal: `await using directory = await
 * TemporaryDirectory.create()`.
 */
export class TemporaryDirectory implements AsyncDisposable {
  private constructor(readonly path: string) {}

  static async create(parent?: string): Promise<TemporaryDirectory> {
    const path = await Deno.makeTempDir({ dir: parent, prefix: "takhin_" });
    // Windows accepts slashes, and its backslashes would be escapes in properties and JAAS files.
    return new TemporaryDirectory(path.replaceAll(sep, "/"));
  }

  /** Returns a path inside the directory. */
  join(...names: string[]): string {
    return [this.path, ...names].join("/");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Deno.remove(this.path, { recursive: true });
  }
}
