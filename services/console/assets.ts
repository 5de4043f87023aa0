/**
 * The directory of the web console's files. It is next to this file, or next to the bundle in
 * `dist/`.
 */
export const ASSETS_DIRECTORY = new URL("./assets/", import.meta.url);

/**
 * The directory of the API documentation page: the unmodified Swagger UI and its startup script.
 */
export const API_DOCS_DIRECTORY = new URL("./api_docs/", import.meta.url);
