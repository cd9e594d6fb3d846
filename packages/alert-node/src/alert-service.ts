import { randomUUID } from "node:crypto";
import type { MessageInitShape } from "@bufbuild/protobuf";
import { Code, ConnectError, type ServiceImpl } from "@connectrpc/connect";
import type { Silence } from "@mon/alerts/agreed";
import type { AlertService, SilenceSchema } from "@mon/proto";
import type { Matcher } from "@mon/store";
import type { AllAlerts } from "./alert-directory.ts";
import { refusing } from "./refusing.ts";
import { Silences, type SilencesDeps } from "./silences.ts";

/** What the service works with. */
export interface AlertServiceDeps extends SilencesDeps {
  readonly all: () => Promise<AllAlerts>;
  /** What is wrong with this broker's rules. */
  readonly problems: () => readonly string[];
}

/** `mon.v1.AlertService`. */
export function createAlertService({
  all,
  problems,
  agreement,
  alertmanagers,
  now,
}: AlertServiceDeps): ServiceImpl<typeof AlertService> {
  const silences = new Silences({ agreement, alertmanagers, now });
  return {
    async listRuleGroups() {
      const { groups, missingBrokerIds } = await all();
      return { groups: [...groups], missingBrokerIds: [...missingBrokerIds], problems: [...problems()] };
    },

    async listDeliveries() {
      const { deliveries, missingBrokerIds } = await all();
      return { deliveries: [...deliveries], missingBrokerIds: [...missingBrokerIds] };
    },

    async listSilences() {
      const listed = await silences.list();
      return { silences: listed.value.map(silenceMessage), problems: listed.problems };
    },

    async createSilence({ silence }) {
      const { matchers = [], startsAtMs = 0n, endsAtMs = 0n, createdBy = "", comment = "" } = silence ?? {};
      const created = await silences.create({
        ...{ id: randomUUID(), createdBy, comment },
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
      const { parseRuleFile } = await import("@mon/alerts");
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
    ...{ id, createdBy, comment },
    matchers: matchers.map(({ label, type, value }) => ({ label, type, value })),
    startsAtMs: BigInt(startsAtMs),
    endsAtMs: BigInt(endsAtMs),
  };
}
