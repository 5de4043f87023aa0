/**
 * Preloaded by `deno task test`. Commands under test must never use the developer's profiles, which
 * may point at a production cluster.
 */
import { CLIENT_VARIABLES } from "../../../cli/connection/variables.ts";
import { EMPTY_CONFIG_HOME, TEST_STATE_HOME } from "../config_home.ts";

for (const name of CLIENT_VARIABLES) Deno.env.delete(name);
Deno.env.set("XDG_CONFIG_HOME", EMPTY_CONFIG_HOME);
Deno.env.set("XDG_STATE_HOME", TEST_STATE_HOME);
