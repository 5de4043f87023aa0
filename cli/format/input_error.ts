/**
 * Invalid input, such as a malformed line in a file. The message includes the location and reason.
 */
export class InputError extends Error {
  override name = "InputError";
}
