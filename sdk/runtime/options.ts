/** Checks the options of JavaScript callers, which have no type checks. An ignored option could lose data or disable TLS. */

/** Throws `TypeError` unless `options` is an object with only these names. `subject` is what takes the options. */
export function requireKnownOptions<T extends object>(
  subject: string,
  options: T,
  names: readonly (keyof T & string)[],
): void {
  if (typeof options !== "object" || options === null) {
    throw new TypeError(`The options of ${subject} must be an object with ${names.join(", ")}`);
  }
  const unknown = Object.keys(options).find((name) => !names.includes(name as keyof T & string));
  if (unknown === undefined) return;
  const advice = names.find((name) => name === `${unknown}Ms`) ?? names.join(", ");
  throw new TypeError(`Unknown option "${unknown}" of ${subject}: use ${advice}`);
}

/** Returns `value`. Throws `TypeError` for a blank string, which usually comes from an unset variable. */
export function requireNotBlank<T>(name: string, value: T): T {
  if (typeof value !== "string" || value.trim() !== "") return value;
  throw new TypeError(`${name} must not be blank: check the variable or file that it comes from`);
}
