/** The console's sections, in navigation order. */
import type { ComponentType } from "react";
import Groups from "./pages/groups.tsx";
import Overview from "./pages/overview.tsx";
import Topics from "./pages/topics.tsx";
import type { RouteProps } from "./router.ts";
import { later } from "./ui/later.ts";

export type PlaceId =
  | "overview"
  | "topics"
  | "groups"
  | "schemas"
  | "configuration"
  | "clients"
  | "access"
  | "api";

export interface Place {
  /** Its icon, and the first part of its address; the overview has none. */
  readonly id: PlaceId;
  readonly Page: ComponentType<RouteProps>;
  /** On a phone it stands in the menu. */
  readonly isRare?: boolean;
}

function rare(id: PlaceId, name: keyof typeof import("./pages/rare.ts")): Place {
  const Page = later(() => import("./pages/rare.ts"), (pages) => pages[name]);
  return { id, Page, isRare: true };
}

export const PLACES: readonly Place[] = [
  { id: "overview", Page: Overview },
  { id: "topics", Page: Topics },
  { id: "groups", Page: Groups },
  rare("schemas", "Schemas"),
  rare("configuration", "Configuration"),
  rare("clients", "Clients"),
  rare("access", "Access"),
  rare("api", "Api"),
];

export function placeLink({ id }: Place): string {
  return id === "overview" ? "#/" : `#/${id}`;
}
