import type { HashRing } from "@mon/hashring";
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { usePageTools } from "../shell/page-context.ts";
import { timestampFromText } from "../time/time-range.ts";
import { useTimeRange } from "../time/use-time-range.ts";
import { Card } from "../ui/card.tsx";
import { TextField } from "../ui/fields.tsx";
import { keyOwner } from "./key-owner.ts";
import { MemberName } from "./member-name.tsx";
import { messages } from "./messages.ts";

interface KeyOwnerFormProps {
  readonly ring: HashRing;
  readonly colours: ReadonlyMap<string, number>;
  /** Receives the position of the key on the ring; null for none. */
  readonly onPosition: (position: number | null) => void;
}

/** Shows which brokers own a host's reports, now or at another time. */
export function KeyOwnerForm({ ring, colours, onPosition }: KeyOwnerFormProps): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const { clock } = usePageTools();
  const { zone } = useTimeRange();
  const [hostId, setHostId] = useState("");
  const [time, setTime] = useState("");
  const timeMs = timestampFromText(time.trim() || "now", clock.now(), zone);
  const found = timeMs === null ? null : keyOwner(ring, hostId.trim(), Math.floor(timeMs));
  const position = found?.position ?? null;
  useEffect(() => onPosition(position), [position]);
  const isIdInvalid = timeMs !== null && found === null && hostId.trim() !== "";
  return (
    <Card title={t.owner}>
      <div class="cluster-fields">
        <TextField
          label={t.hostId}
          error={isIdInvalid ? t.hostIdInvalid : undefined}
          value={hostId}
          onValue={setHostId}
        />
        <TextField
          label={t.time}
          placeholder="now"
          error={timeMs === null ? t.timeInvalid : undefined}
          value={time}
          onValue={setTime}
        />
      </div>
      <div role="status">
        {found !== null && (
          <div class="cluster-owner">
            <strong class="ui-row">
              {found.owners.map((nodeId) => (
                <MemberName key={nodeId} nodeId={nodeId} colours={colours} />
              ))}
            </strong>
            <p class="muted">
              {found.untilMs !== undefined &&
                t.nextOwners(format.dateTime(found.untilMs), found.next.join(", "))}
              {t.keyPosition(found.key, found.position.toLocaleString("en"))}
            </p>
          </div>
        )}
      </div>
    </Card>
  );
}
