/** Commits until it is killed, and prints each position. Usage: committer.ts DIRECTORY */
import { writeSync } from "node:fs";
import process from "node:process";
import { openLmdbStorage } from "../lmdb_storage.ts";
import { at, bytes, DEFINITION } from "./fixtures.ts";

/** Ends the process if the test does not. */
const COMMITS_MAX = 20_000;
const KEYS = 200;

const storage = await openLmdbStorage(process.argv[2], "shop");
const state = await storage.open("0", DEFINITION);
const first = (state.positions.get("changelog-0") ?? 0) + 1;
for (let position = first; position < first + COMMITS_MAX; position++) {
  for (let key = 0; key < KEYS; key++) {
    state.keyValue("table").put(bytes(`${key}`), bytes(`${position}`), position);
    state.window("windows").put(bytes(`${key}`), position, 0, bytes(`${position}`), position);
  }
  state.window("windows").expire(position);
  state.commit(at(position));
  writeSync(1, `${position}\n`);
}
