import { expect, it } from "vitest";
import { extractRelease, hasCommit, lastRelease } from "../../../tools/harness/release-sources.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { AlertInbox } from "./support/alert-inbox.ts";
import { AlertmanagerClient, startAlertSenders } from "./support/alertmanager-client.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";

const isFull = process.env.MON_TEST === "full";
const timeout = 600_000;
const ids = ["a", "b", "c"];
const endsIn = (ms: number) => ({ endsAt: new Date(Date.now() + ms) });

/** Starts three brokers. @param oldIds - those that run the last release */
async function start(stack: AsyncDisposableStack, oldIds: readonly string[] = []) {
  const { path } = stack.use(await TempDirectory.create());
  const inbox = stack.use(await AlertInbox.start());
  const cluster = stack.use(
    await BrokerCluster.start([], [...inbox.args, "--set", "alerts.starterRules=false"]),
  );
  if (oldIds.length > 0) await extractRelease(lastRelease, path);
  for (const id of oldIds) cluster.sources.set(id, path);
  for (const id of ids) await cluster.add(id);
  await cluster.settled(ids);
  const api = (id: string) => new AlertmanagerClient(cluster.broker(id).httpUrl);
  const statesOf = (name: string): string[] =>
    inbox.messages.flat().flatMap(({ labels, status }) => (labels.alertname === name ? status : []));
  return { path, inbox, cluster, api, statesOf };
}

it.runIf(isFull)(
  "a posted alert outlives the broker that received it, and a restarted broker catches up",
  { timeout },
  async () => {
    await using stack = new AsyncDisposableStack();
    const { inbox, cluster, api } = await start(stack);
    expect(await api("c").post("Once")).toBe(200);
    await expect.poll(() => api("b").names(), waiting).toEqual(["Once"]);
    await cluster.broker("c").kill();
    await inbox.fires("Once");
    await api("b").post("Once", endsIn(1_000));
    await api("a").post("Meanwhile");
    await inbox.ends("Once");
    await cluster.restart("c");
    await expect.poll(() => api("c").names(), waiting).toEqual(["Meanwhile"]);
  },
);

it.runIf(isFull)(
  "senders that post to one broker or to all cause one message for each change",
  { timeout },
  async () => {
    await using stack = new AsyncDisposableStack();
    const { path, inbox, cluster, api, statesOf } = await start(stack);
    const names = ["FromPrometheus", "FromVmalert"];
    const senders = stack.use(
      await startAlertSenders(path, { prometheus: ids.map((id) => api(id).url), vmalert: [api("b").url] }),
    );
    for (const name of names) await inbox.fires(name);
    for (const id of ids) {
      expect(await api(id).names()).toEqual(names);
      const silenceId = await api(id).amtool("silence add job=shop --author=ann --comment=release");
      await api(id).amtool(`silence update --duration=2h ${silenceId}`);
      await api(id).amtool(`silence expire ${silenceId}`);
      expect(await api(id).amtool("silence query -q")).toBe("");
    }
    const pass = async (name: string, ms: number): Promise<void> => {
      await api("a").post(name, endsIn(ms));
      await inbox.ends(name);
    };
    await pass("BeforePause", 3_000);
    // The paused broker's copies expire, while the senders renew the alerts at the others.
    cluster.broker("c").signal("SIGSTOP");
    await pass("DuringPause", 25_000);
    cluster.broker("c").signal("SIGCONT");
    await pass("AfterPause", 20_000);
    await api("c").post("LastPost");
    await cluster.broker("c").kill();
    await inbox.fires("LastPost");
    await cluster.restart("c");
    await cluster.settled(ids);
    expect(await api("c").names()).toEqual([...names, "LastPost"]);
    await pass("AfterRestart", 5_000);
    expect(names.map(statesOf)).toEqual([["firing"], ["firing"]]);
    await senders.resolve();
    for (const name of names) await inbox.ends(name);
    await pass("AfterEnd", 20_000);
    for (const name of names) expect(statesOf(name)).toEqual(["firing", "resolved"]);

    for (const id of ["b", "c"]) await cluster.broker(id).kill();
    await pass("WithoutMajority", 8_000);
  },
);

it.runIf(isFull && hasCommit(lastRelease))(
  "members of the last release delay no posted alert, and share the silences",
  { timeout },
  async () => {
    await using stack = new AsyncDisposableStack();
    const { inbox, cluster, api, statesOf } = await start(stack, ["a", "b"]);
    const id = await api("c").amtool("silence add job=shop --author=ann --comment=release");
    await expect
      .poll(() => cluster.broker("a").alerts.listSilences({}), waiting)
      .toMatchObject({ silences: [{ id }] });
    await api("c").post("Lasting");
    await inbox.fires("Lasting");
    // These end before the turn of the second broker would come.
    const names = ["A", "B", "C", "D", "E", "F"];
    for (const name of names) await api("c").post(name, endsIn(10_000));
    for (const name of names) await inbox.ends(name);
    for (const name of names) expect(statesOf(name)).toEqual(["firing", "resolved"]);
    await cluster.broker("a").kill();
    cluster.sources.delete("a");
    await cluster.restart("a");
    await expect.poll(() => api("a").names(), waiting).toEqual(["Lasting"]);
    await api("a").post("Lasting", endsIn(0));
    await inbox.ends("Lasting");
    expect(statesOf("Lasting").filter((state) => state === "firing")).toHaveLength(1);
  },
);
