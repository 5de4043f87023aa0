import { assertEquals, assertThrows } from "../testing/assert.ts";
import { expandHome, NoHomeFolderError } from "./home_directory.ts";

Deno.test("expandHome(): ~ alone or before a slash is the home folder, also in a list", () => {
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

Deno.test("expandHome(): without a home folder only paths within it are refused", () => {
  assertEquals(expandHome("/a", undefined), "/a");
  for (const home of [undefined, ""]) {
    assertThrows(() => expandHome("~/a", home), NoHomeFolderError, "write the whole path");
  }
});
