/** Waits for in-memory asynchronous work to complete. */

/** The minimum number of microtasks to wait for. */
const STEPS = 50;
const STEPS_MAX = 100_000;

/** Waits for `STEPS` microtasks, and then until `condition` is true. */
export async function settle(condition: () => boolean = () => true): Promise<void> {
  for (let step = 0; step < STEPS || !condition(); step++) {
    if (step === STEPS_MAX) throw new Error(`condition was never met: ${condition}`);
    await Promise.resolve();
  }
}
