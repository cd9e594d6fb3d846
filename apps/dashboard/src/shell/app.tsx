import type { VNode } from "preact";
import { useLayoutEffect, useMemo } from "preact/hooks";
import { LanguageContext, LOCALES, languageFromTags } from "../i18n/language.ts";
import { PageTimeContext, usePageTime } from "../time/use-time-range.ts";
import { ToastProvider } from "../ui/toast.tsx";
import { BrokerStateProvider } from "./broker-state.tsx";
import { Layout } from "./layout.tsx";
import { PageContext, type PageTools } from "./page-context.ts";
import { usePreference } from "./preference.ts";
import { RouterContext, useHashRouter } from "./router.ts";
import { useTheme } from "./theme.ts";
import { CurrentView } from "./views.tsx";

/** The whole page: the contexts that views use, the layout, and the current view. */
export function App({ services }: { services: Omit<PageTools, "theme"> }): VNode {
  const { choice, theme, choose } = useTheme();
  const [language, setLanguage] = usePreference(
    "mon.language",
    ["en", "zh"],
    languageFromTags(navigator.languages),
  );
  const tools = useMemo(() => ({ ...services, theme }), [services, theme]);
  const router = useHashRouter();
  const time = usePageTime(router, services.clock);
  useLayoutEffect(() => {
    document.documentElement.lang = LOCALES[language];
  }, [language]);
  return (
    <PageContext.Provider value={tools}>
      <LanguageContext.Provider value={language}>
        <RouterContext.Provider value={router}>
          <PageTimeContext.Provider value={time}>
            <ToastProvider>
              <BrokerStateProvider>
                <Layout themeChoice={choice} onThemeChoice={choose} onLanguage={setLanguage}>
                  <CurrentView />
                </Layout>
              </BrokerStateProvider>
            </ToastProvider>
          </PageTimeContext.Provider>
        </RouterContext.Provider>
      </LanguageContext.Provider>
    </PageContext.Provider>
  );
}
