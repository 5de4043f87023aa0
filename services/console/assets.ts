/** Where the console's page is: beside this file, and in `dist/` beside the bundled program. */
export const ASSETS_FOLDER = new URL("./assets/", import.meta.url);

/** The same for the page that documents the API: Swagger UI as it is published, and what begins it. */
export const API_DOCS_FOLDER = new URL("./api_docs/", import.meta.url);
