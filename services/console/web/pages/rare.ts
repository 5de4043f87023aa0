/** Pages that are opened now and then: they come together, after those that people begin with. */
export { default as Access } from "./access.tsx";
export { default as Api } from "./api.tsx";
export { default as Clients } from "./clients.tsx";
export { default as Configuration } from "./configuration.tsx";
export { default as Schemas } from "./schemas.tsx";
