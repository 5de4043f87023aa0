/** Removes the values of config provider variables from text. */

/** A shorter value, such as a port, is hidden only if it is not part of a longer word. */
const SUBSTRING_LENGTH_MIN = 8;
const HIDDEN = "[hidden]";

/** The forms in which a message may quote a value. */
function spellingsOf(value: string): string[] {
  const trimmed = value.trim().toWellFormed();
  const spellings = [trimmed, JSON.stringify(trimmed).slice(1, -1), encodeURIComponent(trimmed)];
  return trimmed === "" ? [] : spellings;
}

function wordPattern(word: string): RegExp {
  return new RegExp(`(?<![a-zA-Z0-9])${RegExp.escape(word)}(?![a-zA-Z0-9])`, "g");
}

/** Returns a function that replaces each of the secrets. */
export function redactor(secrets: Iterable<string>): (text: string) => string {
  const patterns = [...new Set([...secrets].flatMap(spellingsOf))]
    .sort((a, b) => b.length - a.length)
    .map((each) => each.length >= SUBSTRING_LENGTH_MIN ? each : wordPattern(each));
  return (text) => patterns.reduce<string>((rest, each) => rest.replaceAll(each, HIDDEN), text);
}
