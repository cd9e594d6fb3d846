import type { VNode } from "preact";

/** The id of a broker, with a dot in the colour of its arcs on the ring. */
export function MemberName({
  nodeId,
  colours,
}: {
  nodeId: string;
  colours: ReadonlyMap<string, number>;
}): VNode {
  return <span class={`cluster-name line-${colours.get(nodeId) ?? 8}`}>{nodeId}</span>;
}
