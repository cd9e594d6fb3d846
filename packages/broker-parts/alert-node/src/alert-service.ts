import { randomUUID } from "node:crypto";
import type { MessageInitShape } from "@bufbuild/protobuf";
import { Code, ConnectError, type ServiceImpl } from "@connectrpc/connect";
import type { Silence } from "@mon/alerts/agreed";
import type { AlertService, SilenceSchema } from "@mon/proto";
import type { Matcher } from "@mon/store";
import type { AlertsRequest, AllAlerts } from "./alert-directory.ts";
import { deliveryMessage, selectDeliveries } from "./delivery-messages.ts";
import type { Receivers } from "./notifiers/receivers.ts";
import { refusing } from "./refusing.ts";
import { Silences, type SilencesDeps } from "./silences.ts";

/** What the service works with. */
export interface AlertServiceDeps extends SilencesDeps {
  readonly nodeId: string;
  readonly all: (request: AlertsRequest) => Promise<AllAlerts>;
  readonly receivers: () => Promise<Pick<Receivers, "names" | "sendTest">>;
  /** What is wrong with this broker's rules. */
  readonly problems: () => readonly string[];
}

/** How long a test waits for receivers when the caller has set no deadline. */
const testTimeoutMs = 30_000;

/** `mon.v1.AlertService`. */
export function createAlertService({
  nodeId,
  all,
  receivers,
  problems,
  agreement,
  alertmanagers,
  now,
}: AlertServiceDeps): ServiceImpl<typeof AlertService> {
  const silences = new Silences({ agreement, alertmanagers, now });
  return {
    async listRuleGroups() {
      const { groups, missingBrokerIds } = await all({ loadRules: true });
      return { groups: [...groups], missingBrokerIds: [...missingBrokerIds], problems: [...problems()] };
    },

    async listDeliveries(request) {
      const { deliveries, missingBrokerIds } = await all({ deliveryLabels: request.labels });
      return { deliveries: selectDeliveries(deliveries, request), missingBrokerIds: [...missingBrokerIds] };
    },

    async sendTestNotification({ receiver }, context) {
      const own = await receivers();
      const names = own.names.filter((name) => receiver === "" || name === receiver);
      if (names.length === 0) {
        const known = own.names.length === 0 ? "none is configured" : `it has ${own.names.join(", ")}`;
        throw new ConnectError(`broker ${nodeId} has no such receiver: ${known}`, Code.NotFound);
      }
      // A receiver that does not respond is reported before the caller's deadline, with the responses of the others.
      const timeoutMs = Math.max(1, Math.floor(0.8 * (context.timeoutMs() ?? testTimeoutMs)));
      const deliveries = await own.sendTest(names, AbortSignal.timeout(timeoutMs));
      return { deliveries: deliveries.map((delivery) => deliveryMessage(delivery, nodeId)) };
    },

    async listSilences() {
      const listed = await silences.list();
      return { silences: listed.value.map(silenceMessage), problems: listed.problems };
    },

    async createSilence({ silence }) {
      const { matchers = [], startsAtMs = 0n, endsAtMs = 0n, createdBy = "", comment = "" } = silence ?? {};
      const created = await silences.create({
        id: randomUUID(),
        createdBy,
        comment,
        matchers: matchers.map(({ label, type, value }) => ({ label, type: type as Matcher["type"], value })),
        startsAtMs: Number(startsAtMs) || now(),
        endsAtMs: Number(endsAtMs),
      });
      return { silence: silenceMessage(created.value), problems: created.problems };
    },

    async endSilence({ id }) {
      const ended = await silences.end(id);
      return { silence: ended.value ? silenceMessage(ended.value) : { id }, problems: ended.problems };
    },

    async applyRules({ name, text }) {
      // The engine is loaded only by brokers that need it.
      const { parseRuleFile } = await import("./loaded-later.ts");
      const { problems: found } = parseRuleFile(text);
      if (found.length > 0) {
        const lines = found.map(({ line, column, message }) => `${name}:${line}:${column}: ${message}`);
        throw new ConnectError(lines.join("\n"), Code.InvalidArgument);
      }
      await refusing(Code.InvalidArgument, () => agreement.propose({ type: "putRules", name, text }));
      return {};
    },

    async removeRules({ name }) {
      await refusing(Code.NotFound, () => agreement.propose({ type: "removeRules", name }));
      return {};
    },
  };
}

function silenceMessage({
  id,
  matchers,
  startsAtMs,
  endsAtMs,
  createdBy,
  comment,
}: Silence): MessageInitShape<typeof SilenceSchema> {
  return {
    id,
    createdBy,
    comment,
    matchers: matchers.map(({ label, type, value }) => ({ label, type, value })),
    startsAtMs: BigInt(startsAtMs),
    endsAtMs: BigInt(endsAtMs),
  };
}
