/** The subtopologies of a streams group, with the topics that each one reads and writes. */
import { Fragment } from "react";
import type { Subtopology, Topology } from "../../../api/groups.ts";
import { linkTo } from "../../router.ts";
import { texts } from "../../text.ts";

const useText = texts({
  epoch: (epoch: number) => `Topology epoch ${epoch}`,
  subtopology: (id: string) => `Subtopology ${id}`,
  sourceTopics: "Source topics",
  repartitionSourceTopics: "Repartition sources",
  repartitionSinkTopics: "Repartition sinks",
  changelogTopics: "Changelog topics",
}, {
  epoch: (epoch: number) => `拓扑纪元 ${epoch}`,
  subtopology: (id: string) => `子拓扑 ${id}`,
  sourceTopics: "源主题",
  repartitionSourceTopics: "重分区输入",
  repartitionSinkTopics: "重分区输出",
  changelogTopics: "变更日志主题",
});

const KINDS = [
  "sourceTopics",
  "repartitionSourceTopics",
  "repartitionSinkTopics",
  "changelogTopics",
] as const;

function SubtopologyCard({ subtopology }: { readonly subtopology: Subtopology }) {
  const text = useText();
  return (
    <section className="card">
      <h2>{text.subtopology(subtopology.id)}</h2>
      <dl className="properties">
        {KINDS.filter((kind) => subtopology[kind].length > 0).map((kind) => (
          <Fragment key={kind}>
            <dt>{text[kind]}</dt>
            <dd>
              {subtopology[kind].map((topic) => (
                <div key={topic}>
                  <a href={linkTo(["topics", topic])}>{topic}</a>
                </div>
              ))}
            </dd>
          </Fragment>
        ))}
      </dl>
    </section>
  );
}

export function TopologyView({ topology }: { readonly topology: Topology }) {
  const text = useText();
  return (
    <div className="page-body">
      <p className="bar config-bar muted">{text.epoch(topology.epoch)}</p>
      <div className="cards">
        {topology.subtopologies.map((each) => <SubtopologyCard key={each.id} subtopology={each} />)}
      </div>
    </div>
  );
}
