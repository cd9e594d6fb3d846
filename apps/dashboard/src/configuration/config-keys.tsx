import type { ConfigKey, GetConfigResponse } from "@mon/proto";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { Columns } from "../common/columns.tsx";
import { Icon } from "../ui/icon.tsx";

interface ConfigKeysProps {
  readonly config: GetConfigResponse;
  readonly edits: ReadonlyMap<string, string | null>;
  /** @param value - null to unset the key */
  readonly onEdit: (key: string, value: string | null) => void;
}

/** The keys with their values and sources: the cluster's, and on demand those of the broker that answers. */
export function ConfigKeys({ config, edits, onEdit }: ConfigKeysProps): VNode {
  const [search, setSearch] = useState("");
  const [hasOwnKeys, setOwnKeys] = useState(false);
  const shown = config.keys.filter((key) => (hasOwnKeys || key.isClusterKey) && matches(key, search));
  return (
    <div class="card config-keys">
      <div class="config-tools">
        <h3>Keys</h3>
        <label class="muted">
          <input type="checkbox" checked={hasOwnKeys} onChange={() => setOwnKeys(!hasOwnKeys)} /> also those
          of {config.brokerId} alone
        </label>
        <div class="search">
          <Icon name="search" />
          <input
            type="search"
            aria-label="Search keys"
            placeholder="Key, value or source"
            spellcheck={false}
            value={search}
            onInput={(event) => setSearch(event.currentTarget.value)}
          />
        </div>
      </div>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, and the keyboard must get there */}
      <div class="config-scroll" tabIndex={0} role="region" aria-label="Keys of the configuration">
        <table>
          <Columns titles={["Key", "Value", "Source", "Change"]} />
          <tbody>
            {shown.map(({ key, value, source, description, needsRestart, isClusterKey }) => (
              <tr key={key} class={edits.has(key) ? "edited" : ""}>
                <th scope="row">
                  {key}
                  <small>
                    {description.replaceAll("`", "")}
                    {needsRestart && " Needs a restart."}
                  </small>
                </th>
                <td>{value === "" ? <span class="muted">none</span> : <code>{value}</code>}</td>
                <td class={source === "default" ? "muted" : ""}>{source}</td>
                <td>
                  {isClusterKey && (
                    <button
                      type="button"
                      class="link"
                      aria-label={`Set ${key}`}
                      onClick={() => onEdit(key, edits.get(key) ?? value)}
                    >
                      Set
                    </button>
                  )}{" "}
                  {source === "cluster" && (
                    <button
                      type="button"
                      class="link"
                      aria-label={`Unset ${key}`}
                      onClick={() => onEdit(key, null)}
                    >
                      Unset
                    </button>
                  )}
                </td>
              </tr>
            ))}
          </tbody>
        </table>
        {shown.length === 0 && <p class="nothing">No key matches.</p>}
      </div>
    </div>
  );
}

function matches({ key, value, source, description }: ConfigKey, search: string): boolean {
  const text = `${key} ${value} ${source} ${description}`.toLowerCase();
  return search
    .toLowerCase()
    .split(/\s+/)
    .every((word) => text.includes(word));
}
