/** The libraries on three brokers with SCRAM, ACLs and quotas. The cases mostly wait, so they run concurrently. */
import { TimeoutError } from "../../../sdk/runtime/timeout_error.ts";
import {
  type Case,
  FAILOVER_CASES,
  QUOTA_CASES,
  WORKER_CASES,
} from "../../support/client/cluster_cases.ts";
import { SecuredSite } from "../../support/client/secured_site.ts";

/** The quota cases have default deadlines, so they start once the brokers have loaded their code and coordinators. */
const PHASES = { worker: WORKER_CASES, quota: QUOTA_CASES, failover: FAILOVER_CASES };

const ATTEMPTS_MAX = 3;

/** A failover on a busy machine can outlast a default deadline. Only such a timeout repeats the case. */
async function runCase(site: SecuredSite, prefix: string, run: Case): Promise<void> {
  for (let attempt = 1;; attempt++) {
    const name = `${prefix}-${attempt}`;
    const hasFailedOver = await site.watchLeaders(name);
    try {
      return await run({
        name,
        hasFailedOver,
        connection: (quotas) => site.connection(name, quotas),
        killLeader: (topic, partition) => site.killLeader(topic, partition),
      });
    } catch (error) {
      const isRepeatable = error instanceof TimeoutError && attempt < ATTEMPTS_MAX &&
        !Object.values(FAILOVER_CASES).includes(run);
      if (!isRepeatable || !await hasFailedOver()) throw error;
    }
  }
}

Deno.test("libraries on a secured cluster", async (t) => {
  await using site = await SecuredSite.start({ "quota.window.num": "2" });
  for (const [kind, cases] of Object.entries(PHASES)) {
    const runs = Object.entries(cases).map(([title, run], index) => ({
      title,
      result: runCase(site, `app-${kind}-${index}`, run),
    }));
    await Promise.allSettled(runs.map(({ result }) => result));
    for (const { title, result } of runs) await t.step(title, () => result);
  }
});
