/** Running out of descriptors or disk space is temporary and is not a disk failure, so the work is retried. */
import { type Clock, sleep } from "../async/clock.ts";
import { isOutOfResources } from "./files.ts";

/** The backoff after running out of file descriptors, in milliseconds. */
export const DESCRIPTOR_BACKOFF_MS = 100;

/**
 * Runs `work`, and retries it while it fails for lack of either. If `isNeeded` returns false
 * after a backoff, the promise resolves without the work being done.
 */
export async function retryWhileOutOfDescriptors(
  clock: Clock,
  work: () => Promise<void>,
  isNeeded: () => boolean,
): Promise<void> {
  do {
    try {
      return await work();
    } catch (error) {
      if (!isOutOfResources(error)) throw error;
      await sleep(clock, DESCRIPTOR_BACKOFF_MS);
    }
  } while (isNeeded());
}
