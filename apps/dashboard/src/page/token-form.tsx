import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { AccessToken } from "../api/access-token.ts";

interface TokenFormProps {
  readonly token: AccessToken;
  readonly reason: string;
  /** The role that the token needs. */
  readonly needed?: "reader" | "admin";
}

/** Asks for a token if the broker needs one, and restarts the page with it. */
export function TokenForm({ token, reason, needed = "reader" }: TokenFormProps): VNode {
  const [text, setText] = useState("");
  const [kept, setKept] = useState(true);
  const submit = (event: Event): void => {
    event.preventDefault();
    if (token.keep(text)) location.reload();
    else setKept(false);
  };
  return (
    <section class="card welcome" aria-labelledby="token-title">
      <h2 id="token-title">
        {token.text === null ? "The broker asks for a token" : "The broker refuses this token"}
      </h2>
      <p role="status">
        It says: {kept ? reason : "this browser keeps nothing; allow it to, for this page"}.
      </p>
      <form class="command" onSubmit={submit}>
        <input
          type="password"
          aria-label="Token"
          placeholder="mon_…"
          autocomplete="off"
          required
          value={text}
          onInput={(event) => setText(event.currentTarget.value)}
        />
        <button type="submit">Show it</button>
      </form>
      <p class="muted">
        <code>monctl token create {needed}</code> makes one. It is kept until this tab is closed.
      </p>
    </section>
  );
}
