/** Test assertions. Only this file imports `@std/assert`. */
// @ts-types="./assert_types.d.ts"
export * from "@std/assert";
