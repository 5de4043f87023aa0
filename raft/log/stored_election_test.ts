import { assertEquals } from "../../lib/testing/assert.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { electionStateText, QUORUM_STATE_FILE } from "../quorum_state.ts";
import { loadElection } from "./stored_election.ts";

type Election = [epoch: number, leaderId: number, votedId: number];

const stateOf = ([leaderEpoch, leaderId, votedId]: Election) => ({
  leaderEpoch,
  leaderId,
  votedId,
  dataVersion: 0,
  voterIds: [0, 1, 2],
});

Deno.test("loadElection keeps the highest epoch and its vote, and a leader only if the copy agrees", () => {
  const cases: [file: Election | null, copy: Election | null, loaded: Election, flag?: string][] = [
    [[5, 1, 2], null, [5, 1, 2]],
    [[5, 1, 2], [5, 1, 2], [5, 1, 2]],
    [null, [5, 1, 2], [5, 1, 2], "corrupt"],
    [[4, 0, 0], [5, 1, 2], [5, 1, 2], "corrupt"],
    [[6, 1, 0], [5, 1, 2], [6, -1, 0], "newer"],
    [[6, 1, -1], [5, 1, 2], [6, -1, 1], "newer"],
    [[5, 1, 2], [5, 1, 0], [5, -1, 0]],
    [[5, -1, 2], [5, -1, -1], [5, -1, 2]],
  ];
  for (const [file, copy, loaded, flag] of cases) {
    const files = new MemoryFiles();
    if (file !== null) files.putText(`/log/${QUORUM_STATE_FILE}`, electionStateText(stateOf(file)));
    const { state, damage, isNewerThanCopy } = loadElection(files, "/log", copy && stateOf(copy));
    assertEquals([state!.leaderEpoch, state!.leaderId, state!.votedId], loaded, `${file} ${copy}`);
    assertEquals([damage !== null, isNewerThanCopy], [flag === "corrupt", flag === "newer"]);
  }
});
