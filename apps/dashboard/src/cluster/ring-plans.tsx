import type { HashRing } from "@mon/hashring";
import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { Card } from "../ui/card.tsx";
import { TextField } from "../ui/fields.tsx";
import { ErrorState } from "../ui/states.tsx";
import { type Column, Table } from "../ui/table.tsx";
import { messages } from "./messages.ts";
import { planAddition, planRemovals, type RingPlan } from "./ring-plan.ts";
import { useCopySize } from "./use-copy-size.ts";

interface RingPlansProps {
  readonly ring: HashRing;
  readonly epoch: bigint;
  readonly isStoreShared: boolean;
}

/** The keys and bytes that adding a broker, or removing any one, would move. */
export function RingPlans({ ring, epoch, isStoreShared }: RingPlansProps): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const size = useCopySize(epoch);
  const [typedId, setId] = useState<string | null>(null);
  const [zone, setZone] = useState("");
  const id = typedId ?? nextId(ring);
  const isIdValid = /^[A-Za-z0-9][\w.-]{0,127}$/.test(id) && ring.members.every((member) => member.id !== id);
  const removals = useMemo(() => planRemovals(ring), [ring]);
  const additions = useMemo(() => (isIdValid ? [planAddition(ring, id, zone.trim())] : []), [ring, id, zone]);

  const copyBytes = isStoreShared ? 0 : (size.data ?? undefined);
  const bytesOf = (share: number): number | undefined =>
    copyBytes === undefined ? undefined : share * copyBytes;
  const total = ({ received }: RingPlan): VNode => {
    const bytes = bytesOf([...received.values()].reduce((sum, share) => sum + share, 0));
    return <data value={bytes}>{format.value(bytes, "bytes")}</data>;
  };
  const receivers = ({ received }: RingPlan): string =>
    [...received.keys()]
      .sort()
      .map((nodeId) => `${nodeId}\u00a0${format.value(bytesOf(received.get(nodeId)!), "bytes")}`)
      .join(", ") || "–";
  const columns: Column<RingPlan>[] = [
    {
      id: "change",
      title: t.change,
      isRowHeader: true,
      cell: ({ kind, nodeId, fewerCopies }) => (
        <>
          {t[kind](nodeId)}
          {fewerCopies !== undefined && <small class="cluster-note">{t.fewerCopies(fewerCopies)}</small>}
        </>
      ),
    },
    { id: "keys", title: t.keys, isNumeric: true, cell: ({ share }) => format.value(share, "ratio") },
    { id: "bytes", title: t.transferred, isNumeric: true, cell: total },
    { id: "receivers", title: t.receivers, shownFrom: "tablet", cell: receivers },
  ];
  return (
    <Card title={t.plan} description={isStoreShared ? t.planShared : t.planHelp} isFlush>
      {size.error !== undefined && <ErrorState error={size.error} onRetry={size.reload} />}
      <Table
        label={t.plan}
        columns={isStoreShared ? columns.slice(0, 2) : columns}
        rows={[...additions, ...removals]}
        rowKey={({ kind, nodeId }) => `${kind} ${nodeId}`}
      />
      <div class="cluster-fields cluster-footer">
        <TextField
          label={t.newId}
          error={isIdValid ? undefined : t.newIdInvalid}
          value={id}
          onValue={setId}
        />
        {ring.members.some((member) => member.zone) && (
          <TextField label={t.newZone} maxLength={63} value={zone} onValue={setZone} />
        )}
      </div>
    </Card>
  );
}

/** Continues the numbering of the members. The id decides where a broker's points lie. */
function nextId({ members }: HashRing): string {
  const stem = members.at(-1)?.id.replace(/\d+$/, "") ?? "";
  let number = members.length + 1;
  while (members.some(({ id }) => id === `${stem}${number}`)) number++;
  return `${stem}${number}`;
}
