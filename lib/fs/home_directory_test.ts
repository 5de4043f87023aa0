import { assertEquals, assertThrows } from "../testing/assert.ts";
import { expandHome, NoHomeDirectoryError } from "./home_directory.ts";

Deno.test("expandHome() expands ~ alone or before a slash, including in lists", () => {
  const home = "/home/$1";
  const expected: Record<string, string> = {
    "~": home,
    "~/a": `${home}/a`,
    " ~/a , ~,/b": ` ${home}/a , ${home},/b`,
  };
  for (const [paths, expanded] of Object.entries(expected)) {
    assertEquals(expandHome(paths, home), expanded);
  }
  for (const other of ["", "a", "./~", "~ada/a", "a~", "/~/a", "a,~b"]) {
    assertEquals(expandHome(other, home), other);
  }
});

Deno.test("expandHome() without HOME rejects only paths that start with ~", () => {
  assertEquals(expandHome("/a", undefined), "/a");
  for (const home of [undefined, ""]) {
    assertThrows(() => expandHome("~/a", home), NoHomeDirectoryError, "use the full path");
  }
});
