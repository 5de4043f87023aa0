import { type RouteProps, useRoute } from "../router.ts";
import { ConnectorPage } from "./connectors/connector.tsx";
import { CreateConnector, EditConnector } from "./connectors/editor/pages.tsx";
import { ConnectorList } from "./connectors/list.tsx";

/** The page for a new connector is selected by a query parameter, because any path segment may be a name. */
export default function Connectors({ rest: [name, tab] }: RouteProps) {
  const { query } = useRoute();
  if (name === undefined) return query.has("create") ? <CreateConnector /> : <ConnectorList />;
  return tab === "edit" ? <EditConnector name={name} /> : <ConnectorPage name={name} tab={tab} />;
}
