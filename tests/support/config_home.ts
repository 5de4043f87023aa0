import { tmpdir } from "node:os";
import { join } from "node:path";

/** A value for `XDG_CONFIG_HOME` that hides the developer's profiles. The directory does not exist. */
export const EMPTY_CONFIG_HOME = join(tmpdir(), `takhin_no_profiles_${crypto.randomUUID()}`);

/** A value for `XDG_STATE_HOME`, so that a node on a test's own mount leaves nothing in the home directory. */
export const TEST_STATE_HOME = join(tmpdir(), `takhin_state_${crypto.randomUUID()}`);
