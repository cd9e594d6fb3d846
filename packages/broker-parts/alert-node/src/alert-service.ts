import { randomUUID } from "node:crypto";
import { Code, ConnectError, type HandlerContext, type ServiceImpl } from "@connectrpc/connect";
import type { TargetLabels } from "@mon/alerts/internal";
import type { AlertsConfig } from "@mon/config";
import type { AlertService, SilenceMatcher } from "@mon/proto";
import { connectionKey } from "@mon/rpc";
import type { AlertsRequest, AllAlerts } from "./alert-directory.ts";
import { deliveryMessage, isOfReceiver, selectDeliveries } from "./delivery-messages.ts";
import type { ReadLimits } from "./inspect/limited-read.ts";
import type { Receivers } from "./notifiers/receivers.ts";
import { refusing } from "./refusing.ts";
import { matchersFrom, silenceMessage } from "./silence-message.ts";
import { Silences, type SilencesDeps } from "./silences.ts";

/** The dependencies of the alert service. */
export interface AlertServiceDeps extends SilencesDeps {
  readonly nodeId: string;
  readonly config: () => AlertsConfig;
  readonly all: (request: AlertsRequest) => Promise<AllAlerts>;
  readonly receivers: () => Promise<Pick<Receivers, "names" | "routing" | "sendTest">>;
  /** Returns the problems with `alertmanager.yml`. */
  readonly routingProblems: () => readonly string[];
  /** Returns the problems with this broker's rule files. */
  readonly problems: () => readonly string[];
  readonly targetLabels: TargetLabels;
  readonly reads: ReadLimits;
  /** The ids of all brokers of the cluster. */
  readonly brokerIds: () => readonly string[];
  readonly externalUrl: () => string;
}

/** How long a test waits for receivers when the caller has set no deadline. */
const testTimeoutMs = 30_000;

/** Imports the rule engine lazily, so that only brokers that need it load it. */
const loadedLater = () => import("./loaded-later.ts");

/** Adds details of the request to the call's audit log line. */
function audit({ values }: HandlerContext, asked: Readonly<Record<string, unknown>>): void {
  values.get(connectionKey).caller?.describe(asked);
}

function authorOf({ values }: HandlerContext): string {
  return values.get(connectionKey).caller?.displayName ?? "";
}

function identityOf({ values }: HandlerContext): string | undefined {
  return values.get(connectionKey).caller?.identity;
}

function conditionText({ label, type, value }: SilenceMatcher): string {
  return `${label}${type}${value}`;
}

/** Creates the implementation of `mon.v1.AlertService`. */
export function createAlertService(deps: AlertServiceDeps): ServiceImpl<typeof AlertService> {
  const { nodeId, all, receivers, problems, agreement, config, now } = deps;
  const silences = new Silences({ agreement, config, now });
  const withRelabel = async () => ({ ...deps, relabel: (await receivers()).routing.relabel });
  const editsOf = (file: string) => {
    const editable = file !== "starter" && agreement.machine.rules.has(file);
    const { changedBy = "", changedAtMs = 0 } = (editable && agreement.machine.ruleChanges.get(file)) || {};
    return { editable, changedBy, changedAtMs: BigInt(changedAtMs) };
  };
  return {
    async listRuleGroups() {
      const { groups, posted, missingBrokerIds, gaps } = await all({ loadRules: true });
      const { activeAlerts, authoredRules, identifiedGroups } = await loadedLater();
      return {
        groups: identifiedGroups(groups).map((group) => ({
          ...group,
          ...editsOf(group.file),
          rules: authoredRules(agreement, group),
        })),
        missingBrokerIds: [...missingBrokerIds],
        missing: [...gaps],
        problems: [...problems()],
        postedAlerts: activeAlerts([], posted),
      };
    },

    async listAlertHistory(request, { signal }) {
      return await (await loadedLater()).listAlertHistory(deps, request, signal);
    },

    async getAlert(request, { signal }) {
      return await (await loadedLater()).getAlert(await withRelabel(), request, signal);
    },

    async *replayRule(request, { signal }) {
      yield* (await loadedLater()).replayRule(deps, request, signal);
    },

    async previewSilence({ matchers }) {
      const { previewSilence } = await loadedLater();
      const { relabel } = await withRelabel();
      return previewSilence(await all({ loadRules: true }), matchersFrom(matchers), relabel);
    },

    async explainRoute(request) {
      return await (await loadedLater()).explainAlertRoute(deps, (await receivers()).routing, request);
    },

    async acknowledgeAlerts(request, context) {
      const { fingerprint, matchers, comment } = request;
      audit(context, { fingerprint, matchers: matchers.map(conditionText), comment });
      const createdBy = request.createdBy || authorOf(context);
      return await (await loadedLater()).acknowledgeAlerts(
        await withRelabel(),
        { ...request, createdBy },
        identityOf(context),
      );
    },

    async unacknowledgeAlerts(request, context) {
      audit(context, { fingerprint: request.fingerprint, matchers: request.matchers.map(conditionText) });
      return await (await loadedLater()).unacknowledgeAlerts(await withRelabel(), request);
    },

    async listDeliveries(request) {
      const { labels: deliveryLabels, exactLabels } = request;
      const { deliveries, missingBrokerIds } = await all({ deliveryLabels, exactLabels });
      return {
        deliveries: selectDeliveries(deliveries, request),
        missingBrokerIds: [...missingBrokerIds],
        receivers: [...(await receivers()).names],
      };
    },

    async sendTestNotification({ receiver }, context) {
      audit(context, { receiver });
      const own = await receivers();
      const names = own.names.filter((name) => isOfReceiver(name, receiver));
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

    async createSilence({ silence }, context) {
      const { matchers = [], startsAtMs = 0n, endsAtMs = 0n, createdBy = "", comment = "" } = silence ?? {};
      const id = randomUUID();
      audit(context, { id, matchers: matchers.map(conditionText), endsAtMs: Number(endsAtMs), comment });
      const created = await silences.create(
        {
          id,
          createdBy: createdBy || authorOf(context),
          comment,
          matchers: matchersFrom(matchers),
          startsAtMs: Number(startsAtMs) || now(),
          endsAtMs: Number(endsAtMs),
        },
        identityOf(context),
      );
      return { silence: silenceMessage(created.value), problems: created.problems };
    },

    async endSilence({ id }, context) {
      audit(context, { id });
      const ended = await silences.end(id, identityOf(context));
      return { silence: ended.value ? silenceMessage(ended.value) : { id }, problems: ended.problems };
    },

    async applyRules({ name, text }, context) {
      audit(context, { name });
      const { compareRuleFiles, parseRuleFile } = await loadedLater();
      const { problems: found } = parseRuleFile(text);
      if (found.length > 0) {
        const lines = found.map(({ line, column, message }) => `${name}:${line}:${column}: ${message}`);
        throw new ConnectError(lines.join("\n"), Code.InvalidArgument);
      }
      const rules = compareRuleFiles(agreement.machine.rules.get(name) ?? "", text);
      await refusing(Code.InvalidArgument, () =>
        agreement.propose({ type: "putRules", name, text, rules, changedBy: identityOf(context) }),
      );
      return {};
    },

    async editRule(request, context) {
      const { file, group, previous, rule } = request;
      audit(context, { file, group, previous: previous?.name, rule: rule?.name, query: rule?.query });
      await (await loadedLater()).editRule(agreement, request, identityOf(context));
      return {};
    },

    async removeRules({ name }, context) {
      audit(context, { name });
      await refusing(Code.NotFound, () => agreement.propose({ type: "removeRules", name }));
      return {};
    },
  };
}
