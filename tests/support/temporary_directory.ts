/**
 * A directory that is deleted on disposal: `await using directory = await
 * TemporaryDirectory.create()`.
 */
export class TemporaryFolder implements AsyncDisposable {
  private constructor(readonly path: string) {}

  static async make(): Promise<TemporaryFolder> {
    return new TemporaryFolder(await Deno.makeTempDir({ prefix: "takhin_" }));
  }

  /** Returns a path inside the directory. */
  join(...names: string[]): string {
    return [this.path, ...names].join("/");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Deno.remove(this.path, { recursive: true });
  }
}
