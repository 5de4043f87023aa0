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
  switch (address.kind) {
    case "s3": {
      const { S3Store } = await import("./s3/s3_store.ts");
      return new S3Store({ ...location, ...address }, { observer });
    }
    case "gs": {
      const { GcsStore } = await import("./gcs/gcs_store.ts");
      return new GcsStore({ ...location, ...address }, { observer });
    }
    case "az": {
      const { AzureStore } = await import("./azure/azure_store.ts");
      return new AzureStore({ ...location, ...address }, { observer });
    }
    case "directory": {
      const { DirectoryStore } = await import("./directory_store.ts");
      return new DirectoryStore(fileURLToPath(address.url), observer);
    }
  }
}
