import type { StatusResponse } from "@mon/proto";
import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { meanSampleRate } from "../intake/intake-history.ts";
import { useBrokerStatus } from "../shell/broker-state.tsx";
import { Card, Properties } from "../ui/card.tsx";
import { CodeBlock } from "../ui/code-block.tsx";
import { Link } from "../ui/link.tsx";
import { Prose } from "../ui/prose.tsx";
import { messages } from "./messages.ts";
import { useCopySize } from "./use-copy-size.ts";

const JOIN_COMMAND =
  "mon-broker --join 127.0.0.1:7401 --node-id mon-2 --data-dir mon-2 --grpc-port 7500 --peer-port 7501 --http-port 7580";

/** The state of a broker that is in no cluster, and how to form one. */
export function SingleBroker({ status }: { status: StatusResponse }): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const { history } = useBrokerStatus();
  const copyBytes = useCopySize(0n).data;
  const { store, process, availability } = status;
  const bytes = (count = 0n): string => format.value(Number(count), "bytes");
  const storeLink = <Link to="/settings/storage">{`${store?.kind ?? "–"} · ${bytes(store?.bytes)}`}</Link>;
  const intakeLink = <Link to="/settings/intake">{format.value(meanSampleRate(history), "per second")}</Link>;
  return (
    <>
      <Card title={t.thisBroker} description={t.alone}>
        <Properties
          items={[
            [t.id, status.brokerId],
            [t.version, status.version],
            [t.uptime, format.duration(Number(status.uptimeMs))],
            [t.availability, format.value(availability?.dayPercent, "percent")],
            [t.availabilityMonth, format.value(availability?.monthPercent, "percent")],
            [t.store, storeLink],
            [t.ingest, intakeLink],
            [t.memory, t.partOf(bytes(process?.residentBytes), bytes(process?.memoryLimitBytes))],
          ]}
        />
      </Card>
      <Card
        title={t.form}
        description={copyBytes ? t.formBytes(format.value(copyBytes, "bytes")) : undefined}
      >
        <div class="ui-stack">
          <p>{t.formFirst}</p>
          <CodeBlock text="--bootstrap" />
          <p>
            <Prose text={t.formOthers} />
          </p>
          <CodeBlock text={JOIN_COMMAND} />
        </div>
      </Card>
    </>
  );
}
