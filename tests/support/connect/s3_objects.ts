/** Reads the objects that a sink has written to the S3 server. */
import { listPages } from "../../../lib/object_store/object_store.ts";
import { S3Store } from "../../../lib/object_store/s3/s3_store.ts";
import { eventually } from "../../../lib/testing/wait.ts";
import type { S3Server } from "../s3_server.ts";

class Objects implements Disposable {
  private readonly store: S3Store;

  constructor(s3: S3Server, prefix: string) {
    this.store = new S3Store({ ...s3, prefix, region: null }, { env: (name) => s3.env[name] });
  }

  async keys(): Promise<string[]> {
    const pages = await Array.fromAsync(listPages(this.store, ""));
    return pages.flatMap(({ objects }) => objects.map(({ key }) => key));
  }

  async text(key: string): Promise<string> {
    return new TextDecoder().decode((await this.store.get(key))!.bytes);
  }

  [Symbol.dispose](): void {
    this.store.close();
  }
}

/** Waits for at least `count` objects below `prefix`, and returns their contents in key order. */
export async function waitForObjects(
  s3: S3Server,
  prefix: string,
  count: number,
  timeoutMs?: number,
): Promise<Map<string, string>> {
  using objects = new Objects(s3, prefix);
  const keys = await eventually(`${count} objects below ${prefix}`, async (observe) => {
    const keys = await objects.keys();
    observe(`${keys.length} objects`);
    return keys.length < count ? undefined : keys;
  }, timeoutMs);
  const contents = new Map<string, string>();
  for (const key of keys) contents.set(key, await objects.text(key));
  return contents;
}

/** Waits until the contents of the last object in key order match. */
export async function waitForLastObject(
  s3: S3Server,
  prefix: string,
  what: string,
  matches: (text: string) => boolean,
  timeoutMs?: number,
): Promise<void> {
  using objects = new Objects(s3, prefix);
  await eventually(`${what} below ${prefix}`, async (observe) => {
    const key = (await objects.keys()).at(-1);
    if (key === undefined) return undefined;
    const text = await objects.text(key);
    observe(`${key}: ${text}`);
    return matches(text) || undefined;
  }, timeoutMs);
}
