import { assertEquals } from "../testing/assert.ts";

/** Each module with its loader, and a call that initializes OpenSSL. */
const FIRST_USES = [
  [
    "./libcrypto.ts",
    "libcrypto",
    "library.EVP_CipherInit_ex(library.EVP_CIPHER_CTX_new(), library.EVP_aes_256_gcm(), null, null, null, 1)",
  ],
  ["../tls/libssl.ts", "libssl", "library.SSL_CTX_new(library.TLS_server_method())"],
] as const;

for (const [path, loader, firstUse] of FIRST_USES) {
  Deno.test({
    name: `${loader}() keeps OpenSSL usable for other threads while the process exits`,
    ignore: Deno.build.os !== "linux", // The program names Linux libraries.
    async fn() {
      // OpenSSL's cleanup would call abort().
      const program = `
        import { ${loader} } from "${import.meta.resolve(path)}";
        const library = ${loader}();
        ${firstUse};
        const { abort } = Deno.dlopen("libc.so.6", { abort: { type: "pointer" } }).symbols;
        const { symbols } = Deno.dlopen("libcrypto.so.3", {
          OPENSSL_atexit: { parameters: ["pointer"], result: "i32" },
        });
        console.log(symbols.OPENSSL_atexit(abort));
        Deno.exit(0);`;
      const { code, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
        args: ["eval", "--no-config", program],
        env: { NO_COLOR: "1" },
      }).output();
      const text = new TextDecoder();
      assertEquals([code, text.decode(stdout)], [0, "1\n"], text.decode(stderr));
    },
  });
}
