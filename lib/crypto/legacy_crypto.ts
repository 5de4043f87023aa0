/**
 * Algorithms that old keystores need and the runtime lacks: BER, RC2 and RC4. Only this file
 * imports `node-forge`, and it does so lazily.
 */

interface ForgeBuffer {
  getBytes(): string;
}

/** The subset of node-forge used here. The package has no type declarations. */
interface Forge {
  readonly asn1: {
    fromDer(
      bytes: string,
      options: { strict: boolean; decodeBitStrings: boolean; parseAllBytes: boolean },
    ): unknown;
    toDer(value: unknown): ForgeBuffer;
  };
  readonly util: { createBuffer(bytes: string): ForgeBuffer };
  readonly rc2: {
    createDecryptionCipher(key: string, bits: number): {
      readonly output: ForgeBuffer;
      start(iv: string): void;
      update(input: ForgeBuffer): void;
      finish(): boolean;
    };
  };
}

const forge = async () => (await import("node-forge") as unknown as { default: Forge }).default;
const toBinary = (bytes: Uint8Array) =>
  Array.from(bytes, (byte) => String.fromCharCode(byte)).join("");
const fromBinary = (text: string) => Uint8Array.from(text, (char) => char.charCodeAt(0));

/** Rewrites BER with definite lengths. Throws if it is not BER. */
export async function withDefiniteLengths(ber: Uint8Array): Promise<Uint8Array> {
  const { asn1 } = await forge();
  const options = { strict: true, decodeBitStrings: false, parseAllBytes: false };
  return fromBinary(asn1.toDer(asn1.fromDer(toBinary(ber), options)).getBytes());
}

/** RC2 in CBC mode. Throws if the padding is invalid. */
export async function decryptRc2(
  key: Uint8Array,
  iv: Uint8Array,
  data: Uint8Array,
): Promise<Uint8Array> {
  const { rc2, util } = await forge();
  const cipher = rc2.createDecryptionCipher(toBinary(key), key.length * 8);
  cipher.start(toBinary(iv));
  cipher.update(util.createBuffer(toBinary(data)));
  if (!cipher.finish()) throw new Error("invalid padding");
  return fromBinary(cipher.output.getBytes());
}

export function decryptRc4(key: Uint8Array, _iv: Uint8Array, data: Uint8Array): Uint8Array {
  const state = Uint8Array.from({ length: 256 }, (_, index) => index);
  const swap = (a: number, b: number) => [state[a], state[b]] = [state[b], state[a]];
  for (let i = 0, j = 0; i < 256; i++) swap(i, j = (j + state[i] + key[i % key.length]) & 0xff);
  let j = 0;
  return Uint8Array.from(data, (byte, at) => {
    const i = (at + 1) & 0xff;
    swap(i, j = (j + state[i]) & 0xff);
    return byte ^ state[(state[i] + state[j]) & 0xff];
  });
}
