import { normalize } from "node:path";
import { assertEquals } from "../../lib/testing/assert.ts";
import { overrideEnvironment } from "../testing/run.ts";
import { configDirectory, currentProfileName, profileNames } from "./store.ts";

Deno.test("configDirectory() follows XDG_CONFIG_HOME, then the platform's convention", () => {
  const cases: [os: string, xdg: string, expected: string][] = [
    ["linux", "/xdg", "/xdg/takhin"],
    ["linux", "relative", "/home/u/.config/takhin"],
    ["darwin", "", "/home/u/.config/takhin"],
    ["windows", "", "/appdata/takhin"],
  ];
  for (const [os, XDG_CONFIG_HOME, expected] of cases) {
    using _ = overrideEnvironment({ XDG_CONFIG_HOME, HOME: "/home/u", APPDATA: "/appdata" });
    assertEquals(configDirectory(os), normalize(expected));
  }
});

Deno.test("profile store: a user without a home directory has no profiles", () => {
  for (const HOME of ["", "/dev/null"]) {
    using _ = overrideEnvironment({ XDG_CONFIG_HOME: "", HOME, APPDATA: HOME });
    assertEquals([profileNames(), currentProfileName()], [[], undefined]);
  }
});
