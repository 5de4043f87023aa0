/** The environment variables that select a cluster for client commands. */

export const BOOTSTRAP_VARIABLE = "TAKHIN_BOOTSTRAP_SERVERS";
export const PROFILE_VARIABLE = "TAKHIN_PROFILE";

/** A node ignores these, although it maps every other `TAKHIN_` variable to a config key. */
export const CLIENT_VARIABLES: readonly string[] = [BOOTSTRAP_VARIABLE, PROFILE_VARIABLE];

/** An empty variable counts as unset, so that `TAKHIN_PROFILE= takhin ...` disables it. */
export function variable(name: string): string | undefined {
  return Deno.env.get(name)?.trim() || undefined;
}
