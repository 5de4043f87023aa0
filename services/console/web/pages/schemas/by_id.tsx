/** Resolves a schema ID to its version, or lists the candidates if several subjects have it. */
import { useEffect } from "react";
import type { SchemaUses } from "../../../api/schemas.ts";
import { path } from "../../data/request.ts";
import { useUncached } from "../../data/uncached.ts";
import { navigate } from "../../router.ts";
import { pluralize, texts } from "../../text.ts";
import { EmptyState, PageError } from "../../ui/notice.tsx";
import { Page } from "../../ui/page.tsx";
import { useSchemasText, versionLink, VersionLinks } from "./parts.tsx";

const useText = texts({
  title: (id: string) => `Schema ID ${id}`,
  uses: (n: number) => `This ID is registered under ${pluralize(n, "subject")}:`,
  notFound: (id: string) => `Schema ID ${id} not found`,
  notFoundHint: "The schema was permanently deleted, or the ID comes from another schema registry.",
}, {
  title: (id: string) => `Schema ID ${id}`,
  uses: (n: number) => `此 ID 注册在 ${n} 个 Subject 下：`,
  notFound: (id: string) => `Schema ID ${id} 不存在`,
  notFoundHint: "该 Schema 已被永久删除，或者此 ID 来自另一个 Schema Registry。",
});

const ID_MAX = 0x7fffffff;

interface SchemaByIdProps {
  readonly id: string;
  /** The subject to open if it has this ID. */
  readonly preferred: string | null;
}

export function SchemaById({ id, preferred }: SchemaByIdProps) {
  const text = useText();
  const { schemas } = useSchemasText();
  const isValid = /^\d{1,10}$/.test(id) && Number(id) <= ID_MAX;
  // A cached response could redirect to a version that has been deleted since.
  const { data: uses, error, reload } = useUncached<SchemaUses>(
    isValid ? path("schemas", id, "subjects") : null,
  );
  const isMissing = !isValid || error?.status === 404;
  const only = uses?.total === 1
    ? uses.items[0]
    : uses?.items.find(({ subject }) => subject === preferred);
  const link = only && versionLink(only.subject, only.version);
  useEffect(() => {
    if (link !== undefined) navigate(link, { replace: true });
  }, [link]);
  return (
    <Page title={text.title(id)} breadcrumb={<a href="#/schemas">{schemas}</a>}>
      {isMissing
        ? <EmptyState icon="schemas" title={text.notFound(id)}>{text.notFoundHint}</EmptyState>
        : error && <PageError error={error} onRetry={reload} />}
      {uses && !only && (
        <div className="page-body stack-small">
          <p>{text.uses(uses.total)}</p>
          <VersionLinks versions={uses.items} />
        </div>
      )}
    </Page>
  );
}
