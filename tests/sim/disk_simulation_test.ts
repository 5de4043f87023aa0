/**
 * Random histories with full and stalled disks. DISK_RUNS and DISK_SEED select the seeds, and
 * DISK_ROUNDS the number of faults in each history.
 */
import { DISK_BUGS } from "./bugs/disk_bugs.ts";
import { findBug } from "./bugs/planted_bug.ts";
import { prepareCluster } from "./clusters/prepared_cluster.ts";
import { DISK_FAULTS, simulateDisks } from "./workloads/disks/history.ts";

const RUNS = Number(Deno.env.get("DISK_RUNS") ?? DISK_FAULTS.length);
const SEED = Number(Deno.env.get("DISK_SEED") ?? 1);
const ROUNDS = Number(Deno.env.get("DISK_ROUNDS") ?? 1);

for (let seed = SEED; seed < SEED + RUNS; seed++) {
  Deno.test(`disk simulation: the cluster survives full and stalled disks (seed ${seed})`, async () => {
    await simulateDisks(seed, await prepareCluster(), ROUNDS);
  });
}

for (const [name, bug] of Object.entries(DISK_BUGS)) {
  Deno.test(`disk simulation: detects that ${name}`, async () => {
    const cluster = await prepareCluster();
    const first = DISK_FAULTS.indexOf(bug.fault) + 1;
    console.log(
      await findBug(bug, (run) => simulateDisks(first + (run - 1) * DISK_FAULTS.length, cluster)),
    );
  });
}
