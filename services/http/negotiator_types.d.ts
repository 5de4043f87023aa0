/** Types for the parts of `negotiator` that Takhin uses. The package has none. */
export default class Negotiator {
  constructor(request: { readonly headers: { readonly accept: string } });
  /** The acceptable types among `available`, or else the header's media ranges, best first. */
  mediaTypes(available?: readonly string[]): string[];
}
