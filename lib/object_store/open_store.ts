/** Selects the implementation of `ObjectStore` for a URL, and loads only that one. */
import { fileURLToPath } from "node:url";
import {
  type ObjectStore,
  type RequestObserver,
  StoreError,
  type StoreLocation,
} from "./object_store.ts";
import { parseStoreUrl } from "./store_url.ts";

/** Sends no request. Throws "misconfigured" if the location is invalid. */
export async function openStore(
  location: StoreLocation,
  observer?: RequestObserver,
): Promise<ObjectStore> {
  const address = parseStoreUrl(location.url);
  if (typeof address === "string") {
    throw new StoreError("misconfigured", `invalid object store URL: ${address}`);
  }
  if (address.kind === "s3") {
    const { S3Store } = await import("./s3/s3_store.ts");
    return new S3Store({ ...location, ...address }, { observer });
  }
  const { DirectoryStore } = await import("./directory_store.ts");
  return new DirectoryStore(fileURLToPath(address.url), observer);
}
