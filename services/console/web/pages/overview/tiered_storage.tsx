/** The overview's section on tiered storage: sizes, upload lag and request counts. */
import type { ClusterTiering } from "../../../api/tiering.ts";
import { count } from "../../format.ts";
import { knownBytes, uploadLag, useTieringText } from "../../text/tiering.ts";

/** The leader expects 404 for a new manifest and 412 from the probe for conditional writes. */
const isFailure = (status: number) => status === 0 || status === 403 || status >= 500;

export function TieredStorage({ tiering }: { readonly tiering: ClusterTiering }) {
  const text = useTieringText();
  const figures = [
    [text.remoteSize, knownBytes(tiering.remoteBytes)],
    [text.storedSize, knownBytes(tiering.storedBytes)],
    [text.uploadLag, uploadLag(tiering)],
  ];
  return (
    <section className="stack-small">
      <h2>{text.tieredStorage}</h2>
      <div className="figures">
        {figures.map(([name, value]) => (
          <div key={name} className="figure">
            <strong>{value}</strong>
            <span>{name}</span>
          </div>
        ))}
      </div>
      <div className="card">
        <h3>{text.requests}</h3>
        <div className="page-summary">
          {tiering.requests.map(({ method, status, count: requests }) => (
            <span
              key={`${method} ${status}`}
              className={isFailure(status) ? "number bad" : "number"}
            >
              {method} {status === 0 ? text.noResponse : status}: {count(requests)}
            </span>
          ))}
        </div>
        {tiering.missingNodes.length > 0 && (
          <p className="muted">{text.missingNodes(tiering.missingNodes.join(", "))}</p>
        )}
      </div>
    </section>
  );
}
