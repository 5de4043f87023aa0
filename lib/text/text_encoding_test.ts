import { assertEquals, assertThrows } from "../testing/assert.ts";
import { fc } from "../testing/fast_check.ts";
import { scaled } from "../testing/runs.ts";
import { decodeText, StreamDecoder, TextEncodingError } from "./text_encoding.ts";

const utf8 = (text: string) => new TextEncoder().encode(text);

function units(codes: readonly number[], size: 2 | 4, isLittleEndian: boolean): Uint8Array {
  const view = new DataView(new ArrayBuffer(codes.length * size));
  codes.forEach((code, i) =>
    view[size === 2 ? "setUint16" : "setUint32"](i * size, code, isLittleEndian)
  );
  return new Uint8Array(view.buffer);
}

const codeUnits = (text: string) => text.split("").map((unit) => unit.charCodeAt(0));
const codePoints = (text: string) => [...text].map((each) => each.codePointAt(0)!);

const ENCODERS: Record<string, (text: string) => Uint8Array> = {
  "utf-8": utf8,
  "utf-16le": (text) => units(codeUnits(text), 2, true),
  "utf-16be": (text) => units(codeUnits(text), 2, false),
  "utf-32le": (text) => units(codePoints(text), 4, true),
  "utf-32be": (text) => units(codePoints(text), 4, false),
};

/** Each character of `text` is one byte. */
const raw = (text: string) => Uint8Array.from(codeUnits(text));

async function streamed(bytes: Uint8Array, chunkBytes: number, encoding?: string) {
  const decoder = new StreamDecoder(encoding);
  const chunks = Array.from(
    { length: Math.ceil(bytes.length / chunkBytes) },
    (_, i) => bytes.subarray(i * chunkBytes, (i + 1) * chunkBytes),
  );
  let text = "";
  try {
    for await (const part of decoder.decode(ReadableStream.from(chunks))) text += part;
    return { text, encoding: decoder.encoding, error: null };
  } catch (error) {
    if (!(error instanceof TextEncodingError)) throw error;
    return { text, encoding: decoder.encoding, error: error.message };
  }
}

Deno.test("text encoding: Unicode encodings are detected with and without a byte-order mark", async () => {
  const text = "key,value\r\ncafé,分区 👩‍💻 \ufffd\ufeff\r\n";
  for (const [encoding, encode] of Object.entries(ENCODERS)) {
    for (const bytes of [encode(text), encode(`\ufeff${text}`)]) {
      assertEquals(decodeText(bytes), text);
      for (const size of [1, 2, 3, 5, 1000]) {
        assertEquals(await streamed(bytes, size), { text, encoding, error: null });
      }
    }
  }
  assertEquals(decodeText(new Uint8Array(0)), "");
  assertEquals(decodeText(utf8("a")), "a");
});

Deno.test("text encoding: a second byte-order mark belongs to the text", () => {
  assertEquals(decodeText(utf8("\ufeff\ufeffa")), "\ufeffa");
});

Deno.test("text encoding: a legacy encoding is rejected with its line and likely readings", () => {
  const western = raw("a\r\nb\rc\nk,Zo\xeb M\xfcller\nd\n");
  const error = assertThrows(() => decodeText(western), TextEncodingError);
  assertEquals(
    error.message,
    'line 4 is not valid UTF-8 (it reads "k,Zoë Müller" in windows-1252, "k,ZoÎ M¸ller" in ' +
      'macintosh, "k,Zoл Mьller" in windows-1251); save the file as UTF-8',
  );
  assertEquals(error.line, 4);
  // The first two characters are also valid UTF-8.
  const chinese = raw("k,\xd7\xb4\xcc\xac\xd5\xc5\xc8\xfd\n");
  const { candidates } = assertThrows(() => decodeText(chinese), TextEncodingError);
  assertEquals(candidates[0], { encoding: "gbk", text: "k,状态张三" });
});

Deno.test("text encoding: a named encoding applies unless there is a byte-order mark", async () => {
  assertEquals(decodeText(raw("Zo\xeb \x80"), "CP1252"), "Zoë €");
  assertEquals((await streamed(raw("\xd5\xc5\xc8\xfd"), 1, "cp936")).text, "张三");
  assertEquals(decodeText(utf8("\ufeffZoë"), "windows-1252"), "Zoë");
  assertThrows(() => decodeText(utf8("a"), "klingon"), TextEncodingError, 'encoding "klingon"');
});

Deno.test("text encoding: invalid and truncated characters are rejected in every encoding", async () => {
  const cases: [Uint8Array, string, string?][] = [
    [raw("\xef\xbb\xbfa\n\xe5\x88"), "UTF-8"],
    [raw("\xff\xfea\0\n\0b"), "UTF-16LE"],
    [units([0x61, 0x0a, 0xd83d, 0x62], 2, false), "UTF-16BE"],
    [units([0x61, 0x0a, 0xdc00, 0x62], 2, true), "UTF-16LE"],
    [units([0x61, 0x0a, 0x110000], 4, true), "UTF-32LE"],
    [raw("a\n\xd5"), "GBK", "gbk"],
  ];
  for (const [bytes, name, encoding] of cases) {
    for (const size of [1, 1000]) {
      const { text, error } = await streamed(bytes, size, encoding);
      assertEquals([text, error], ["a\n", `line 2 is not valid ${name}; save the file as UTF-8`]);
    }
  }
});

Deno.test("text encoding: a line is returned without waiting for more input", async () => {
  const input = new ReadableStream<Uint8Array>({ start: (source) => source.enqueue(utf8("1\n")) });
  const texts = new StreamDecoder().decode(input);
  assertEquals((await texts.next()).value, "1\n");
  await texts.return(undefined);
});

Deno.test("text encoding: any bytes give the same result in any chunks, and agree with TextDecoder", async () => {
  const parts = ["a", "\n", "\r", "\xc3\xa9", "\xef\xbf\xbd", "\xf0\x9f\x98\x80", "\xe5", "\x88"];
  const files = fc.array(fc.constantFrom(...parts, "\xff", "\0", "\xd8"), { maxLength: 40 })
    .map((chosen) => raw(chosen.join("")));
  const property = fc.asyncProperty(files, fc.integer({ min: 1, max: 9 }), async (bytes, size) => {
    const unchunked = await streamed(bytes, 1000);
    assertEquals(await streamed(bytes, size), unchunked);
    if (unchunked.encoding !== "utf-8") return;
    const lenient = new TextDecoder().decode(bytes);
    assertEquals(unchunked.error === null, utf8(lenient).toHex() === bytes.toHex());
    assertEquals(utf8(unchunked.text), bytes.slice(0, utf8(unchunked.text).length));
  });
  await fc.assert(property, { seed: 28, numRuns: scaled(1000) });
});
