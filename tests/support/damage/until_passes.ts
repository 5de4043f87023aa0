import { eventually } from "../../../lib/testing/wait.ts";

/** Repeats a check until it does not throw. A timeout reports its last error. */
export async function untilPasses(what: string, check: () => unknown): Promise<void> {
  await eventually(what, async (observe) => {
    try {
      await check();
      return true;
    } catch (error) {
      observe(String(error));
      return undefined;
    }
  });
}
