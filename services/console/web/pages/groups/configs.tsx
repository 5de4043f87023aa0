/** The configs that apply to a share group or to a streams group. */
import type { ConfigEntity } from "../../../api/configs.ts";
import type { GroupDetails } from "../../../api/groups.ts";
import { path } from "../../data/request.ts";
import { refresh, useResource } from "../../data/resource.ts";
import { ErrorNotice } from "../../ui/notice.tsx";
import { ConfigTable } from "../configs/table.tsx";

const SHARE_CONFIG = /^(?:share|takhin\.share|errors\.deadletterqueue)\./;
const STREAMS_CONFIG = /^streams\./;

export function GroupConfigs({ group: { groupId, type } }: { readonly group: GroupDetails }) {
  const resource = path("configs", "group", groupId);
  const { data, error, reload } = useResource<ConfigEntity>(resource);
  const applies = type === "Share" ? SHARE_CONFIG : STREAMS_CONFIG;
  return (
    <div className="page-body">
      {error && <ErrorNotice error={error} onRetry={reload} />}
      {data && (
        <ConfigTable
          kind="group"
          entity={groupId}
          configs={data.configs.filter(({ name, isSet }) => isSet || applies.test(name))}
          onChanged={() => void refresh(resource)}
        />
      )}
    </div>
  );
}
