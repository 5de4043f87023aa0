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

/** The Base64 of a value within a longer text, such as a Basic header, depends on its offset modulo 3. */
function base64FragmentsOf(value: string): string[] {
  const bytes = new TextEncoder().encode(value.trim());
  if (bytes.length < SUBSTRING_LENGTH_MIN) return [];
  return [0, 1, 2].map((start) =>
    bytes.subarray(start, bytes.length - (bytes.length - start) % 3).toBase64()
  );
}

function hideBase64(text: string, fragment: string): string {
  if (!text.includes(fragment)) return text;
  return text.replace(/[a-zA-Z0-9+/]+=*/g, (word) => word.includes(fragment) ? HIDDEN : word);
}

function wordPattern(word: string): RegExp {
  return new RegExp(`(?<![a-zA-Z0-9])${RegExp.escape(word)}(?![a-zA-Z0-9])`, "g");
}

/** Returns a function that replaces each of the secrets. */
export function redactor(secrets: Iterable<string>): (text: string) => string {
  const values = [...secrets];
  const fragments = values.flatMap(base64FragmentsOf);
  const patterns = [...new Set(values.flatMap(spellingsOf))]
    .sort((a, b) => b.length - a.length)
    .map((each) => each.length >= SUBSTRING_LENGTH_MIN ? each : wordPattern(each));
  return (text) =>
    patterns.reduce<string>(
      (rest, each) => rest.replaceAll(each, HIDDEN),
      fragments.reduce(hideBase64, text),
    );
}
