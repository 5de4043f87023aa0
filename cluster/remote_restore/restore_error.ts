import { isStoreError, type StoreError } from "../../lib/object_store/object_store.ts";

/** The restore cannot start or continue. The message includes the remedy. */
export class RestoreError extends Error {
  override name = "RestoreError";
}

/** Returns the error for a missing or corrupt object. Any other error proves no loss, and is thrown. */
export function asLoss(error: unknown): StoreError {
  if (isStoreError(error, "missing") || isStoreError(error, "corrupt")) return error;
  throw error;
}
