/** Reads and writes the XML of S3 and Azure, in which no element is nested in another of the same name. */

const ENTITIES: Readonly<Record<string, string>> = {
  amp: "&",
  lt: "<",
  gt: ">",
  quot: '"',
  apos: "'",
};

const CODE_POINT_MAX = 0x10ffff;

/** Returns the raw content of each complete element with this name. */
export function elements(xml: string, name: string): string[] {
  const contents: string[] = [];
  const opening = new RegExp(`<${name}(?:\\s[^<>]*)?>`, "g");
  for (let match = opening.exec(xml); match !== null; match = opening.exec(xml)) {
    if (match[0].endsWith("/>")) {
      contents.push("");
      continue;
    }
    const end = xml.indexOf(`</${name}>`, opening.lastIndex);
    if (end < 0) break;
    contents.push(xml.slice(opening.lastIndex, end));
    opening.lastIndex = end;
  }
  return contents;
}

/** Returns the text of the first element with this name, or an empty string. */
export function textOf(xml: string, name: string): string {
  return (elements(xml, name)[0] ?? "").replace(
    /&(?:([a-z]{2,4})|#(\d+|x[\da-fA-F]+));/g,
    (reference, entity?: string, digits?: string) => {
      if (entity !== undefined) return ENTITIES[entity] ?? reference;
      const codePoint = Number(`0${digits}`);
      return codePoint <= CODE_POINT_MAX ? String.fromCodePoint(codePoint) : reference;
    },
  );
}

export function escapeXml(text: string): string {
  return text.replace(/[&<>\r\n\t]/g, (character) => `&#${character.charCodeAt(0)};`);
}
