/** Finds table cells whose short text is cut off, or broken within a number, although their row has room. */
import type { Page } from "./browser.ts";

/** Longer text, such as a record's value, may be cut off. A UUID is short. */
const SHORT_CHARACTERS_MAX = 36;

const ROWS = "[role=row], tr";

/** Returns a description of each such cell on the page, including those in dialogs. */
export function cutCells(page: Page): Promise<string[]> {
  return page.locator(ROWS).evaluateAll((rows, charactersMax) => {
    type Element = typeof rows[number];
    const document = rows[0]?.ownerDocument;
    const styleOf = (element: Element) => document.defaultView.getComputedStyle(element);
    const rangeOf = (element: Element) => {
      const range = document.createRange();
      range.selectNodeContents(element);
      return range;
    };
    const textsOf = (node: Element): Element[] =>
      node.nodeType === node.TEXT_NODE ? [node] : [...node.childNodes].flatMap(textsOf);
    // scrollWidth is rounded, but a fraction of a pixel is enough to cause an ellipsis.
    const unusedPx = (element: Element): number => {
      const { paddingLeft, paddingRight } = styleOf(element);
      const boxes = [...textsOf(element).map(rangeOf), ...element.querySelectorAll(".button, .tag")]
        .flatMap((each) => [...each.getClientRects()]);
      const used = boxes.length === 0
        ? rangeOf(element).getBoundingClientRect().width
        : Math.max(...boxes.map(({ right }) => right)) - Math.min(...boxes.map(({ left }) => left));
      return element.getBoundingClientRect().width - parseFloat(paddingLeft) -
        parseFloat(paddingRight) - used;
    };
    const isShort = ({ textContent }: Element) => textContent.length <= charactersMax;
    // An element that is only for screen readers is one pixel wide.
    const clips = (element: Element) =>
      element.clientWidth > 1 && styleOf(element).overflowX === "hidden";
    const brokenPx = (text: Element): number[] =>
      [...text.data.matchAll(/\b\d+(?:[.,:]\d+)*/g)].map(({ 0: word, index }) => {
        const range = rangeOf(text);
        range.setStart(text, index);
        range.setEnd(text, index + word.length);
        const [first, ...rest] = range.getClientRects();
        return rest.reduce((sum: number, box: typeof first) => {
          return box.top > first.top ? sum + box.width : sum;
        }, 0);
      });
    const missingPx = (cell: Element): number =>
      Math.max(
        ...[cell, ...cell.querySelectorAll("*")].filter(isShort).filter(clips)
          .map((element) => -unusedPx(element)),
        ...isShort(cell) ? textsOf(cell).flatMap(brokenPx) : [],
      );
    return rows.flatMap((row) => {
      const cells = [...row.children];
      return cells.flatMap((cell) => {
        const missing = missingPx(cell);
        if (missing < 0.05) return [];
        const room = Math.max(...cells.filter((other) => other !== cell).map(unusedPx));
        if (room < missing) return [];
        return `"${cell.textContent}" lacks ${Math.ceil(missing)} px of ${Math.floor(room)} unused`;
      });
    });
  }, SHORT_CHARACTERS_MAX);
}
