/** A node for a test: on a port that is free, with data that go when it ends. */

type Configs = Readonly<Record<string, string>>;

/**
 * Starts a node on such configs, of which `given` may say otherwise. `start` is to call `onReleased` when
 * the node's folders are not used any more.
 */
export async function withTemporaryData<T>(
  given: Configs,
  start: (config: Configs, onReleased?: () => void) => Promise<T>,
): Promise<T> {
  const config = { "listeners": "PLAINTEXT://127.0.0.1:0", ...given };
  if ("log.dirs" in given || "log.dir" in given) return await start(config);
  const path = Deno.makeTempDirSync({ prefix: "takhin_" });
  let isThere = true;
  const remove = () => {
    if (isThere) Deno.removeSync(path, { recursive: true });
    isThere = false;
  };
  try {
    return await start({ ...config, "log.dirs": path }, remove);
  } catch (error) {
    remove();
    throw error;
  }
}
