/** Selects the tables of a record. Unlike in Java, a record without a table is a bad record instead of being dropped. */
import { DataError } from "../../data/errors.ts";
import { Struct, type Value } from "../../data/value.ts";
import { isTableName } from "./catalog.ts";
import type { SinkSettings } from "./config.ts";

/** Throws `DataError`. */
export type Router = (value: Value) => readonly string[];

function fieldOf(value: Value, name: string): Value {
  if (value instanceof Struct) return value.get(name);
  return value instanceof Map ? value.get(name) ?? null : null;
}

export function createRouter({ tables, routeField, isDynamic }: SinkSettings): Router {
  const names = tables.map(({ name }) => name);
  if (routeField === null) return () => names;
  const path = routeField.split(".");
  const invalid = (reason: string) => new DataError(`the route field ${routeField} ${reason}`);
  return (value) => {
    const field = path.reduce(fieldOf, value);
    if (typeof field === "object") throw invalid("must be a string, a number or a boolean");
    const route = String(field);
    if (isDynamic) {
      if (!isTableName(route)) throw invalid("must have the form namespace.table");
      return [route.toLowerCase()];
    }
    const matching = tables.filter(({ routeRegex }) => routeRegex?.matches(route));
    if (matching.length === 0) {
      throw invalid("matches no route-regex; add one, or filter the record");
    }
    return matching.map(({ name }) => name);
  };
}
