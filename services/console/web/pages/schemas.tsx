import type { PageProps } from "../places.ts";
import { SubjectList } from "./schemas/list.tsx";
import { SubjectPage } from "./schemas/subject.tsx";

export default function Schemas({ rest: [subject, version] }: PageProps) {
  return subject === undefined ? <SubjectList /> : <SubjectPage name={subject} version={version} />;
}
