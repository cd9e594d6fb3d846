import type { BrokerConfigStatus, ConfigDisagreement, GetConfigStatusResponse } from "@mon/proto";
import type { VNode } from "preact";
import { Columns } from "../common/columns.tsx";
import { Icon } from "../ui/icon.tsx";

/** Which version each broker has, which need a restart, and where their own settings disagree. */
export function ConfigBrokers({ status }: { readonly status: GetConfigStatusResponse }): VNode {
  return (
    <div class="card config-brokers">
      <table aria-label="Configuration of each broker">
        <Columns titles={["Broker", "Version", "State"]} />
        <tbody>
          {status.brokers.map((broker) => {
            const [level, text] = stateOf(broker, status.version);
            return (
              <tr key={broker.brokerId}>
                <th scope="row">{broker.brokerId}</th>
                <td>{broker.hasResponded ? broker.version : "–"}</td>
                <td>
                  <span class={`config-state ${level}`}>
                    <Icon name={level} /> {text}
                  </span>
                  {broker.problems.map((problem) => (
                    <small key={problem}>{problem}</small>
                  ))}
                  {broker.restartKeys.length > 0 && (
                    <small>Restart for {broker.restartKeys.join(", ")}</small>
                  )}
                </td>
              </tr>
            );
          })}
        </tbody>
      </table>
      {status.disagreements.map((disagreement) => (
        <p key={disagreement.key} class="config-state warning">
          <Icon name="warning" /> {disagreementText(disagreement)}
        </p>
      ))}
    </div>
  );
}

function stateOf(
  broker: BrokerConfigStatus,
  newest: number,
): [level: "good" | "waiting" | "warning" | "bad", text: string] {
  if (!broker.hasResponded) return ["bad", "Does not answer"];
  if (broker.problems.length > 0) return ["bad", "Has a problem"];
  if (broker.version < newest) return ["waiting", "Catching up"];
  return broker.restartKeys.length > 0 ? ["warning", "Needs a restart"] : ["good", "Up to date"];
}

function disagreementText({ key, clusterValue, brokers }: ConfigDisagreement): string {
  const own = brokers
    .map(({ brokerId, value, source }) => `${brokerId} says ${value || "none"} (${source})`)
    .join(", ");
  return clusterValue === undefined ? `${key} differs: ${own}` : `${key} is ${clusterValue}, although ${own}`;
}
