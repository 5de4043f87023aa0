/**
 * The directory of the web console's files. It is next to this file, or next to the bundle in
 * `dist/`.
 */
export const ASSETS_DIRECTORY = new URL("./assets/", import.meta.url);

/** The directory of the API documentation page and its startup script. */
export const API_DOCS_DIRECTORY = new URL("./api_docs/", import.meta.url);

/** The URLs of the Swagger UI files by name: in Deno's cache, or in `dist/` (ADR 46). */
export function swaggerUiFiles(): Record<string, string> {
  return {
    "swagger-ui-bundle.js": import.meta.resolve("swagger-ui-dist/swagger-ui-bundle.js"),
    "swagger-ui.css": import.meta.resolve("swagger-ui-dist/swagger-ui.css"),
    "LICENSES.txt": import.meta.resolve("swagger-ui-dist/LICENSE"),
  };
}
