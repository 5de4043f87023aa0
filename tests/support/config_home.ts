import { tmpdir } from "node:os";
import { join } from "node:path";

/** A value for `XDG_CONFIG_HOME` that hides the developer's profiles. The directory does not exist. */
export const EMPTY_CONFIG_HOME = join(tmpdir(), `takhin_no_profiles_${crypto.randomUUID()}`);
