import { assertEquals } from "../../lib/testing/assert.ts";
import { readArguments } from "../../lib/text/args.ts";
import { TemporaryDirectory } from "../../tests/support/temporary_directory.ts";
import { collectConfig } from "../config/file_source.ts";
import { START_OPTIONS, startConfig } from "./start_options.ts";

const KEY = "takhin.connect.protected.paths";

Deno.test("startConfig() protects the files that it reads if connectors can reach files", async () => {
  await using root = await TemporaryDirectory.create();
  await Deno.mkdir(root.join("a", "b,c"), { recursive: true });
  await Deno.writeTextFile(root.join("a", "b,c", "users"), "admin:secret");
  await Deno.writeTextFile(
    root.join("node.properties"),
    `config.providers=dir
    config.providers.dir.class=DirectoryConfigProvider
    initial.users=\${dir:${root.join("a", "b,c")}:users}
    ${KEY}=/listed`,
  );
  const pathsWith = (...options: string[]) =>
    startConfig(
      readArguments(["-c", root.join("node.properties"), ...options], START_OPTIONS),
      collectConfig,
    )
      .get(KEY)?.value.replaceAll("\\", "/").split(",");
  assertEquals(pathsWith(), ["/listed"]);
  assertEquals(
    pathsWith("--set", `takhin.connect.secret.dirs=${root.path}`),
    ["/listed", root.join("node.properties"), root.join("a")],
  );
});
