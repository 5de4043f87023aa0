/**
 * Parses a search query: plain text, `key:c-17`, conditions on JSON fields such as `$.customer.id
 * == 17 && $.state contains "paid"`, or `tombstones`.
 */
import type { RecordFilter } from "../../../api/searches.ts";

export function parseSearchQuery(find: string): RecordFilter | null {
  const text = find.trim();
  if (text === "") return null;
  if (text === "tombstones") return { tombstones: true };
  if (text.startsWith("key:")) return { key: text.slice("key:".length).trim() };
  if (text.startsWith("$")) {
    return { fields: text.split("&&").map((condition) => condition.trim()) };
  }
  return { text, ignoreCase: true };
}
