/**
 * Clusters of real processes under load, whose nodes are killed, held and wiped, whose links are cut and disks
 * fill up. `CLUSTER_ROUNDS=20` does all that there is so many times, `CLUSTER_SEED=7` other things,
 * `CLUSTER_HURTS="kill a leader"` only some. `CLUSTER_LOGS=FOLDER` keeps what the nodes log.
 * The five-node tests need `CLUSTER_ROUNDS`; CI runs five nodes in the `five_nodes` part of `compat`.
 */
import { TemporaryFolder } from "../support/temporary_directory.ts";
import { CUTS } from "./network_faults.ts";
import { hurtCluster, type HurtName } from "./history.ts";
import { HURTS } from "./node_faults.ts";
import { networkRefusal } from "./network.ts";
import { runInOwnNetwork } from "./own_network.ts";

const rounds = Number(Deno.env.get("CLUSTER_ROUNDS") ?? 0);
const seed = Number(Deno.env.get("CLUSTER_SEED") ?? 1);
const chosen = Deno.env.get("CLUSTER_HURTS")?.split(",").filter(Boolean);

/** What every run does, in about a minute. */
const SHORT: readonly HurtName[] = [
  "kill a leader",
  // A node that is ready after it has its vote again, or the next one would be one too many.
  "wipe a follower",
  "kill the controller",
  "a leader stands still",
  "kill all at once",
];
const SHORT_CUTS: readonly HurtName[] = [
  "cut off a leader",
  "the link of leader and follower flaps",
  "a leader's disk is full",
];

/** What is done in a run: of all that there is, what was chosen, or what `short` says. */
function hurtsOf(all: object, short: readonly HurtName[]): HurtName[] {
  const names = Object.keys(all).filter((name) => chosen?.includes(name) ?? true) as HurtName[];
  if (rounds === 0) return chosen === undefined ? [...short] : names;
  return Array.from({ length: rounds }, () => names).flat();
}

const [hurts, cuts] = [hurtsOf(HURTS, SHORT), hurtsOf(CUTS, SHORT_CUTS)];

Deno.test({
  name: "three nodes lose nothing, whichever is killed",
  ignore: hurts.length === 0,
  async fn() {
    await using folder = await TemporaryFolder.make();
    await hurtCluster({ folder: folder.path, nodes: 3, seed, hurts });
  },
});

Deno.test({
  name: "five nodes lose nothing, whichever is killed",
  ignore: rounds === 0 || hurts.length === 0,
  async fn() {
    await using folder = await TemporaryFolder.make();
    await hurtCluster({ folder: folder.path, nodes: 5, seed, hurts });
  },
});

const refusal = await networkRefusal();
if (refusal !== null) console.log(`cluster: links cannot be cut here: ${refusal}`);

Deno.test({
  name: "three nodes lose nothing, whichever link is cut",
  ignore: refusal !== null || cuts.length === 0,
  fn: () => runInOwnNetwork({ nodes: 3, seed, hurts: cuts }),
});

Deno.test({
  name: "five nodes lose nothing, whichever link is cut",
  ignore: refusal !== null || rounds === 0 || cuts.length === 0,
  fn: () => runInOwnNetwork({ nodes: 5, seed, hurts: cuts }),
});
