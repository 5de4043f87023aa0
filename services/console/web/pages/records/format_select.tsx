/** The choice of the format in which keys or values are shown. */
import { isNumberType, type NumberType } from "../../../../../lib/text/binary_numbers.ts";
import type { RecordPart } from "../../../api/records.ts";
import { changeQuery } from "../../router.ts";
import { texts } from "../../text.ts";
import { Select } from "../../ui/select.tsx";
import { type Formats, VIEW_ENCODINGS } from "./filter.ts";

const useText = texts({
  key: "Key format",
  value: "Value format",
  showKey: "Show key as",
  showValue: "Show value as",
  auto: "Auto",
  text: "Text",
  json: "JSON",
  hex: "Hex",
  base64: "Base64",
}, {
  key: "键格式",
  value: "值格式",
  showKey: "键的显示格式",
  showValue: "值的显示格式",
  auto: "自动",
  text: "文本",
  json: "JSON",
  hex: "十六进制",
  base64: "Base64",
});

/** With the names of Java's serializers. */
export const NUMBER_LABELS: Readonly<Record<NumberType, string>> = {
  int16: "Short (int16)",
  int32: "Integer (int32)",
  int64: "Long (int64)",
  uint32: "uint32",
  uint64: "uint64",
  float32: "Float (float32)",
  float64: "Double (float64)",
};

interface FormatSelectProps {
  readonly part: RecordPart;
  readonly formats: Formats;
  /** Set it next to the heading of a key or value. */
  readonly hidesLabel?: boolean;
}

export function FormatSelect({ part, formats, hidesLabel }: FormatSelectProps) {
  const text = useText();
  const name = `${part}As` as const;
  return (
    <Select<string>
      label={hidesLabel ? text[part === "key" ? "showKey" : "showValue"] : text[part]}
      hidesLabel={hidesLabel}
      value={formats[name] ?? "auto"}
      choices={(["auto", ...VIEW_ENCODINGS] as const).map((value) => ({
        value,
        label: isNumberType(value) ? NUMBER_LABELS[value] : text[value],
      }))}
      onChange={(format) => changeQuery({ [name]: format === "auto" ? null : format })}
    />
  );
}
