/** Writes metrics in the Prometheus text format (0.0.4) or, on request, in OpenMetrics 1.0. */
import type { MetricType } from "./family.ts";

/** The approximate size of each output chunk, in characters. */
const CHUNK_CHARACTERS = 64 * 1024;

const encoder = new TextEncoder();

export type TextFormat = "prometheus" | "openmetrics";

export const CONTENT_TYPES: Readonly<Record<TextFormat, string>> = {
  prometheus: "text/plain; version=0.0.4; charset=utf-8",
  openmetrics: "application/openmetrics-text; version=1.0.0; charset=utf-8",
};

function numberText(value: number): string {
  if (Number.isFinite(value)) return String(value);
  return value > 0 ? "+Inf" : value < 0 ? "-Inf" : "NaN";
}

export class MetricsText {
  private readonly chunks: Uint8Array[] = [];
  private chunk = "";

  constructor(private readonly format: TextFormat) {}

  /** Starts a family. Its series must follow. */
  family(name: string, type: MetricType, help: string): void {
    // In OpenMetrics, a counter family's name omits the `_total` suffix of its series.
    const family = this.format === "openmetrics" && type === "counter"
      ? name.replace(/_total$/, "")
      : name;
    this.chunk += `# HELP ${family} ${help}\n# TYPE ${family} ${type}\n`;
  }

  /** `labels` must be formatted by `labels()`. */
  series(name: string, labels: string, value: number): void {
    this.chunk += `${name}${labels} ${numberText(value)}\n`;
    if (this.chunk.length >= CHUNK_CHARACTERS) this.endChunk();
  }

  private endChunk(): void {
    this.chunks.push(encoder.encode(this.chunk));
    this.chunk = "";
  }

  /** Returns the complete output as chunks. */
  finish(): readonly Uint8Array[] {
    if (this.format === "openmetrics") this.chunk += "# EOF\n";
    this.endChunk();
    return this.chunks;
  }
}
