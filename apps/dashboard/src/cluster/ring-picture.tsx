import type { HashRing } from "@mon/hashring";
import type { RingState } from "@mon/proto";
import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { formatCount, formatDuration, formatValue } from "../i18n/unit.ts";
import { pathsOf, pointAt } from "./ring-path.ts";

interface RingPictureProps {
  readonly state: RingState;
  /** Null when it cannot be drawn. */
  readonly ring: HashRing | null;
  /** The number of each member's colour. */
  readonly colours: ReadonlyMap<string, number>;
  /** Where a key lies that is asked for; null for none. */
  readonly position: number | null;
}

const CENTRE = 160;
const CIRCLE = { x: CENTRE, y: CENTRE, radius: 128 };
const NEEDLE_TIP = { ...CIRCLE, radius: 150 };
const NEEDLE_END = { ...CIRCLE, radius: 104 };

/** The ring with an arc for each stretch of keys, in the colour of its owner, and the shares. */
export function RingPicture({ state, ring, colours, position }: RingPictureProps): VNode {
  const [pointed, setPointed] = useState<string | null>(null);
  const paths = useMemo(() => (ring === null ? new Map() : pathsOf(ring.arcs(1), CIRCLE)), [ring]);
  const isDim = (nodeId: string): boolean => pointed !== null && pointed !== nodeId;
  return (
    <>
      {ring === null ? (
        <p class="nothing">This page cannot draw the ring: it is from another version than the broker.</p>
      ) : (
        <svg class="ring" viewBox="0 0 320 320" role="img" aria-label="The ring; the shares follow as a list">
          <circle class="bed" cx={CENTRE} cy={CENTRE} r={CIRCLE.radius} />
          {[...paths].map(([nodeId, path]) => (
            <path
              key={nodeId}
              class={`arcs line-${colours.get(nodeId) ?? 8} ${isDim(nodeId) ? "dim" : ""}`}
              d={path}
              onPointerEnter={() => setPointed(nodeId)}
              onPointerLeave={() => setPointed(null)}
            />
          ))}
          {position !== null && <Needle position={position} />}
          <text class="epoch" x={CENTRE} y={CENTRE + 4}>
            {String(state.epoch)}
          </text>
          <text class="caption" x={CENTRE} y={CENTRE + 24}>
            epoch
          </text>
        </svg>
      )}
      <ul class="shares" aria-label="Shares of all keys">
        {state.members.map(({ nodeId, share, weight }) => (
          <li
            key={nodeId}
            class={isDim(nodeId) ? "dim" : ""}
            onPointerEnter={() => setPointed(nodeId)}
            onPointerLeave={() => setPointed(null)}
          >
            <span class={`dot line-${colours.get(nodeId) ?? 8}`} />
            <span class="name">{nodeId}</span>
            <data value={share} title={`${share * 100} %`}>
              {formatShare(share)}
            </data>
            {weight !== 1 && <small>weight {formatValue(weight, "none")}</small>}
          </li>
        ))}
      </ul>
      <p class="note">{parametersText(state)}</p>
    </>
  );
}

function Needle({ position }: { position: number }): VNode {
  const [tip, end] = [pointAt(position, NEEDLE_TIP), pointAt(position, NEEDLE_END)];
  return (
    <g class="needle">
      <line x1={tip[0]} y1={tip[1]} x2={end[0]} y2={end[1]} />
      <circle cx={tip[0]} cy={tip[1]} r={4} />
    </g>
  );
}

/** A share of all keys, to a hundredth of a percent. */
export function formatShare(share: number): string {
  return `${(share * 100).toFixed(2)}\u00a0%`;
}

function parametersText({ parameters }: RingState): string {
  const { vnodes = 0, hash = "", shardBucketMs = 0n, replicationFactor = 1 } = parameters ?? {};
  const copies = replicationFactor === 1 ? "one copy" : `${formatCount(replicationFactor)} copies`;
  const stay = formatDuration(Number(shardBucketMs));
  return `${formatCount(vnodes)} points for a broker of weight 1, ${hash}, ${copies}, a host moves on every ${stay}.`;
}
