import type { ComponentChildren, VNode } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { useMessages } from "../i18n/language.ts";
import { useBrokerStatus } from "./broker-state.tsx";
import { messages } from "./messages.ts";
import { Navigation } from "./navigation.tsx";
import { OutdatedBanner } from "./outdated-banner.tsx";
import { useRoute } from "./router.ts";
import { TitleContext } from "./title.ts";
import { TokenForm } from "./token-form.tsx";
import { type Preferences, TopBar } from "./top-bar.tsx";

/** The frame around every view. It also sets the document's title, and moves the focus after navigation. */
export function Layout({ children, ...preferences }: Preferences & { children: ComponentChildren }): VNode {
  const t = useMessages(messages);
  const { path } = useRoute();
  const { refusal, isOutdated } = useBrokerStatus();
  const main = useRef<HTMLElement>(null);
  const [viewTitle, setViewTitle] = useState("");

  const title = refusal !== null ? t.tokenNeeded : isOutdated ? t.noAnswer : viewTitle;
  useLayoutEffect(() => {
    document.title = title === "" ? "mon" : `${title} · mon`;
  }, [title]);

  const focusView = (): void =>
    (main.current?.querySelector("h1") ?? main.current)?.focus({ preventScroll: true });
  const shownPath = useRef(path);
  useEffect(() => {
    if (shownPath.current === path) return;
    shownPath.current = path;
    scrollTo(0, 0);
    // A tab that was activated keeps the focus, and so does a field that the new view has focused.
    if (!main.current?.contains(document.activeElement)) focusView();
  }, [path]);

  return (
    <div class="shell">
      <button type="button" class="shell-skip" onClick={focusView}>
        {t.skip}
      </button>
      <Navigation />
      <div class="shell-body">
        <header class="shell-head">
          <TopBar {...preferences} />
          <OutdatedBanner />
        </header>
        <main ref={main} tabIndex={-1} class={isOutdated && refusal === null ? "outdated" : ""}>
          <TitleContext.Provider value={setViewTitle}>
            {refusal === null ? children : <TokenForm reason={refusal} />}
          </TitleContext.Provider>
        </main>
      </div>
    </div>
  );
}
