import { assertEquals, assertRejects, assertThrows } from "../lib/testing/assert.ts";
import { MemoryFiles } from "../lib/testing/memory_files.ts";
import { readTestArchive } from "../lib/testing/testdata.ts";
import { MalformedFileError } from "../storage/text_formats.ts";
import { readElectionState, writeElectionState } from "./quorum_state.ts";
import { DIRECTORY_ID, METADATA_DIRECTORY as DIRECTORY } from "./testing/test_voter.ts";

const PATH = `${DIRECTORY}/quorum-state`;

/** The state after an election with static voters. */
const STATIC = { leaderId: 1, leaderEpoch: 1, votedId: -1, dataVersion: 0, voterIds: [1] };

Deno.test("Apache Kafka's quorum-state round-trips byte for byte", async () => {
  const archive = await readTestArchive("kafka_4_3_1/logs.tar.gz");
  const bytes = archive.get("kafka/__cluster_metadata-0/quorum-state")!;
  const files = new MemoryFiles();
  files.put(PATH, bytes);
  const state = readElectionState(files, DIRECTORY)!;
  assertEquals(state, { ...STATIC, votedDirectoryId: undefined });
  files.remove(PATH);
  await writeElectionState(files, DIRECTORY, state);
  assertEquals(files.readFile(PATH), bytes);
});

Deno.test("with dynamic voters, quorum-state stores the voted directory id and no voter ids", async () => {
  const files = new MemoryFiles();
  files.createDirectory(DIRECTORY);
  const state = {
    leaderId: -1,
    leaderEpoch: 7,
    votedId: 2,
    votedDirectoryId: DIRECTORY_ID,
    dataVersion: 1,
    voterIds: null,
  };
  await writeElectionState(files, DIRECTORY, state);
  assertEquals(
    files.readText(PATH),
    `{"leaderId":-1,"leaderEpoch":7,"votedId":2,"votedDirectoryId":"${DIRECTORY_ID}",` +
      '"data_version":1}',
  );
  assertEquals(readElectionState(files, DIRECTORY), state);
});

Deno.test("readElectionState returns null if the file does not exist", () => {
  const files = new MemoryFiles();
  files.createDirectory(DIRECTORY);
  assertEquals(readElectionState(files, DIRECTORY), null);
});

Deno.test("a written quorum-state survives a crash, and a failed write keeps the old one", async () => {
  const files = new MemoryFiles();
  files.createDirectory(DIRECTORY);
  await writeElectionState(files, DIRECTORY, STATIC);
  files.crash();
  assertEquals(readElectionState(files, DIRECTORY)!.leaderEpoch, 1);
  files.failure = (operation) => operation === "sync" ? new Error("disk failure") : null;
  const write = () => writeElectionState(files, DIRECTORY, { ...STATIC, leaderEpoch: 2 });
  await assertRejects(write, Error, "disk failure");
  assertEquals(readElectionState(files, DIRECTORY)!.leaderEpoch, 1);
});

Deno.test("a corrupt quorum-state is rejected with its path", () => {
  const corrupt: Record<string, string> = {
    "": "JSON",
    "\0\0\0\0": "JSON",
    '{"leaderId":1,"leaderEpoch":1': "JSON",
    "null": "null",
    "[]": "version",
    "{}": "version",
    '{"leaderId":1,"leaderEpoch":1,"votedId":-1}': "version",
    '{"leaderId":1,"leaderEpoch":1,"data_version":2}': "version",
    '{"leaderId":1,"leaderEpoch":"one","data_version":0}': "leaderEpoch: expected an integer",
    '{"leaderId":1,"leaderEpoch":3000000000,"data_version":0}': "leaderEpoch: expected an integer",
    '{"leaderId":1,"epoch":1,"data_version":0}': "epoch is not declared",
    '{"leaderId":1,"votedDirectoryId":"x","data_version":0}': "votedDirectoryId is not in version",
    '{"leaderId":1,"currentVoters":[{"id":1}],"data_version":0}': "id is not declared",
  };
  for (const [text, problem] of Object.entries(corrupt)) {
    const files = new MemoryFiles();
    files.putText(PATH, text);
    const read = () => readElectionState(files, DIRECTORY);
    const { message } = assertThrows(read, MalformedFileError, problem);
    assertEquals(message.startsWith(`Cannot read ${PATH}: `), true, message);
  }
});
