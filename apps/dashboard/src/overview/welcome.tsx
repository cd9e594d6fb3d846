import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { Icon } from "../ui/icon.tsx";

/** What to do while no host has reported. */
export function Welcome({ origin }: { origin: string }): VNode {
  return (
    <section class="card welcome" aria-labelledby="welcome-title">
      <h2 id="welcome-title">No host yet</h2>
      <p>The broker is ready. Hosts appear here with their first report; there is nothing to register.</p>
      <h3>Push a sample by hand</h3>
      <Command text={pushCommand(origin)} />
      <h3>Report this machine</h3>
      <Command text="npm start" />
      <p class="muted">
        In the repository, this starts the agent beside a broker. An agent on its own takes the broker's
        address: <code>{`mon-agent --broker http://${new URL(origin).hostname}:7400`}</code>
      </p>
    </section>
  );
}

function Command({ text }: { text: string }): VNode {
  const [copied, setCopied] = useState(false);
  const copy = async (): Promise<void> => {
    await navigator.clipboard.writeText(text);
    setCopied(true);
  };
  return (
    <div class="command">
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, and the keyboard must get there */}
      <pre tabIndex={0}>
        <code>{text}</code>
      </pre>
      {/* Without a secure context there is no clipboard to write to. */}
      {navigator.clipboard !== undefined && (
        <button type="button" onClick={copy}>
          <Icon name={copied ? "good" : "copy"} />
          {copied ? "Copied" : "Copy"}
        </button>
      )}
    </div>
  );
}

/**
 * A shell command that pushes one sample, stamped with the present, to the broker at `origin`. Plain `curl` and `date`,
 * so that it works wherever it is pasted.
 */
function pushCommand(origin: string): string {
  const report = `{"reports":[{"hostId":"web-1","timestampMs":"'$(date +%s)000'",`;
  const samples = `"samples":[{"name":"room_temperature_celsius","value":21.5,"kind":"KIND_GAUGE"}]}]}`;
  return [
    `curl ${origin}/mon.v1.MonitorService/Push \\`,
    `  -H 'content-type: application/json' \\`,
    `  -d '${report}`,
    `  ${samples}'`,
  ].join("\n");
}
