import type { GetConfigResponse } from "@mon/proto";
import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { ConfigChangeOptions } from "../api/broker.ts";
import { Icon } from "../ui/icon.tsx";
import { type ConfigDraft, withEdit } from "./config-draft.ts";

const CONFIRM_MINUTES = [1, 5, 15, 60];
const COMMENT_LENGTH_MAX = 500;

interface ConfigFormProps {
  readonly draft: ConfigDraft;
  readonly config: GetConfigResponse;
  /** Whether a request is under way. */
  readonly isBusy: boolean;
  readonly onDraft: (draft: ConfigDraft | null) => void;
  readonly onSubmit: (options: ConfigChangeOptions) => void;
}

/** Edits a draft, and has the brokers check or apply it. */
export function ConfigForm({ draft, config, isBusy, onDraft, onSubmit }: ConfigFormProps): VNode {
  const [comment, setComment] = useState("");
  const [minutes, setMinutes] = useState(0);
  const edits = draft.kind === "change" ? [...draft.edits] : [];
  const form = useRef<HTMLFormElement>(null);
  // The button that began the edit may be far from here.
  useEffect(() => {
    const fields = [...form.current!.querySelectorAll("input")];
    (fields.at(-2) ?? fields[0])?.focus();
  }, [draft.kind, edits.length]);
  const send = (dryRun: boolean): void => onSubmit({ comment, confirmWithinMs: minutes * 60_000, dryRun });
  const submit = (event: Event): void => {
    event.preventDefault();
    send(false);
  };
  const edit = (key: string, value: string | undefined): void =>
    onDraft(withEdit(draft, config.version, key, value));
  return (
    <form ref={form} class="card config-form" aria-labelledby="config-form-title" onSubmit={submit}>
      <h3 id="config-form-title">
        {draft.kind === "change" ? "New version" : `Roll back to version ${draft.version}`}
      </h3>
      {edits.map(([key, value]) => (
        <div key={key} class="config-edit">
          {value === null ? (
            <p>
              Unset {key}
              <small>Each broker's own flag, variable, file or default counts again.</small>
            </p>
          ) : (
            <label>
              {key}
              <input
                type="text"
                spellcheck={false}
                autocomplete="off"
                value={value}
                onInput={(event) => edit(key, event.currentTarget.value)}
              />
              <small>{config.keys.find((known) => known.key === key)?.allowed}</small>
            </label>
          )}
          <button
            type="button"
            class="link"
            aria-label={`Leave ${key} as it is`}
            onClick={() => edit(key, undefined)}
          >
            <Icon name="close" />
          </button>
        </div>
      ))}
      <label>
        Comment
        <input
          type="text"
          maxLength={COMMENT_LENGTH_MAX}
          value={comment}
          onInput={(event) => setComment(event.currentTarget.value)}
        />
      </label>
      <label>
        Roll back by itself{" "}
        <select value={minutes} onChange={(event) => setMinutes(Number(event.currentTarget.value))}>
          <option value={0}>never</option>
          {CONFIRM_MINUTES.map((count) => (
            <option key={count} value={count}>
              unless confirmed in {count} min
            </option>
          ))}
        </select>
      </label>
      {draft.baseVersion < config.version && !isBusy && (
        <p>
          You began at version {draft.baseVersion}; the history has what changed since.{" "}
          <button
            type="button"
            class="link"
            onClick={() => onDraft({ ...draft, baseVersion: config.version })}
          >
            Continue from version {config.version}
          </button>
        </p>
      )}
      <div class="config-actions">
        <button type="submit" disabled={isBusy}>
          Apply
        </button>
        <button type="button" disabled={isBusy} onClick={() => send(true)}>
          Check only
        </button>
        <button type="button" class="link" onClick={() => onDraft(null)}>
          Discard
        </button>
      </div>
    </form>
  );
}
