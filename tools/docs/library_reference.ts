/** The API references of the libraries, from their published types. They rely on the layout of `deno fmt`. */
import { code, type Section, sectionsWithContents } from "./markdown.ts";

const SECTION_MARKER = /^\/\/ # /m;

/** A doc comment, and a declaration up to the next line that starts another one. */
const DECLARATION =
  /^(?:\/\*\*((?:(?!\*\/)[^])*)\*\/\n)?(?=[\w[(<])([^]*?[;}])$(?=\n+[\w[(</]|\s*(?![^]))/gm;

/** These members exist only for the type checker. */
const HIDDEN_MEMBER = /^(?:private |protected |readonly \[RECORDS\])/;

interface Declaration {
  readonly doc: string;
  readonly text: string;
}

function declarationsOf(source: string): Declaration[] {
  return Array.from(source.matchAll(DECLARATION), ([, doc = "", text]) => ({
    doc: doc.replace(/\n *\*?/g, "").trim(),
    text,
  }));
}

function oneLine(text: string): string {
  return text.replace(/,\n *\)/g, ")").replace(/\(\n */g, "(").replace(/\n */g, " ")
    .replace(/^readonly |(?<=[{;] )readonly |(?<=: )\| |;(?= \}|$)/g, "");
}

function formatMember({ doc, text }: Declaration): string {
  return `- ${code(oneLine(text))}${doc === "" ? "" : `\\\n  ${doc}`}`;
}

function formatDeclaration({ doc, text }: Declaration): string {
  const declaration = text.replace(/^export /, "");
  const name = /^\w+ (\w+)/.exec(declaration)![1];
  const [, head = declaration, body = ""] =
    /^((?:interface|class) [^\n]*(?:\n +implements [^\n]*)?) \{\n([^]*)\n\}$/.exec(declaration) ??
      [];
  const members = declarationsOf(body.replace(/^ {2}/gm, ""))
    .filter(({ text }) => !HIDDEN_MEMBER.test(text));
  return [`### ${name}`, `\`\`\`ts\n${head}\n\`\`\``, doc, members.map(formatMember).join("\n")]
    .filter((part) => part !== "").join("\n\n");
}

/** Formats the exports of a part of a `.d.ts` file, and the type aliases that their signatures use. */
export function formatDeclarations(source: string): string {
  return declarationsOf(source).filter(({ text }) => /^(export|type) /.test(text))
    .map(formatDeclaration).join("\n\n");
}

const read = (path: string) => Deno.readTextFileSync(new URL(`../../${path}`, import.meta.url));

function libraryReference(...paths: string[]): string {
  const parts = paths.flatMap((path) => read(path).split(SECTION_MARKER).slice(1));
  const sections = parts.map((part): Section => {
    const titleEnd = part.indexOf("\n");
    return { title: part.slice(0, titleEnd), body: formatDeclarations(part.slice(titleEnd)) };
  });
  const connection = { title: "Connection", body: formatDeclarations(read("sdk/connection.d.ts")) };
  return sectionsWithContents([...sections, connection]);
}

export const clientReference = (): string =>
  libraryReference("sdk/client/api.d.ts", "sdk/codecs.d.ts");
export const streamsReference = (): string =>
  libraryReference("sdk/codecs.d.ts", "sdk/streams/api.d.ts");
