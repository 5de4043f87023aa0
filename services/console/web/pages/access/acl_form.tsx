/** The form that creates ACLs, from a preset or from selected operations. */
import type { Acl } from "../../../api/access.ts";
import { texts } from "../../text.ts";
import { Checkbox, SelectField, TextField } from "../../ui/field.tsx";
import { plainChoices } from "../../ui/select.tsx";
import {
  type AclInput,
  hasStrayWildcard,
  OPERATIONS,
  patternOf,
  PRESETS,
  type ResourceRole,
} from "./acl_presets.ts";

const useText = texts({
  principal: "Principal",
  principalHint: "For example, User:app. User:* matches all users.",
  host: "Host",
  hostHint: "An IP address, a CIDR range, or * for all hosts",
  preset: "Preset",
  producer: "Producer",
  consumer: "Consumer",
  transactionalProducer: "Transactional producer",
  transactionalProcessor: "Transactional consumer and producer",
  custom: "Custom",
  inputTopic: "Topic to consume",
  outputTopic: "Topic to produce to",
  group: "Consumer group",
  transactionalId: "Transactional ID",
  resourceName: "Resource name",
  patternType: "Pattern type",
  literal: "Literal",
  prefixed: "Prefixed",
  literalHint: "* matches any name",
  prefixedHint: "Start of the name",
  strayWildcard: "This * is not a wildcard. To match a prefix, remove it and choose Prefixed.",
  permission: "Permission",
  allow: "Allow",
  deny: "Deny",
  resourceType: "Resource type",
  operations: "Operations",
}, {
  principal: "Principal",
  principalHint: "例如 User:app；User:* 匹配所有用户",
  host: "主机",
  hostHint: "IP 地址或 CIDR 网段；* 表示所有主机",
  preset: "预设",
  producer: "生产者",
  consumer: "消费者",
  transactionalProducer: "事务生产者",
  transactionalProcessor: "事务消费并生产",
  custom: "自定义",
  inputTopic: "消费的主题",
  outputTopic: "写入的主题",
  group: "消费组",
  transactionalId: "事务 ID",
  resourceName: "资源名称",
  patternType: "匹配方式",
  literal: "完全匹配",
  prefixed: "前缀匹配",
  literalHint: "* 匹配所有名称",
  prefixedHint: "名称的开头",
  strayWildcard: "这里的 * 不是通配符。如需匹配前缀，请删除它并选择“前缀匹配”。",
  permission: "权限类型",
  allow: "允许",
  deny: "拒绝",
  resourceType: "资源类型",
  operations: "操作",
});

export const EMPTY_ACL_INPUT: AclInput = {
  principal: "User:",
  host: "*",
  preset: "producer",
  patterns: {},
  permission: "allow",
  resourceType: "topic",
  operations: [],
};

interface AclFormProps {
  readonly input: AclInput;
  readonly onChange: (input: AclInput) => void;
}

function PatternFields(
  { input, onChange, role }: AclFormProps & { readonly role: ResourceRole | "custom" },
) {
  const text = useText();
  const pattern = patternOf(input, role);
  const change = (change: Partial<typeof pattern>) =>
    onChange({ ...input, patterns: { ...input.patterns, [role]: { ...pattern, ...change } } });
  return (
    <div className="columns">
      <TextField
        label={text[role === "custom" ? "resourceName" : role]}
        placeholder={text[`${pattern.patternType}Hint`]}
        error={hasStrayWildcard(pattern) ? text.strayWildcard : undefined}
        value={pattern.resourceName}
        onChange={(resourceName) => change({ resourceName })}
      />
      <SelectField
        label={text.patternType}
        value={pattern.patternType}
        choices={(["literal", "prefixed"] as const).map((value) => ({ value, label: text[value] }))}
        onChange={(patternType) => change({ patternType })}
      />
    </div>
  );
}

function CustomFields({ input, onChange }: AclFormProps) {
  const text = useText();
  const { permission, resourceType, operations } = input;
  const select = (
    type: Acl["resourceType"],
    isSelected: (operation: Acl["operation"]) => boolean,
  ) => onChange({ ...input, resourceType: type, operations: OPERATIONS[type].filter(isSelected) });
  return (
    <>
      <div className="columns">
        <SelectField
          label={text.resourceType}
          value={resourceType}
          choices={plainChoices(Object.keys(OPERATIONS) as Acl["resourceType"][])}
          onChange={(type) => select(type, (each) => operations.includes(each))}
        />
        <SelectField
          label={text.permission}
          value={permission}
          choices={(["allow", "deny"] as const).map((value) => ({ value, label: text[value] }))}
          onChange={(permission) => onChange({ ...input, permission })}
        />
      </div>
      {resourceType !== "cluster" && (
        <PatternFields input={input} onChange={onChange} role="custom" />
      )}
      <fieldset className="operations">
        <legend className="field-label">{text.operations}</legend>
        {OPERATIONS[resourceType].map((operation) => (
          <Checkbox
            key={operation}
            label={operation}
            checked={operations.includes(operation)}
            onChange={(isChecked) =>
              select(
                resourceType,
                (each) => each === operation ? isChecked : operations.includes(each),
              )}
          />
        ))}
      </fieldset>
    </>
  );
}

export function AclForm({ input, onChange }: AclFormProps) {
  const text = useText();
  const presets = [...Object.keys(PRESETS), "custom"] as AclInput["preset"][];
  return (
    <>
      <div className="columns">
        <TextField
          label={text.principal}
          hint={text.principalHint}
          value={input.principal}
          onChange={(principal) => onChange({ ...input, principal })}
          autoFocus
        />
        <TextField
          label={text.host}
          hint={text.hostHint}
          value={input.host}
          onChange={(host) => onChange({ ...input, host })}
        />
      </div>
      <SelectField
        label={text.preset}
        value={input.preset}
        choices={presets.map((value) => ({ value, label: text[value] }))}
        onChange={(preset) => onChange({ ...input, preset })}
      />
      {input.preset === "custom"
        ? <CustomFields input={input} onChange={onChange} />
        : PRESETS[input.preset].map((role) => (
          <PatternFields key={role} input={input} onChange={onChange} role={role} />
        ))}
    </>
  );
}
