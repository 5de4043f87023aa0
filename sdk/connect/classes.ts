/**
 * The classes that plugins share with Takhin. Each bundle has its own copy of this module, possibly of
 * another release, so `instanceof` checks a registered symbol. The symbols' names must never change.
 */

// deno-lint-ignore no-explicit-any
function shareAcrossBundles(type: new (...args: any[]) => object, name: string): void {
  const brand = Symbol.for(`takhin.connect.${name}`);
  Object.defineProperty(type.prototype, brand, { value: true });
  Object.defineProperty(type, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      // A subclass inherits this method, and must not match the instances of its siblings.
      if (this !== type) return Function.prototype[Symbol.hasInstance].call(this, value);
      return typeof value === "object" && value !== null && brand in value;
    },
  });
}

export class RetriableError extends Error {
  override name = "RetriableError";
}

export class BadRecordError extends Error {
  override name = "BadRecordError";
}

export class Decimal {
  constructor(readonly text: string) {
    if (typeof text !== "string" || !/^-?\d+(\.\d+)?$/.test(text)) {
      throw new BadRecordError('A Decimal requires a string of digits, such as "-12.50"');
    }
  }

  toString(): string {
    return this.text;
  }

  toJSON(): string {
    return this.text;
  }
}

shareAcrossBundles(RetriableError, "RetriableError");
shareAcrossBundles(BadRecordError, "BadRecordError");
shareAcrossBundles(Decimal, "Decimal");
