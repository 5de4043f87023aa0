/** The less frequently used pages. They share one chunk, which loads after the main pages. */
export { default as Access } from "./access.tsx";
export { default as Api } from "./api.tsx";
export { default as Clients } from "./clients.tsx";
export { default as Configuration } from "./configuration.tsx";
export { default as Schemas } from "./schemas.tsx";
