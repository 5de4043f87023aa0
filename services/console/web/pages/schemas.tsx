import { type RouteProps, useRoute } from "../router.ts";
import { SchemaById } from "./schemas/by_id.tsx";
import { SubjectList } from "./schemas/list.tsx";
import { SubjectPage } from "./schemas/subject.tsx";

export default function Schemas({ rest: [subject, version] }: RouteProps) {
  const { query } = useRoute();
  const id = query.get("id");
  if (subject !== undefined) return <SubjectPage key={subject} name={subject} version={version} />;
  return id === null ? <SubjectList /> : <SchemaById id={id} preferred={query.get("subject")} />;
}
