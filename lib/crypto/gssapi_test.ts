import { runText } from "../../tests/support/processes/run.ts";
import { assertEquals } from "../testing/assert.ts";
import { hasGssapi } from "./gssapi.ts";
import { gssapiLibraryPath } from "./gssapi_library.ts";

/** Runs in a separate process, because all tests share one environment. */
async function defaultRealmWith(setting: string): Promise<string> {
  const path = await Deno.makeTempFile({ prefix: "takhin_" });
  await using _ = { [Symbol.asyncDispose]: () => Deno.remove(path) };
  await Deno.writeTextFile(path, `[libdefaults]\ndns_lookup_realm = false\n${setting}\n`);
  const script = `import { defaultRealm } from "${import.meta.resolve("./gssapi.ts")}";
    console.log(String(defaultRealm()));`;
  const env = { KRB5_CONFIG: path };
  return (await runText([Deno.execPath(), "eval", script], { env })).stdout.trim();
}

Deno.test({
  name: "defaultRealm() returns default_realm of krb5.conf, or null if it is unset",
  // It needs the system's Kerberos library.
  ignore: !hasGssapi(),
  async fn() {
    assertEquals(await defaultRealmWith("default_realm = EXAMPLE.ORG"), "EXAMPLE.ORG");
    assertEquals(await defaultRealmWith(""), "null");
  },
});

Deno.test("gssapiLibraryPath() has no library for Intel macOS and Windows", () => {
  const supported = ["linux", "darwin", "windows"].map((os) =>
    ["x86_64", "aarch64"].filter((arch) => gssapiLibraryPath({ os, arch }) !== null)
  );
  assertEquals(supported, [["x86_64", "aarch64"], ["aarch64"], []]);
});
