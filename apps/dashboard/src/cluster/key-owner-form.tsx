import type { HashRing } from "@mon/hashring";
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { formatInstant } from "../common/freshness.ts";
import { usePageTools } from "../shell/page-context.ts";
import { type KeyOwner, keyOwner } from "./key-owner.ts";

interface KeyOwnerFormProps {
  readonly ring: HashRing;
  readonly colours: ReadonlyMap<string, number>;
  /** Tells where the key lies; null for none. */
  readonly onPosition: (position: number | null) => void;
}

/** Shows which brokers own a host's reports, now or at another time, computed by the brokers' ring. */
export function KeyOwnerForm({ ring, colours, onPosition }: KeyOwnerFormProps): VNode {
  const { clock } = usePageTools();
  const [hostId, setHostId] = useState("");
  const [time, setTime] = useState("");
  const timeMs = time === "" ? Math.floor(clock.now()) : Date.parse(time);
  const found = Number.isNaN(timeMs) ? null : keyOwner(ring, hostId.trim(), timeMs);
  const position = found?.position ?? null;
  useEffect(() => onPosition(position), [position]);
  return (
    <form class="key-owner" onSubmit={(event) => event.preventDefault()}>
      <h3>Who owns this key?</h3>
      <div class="fields">
        <input
          type="text"
          aria-label="Host id"
          placeholder="Host id"
          spellcheck={false}
          autocomplete="off"
          value={hostId}
          onInput={(event) => setHostId(event.currentTarget.value)}
        />
        <input
          type="datetime-local"
          aria-label="Time of the report; empty for now"
          title="Time of the report; empty for now"
          step={1}
          value={time}
          onInput={(event) => setTime(event.currentTarget.value)}
        />
      </div>
      <p class="owner" role="status">
        {hostId.trim() === "" ? (
          <span class="muted">Whose the reports of a host are, hour by hour.</span>
        ) : found === null ? (
          <span class="muted">No host has such an id.</span>
        ) : (
          <Answer found={found} colours={colours} />
        )}
      </p>
    </form>
  );
}

function Answer({ found, colours }: { found: KeyOwner; colours: ReadonlyMap<string, number> }): VNode {
  const { key, position, owners, untilMs, next } = found;
  return (
    <>
      <strong>
        {owners.map((nodeId, index) => (
          <span key={nodeId} class="holder">
            {index > 0 && "then "}
            <span class={`dot line-${colours.get(nodeId) ?? 8}`} /> {nodeId}{" "}
          </span>
        ))}
      </strong>
      <span class="muted">
        until <time dateTime={new Date(untilMs).toISOString()}>{formatInstant(untilMs)}</time>, after that{" "}
        {next.join(", ")}. Key <code>{key}</code> at position{" "}
        <data value={position}>{position.toLocaleString("en")}</data>.
      </span>
    </>
  );
}
