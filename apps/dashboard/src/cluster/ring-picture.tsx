import type { HashRing } from "@mon/hashring";
import type { RingState } from "@mon/proto";
import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { MemberName } from "./member-name.tsx";
import { messages } from "./messages.ts";
import { pathsOf, pointAt } from "./ring-path.ts";

interface RingPictureProps {
  readonly state: RingState;
  /** Null when it cannot be drawn. */
  readonly ring: HashRing | null;
  /** The number of each member's colour. */
  readonly colours: ReadonlyMap<string, number>;
  /** The position of the key that the user has looked up; null for none. */
  readonly position: number | null;
}

const CENTRE = 160;
const CIRCLE = { x: CENTRE, y: CENTRE, radius: 128 };
const NEEDLE_TIP = { ...CIRCLE, radius: 150 };
const NEEDLE_END = { ...CIRCLE, radius: 104 };

/** The ring with an arc for each range of keys in the colour of its owner, and a list of the shares. */
export function RingPicture({ state, ring, colours, position }: RingPictureProps): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const { vnodes = 0, hash = "", shardBucketMs = 0n } = state.parameters ?? {};
  const [pointed, setPointed] = useState<string | null>(null);
  const paths = useMemo(() => (ring === null ? new Map() : pathsOf(ring.arcs(1), CIRCLE)), [ring]);
  const isDim = (nodeId: string): boolean => pointed !== null && pointed !== nodeId;
  return (
    <>
      {ring === null ? (
        <p class="muted">{t.ringUnknown}</p>
      ) : (
        <svg class="cluster-ring" viewBox="0 0 320 320" role="img" aria-label={t.ringPicture}>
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
            {t.epoch}
          </text>
        </svg>
      )}
      <ul class="cluster-shares" aria-label={t.shares}>
        {state.members.map(({ nodeId, share }) => (
          <li
            key={nodeId}
            class={isDim(nodeId) ? "dim" : ""}
            onPointerEnter={() => setPointed(nodeId)}
            onPointerLeave={() => setPointed(null)}
          >
            <MemberName nodeId={nodeId} colours={colours} />
            <data value={share} title={`${share * 100} %`}>
              {formatShare(share)}
            </data>
          </li>
        ))}
      </ul>
      <p class="cluster-note">
        {state.parameters?.shardByHost
          ? t.parametersByHost(format.count(vnodes), hash)
          : t.parameters(format.count(vnodes), hash, format.duration(Number(shardBucketMs)))}
      </p>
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
