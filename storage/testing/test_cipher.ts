/** The cipher for encrypted logs in tests. */
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { BatchCipher } from "../encryption/batch_cipher.ts";

export const TEST_CIPHER = new BatchCipher(new SeededRandom(1)).use({
  byId: new Map([["a", new Uint8Array(32).fill(1)]]),
  currentId: "a",
});
