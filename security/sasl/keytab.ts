/** Checks a keytab early, because the Kerberos library opens it only for the first authentication. */
import type { FileSystem } from "../../lib/fs/files.ts";

/** Version 1 uses the byte order of the machine that wrote it, so its entries are not inspected. */
const VERSION_1 = "0501";
const VERSION_2 = "0502";
const VERSION_BYTES = 2;

/** An entry stores the components of its principal one after another, each with a 16-bit length. */
function mentions(keytab: Uint8Array, principal: string): boolean {
  const encoded = principal.split("@")[0].split("/").map((component) => {
    const { length } = new TextEncoder().encode(component);
    return new TextDecoder().decode(Uint8Array.of(length >> 8, length)) + component;
  });
  // Host names match regardless of case.
  return new TextDecoder().decode(keytab).toLowerCase().includes(encoded.join("").toLowerCase());
}

/** Returns why the keytab is unusable, or null. A null `principal` accepts any entry. */
export function keytabProblem(
  name: string,
  principal: string | null,
  files: FileSystem,
): string | null {
  let content: Uint8Array;
  try {
    content = files.readFile(name.replace(/^(?:WR)?FILE:/, ""));
  } catch (error) {
    return `cannot read keyTab "${name}": ${
      (error as Error).message
    }; check its path and permissions`;
  }
  const version = content.subarray(0, VERSION_BYTES).toHex();
  if (content.length <= VERSION_BYTES || (version !== VERSION_1 && version !== VERSION_2)) {
    return `keyTab "${name}" is empty or is not a keytab; create it with kadmin's ktadd`;
  }
  if (principal === null || version === VERSION_1 || mentions(content, principal)) return null;
  return `keyTab "${name}" has no key for ${principal}; list its principals with klist -k`;
}
