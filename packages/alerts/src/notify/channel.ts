import { SequentialMap } from "@mon/base/internal";
import { Labels } from "@mon/promql";
import type { Alert } from "../evaluate/alert.ts";
import type { NotificationReason } from "../receivers/integration.ts";
import { GroupTimer } from "./group-timer.ts";
import { type GroupingOptions, groupLabelsOf, type Notification } from "./grouping.ts";
import type { LogEntry, NotificationLog } from "./notification-log.ts";

/** An alert on its way to receivers. */
export interface OutgoingAlert extends Alert {
  /** Whether its state awaits confirmation, such as the first evaluation after a failover. It then causes no notification. */
  readonly isUnready?: boolean;
  /** Whether the log is known to have all notifications about it. */
  readonly isLogged?: boolean;
}

interface ChannelOptions extends GroupingOptions {
  readonly sendResolved: boolean;
  /** Whether the log has the notifications of other processes, except for the last ones of a process that died. Default: false. */
  readonly hasSharedLog?: boolean;
}

/** What holds notifications back. */
interface Conditions {
  /** Whether a silence, an inhibition or a time interval applies to the alert. */
  readonly isMuted: (alert: Alert) => boolean;
  /** Whether the alert causes no repeats. Default: false. */
  readonly isAcknowledged?: (alert: Alert) => boolean;
  /** How long a due message of the group is left to other brokers. Default: 0. */
  readonly standbyMs?: (groupLabels: Labels, alerts: readonly Alert[]) => number;
  /** Whether an earlier message of the group is still in flight. Default: false. */
  readonly isSending?: (groupLabels: Labels) => boolean;
}

interface Group {
  readonly labels: Labels;
  readonly members: Set<Member>;
  readonly timer: GroupTimer;
  /** Whether any broker has sent a message since {@link omitted} was computed. */
  hasNewMessage: boolean;
  /** The states and keys of the alerts that were still to be sent after the last message. */
  omitted: ReadonlySet<string>;
}

interface Member {
  alert: OutgoingAlert;
  readonly group: Group;
  /** The alert's `activeAtMs` when it joined. It stays the same if the alert resolves and fires again between two messages. */
  sinceMs: number;
  /** Whether the receiver may believe that the alert is firing. */
  needsResolved: boolean;
  /** Whether the receiver may have been told of the alert's end, although the log does not say so. */
  mayKnowEnd?: boolean;
}

/** A resolved notification is given up when it has been overdue for this long. */
const overdueMsMax = 86_400_000;

/**
 * Groups the alerts of one route for one integration. A notification is due when the alerts differ from what the log says that the
 * receiver knows. All brokers that have the same alerts and the same log therefore come to the same result.
 */
export class Channel {
  readonly #id: string;
  readonly #log: NotificationLog;
  #options: ChannelOptions;
  #groupBy: ReadonlySet<string>;
  readonly #groups = new Map<string, Group>();
  readonly #members = new SequentialMap<Member>();
  /** The state of each alert at the last {@link update}. A `dropped` alert has resolved, and gets no notification. */
  readonly #seen = new SequentialMap<Alert["state"] | "dropped">();

  /** @param id - identifies the channel in the log */
  constructor(id: string, options: ChannelOptions, log: NotificationLog) {
    this.#id = id;
    this.#log = log;
    this.#options = options;
    this.#groupBy = new Set(options.groupBy);
  }

  /** Applies new options, regroups the alerts, and ends the backoff of failed notifications. */
  configure(options: ChannelOptions): void {
    this.#options = options;
    this.#groupBy = new Set(options.groupBy);
    this.regroup(Number.POSITIVE_INFINITY);
  }

