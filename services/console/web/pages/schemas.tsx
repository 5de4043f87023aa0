import type { RouteProps } from "../router.ts";
import { SubjectList } from "./schemas/list.tsx";
import { SubjectPage } from "./schemas/subject.tsx";

export default function Schemas({ rest: [subject, version] }: RouteProps) {
  return subject === undefined ? <SubjectList /> : <SubjectPage name={subject} version={version} />;
}
