/**
 * Jest runs modules in a separate realm, in which the errors, promises and buffers of Node.js are not instances of
 * the global classes. The build substitutes these operands for those classes after `instanceof`.
 */

function inAnyRealm(type) {
  // `URL` always comes from the main realm, where the class itself is correct and fastest.
  if (URL.prototype instanceof Object) return type;
  const inherits = (value) => {
    const prototype = Object.getPrototypeOf(value);
    return prototype !== null && (prototype.constructor?.name === type.name || inherits(prototype));
  };
  return {
    [Symbol.hasInstance]: (value) =>
      value instanceof type || (typeof value === "object" && value !== null && inherits(value)),
  };
}

export const AnyRealmAggregateError = /* @__PURE__ */ inAnyRealm(AggregateError);
export const AnyRealmArrayBuffer = /* @__PURE__ */ inAnyRealm(ArrayBuffer);
export const AnyRealmDate = /* @__PURE__ */ inAnyRealm(Date);
export const AnyRealmError = /* @__PURE__ */ inAnyRealm(Error);
export const AnyRealmMap = /* @__PURE__ */ inAnyRealm(Map);
export const AnyRealmPromise = /* @__PURE__ */ inAnyRealm(Promise);
export const AnyRealmRangeError = /* @__PURE__ */ inAnyRealm(RangeError);
export const AnyRealmRegExp = /* @__PURE__ */ inAnyRealm(RegExp);
export const AnyRealmSet = /* @__PURE__ */ inAnyRealm(Set);
export const AnyRealmSyntaxError = /* @__PURE__ */ inAnyRealm(SyntaxError);
export const AnyRealmTypeError = /* @__PURE__ */ inAnyRealm(TypeError);
export const AnyRealmUint8Array = /* @__PURE__ */ inAnyRealm(Uint8Array);