  /** Forms the groups again, with new timers. No alert counts as having fired after `latestMs`. */
  regroup(latestMs: number): void {
    const members = [...this.#groups.values()].flatMap((group) => [...group.members]);
    this.#groups.clear();
    for (const member of members) this.#add(member, latestMs);
  }

  /**
   * @param alerts - all alerts of the route, including recently resolved ones
   * @param isLogPartial - whether another broker may have sent notifications that the log lacks
   */
  update(alerts: readonly OutgoingAlert[], nowMs: number, isLogPartial = false): void {
    const seen = this.#seen;
    const isPresent: boolean[] = [];
    for (const alert of alerts) {
      if (alert.state === "pending") continue;
      const key = keyOf(alert);
      const member = this.#members.get(key);
      // If the receiver may have got the alert's end, the next occurrence counts as new.
      if (member?.alert.state === "resolved" && (isLogPartial || member.mayKnowEnd))
        member.sinceMs = alert.activeAtMs;
      const before = seen.get(key);
      const isDropped = alert.state === "resolved" && before === "dropped";
      isPresent[seen.set(key, isDropped ? "dropped" : alert.state)] = true;
      if (!isDropped) this.#take(alert, before === undefined, nowMs);
    }
    seen.forEach((_, key, index) => {
      if (isPresent[index] !== true) seen.delete(key);
    });
    for (const member of this.#members.values()) this.#reconcile(member, nowMs);
  }

  /** Returns the notifications to send now. Each stays due until {@link delivered} or {@link failed} is called. */
  due(conditions: Conditions, nowMs: number): Notification[] {
    for (const group of this.#groups.values())
      if (group.hasNewMessage) this.#checkOmitted(group, conditions, nowMs);
    return [...this.#groups.values()]
      .filter(({ timer, labels }) => timer.isDue(nowMs) && !conditions.isSending?.(labels))
      .flatMap((group) => this.#flush(group, conditions, nowMs) ?? []);
  }

  /** Returns why {@link due} has just returned a notification. */
  reasonOf({ groupLabels, status, alerts }: Notification): NotificationReason {
    if (status === "resolved") return "all alerts resolved";
    const members = [...this.#groups.get(groupLabels.key)!.members];
    if (!members.some((member) => isFiring(this.#entryOf(member)))) return "first notification";
    if (alerts.some((alert) => alert.state === "firing" && !this.hasNotified(alert)))
      return "new alerts added";
    return alerts.some(({ state }) => state === "resolved")
      ? "some alerts resolved"
      : "repeat interval elapsed";
  }

  /** @param nowMs - when {@link due} returned the notification */
  delivered({ groupLabels, alerts }: Notification, nowMs: number): void {
    const sentAtMs = this.#groups.get(groupLabels.key)?.timer.flushTime(nowMs) ?? nowMs;
    for (const alert of alerts) {
      const alertKey = keyOf(alert);
      const { activeAtMs, firedAtMs = activeAtMs } = alert;
      const writtenAtMs = Math.max(
        nowMs,
        activeAtMs,
        (this.#log.get(alertKey, this.#id)?.writtenAtMs ?? -1) + 1,
      );
      const state = alert.state === "resolved" ? "resolved" : "firing";
      this.#log.add({ alertKey, channel: this.#id, state, activeAtMs, firedAtMs, sentAtMs, writtenAtMs });
      const member = this.#members.get(alertKey);
      if (member !== undefined) this.#reconcile(member, nowMs);
    }
  }

  failed({ groupLabels, alerts }: Notification, nowMs: number, isRetryable: boolean): void {
    this.#groups.get(groupLabels.key)?.timer.failed(nowMs, isRetryable);
    if (!isRetryable || !this.#options.isPeriodic) return;
    // If only the response was lost, the receiver has opened an incident.
    for (const alert of alerts) {
      const member = this.#members.get(keyOf(alert));
      if (member !== undefined && alert.state === "firing") member.needsResolved = true;
    }
  }

  /** Returns whether a firing alert has been notified, or whether a resolved alert needs no further notification. */
  hasNotified(alert: Alert): boolean {
    const member = this.#members.get(keyOf(alert));
    if (alert.state === "resolved") return member === undefined && this.#seen.has(keyOf(alert));
    return member !== undefined && isFiring(this.#entryOf(member));
  }

  /** Returns whether any broker has delivered a message with this alert after a time. */
  hasDeliveredSince(alertKey: string, sinceMs: number): boolean {
    const entry = this.#log.get(alertKey, this.#id);
    return entry !== undefined && entry.writtenAtMs > sinceMs;
  }

  #take(alert: OutgoingAlert, isNew: boolean, nowMs: number): void {
    const { state, activeAtMs, firedAtMs, resolvedAtMs = nowMs, notifiedAtMs } = alert;
    const alertKey = keyOf(alert);
    const member = this.#members.get(alertKey);
    if (member?.alert.labels.key === alert.labels.key) {
      member.alert = alert;
      return;
    }
    // The external labels have changed, and with them perhaps the group.
    if (member !== undefined) this.#remove(member);
    const joining = { alert, sinceMs: activeAtMs };
    if (notifiedAtMs !== undefined && this.#entryOf(joining) === undefined) {
      const times = { activeAtMs, sentAtMs: notifiedAtMs, writtenAtMs: notifiedAtMs };
      this.#log.add({ alertKey, channel: this.#id, state: "assumed", ...times });
    }
    const entry = this.#entryOf(joining);
    // A process that shares no log with this one may have notified an alert that fired for long enough.
    const { isPeriodic, groupWaitMs, hasSharedLog } = this.#options;
    const mayLackEntry = isNew && !alert.isLogged && (!hasSharedLog || alert.unconfirmed === "restored");
    const mayBeNotified =
      mayLackEntry && !isPeriodic && firedAtMs !== undefined && resolvedAtMs - firedAtMs > groupWaitMs;
    const needsResolved = entry === undefined ? mayBeNotified : isFiring(entry);
    // An unready alert would use up the first flush of a periodic group, and then wait for a whole interval.
    if (needsResolved || (state === "firing" && !(alert.isUnready && isPeriodic)))
      this.#add({ alert, sinceMs: activeAtMs, needsResolved }, nowMs);
  }

  /** Applies the log to a member, and removes the member if nothing more is to be sent about it. */
  #reconcile(member: Member, nowMs: number): void {
    const { alert, group } = member;
    const { isPeriodic, groupIntervalMs } = this.#options;
    const entry = this.#entryOf(member);
    if (entry !== undefined) member.needsResolved = isFiring(entry);
    if (entry !== undefined && entry.state !== "assumed" && group.timer.sent(entry.sentAtMs))
      group.hasNewMessage = true;
    if (alert.state === "firing") {
      // A firing alert vanishes when its rule moves to a broker that this one cannot reach, which then notifies about it.
      if (!this.#seen.has(keyOf(alert))) this.#remove(member);
      return;
    }
    // No broker reports the alert any longer, so nothing would ever confirm its end.
    if (alert.isUnready && !this.#seen.has(keyOf(alert))) member.alert = { ...alert, isUnready: false };
    const isFinished = entry?.state === "resolved" || (!member.needsResolved && !isPeriodic);
    const isOverdue =
      !this.#seen.has(keyOf(alert)) && nowMs - (alert.resolvedAtMs ?? nowMs) > groupIntervalMs + overdueMsMax;
    if (isFinished || isOverdue) this.#remove(member);
  }

  /** Returns the log's entry for an alert, unless it is about another occurrence of the alert. */
  #entryOf({ alert, sinceMs }: Pick<Member, "alert" | "sinceMs">): LogEntry | undefined {
    const entry = this.#log.get(keyOf(alert), this.#id);
    if (entry === undefined) return undefined;
    if (alert.state === "firing") {
      if (entry.state === "resolved") return entry.activeAtMs >= sinceMs ? entry : undefined;
      // Two brokers that evaluate the same rule may disagree on when its alert became active. Of the entry's times, only `sentAtMs`
      // is never in the future.
      const isSame =
        entry.activeAtMs === sinceMs || entry.activeAtMs === alert.activeAtMs || entry.sentAtMs >= sinceMs;
      return isSame ? entry : undefined;
    }
    if (entry.state === "resolved") return entry.writtenAtMs >= alert.activeAtMs ? entry : undefined;
    // If the alert has fired again, the end of this occurrence must no longer be sent.
    return entry.activeAtMs > (alert.resolvedAtMs ?? entry.activeAtMs)
      ? { ...entry, state: "resolved" }
      : entry;
  }

  /**
   * Flushes a group at once if two messages in a row have omitted the same alert. Their sender lacks that alert, and because each of
   * its messages restarts the group's interval, this broker's turn might never come.
   */
  #checkOmitted(group: Group, { isMuted, isAcknowledged }: Conditions, nowMs: number): void {
    const { sendResolved, repeatIntervalMs } = this.#options;
    const isUnsent = (member: Member): boolean => {
      if (member.alert.state === "resolved") return sendResolved && member.needsResolved;
      const entry = this.#entryOf(member);
      if (!isFiring(entry)) return true;
      return group.timer.sentAtMs - entry!.sentAtMs > repeatIntervalMs && !isAcknowledged?.(member.alert);
    };
    const omitted = [...group.members]
      .filter((member) => isUnsent(member) && !member.alert.isUnready && !isMuted(member.alert))
      .map(({ alert }) => alert.state + keyOf(alert));
    if (omitted.some((each) => group.omitted.has(each))) group.timer.expedite(nowMs);
    group.omitted = new Set(omitted);
    group.hasNewMessage = false;
  }

  #flush(group: Group, conditions: Conditions, nowMs: number): Notification | undefined {
    const { firing, resolved } = this.#select(group, conditions);
    if (resolved.length === 0 && !this.#needsMessage(firing, conditions, group.timer.flushTime(nowMs))) {
      // The flush stays due for an alert that is about to be confirmed.
      const isWaiting = [...group.members].some(
        (member) =>
          member.alert.isUnready && (member.alert.state === "resolved" || !isFiring(this.#entryOf(member))),
      );
      group.timer.skipped(nowMs, isWaiting);
      return undefined;
    }
    const alerts = [...firing, ...resolved].map((member) => this.#withKnownStart(member));
    for (const member of resolved) member.mayKnowEnd = true;
    if (group.timer.pending(nowMs) < (conditions.standbyMs?.(group.labels, alerts) ?? 0)) {
      // The sender may deliver this message, and die before its log has reached this broker.
      for (const member of firing) member.needsResolved = true;
      return undefined;
    }
    return {
      groupLabels: group.labels,
      status: firing.length > 0 ? "firing" : "resolved",
      alerts: this.#options.isPeriodic ? alerts.sort(compareAlerts) : alerts,
    };
  }

  /** Receivers match an alert's messages by the time at which it fired, which a restore from the stored series can only estimate. */
  #withKnownStart(member: Member): OutgoingAlert {
    const entry = this.#entryOf(member);
    const firedAtMs = isFiring(entry) ? entry?.firedAtMs : undefined;
    return firedAtMs === undefined || firedAtMs === member.alert.firedAtMs
      ? member.alert
      : { ...member.alert, firedAtMs };
  }

  /** Returns the members that a message would have now, and drops the resolved ones that no message will have. */
  #select(group: Group, { isMuted }: Conditions): Record<"firing" | "resolved", Member[]> {
    const { isPeriodic, sendResolved } = this.#options;
    const firing: Member[] = [];
    const resolved: Member[] = [];
    for (const member of group.members) {
      const { alert } = member;
      if (alert.state === "firing") {
        if (!isMuted(alert) && (!alert.isUnready || isFiring(this.#entryOf(member)))) firing.push(member);
      } else if (!sendResolved || (isPeriodic && isMuted(alert))) this.#drop(member);
      else if (!alert.isUnready && !isMuted(alert)) resolved.push(member);
    }
    if (firing.length > 0 || resolved.some(({ needsResolved }) => needsResolved)) return { firing, resolved };
    for (const member of resolved) this.#remove(member);
    return { firing, resolved: [] };
  }

  /** Returns whether any of the firing alerts is new to the receiver, or is to be repeated. */
  #needsMessage(firing: readonly Member[], { isAcknowledged }: Conditions, atMs: number): boolean {
    const { isPeriodic, repeatIntervalMs } = this.#options;
    const entries = firing.map((member) => this.#entryOf(member));
    if (!entries.every(isFiring)) return true;
    const lastMs = entries.reduce((ms, entry) => Math.max(ms, entry!.sentAtMs), Number.NEGATIVE_INFINITY);
    // Alertmanager repeats at the first flush after the interval, and not at one that coincides with its end.
    const isRepeatDue = isPeriodic ? atMs - lastMs > repeatIntervalMs : atMs - lastMs >= repeatIntervalMs;
    return firing.some(({ alert }, i) => {
      const { state, sentAtMs } = entries[i]!;
      // Alertmanager also repeats an alert that was muted during the group's last message.
      const wasOmitted = isPeriodic && state === "firing" && sentAtMs < lastMs;
      return (isRepeatDue || wasOmitted) && !alert.isUnready && !isAcknowledged?.(alert);
    });
  }

  #add(joining: Omit<Member, "group">, nowMs: number): void {
    const { alert } = joining;
    const labels = groupLabelsOf(alert.labels, this.#groupBy);
    const group: Group = this.#groups.get(labels.key) ?? {
      labels,
      members: new Set(),
      timer: new GroupTimer(this.#options),
      hasNewMessage: false,
      omitted: new Set(),
    };
    const { sinceMs, needsResolved, mayKnowEnd = false } = joining;
    const member = { alert, group, sinceMs, needsResolved, mayKnowEnd };
    group.members.add(member);
    group.timer.added(Math.min(alert.firedAtMs ?? alert.activeAtMs, nowMs));
    this.#groups.set(labels.key, group);
    this.#members.set(keyOf(alert), member);
  }

  /** Gives up a resolved notification. This is not logged, so that it cannot keep another broker from sending one. */
  #drop(member: Member): void {
    this.#seen.set(keyOf(member.alert), "dropped");
    this.#remove(member);
  }

  #remove(member: Member): void {
    const { group, alert } = member;
    this.#members.delete(keyOf(alert));
    group.members.delete(member);
    if (group.members.size === 0) this.#groups.delete(group.labels.key);
  }
}

/** Returns the key that identifies an alert at all brokers, whatever their external labels are. */
export function keyOf({ labels, ruleLabels = labels }: Alert): string {
  return ruleLabels.key;
}

function isFiring(entry: LogEntry | undefined): boolean {
  return entry !== undefined && entry.state !== "resolved";
}

/** Orders alerts as Alertmanager does: by `job`, by `instance`, by the number of labels, and then by the labels. */
export function compareAlerts({ labels: a }: Alert, { labels: b }: Alert): number {
  for (const name of ["job", "instance"]) {
    const [left, right] = [a.get(name), b.get(name)];
    if (left !== right) return right === "" || (left !== "" && left < right) ? -1 : 1;
  }
  return [...a].length - [...b].length || Labels.compare(a, b);
}
