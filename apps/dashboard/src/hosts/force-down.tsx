import { ConnectError } from "@connectrpc/connect";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { usePageTools } from "../shell/page-context.ts";

/** Calls down the hosts that brokers hold back because very many look down at once; shown while they do. */
export function ForceDown(): VNode {
  const { broker } = usePageTools();
  const [problem, setProblem] = useState("");
  const force = async (): Promise<void> => {
    try {
      const silent = (await broker.forceDown()).filter((each) => each.problem !== "");
      setProblem(silent.map(({ brokerId }) => `${brokerId} did not answer.`).join(" "));
    } catch (error) {
      setProblem(`The broker says: ${ConnectError.from(error).rawMessage}.`);
    }
  };
  return (
    <p class="force-down">
      <button type="button" onClick={force}>
        Call them down
      </button>
      <span class="muted">if you know that they are, and that it is not the network of the brokers.</span>
      <span role="status">{problem}</span>
    </p>
  );
}
