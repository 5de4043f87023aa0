/** Takhin as a user starts it from a checkout: `deno run … main.ts start` with the task's permissions. */
import { joinPath } from "../../lib/fs/files.ts";
import type { BrokerKind, Settings } from "./broker.ts";
import { background } from "./launch.ts";

/** The project that this program belongs to. */
export const PROJECT = decodeURIComponent(new URL("../..", import.meta.url).pathname);

/** Takhin from the checkout in `project`. */
export function takhin(
  name: string,
  project: string,
  settings: Settings = () => ({}),
): BrokerKind {
  const { tasks } = JSON.parse(Deno.readTextFileSync(joinPath(project, "deno.json")));
  const program = (tasks.start as string).split(" ").slice(1);
  return {
    name,
    with: (settings) => takhin(name, project, settings),
    prepare: () => Promise.resolve(),
    command(folder, port) {
      const { listeners = "", ...others } = settings(folder);
      const configs = {
        "listeners": `PLAINTEXT://127.0.0.1:${port},${listeners}`.replace(/,$/, ""),
        "log.dirs": joinPath(folder, "data"),
        ...others,
      };
      const set = Object.entries(configs).flatMap(([key, value]) => ["--set", `${key}=${value}`]);
      return background(folder, [Deno.execPath(), ...program, ...set], { cwd: project });
    },
  };
}
