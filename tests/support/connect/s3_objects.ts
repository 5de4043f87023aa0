/** Reads the objects that a sink has written to the S3 server. */
import { listPages } from "../../../lib/object_store/object_store.ts";
import { S3Store } from "../../../lib/object_store/s3/s3_store.ts";
import { eventually } from "../../../lib/testing/wait.ts";
import type { S3Server } from "../s3_server.ts";

/** Waits for at least `count` objects below `prefix`, and returns their contents in key order. */
export async function waitForObjects(
  s3: S3Server,
  prefix: string,
  count: number,
  timeoutMs?: number,
): Promise<Map<string, string>> {
  const store = new S3Store({ ...s3, prefix, region: null }, { env: (name) => s3.env[name] });
  using _ = { [Symbol.dispose]: () => store.close() };
  const keys = await eventually(`${count} objects below ${prefix}`, async (observe) => {
    const objects = (await Array.fromAsync(listPages(store, ""))).flatMap((page) => page.objects);
    observe(`${objects.length} objects`);
    return objects.length < count ? undefined : objects.map(({ key }) => key);
  }, timeoutMs);
  const contents = new Map<string, string>();
  for (const key of keys) {
    contents.set(key, new TextDecoder().decode((await store.get(key))!.bytes));
  }
  return contents;
}
