/**
 * SVG primitives for the plots. Each image has an opaque background, so it is legible on any page.
 */

/** Colors by class, for the light and dark color schemes. */
const STYLE = `
  svg { color: #1f2328; }
  .background { color: #ffffff; } .faint { color: #d1d9e0; } .muted { color: #59636e; }
  .takhin { color: #0969da; } .kafka { color: #bc4c00; } .raw { color: #6e7781; }
  .other { color: #8250df; }
  @media (prefers-color-scheme: dark) {
    svg { color: #f0f6fc; }
    .background { color: #0d1117; } .faint { color: #3d444d; } .muted { color: #9198a1; }
    .takhin { color: #58a6ff; } .kafka { color: #f0883e; } .raw { color: #9198a1; }
    .other { color: #bc8cff; }
  }
  text { font: 13px system-ui, sans-serif; fill: currentColor; }
  text.muted { font-size: 12px; }
  text.title { font-weight: 600; font-size: 15px; }
`;

/** Attributes that fill or stroke an element with the color of its class. */
export const FILLED = { fill: "currentColor" } as const;
export const STROKED = { stroke: "currentColor", fill: "none" } as const;

const ENTITIES: Readonly<Record<string, string>> = { "&": "&amp;", "<": "&lt;", ">": "&gt;" };

const escape = (text: string) => text.replaceAll(/[&<>]/g, (char) => ENTITIES[char]);

/** Rounds a coordinate to 0.1 pixel. */
const formatCoordinate = (value: number) => String(Number(value.toFixed(1)));

export type Attributes = Readonly<Record<string, string | number>>;

/** Renders an element. `content` is text for a `text` element, and child elements otherwise. */
export function element(name: string, attributes: Attributes, content = ""): string {
  const written = Object.entries(attributes)
    .map(([key, value]) =>
      ` ${key}="${typeof value === "number" ? formatCoordinate(value) : value}"`
    )
    .join("");
  return content === "" ? `<${name}${written}/>\n` : `<${name}${written}>${content}</${name}>\n`;
}

export const label = (x: number, y: number, text: string, attributes: Attributes = {}): string =>
  element("text", { x, y, ...attributes }, escape(text));

/** Renders a straight line, with the class `faint` by default. */
export const rule = (x1: number, y1: number, x2: number, y2: number, attributes: Attributes = {}) =>
  element("line", { x1, y1, x2, y2, class: "faint", ...STROKED, ...attributes });

/** Returns a broker's CSS class. Other checkouts of Takhin share one class. */
export function classOf(broker: string): string {
  return ["takhin", "kafka", "raw"].includes(broker) ? broker : "other";
}

/** Renders a complete SVG document with a title. */
export function svgDocument(width: number, height: number, title: string, shapes: string): string {
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" ` +
    `width="${width}" height="${height}" role="img">\n` +
    `<title>${escape(title)}</title>\n<style>${STYLE}</style>\n` +
    element("rect", { width, height, rx: 6, class: "background", ...FILLED }) +
    label(20, 28, title, { class: "title" }) +
    `${shapes}</svg>\n`;
}
